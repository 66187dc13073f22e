#!/usr/bin/env bash
# Checks the models of the lock protocol (dlock.pml and partition.pml). Needs spin and a C compiler.
#
# Usage: check.sh [substring of the names of the configurations or rules to select]
#
# "holds" explores every state within the bounds of a run and must find no violation.
# "breaks" reruns the preceding configuration without one rule and must violate the given property.
# "fails" reruns it with a fault that the protocol does not cover, and must violate the given property.
# "reaches" reruns it and must find the given goal, which shows that the configuration does not hold vacuously.
set -uo pipefail

only=${1:-}
directory=$(cd "$(dirname "$0")" && pwd)
model=dlock.pml
work=$(mktemp -d) && cd "$work" || exit 1
trap 'rm -rf "$work"' EXIT
runs=0
unexpected=0
configuration=
flags=

# Prints the number of the violated property, or "none" after an exhaustive search.
search() { # flags
    rm -f ./* && cp "$directory/$model" .
    # shellcheck disable=SC2086 # the flags must be split into words
    spin -a $1 "$model" >log 2>&1 &&
        "${CC:-cc}" -O1 -w -DSAFETY -DNOREDUCE -DNOFAIR -DVECTORSZ=512 -DMEMLIM=4000 -o pan pan.c >>log 2>&1 &&
        ./pan -m20000 -n -E >log 2>&1 || { tail -n 5 log; return; }
    if [[ -f $model.trail ]]; then
        # shellcheck disable=SC2086
        spin -t $1 "$model" | sed -n 's/.*violates property //p'
    elif grep -q 'Search not completed\|max search depth too small' log; then
        echo "incomplete search"
    else
        echo none
    fi
}

run() { # kind, name, flags, expected property
    [[ $configuration == *"$only"* || $2 == *"$only"* ]] || return 0
    local started=$SECONDS found
    runs=$((runs + 1))
    found=$(search "$3")
    printf '%-7s %-30s violated property: %s (%d s)\n' "$1" "$2" "$found" $((SECONDS - started))
    if [[ $found != "$4" ]]; then
        echo "        ^ expected: $4"
        unexpected=$((unexpected + 1))
    fi
}

holds() { # name, flags
    configuration=$1
    flags=$2
    run holds "$1" "$flags" none
}

breaks() { # rule, property
    run breaks "without-$1" "$flags -DWITHOUT_$(tr a-z- A-Z_ <<<"$1")" "$2"
}

fails() { # fault, property
    run fails "with-$1" "$flags -DWITH_$(tr a-z- A-Z_ <<<"$1")" "$2"
}

reaches() { # goal
    run reaches "$1" "$flags -DGOAL_$(tr a-z- A-Z_ <<<"$1")" 13
}

# Messages are slow, leases expire, and waiters time out.
holds  slow-messages "-DEND=5"
breaks sending-time 1
breaks comparison 1
breaks new-id 1
breaks expiry 4
breaks queue 6
holds  notifications "-DEND=4 -DNOTIFIES"
breaks confirmation 1
holds  three-instances "-DINSTANCES=3 -DIDS=1 -DEND=4"

# Messages get lost, or commands overtake each other, as over an old and a new connection.
holds  losses "-DEND=4 -DLOSSES"
breaks new-ttl 1
holds  reordering "-DEND=4 -DREORDERING -DNO_TIMEOUTS"
holds  late-requests "-DEND=5 -DIDS=1 -DREORDERING -DNOTIFIES"
breaks second-release 5
holds  restore-late-renewals "-DEND=5 -DIDS=1 -DREORDERING -DNOTIFIES -DRESTORES -DREVOCATIONS=1"
breaks release-after-renewal 5

# An instance crashes, Redis loses data, or an operator intervenes.
holds  crash "-DEND=4 -DCRASH"
breaks last-seen 7
holds  everything "-DEND=5 -DIDS=1 -DCRASH -DLOSSES -DREORDERING -DREVOCATIONS=1"
holds  failover "-DEND=5 -DIDS=1 -DFAILOVERS=1"
breaks token 3
holds  grace-period "-DEND=4 -DGRACE -DREVOCATIONS=1"
holds  grace-period-failover "-DEND=5 -DIDS=1 -DGRACE -DFAILOVERS=1"
holds  deletion "-DEND=4 -DDELETIONS=1"
breaks fence 3
holds  revocation "-DEND=4 -DREVOCATIONS=1 -DNOTIFIES -DNO_TIMEOUTS"
breaks waiting 1

# How long a lock stays free while an instance waits for it. A tick is a third of a TTL.
holds  hand-over "-DPROMPT -DNOTIFIES -DTTL=3"
breaks second-request 8
breaks polling 8
holds  lost-notification "-DPROMPT -DNOTIFIES -DTTL=3 -DNOTIFICATION_LOSSES -DNO_TIMEOUTS -DIDLE_MAX=1"
holds  dead-holder "-DPROMPT -DNOTIFIES -DTTL=3 -DCRASH -DIDLE_MAX=3"

# Semaphores and read-write locks. LIMITS has one digit per instance: 0 for a writer, 9 for a reader, or its permits.
holds  shared-permits "-DLIMITS=222 -DINSTANCES=3 -DIDS=1 -DEND=3"
breaks limit 1
breaks rejoin-limit 10
holds  shared-readers "-DLIMITS=990 -DINSTANCES=3 -DIDS=1 -DEND=2"
breaks last-member 1
breaks shared-queue 6
holds  shared-different-limits "-DLIMITS=12 -DEND=4"
holds  shared-losses "-DLIMITS=90 -DEND=4 -DIDS=1 -DLOSSES -DREORDERING -DCRASH"
breaks new-member-ttl 1
holds  shared-reordering "-DLIMITS=90 -DEND=5 -DIDS=1 -DREORDERING -DNOTIFIES"
breaks repeated-request 1
holds  shared-late-renewals "-DLIMITS=22 -DEND=4 -DIDS=1 -DREORDERING -DNOTIFIES -DREVOCATIONS=1"
breaks release-after-renewal 5
breaks closed-group 9
holds  shared-failover "-DLIMITS=12 -DEND=4 -DIDS=1 -DFAILOVERS=1"
holds  shared-restore-permits "-DLIMITS=11 -DEND=4 -DIDS=1 -DRESTORES -DFAILOVERS=1"
holds  shared-restore-late-renewals "-DLIMITS=90 -DEND=4 -DIDS=1 -DRESTORES -DREORDERING -DNOTIFIES -DREVOCATIONS=1"
holds  shared-grace-period "-DLIMITS=12 -DEND=4 -DIDS=1 -DGRACE -DREVOCATIONS=1"
holds  shared-grace-failover "-DLIMITS=90 -DEND=4 -DIDS=1 -DGRACE -DFAILOVERS=1"
holds  shared-hand-over "-DLIMITS=990 -DINSTANCES=3 -DIDS=1 -DEND=3 -DPROMPT -DNOTIFIES -DTTL=3"
breaks full-handover 8
breaks handover-after-waiter 8

# The notification carries the grant. It is delayed, duplicated or lost in all of these runs.
holds  push "-DPUSHES -DEND=4"
breaks secret 1
breaks request-time 1
breaks open-request 1
holds  push-forgery "-DPUSHES -DEND=3 -DIDS=1 -DFORGERY"
breaks secret 1
holds  push-losses "-DPUSHES -DEND=4 -DIDS=1 -DLOSSES -DREORDERING"
holds  push-revocation "-DPUSHES -DEND=4 -DIDS=1 -DREVOCATIONS=1 -DNOTIFIES"
breaks waiting 1
holds  push-clock-step "-DPUSHES -DEND=3 -DTTL=3 -DCLOCK_STEP -DNO_TIMEOUTS"
breaks granted-ttl 1
holds  push-uncounted "-DPUSHES -DEND=3 -DUNCOUNTED"
breaks probe 1
holds  push-failover "-DPUSHES -DEND=2 -DTTL=3 -DFAILOVERS=1 -DRECONNECTS -DUNCOUNTED -DNO_TIMEOUTS"
breaks same-connections 11
holds  push-restore "-DPUSHES -DEND=4 -DIDS=1 -DTTL=3 -DFAILOVERS=1 -DRECONNECTS -DRESTORES"
breaks missed-renewals 14
breaks deferred-handover 14
holds  push-failover-revocation "-DPUSHES -DEND=4 -DIDS=1 -DTTL=3 -DFAILOVERS=1 -DRECONNECTS -DGRACE -DREVOCATIONS=1"
holds  push-shared-permits "-DPUSHES -DLIMITS=222 -DINSTANCES=3 -DIDS=1 -DEND=2"
holds  push-shared-readers "-DPUSHES -DLIMITS=90 -DEND=4 -DIDS=1 -DREVOCATIONS=1 -DNOTIFIES -DREORDERING"
holds  push-shared-clock-step "-DPUSHES -DLIMITS=90 -DEND=3 -DTTL=3 -DCLOCK_STEP -DNO_TIMEOUTS"
breaks granted-ttl 1
breaks open-request 1
holds  push-shared-failover "-DPUSHES -DLIMITS=90 -DEND=3 -DIDS=1 -DTTL=3 -DFAILOVERS=1 -DRECONNECTS -DGRACE"

# With Sentinel, a partition leaves two writable masters, and grants and renewals need confirmation.
model=partition.pml
holds   partition "-DSENTINELS=3 -DGRANTS=2"
reaches both-masters
reaches renewal-by-replica
reaches partial-renewal
reaches restored-grant
breaks  confirmed-grant 12
breaks  confirmed-renewal 12
breaks  every-replica 12
breaks  excused-replicas 12
breaks  heard-master 12
breaks  half-of-sentinels 12
breaks  partial-renewal 12
breaks  later-wait 12
breaks  later-poll 12
breaks  same-master 12
fails   two-steps 12
fails   lagging-sentinels 12
holds   partition-handover "-DEND=4 -DGRANTS=3"
reaches handover
breaks  confirmed-handover 12
holds   partition-two-sentinels "-DSENTINELS=2 -DEND=3 -DGRANTS=2"
holds   partition-five-sentinels "-DSENTINELS=5 -DEND=3 -DGRANTS=2"

((runs > 0)) || { echo "No configuration or rule matches '$only'" && exit 1; }
((unexpected == 0)) && echo "All as expected" || echo "$unexpected unexpected results"
exit $((unexpected > 0))

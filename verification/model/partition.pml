/*
 * A Spin model of the confirmation of grants and renewals with Sentinel. README.md describes how to run it and what it assumes.
 *
 * Two instances contend for one lock. The network splits, the sentinels promote the replica, and the former master stays writable.
 * Each option of the loop at the end is one atomic step, and any enabled step can be next.
 *
 * A WITHOUT_... macro removes one rule, and a WITH_... macro adds a fault that confirmation does not cover. Spin must then find
 * a violation. A GOAL_... macro reports a state that must be reachable.
 */

/* The bounds of a run */
#ifndef SENTINELS
#define SENTINELS 3
#endif
#ifndef END
#define END 3               /* the last tick; the first is 1 */
#endif
#define TTL    2            /* in ticks of the clock */
#define GRANTS 3

#define OLD 0               /* the first master */
#define NEW 1               /* its replica, until that is promoted */

byte now = 1;

/* Redis, by server. A grant is identified by its token, and 0 is none. */
byte lock[2], lockExpires[2], fence[2];
byte newestToken;

/* The partition has a near side with the old master and the first nearSentinels sentinels, and a far side with all other servers.
   A failover needs a majority of the sentinels, so only partitions whose far side has one are of interest. */
mtype = { INTACT, SPLIT, HEALED, NEAR, FAR, BOTH };
mtype network = INTACT;
byte nearSentinels;
mtype side[2] = BOTH;       /* the servers that each instance can reach */

/* The failover */
bool isPromoted, hasGraceEnded;
byte informed;              /* the number of sentinels that name the new master, counted from the last */

/* The instances */
mtype = { NONE, QUEUED, GRANT, HANDOVER, RENEWAL };
bit master[2];
byte token[2], validUntil[2];             /* the lease */
bool mustRestore[2];                      /* the lease has not been renewed on the new master yet */
mtype pending[2] = NONE;                  /* the request that waits for the lock, or the write that waits for its confirmation */
byte pendingToken[2], sentAt[2];
bool isAcknowledged[2];                   /* a WAIT has succeeded */
byte namedBy[2];                          /* the sentinels that have named the instance's master, as bits */

/* Ghost state, used only by the goals */
#ifdef GOAL_BOTH_MASTERS
bool hadLease;                            /* instance 0 had a valid lease from the old master when the replica was promoted */
#endif

#define PROPERTY(number, holds)  if :: holds :: else -> printf("@%d violates property %d\n", now, number); assert(false) fi
#define GOAL(state)              PROPERTY(13, !(state))

#define VALID(n)           (now < validUntil[n])
#define IS_LOCKED(m)       (now < lockExpires[m])
#define IS_WRITTEN(n)      (pending[n] != NONE && pending[n] != QUEUED)
#define REACHES(n, near)   (side[n] == BOTH || (side[n] == NEAR) == (near))
#define IS_CONNECTED(n)    REACHES(n, master[n] == OLD)
#define IS_REPLICATING     (network != SPLIT && !isPromoted)
#define HAS(bits, s)       ((bits) >> (s) & 1)
#define COUNT(bits)        (HAS(bits, 0) + HAS(bits, 1) + HAS(bits, 2) + HAS(bits, 3))
#define NAMED_BY(s)        ((s) + informed >= SENTINELS -> NEW : OLD)
#define IS_MAJORITY(count) (2 * (count) > SENTINELS)
#define HAS_FOLLOWED(n)    (side[n] == NEAR || master[n] == NEW && !(VALID(n) && mustRestore[n]))

/* ============================================================== Confirmation */

/* Rule: half of the sentinels confirm a write, because every majority that can start a failover includes one of them. */
#ifdef WITHOUT_HALF_OF_SENTINELS
#define IS_NAMED(n)  (namedBy[n] != 0)
#else
#define IS_NAMED(n)  (2 * COUNT(namedBy[n]) >= SENTINELS)
#endif

/* Rule: a grant, a grant by notification and a renewal each count only when a replica or the sentinels have confirmed them. */
#if defined(WITHOUT_CONFIRMED_GRANT)
#define EXEMPT  GRANT
#elif defined(WITHOUT_CONFIRMED_HANDOVER)
#define EXEMPT  HANDOVER
#elif defined(WITHOUT_CONFIRMED_RENEWAL)
#define EXEMPT  RENEWAL
#else
#define EXEMPT  NONE
#endif
#define IS_CONFIRMED(n)  (IS_WRITTEN(n) && (isAcknowledged[n] || IS_NAMED(n) || pending[n] == EXEMPT))

/* Rule: only a WAIT or a poll that is sent after the write confirms it. Otherwise, a response that is still under way counts too. */
#ifdef WITHOUT_LATER_WAIT
#define WAIT_COUNTS(n)  true
#else
#define WAIT_COUNTS(n)  (IS_WRITTEN(n) && !IS_CONFIRMED(n))
#endif
#ifdef WITHOUT_LATER_POLL
#define POLL_COUNTS(n)  true
#else
#define POLL_COUNTS(n)  (IS_WRITTEN(n) && !IS_CONFIRMED(n))
#endif

inline end_request(n) {
  pending[n] = NONE; pendingToken[n] = 0; sentAt[n] = 0; isAcknowledged[n] = false; namedBy[n] = 0
}

inline end_lease(n) {
  token[n] = 0; validUntil[n] = 0; mustRestore[n] = false
}

/* Starts or extends the lease. This step can be arbitrarily late, which stands for slow responses. */
inline use_write(n) {
  printf("@%d instance %d accepts its %e\n", now, n, pending[n]);
  if
  :: now < sentAt[n] + TTL && (pending[n] != RENEWAL || VALID(n)) ->
     token[n] = pendingToken[n]; validUntil[n] = sentAt[n] + TTL;
#ifdef GOAL_BOTH_MASTERS
     GOAL(hadLease && side[0] == NEAR && n == 1 && master[n] == NEW && pending[n] == GRANT);
#endif
#ifdef GOAL_HANDOVER
     GOAL(pending[n] == HANDOVER);
#endif
#ifdef GOAL_RENEWAL_BY_REPLICA
     GOAL(pending[n] == RENEWAL && master[n] == OLD && !namedBy[n]);
#endif
     PROPERTY(12, !VALID(1 - n))
  :: else
  fi;
  end_request(n)
}

inline replicate() {
  lock[NEW] = lock[OLD]; lockExpires[NEW] = lockExpires[OLD]; fence[NEW] = fence[OLD]
}

/* The new master never fails, so its replicas need no state. */
#ifdef WITH_ISOLATED_REPLICA
#define HAS_REPLICA(n)  true
#else
#define HAS_REPLICA(n)  (master[n] == NEW || IS_REPLICATING)
#endif

inline wait_for_replica(n) {
  printf("@%d a replica acknowledges the WAIT of instance %d\n", now, n);
  if :: IS_REPLICATING -> replicate() :: else fi;
  isAcknowledged[n] = true
}

inline poll(n, s) {
  if
  :: NAMED_BY(s) == master[n] && POLL_COUNTS(n) ->
     printf("@%d sentinel %d names the master of instance %d\n", now, s, n);
#ifndef WITH_LAGGING_REPLICA
     if :: IS_REPLICATING -> replicate() :: else fi;
#endif
     namedBy[n] = namedBy[n] | 1 << s
  :: NAMED_BY(s) > master[n] ->
     printf("@%d instance %d switches to the new master\n", now, n);
     master[n] = NEW; mustRestore[n] = VALID(n);
     /* Rule: a write is confirmed only on the connections that sent it, so the new master confirms nothing for the old one. */
#ifdef WITHOUT_SAME_MASTER
     isAcknowledged[n] = false; namedBy[n] = 0
#else
     end_request(n)
#endif
  :: else
  fi
}

/* ============================================================== The scripts */

inline grant(n, kind) {
  newestToken++;
  lock[master[n]] = newestToken; fence[master[n]] = newestToken; lockExpires[master[n]] = sentAt[n] + TTL;
  pending[n] = kind; pendingToken[n] = newestToken;
  printf("@%d master %d issues token %d to instance %d as a %e\n", now, master[n], newestToken, n, pending[n])
}

inline acquire(n) {
  sentAt[n] = now;
  if
  :: IS_LOCKED(master[n]) -> pending[n] = QUEUED; printf("@%d instance %d queues\n", now, n)
  :: else -> grant(n, GRANT)
  fi
}

/* As in renew.lua, a renewal restores a grant that the server has missed, or that has expired there during a failover. */
inline renew(n) {
  if
  :: lock[master[n]] == token[n] || fence[master[n]] < token[n] || mustRestore[n] && fence[master[n]] == token[n] ->
     printf("@%d master %d renews token %d\n", now, master[n], token[n]);
#ifdef GOAL_RESTORED_GRANT
     GOAL(fence[master[n]] < token[n]);
#endif
     lock[master[n]] = token[n]; fence[master[n]] = token[n]; lockExpires[master[n]] = now + TTL;
     pending[n] = RENEWAL; pendingToken[n] = token[n]; sentAt[n] = now; mustRestore[n] = false
  :: else -> end_lease(n)
  fi
}

inline release(n) {
  printf("@%d instance %d releases\n", now, n);
  if
  :: lock[master[n]] == token[n] ->
     lock[master[n]] = 0; lockExpires[master[n]] = 0;
     if
     :: pending[1 - n] == QUEUED && master[1 - n] == master[n] && now < sentAt[1 - n] + TTL && newestToken < GRANTS ->
        grant(1 - n, HANDOVER)
     :: else
     fi
  :: else
  fi;
  end_lease(n)
}

/* ============================================================== The steps */

inline expire(x) {
  if :: !IS_LOCKED(x) -> lock[x] = 0; lockExpires[x] = 0 :: else fi;
  if :: !VALID(x) -> end_lease(x) :: else fi
}

/* Once one sentinel names the new master, a majority does within a lease's safety margin, which is less than a tick. */
#ifdef WITH_LAGGING_SENTINELS
#define IS_ANNOUNCING  false
#else
#define IS_ANNOUNCING  (informed && !IS_MAJORITY(informed))
#endif

#define SENTINEL_STEPS(s) \
  :: d_step { s < SENTINELS && REACHES(0, s < nearSentinels) -> poll(0, s) } \
  :: d_step { s < SENTINELS && REACHES(1, s < nearSentinels) -> poll(1, s) }

#define INSTANCE_STEPS(n) \
  :: d_step { IS_CONNECTED(n) && pending[n] == NONE && !VALID(n) && newestToken < GRANTS && (master[n] == OLD || hasGraceEnded) -> acquire(n) } \
  :: d_step { IS_CONNECTED(n) && pending[n] == NONE && VALID(n) -> renew(n) } \
  :: d_step { IS_CONNECTED(n) && pending[n] == NONE && VALID(n) -> release(n) } \
  :: d_step { IS_CONNECTED(n) && WAIT_COUNTS(n) && HAS_REPLICA(n) -> wait_for_replica(n) } \
  :: d_step { IS_CONFIRMED(n) -> use_write(n) } \
  :: d_step { pending[n] != NONE && !IS_CONFIRMED(n) -> printf("@%d the request of instance %d times out\n", now, n); end_request(n) }

active proctype system() {
  do
  INSTANCE_STEPS(0)
  INSTANCE_STEPS(1)
  SENTINEL_STEPS(0)
  SENTINEL_STEPS(1)
  SENTINEL_STEPS(2)
  SENTINEL_STEPS(3)
  :: d_step { now < END && !IS_ANNOUNCING -> now++; expire(0); expire(1) }
  :: d_step { IS_REPLICATING -> replicate() }
  /* If both instances still reach all servers, this also stands for a planned failover, or a crash of the master. */
  :: atomic {
       network == INTACT -> network = SPLIT;
       do :: IS_MAJORITY(SENTINELS - nearSentinels - 1) -> nearSentinels++ :: break od;
       if :: side[0] = NEAR :: side[0] = FAR :: skip fi;
       if :: side[1] = FAR :: skip fi;
       printf("@%d the network splits: %d sentinels are near, instance 0 reaches %e, instance 1 %e\n", now, nearSentinels, side[0], side[1])
     }
#ifdef WITH_TWO_STEPS
  :: d_step { network == SPLIT && side[0] == BOTH && master[0] == OLD -> side[0] = NEAR; printf("@%d instance 0 loses the far side\n", now) }
#endif
  :: d_step { network == SPLIT && isPromoted -> network = HEALED; side[0] = BOTH; side[1] = BOTH; printf("@%d the network heals\n", now) }
  :: d_step {
       network == SPLIT && !isPromoted ->
#ifdef GOAL_BOTH_MASTERS
       hadLease = VALID(0);
#endif
       isPromoted = true; printf("@%d the replica is promoted\n", now)
     }
  :: d_step { isPromoted && informed < SENTINELS - nearSentinels -> informed++ }
  /* The grace period is assumed to be long enough for the far sentinels, and for every instance that reaches them. */
  :: d_step {
       !hasGraceEnded && IS_MAJORITY(informed) && HAS_FOLLOWED(0) && HAS_FOLLOWED(1) ->
       hasGraceEnded = true; printf("@%d the grace period ends\n", now)
     }
  od
}

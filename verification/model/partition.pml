/*
 * A Spin model of the confirmation of grants and renewals with Sentinel. README.md describes how to run it and what it assumes.
 *
 * Two instances contend for one lock on a master with two replicas. Replicas fail, or the network splits or blocks Redis's port.
 * The sentinels then promote a replica, and the former master stays writable.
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
#define END 5               /* the last tick; the first is 1 */
#endif
#ifndef GRANTS
#define GRANTS 3
#endif
#define TTL    3            /* in ticks of the clock */
#define GRACE  2

#define OLD 0               /* the first master */
#define NEW 1               /* the replica that is promoted */

byte now = 1;

/* Redis, by server. A grant is identified by its token, and 0 is none. */
byte lock[2], lockExpires[2], fence[2];
byte newestToken;

/* The partition has a near side with the old master and the first nearSentinels sentinels, and a far side with the replica that is
   promoted. A failover needs a majority of the sentinels, so only partitions whose far side has one are of interest. */
mtype = { INTACT, SPLIT, HEALED, NEAR, FAR, BOTH, DOWN };
mtype network = INTACT;
byte nearSentinels;
bool isOnlyPortBlocked;     /* the sentinels' ports stay open */
mtype side[2] = BOTH;       /* the servers that each instance can reach */
mtype otherReplica = FAR;   /* NEAR, FAR or DOWN. It is never promoted, so it needs no data */
bool isOutOfSync;           /* the first replica has lost its link to the master, but can still be promoted */

/* The failover */
bool isPromoted, hasGraceEnded;
byte informed;              /* the number of sentinels that name the new master, counted from the last */
byte announcedAt;           /* when a majority first did so */

/* The instances */
mtype = { NONE, QUEUED, GRANT, HANDOVER, RENEWAL };
bit master[2];
byte token[2], validUntil[2];             /* the lease */
bool mustRestore[2];                      /* the lease has not been renewed on the new master yet */
mtype pending[2] = NONE;                  /* the request that waits for the lock, or the write that waits for its confirmation */
byte pendingToken[2], sentAt[2];
bool isAcknowledged[2];                   /* a WAIT has succeeded */
bool isNamed[2];                          /* half of the sentinels have named the instance's master */
byte inSync[2] = 2;                       /* the replicas that must acknowledge a write */
byte fewestAcks[2] = 2;                   /* less than inSync during a shortfall */
bool isVouchedFor[2];                     /* half of the sentinels have heard from the old master */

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
#define IS_REPLICATING     (network != SPLIT && !isPromoted && !isOutOfSync)
#define ACKS               (IS_REPLICATING + (otherReplica == NEAR || otherReplica == FAR && network != SPLIT))
#define HAS_SHORTFALL(n)   (fewestAcks[n] < inSync[n])
#define POLLS(n, near)     (isOnlyPortBlocked || REACHES(n, near))
#define IS_MAJORITY(count) (2 * (count) > SENTINELS)
#define HAS_FOLLOWED(n)    (side[n] == NEAR || master[n] == NEW && !(VALID(n) && mustRestore[n]))

/* ============================================================== Confirmation */

/* The sentinels that name the old master, and those that also hear from it, as far as an instance can poll them */
#define NEAR_ONES(n)  (POLLS(n, true) -> nearSentinels : 0)
#define NAMING(n)     (NEAR_ONES(n) + (POLLS(n, false) -> SENTINELS - nearSentinels - informed : 0))
/* Rule: a sentinel vouches for the master only if it hears from it. */
#ifdef WITHOUT_HEARD_MASTER
#define VOUCHING(n)   NAMING(n)
#else
#define VOUCHING(n)   (network == SPLIT -> NEAR_ONES(n) : NAMING(n))
#endif

/* Rule: it takes half of the sentinels, because every majority that can start a failover includes one of them. */
#ifdef WITHOUT_HALF_OF_SENTINELS
#define SUFFICE(count)  ((count) > 0)
#else
#define SUFFICE(count)  (2 * (count) >= SENTINELS)
#endif

/* Rule: every replica that is in sync must acknowledge, because any of them can be promoted. */
#ifdef WITHOUT_EVERY_REPLICA
#define REQUIRED_ACKS(n)  1
#else
#define REQUIRED_ACKS(n)  (inSync[n] -> inSync[n] : 1)
#endif

/* Rule: the sentinels stand in only when all replicas have been excused. */
#ifdef WITHOUT_EXCUSED_REPLICAS
#define SENTINELS_STAND_IN(n)  isNamed[n]
#else
#define SENTINELS_STAND_IN(n)  (isNamed[n] && inSync[n] == 0)
#endif

/* Rule: until then, they extend a lease only for the grace period. */
#ifdef WITHOUT_PARTIAL_RENEWAL
#define PARTIAL_TTL  TTL
#else
#define PARTIAL_TTL  GRACE
#endif

/* Rule: a grant, a grant by notification and a renewal each count only when they have been confirmed. */
#if defined(WITHOUT_CONFIRMED_GRANT)
#define EXEMPT  GRANT
#elif defined(WITHOUT_CONFIRMED_HANDOVER)
#define EXEMPT  HANDOVER
#elif defined(WITHOUT_CONFIRMED_RENEWAL)
#define EXEMPT  RENEWAL
#else
#define EXEMPT  NONE
#endif
#define IS_CONFIRMED(n)  (IS_WRITTEN(n) && (isAcknowledged[n] || SENTINELS_STAND_IN(n) || pending[n] == EXEMPT))

/* Rule: only a WAIT that is sent after the write confirms it. Otherwise, a response that is still under way counts too. */
#ifdef WITHOUT_LATER_WAIT
#define WAIT_COUNTS(n)  true
#else
#define WAIT_COUNTS(n)  (IS_WRITTEN(n) && !IS_CONFIRMED(n))
#endif

/* Rule: only what the sentinels hear after the replicas have fallen silent excuses them. */
#ifdef WITHOUT_LATER_POLL
#define VOUCH_COUNTS(n)  true
#else
#define VOUCH_COUNTS(n)  HAS_SHORTFALL(n)
#endif

inline end_request(n) {
  pending[n] = NONE; pendingToken[n] = 0; sentAt[n] = 0; isAcknowledged[n] = false; isNamed[n] = false
}

inline end_lease(n) {
  token[n] = 0; validUntil[n] = 0; mustRestore[n] = false
}

/* Starts or extends the lease. This step can be arbitrarily late, which stands for slow responses. */
inline use_write(n, duration) {
  printf("@%d instance %d accepts its %e\n", now, n, pending[n]);
  if
  :: validUntil[n] <= sentAt[n] + duration && now < sentAt[n] + duration && (pending[n] != RENEWAL || VALID(n)) ->
#ifdef GOAL_PARTIAL_RENEWAL
     GOAL(duration < TTL && validUntil[n] < sentAt[n] + duration && isOnlyPortBlocked);
#endif
     token[n] = pendingToken[n]; validUntil[n] = sentAt[n] + duration;
#ifdef GOAL_BOTH_MASTERS
     GOAL(hadLease && side[0] == NEAR && n == 1 && master[n] == NEW && pending[n] == GRANT);
#endif
#ifdef GOAL_HANDOVER
     GOAL(pending[n] == HANDOVER);
#endif
#ifdef GOAL_RENEWAL_BY_REPLICA
     GOAL(pending[n] == RENEWAL && master[n] == OLD && isAcknowledged[n]);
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
inline wait_for_replicas(n) {
  if :: IS_REPLICATING -> replicate() :: else fi;
  if
  :: master[n] == NEW || ACKS >= REQUIRED_ACKS(n) ->
     printf("@%d the replicas acknowledge the WAIT of instance %d\n", now, n);
     isAcknowledged[n] = true; fewestAcks[n] = inSync[n]; isVouchedFor[n] = false
  :: else ->
     printf("@%d only %d replicas acknowledge the WAIT of instance %d\n", now, ACKS, n);
     if
     :: n == 0 && ACKS < fewestAcks[n] ->
        fewestAcks[n] = ACKS;
#ifndef WITHOUT_LATER_POLL
        isVouchedFor[n] = false
#endif
     :: else
     fi
  fi
}

inline excuse_replicas(n) {
  printf("@%d instance %d now requires %d replicas\n", now, n, fewestAcks[n]);
  inSync[n] = fewestAcks[n]; isVouchedFor[n] = false
}

inline follow(n) {
  printf("@%d instance %d switches to the new master\n", now, n);
  master[n] = NEW; mustRestore[n] = VALID(n); inSync[n] = 0; fewestAcks[n] = 0; isVouchedFor[n] = false;
  /* Rule: a write is confirmed only on the connections that sent it, so the new master confirms nothing for the old one. */
#ifdef WITHOUT_SAME_MASTER
  isAcknowledged[n] = false; isNamed[n] = false
#else
  end_request(n)
#endif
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

/* An instance is not cut off from a replica that has already fallen out of sync. */
#ifdef WITH_TWO_STEPS
#define MAY_ISOLATE  true
#else
#define MAY_ISOLATE  (!isOutOfSync)
#endif

#define INSTANCE_STEPS(n) \
  :: d_step { IS_CONNECTED(n) && pending[n] == NONE && !VALID(n) && newestToken < GRANTS && (master[n] == OLD || hasGraceEnded) -> acquire(n) } \
  :: d_step { IS_CONNECTED(n) && pending[n] == NONE && VALID(n) -> renew(n) } \
  :: d_step { IS_CONNECTED(n) && pending[n] == NONE && VALID(n) -> release(n) } \
  :: d_step { IS_CONNECTED(n) && WAIT_COUNTS(n) -> wait_for_replicas(n) } \
  :: d_step { master[n] == OLD && informed && POLLS(n, false) -> follow(n) } \
  :: d_step { IS_CONFIRMED(n) -> use_write(n, TTL) } \
  :: d_step { pending[n] != NONE && !IS_CONFIRMED(n) -> printf("@%d the request of instance %d times out\n", now, n); end_request(n) }

/* Only instance 0 can be cut off, so the other one need not consult the sentinels. */
#define WITNESS_STEPS(n) \
  :: d_step { master[n] == OLD && IS_WRITTEN(n) && SUFFICE(NAMING(n)) -> isNamed[n] = true; printf("@%d the sentinels name the master of instance %d\n", now, n) } \
  :: d_step { master[n] == OLD && VOUCH_COUNTS(n) && SUFFICE(VOUCHING(n)) -> isVouchedFor[n] = true; printf("@%d the sentinels vouch to instance %d\n", now, n) } \
  :: d_step { HAS_SHORTFALL(n) && isVouchedFor[n] -> excuse_replicas(n) } \
  :: d_step { pending[n] == RENEWAL && isNamed[n] && !IS_CONFIRMED(n) -> use_write(n, PARTIAL_TTL) }

active proctype system() {
  do
  INSTANCE_STEPS(0)
  INSTANCE_STEPS(1)
  WITNESS_STEPS(0)
  :: d_step { now < END && !IS_ANNOUNCING -> now++; expire(0); expire(1) }
  :: d_step { IS_REPLICATING -> replicate() }
  :: d_step { network == INTACT && otherReplica == FAR -> otherReplica = DOWN; printf("@%d the other replica fails\n", now) }
  :: d_step { network == INTACT && !isOutOfSync -> isOutOfSync = true; printf("@%d the first replica falls out of sync\n", now) }
  /* If both instances still reach all servers, this also stands for a planned failover, or a crash of the master. */
  :: atomic {
       network == INTACT -> network = SPLIT;
       do :: IS_MAJORITY(SENTINELS - nearSentinels - 1) -> nearSentinels++ :: break od;
       if :: otherReplica == FAR -> otherReplica = NEAR :: skip fi;
       if
       :: MAY_ISOLATE -> side[0] = NEAR; if :: isOnlyPortBlocked = true :: skip fi
       :: side[0] = FAR
       :: skip
       fi;
       if :: side[1] = FAR :: skip fi;
       printf("@%d the network splits: %d sentinels are near, the other replica is %e, instance 0 reaches %e, instance 1 %e, only the port is blocked: %d\n",
              now, nearSentinels, otherReplica, side[0], side[1], isOnlyPortBlocked)
     }
  :: d_step { network == SPLIT && isPromoted -> network = HEALED; side[0] = BOTH; side[1] = BOTH; isOnlyPortBlocked = false; otherReplica = (otherReplica == DOWN -> DOWN : FAR); printf("@%d the network heals\n", now) }
  :: d_step {
       network == SPLIT && !isPromoted ->
#ifdef GOAL_BOTH_MASTERS
       hadLease = VALID(0);
#endif
       isPromoted = true; printf("@%d the replica is promoted\n", now)
     }
  :: d_step { isPromoted && informed < SENTINELS - nearSentinels -> informed++; if :: !announcedAt && IS_MAJORITY(informed) -> announcedAt = now :: else fi }
  /* The grace period is assumed to be long enough for the far sentinels, and for every instance that reaches them. */
  :: d_step {
       !hasGraceEnded && announcedAt && now >= announcedAt + GRACE && HAS_FOLLOWED(0) && HAS_FOLLOWED(1) ->
       hasGraceEnded = true; announcedAt = 1; printf("@%d the grace period ends\n", now)
     }
  od
}

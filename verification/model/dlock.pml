/*
 * A Spin model of the lock protocol for a single key. README.md describes how to run it and what it omits.
 *
 * Instances send commands to Redis, which replies and notifies an instance when one of its grants changes. Each script and each
 * reaction of an instance is one atomic step. Between steps, time may pass, messages may be delayed and faults may occur, so the
 * results do not depend on timing, except in runs with PROMPT.
 *
 * Each PROPERTY has a number. A WITHOUT_... macro removes one rule, after which Spin must find a violation.
 */

/* The bounds of a run */
#ifndef INSTANCES
#define INSTANCES 2
#endif
#ifndef IDS
#define IDS 2               /* grant ids that each instance may use */
#endif
#ifndef TTL
#define TTL 2               /* in ticks of the clock */
#endif
#ifndef END
#define END 5               /* the last tick; the first is 1 */
#endif
#ifndef FAILOVERS
#define FAILOVERS 0         /* number of times Redis may revert to an older or empty state */
#endif
#ifndef DELETIONS
#define DELETIONS 0         /* number of times the lock key may be deleted manually */
#endif
#ifndef REVOCATIONS
#define REVOCATIONS 0       /* number of times an operator may revoke the lock */
#endif
#ifndef IDLE_MAX
#define IDLE_MAX 0          /* the bound for property 8, in ticks */
#endif
#ifndef LIMITS
#define LIMITS 0            /* one decimal digit per instance: 0 for an exclusive lock, 9 for a read lock, or a number of permits */
#endif

#define IN_FLIGHT  2        /* maximum number of in-flight commands and replies per instance */
#define OWNER(id)  (((id) - 1) / IDS)     /* ids are numbers from 1, and 0 is none */
#define BIT(id)    (1 << (((id) - 1) % IDS))
#define LIMIT(n)   (LIMITS / ((n) == INSTANCES - 1 -> 1 : ((n) == INSTANCES - 2 -> 10 : 100)) % 10)
#define GROUP      255                    /* the holder of a lock that shared grants hold together */

mtype = { ACQUIRE, RENEW, RELEASE, GRANTED, QUEUED, RENEWED, LOST };

byte now = 1;

/* Redis: see keys.lua */
byte lock, lockToken, lockExpires;
bool isRevoked;
byte fence;
byte queue[INSTANCES * IDS], queueLength; /* the waiting grants in order, and their count */
byte seenAt[INSTANCES * IDS];             /* by id - 1 */
byte memberUntil[INSTANCES * IDS];        /* the expiry of each member of the group, by id - 1, or 0 */
byte members;                             /* their count */

/* The network. Commands and replies consist of a kind, an id, the send time and a token. */
chan commands[INSTANCES] = [IN_FLIGHT] of { mtype, byte, byte, byte };
chan replies[INSTANCES]  = [IN_FLIGHT] of { mtype, byte, byte, byte };
byte notifications[INSTANCES];            /* the ids in notifications, as bits */

/* The instances */
byte idsUsed[INSTANCES];                  /* number of ids used */
byte currentId[INSTANCES];                /* the id being requested or held */
byte token[INSTANCES];                    /* token of the lease */
byte validUntil[INSTANCES];               /* 0: the lease has expired */
bool hasCrashed;                          /* only instance 0 can crash */
#ifdef PROMPT
bool mustPoll[INSTANCES];
byte idle;                                /* ticks for which the lock has had room for its waiters */
#endif

/*
 * With PUSHES, the notification of a handover also carries the grant. It can be delivered at any time, any number of times or never.
 * The secret of a request is its send time, so the requests of one tick share a secret, which only adds behaviour. 0 matches nothing.
 */
#ifdef PUSHES
byte entrySecret[INSTANCES * IDS];        /* Redis: the secret in each queue entry, by id - 1 */
byte pushedSecret[INSTANCES * IDS], pushedToken[INSTANCES * IDS], pushedTtl[INSTANCES * IDS];  /* the network, by id - 1 */
byte requestedAt[INSTANCES];              /* the instances: when the latest request was sent, or 0 if it accepts no notification */
#endif
#ifdef UNCOUNTED
bool isUncounted;                         /* PUBLISH does not count the last instance, which may still receive the message */
#define IS_COUNTED(id)  (!isUncounted || OWNER(id) != INSTANCES - 1)
#endif
#ifdef RECONNECTS
bool mustRestore[INSTANCES];              /* the lease predates the failover, and no renewal has been confirmed since */
#endif

/* Ghost state, used only by the properties */
bool hasLostData;
bool hasJoinedOldGroup;                   /* a request has received the token of a group that data loss brought back */
byte newestToken;                         /* the last token that was issued */

/* The fields of the message being handled, and scratch variables. They are not part of the state. */
hidden mtype kind;
hidden byte id, sentAt, messageToken, first, ahead, until, room, i, j, k;

#define PROPERTY(number, holds)  if :: holds :: else -> printf("@%d violates property %d\n", now, number); assert(false) fi

#define ALIVE(n)   ((n) > 0 || !hasCrashed)
#define VALID(n)   (ALIVE(n) && token[n] && now < validUntil[n])
#define HAS_CAPACITY(n)    (len(commands[n]) + len(replies[n]) < IN_FLIGHT)
#define SEEN(id)   (now < seenAt[(id) - 1] + TTL)
#define IS_MEMBER(id)  memberUntil[(id) - 1]
#define IS_REQUESTING(n)  (commands[n]??[ACQUIRE,_,_,_] || replies[n]??[GRANTED,_,_,_] || replies[n]??[QUEUED,_,_,_])

/* With RECONNECTS, the grace period or head start is long enough: requests wait until every holder has renewed or lost its lease. */
#define IS_RESTORING(n)  (mustRestore[n] && VALID(n))
#define IS_HEAD_START  (IS_RESTORING(0) || IS_RESTORING(1) || IS_RESTORING(INSTANCES - 1))

/* ============================================================== Properties */

/* Sets j to the number of valid leases, and room to their greatest limit. That is 0 if one is exclusive or their tokens differ. */
inline count_valid() {
  i = 0; j = 0; room = 0;
  do
  :: i < INSTANCES ->
     if
     :: VALID(i) && !j -> j++; room = LIMIT(i); k = token[i]
     :: VALID(i) && j -> j++; room = (room && LIMIT(i) && token[i] == k -> (LIMIT(i) > room -> LIMIT(i) : room) : 0)
     :: else
     fi;
     i++
  :: else -> break
  od
}

/* If Redis holds a grant that its instance has abandoned, a message that leads to its release must be in flight. */
inline check_abandoned_grant() {
#ifdef NOTIFIES
  j = 1;
  do
  :: j <= INSTANCES * IDS ->
     k = OWNER(j);
     PROPERTY(5, (!(lock == j || IS_MEMBER(j)) || !ALIVE(k) || currentId[k] == j || (notifications[k] & BIT(j)) ||
                 commands[k]??[RELEASE,eval(j),_,_] || replies[k]??[GRANTED,eval(j),_,_] || replies[k]??[QUEUED,eval(j),_,_] ||
                 replies[k]??[RENEWED,eval(j),_,_]));
     j++
  :: else -> break
  od;
#endif
  skip
}

/* ============================================================== Redis: the scripts */

inline free_lock() {
  lock = 0; lockToken = 0; lockExpires = 0; isRevoked = false;
  do
  :: members -> i = 0; do :: !memberUntil[i] -> i++ :: else -> break od; memberUntil[i] = 0; members--
  :: else -> break
  od;
  skip
}

inline grant(grantee) {
  fence++;
  if :: FAILOVERS && fence < 12 * now -> fence = 12 * now :: else fi;  /* tokens also follow Redis's clock */
  PROPERTY(2, fence > newestToken);
  newestToken = fence;
  lock = grantee; lockToken = fence; lockExpires = now + TTL; isRevoked = false;
  printf("@%d Redis grants id %d, token %d\n", now, grantee, fence)
}

/* Rule: a shared request joins a group only if it has fewer members than the request's limit. */
#ifdef WITHOUT_LIMIT
#define IS_BELOW_LIMIT(id)  LIMIT(OWNER(id))
#else
#define IS_BELOW_LIMIT(id)  (members < LIMIT(OWNER(id)))
#endif
/* Rule: no request joins a revoked group. */
#ifdef WITHOUT_CLOSED_GROUP
#define IS_OPEN_GROUP  (lock == GROUP)
#else
#define IS_OPEN_GROUP  (lock == GROUP && !isRevoked)
#endif
#define HAS_ROOM(id)  (!lock || (IS_OPEN_GROUP && IS_BELOW_LIMIT(id)))

/* Adds a member to the group, or extends it. The group has no expiry of its own. */
inline join(member, expiry) {
  if
  :: !IS_MEMBER(member) -> members++; PROPERTY(9, !isRevoked); printf("@%d id %d joins the group\n", now, member)
  :: else
  fi;
  if :: memberUntil[member - 1] < expiry -> memberUntil[member - 1] = expiry :: else fi;
  lockExpires = 0
}

/* Rule: a group holds the lock until its last member has left or expired. */
#ifdef WITHOUT_LAST_MEMBER
#define HAS_GROUP_ENDED  true
#else
#define HAS_GROUP_ENDED  !members
#endif
inline leave(member) {
  memberUntil[member - 1] = 0; members--;
  if :: HAS_GROUP_ENDED -> free_lock() :: else fi
}

inline notify(grantee) {
#ifdef NOTIFIES
  notifications[OWNER(grantee)] = notifications[OWNER(grantee)] | BIT(grantee)
#else
  skip                                    /* an instance may poll at any time anyway */
#endif
}

/* Sets k to the position of the id in the queue. */
inline find_in_queue() {
  k = 0;
  do :: k < queueLength && queue[k] != id -> k++ :: else -> break od
}

inline dequeue(position) {
  i = position;
  seenAt[queue[i] - 1] = 0;
#ifdef PUSHES
  entrySecret[queue[i] - 1] = 0;
#endif
  do :: i + 1 < queueLength -> queue[i] = queue[i + 1]; i++ :: else -> break od;
  queue[i] = 0; queueLength--
}

/* Rule: a waiter gets the lock only if it was seen within its TTL. */
#ifdef WITHOUT_LAST_SEEN
#define IS_ELIGIBLE(id)  true
#else
#define IS_ELIGIBLE(id)  SEEN(id)
#endif

#ifdef PUSHES
hidden byte secret;
inline push(grantee) {
  pushedSecret[grantee - 1] = secret; pushedToken[grantee - 1] = lockToken; pushedTtl[grantee - 1] = until - now
}
#endif

/* Grants the lock to the waiters in order, until one has no room. The requester needs no notification. */
inline hand_over(requester) {
  do
  :: queueLength && (HAS_ROOM(queue[0]) || (lock == GROUP && !IS_ELIGIBLE(queue[0]))) ->
     first = queue[0]; until = seenAt[first - 1] + TTL;
     PROPERTY(7, !IS_ELIGIBLE(first) || ALIVE(OWNER(first)) || SEEN(first));
#ifdef PUSHES
     secret = entrySecret[first - 1];
#endif
     if
#ifdef UNCOUNTED
     :: IS_ELIGIBLE(first) && first != requester && !IS_COUNTED(first) ->
        dequeue(0);
#ifdef WITHOUT_PROBE                      /* Rule: Redis tests for a departed waiter first, and never takes a published grant back. */
        if :: !lock -> grant(first); push(first); free_lock() :: else fi;
#endif
        skip
     :: IS_ELIGIBLE(first) && (first == requester || IS_COUNTED(first)) ->
#else
     :: IS_ELIGIBLE(first) ->
#endif
        dequeue(0);
        if :: !lock -> grant((LIMIT(OWNER(first)) -> GROUP : first)) :: else fi;
        if :: lock == GROUP -> join(first, until); hasJoinedOldGroup = hasJoinedOldGroup || lockToken != newestToken :: else fi;
        PROPERTY(2, !hasJoinedOldGroup || hasLostData);
        if :: first != requester -> notify(first) :: else fi;
#ifdef PUSHES                             /* The grant lasts only for the rest of the entry's TTL. */
        if :: first != requester -> push(first); lockExpires = (lock == GROUP -> 0 : until) :: else fi;
#endif
#ifdef WITHOUT_FULL_HANDOVER              /* Rule: a handover serves every waiter that has room, not only the first. */
        break;
#endif
        skip
     :: else -> dequeue(0)
     fi
  :: else -> break
  od;
  skip
}

inline enqueue() {
  find_in_queue();
  if :: k == queueLength -> queue[k] = id; queueLength++ :: else fi;
#ifdef PUSHES
  entrySecret[id - 1] = sentAt;
#endif
  seenAt[id - 1] = now
}

inline acquire(n) {
  /* The live waiter at the head of the queue, which this request must not overtake. */
  ahead = (lock != id && !IS_MEMBER(id) && queueLength && queue[0] != id && SEEN(queue[0]) -> queue[0] : 0);
#ifdef UNCOUNTED
  ahead = (ahead && IS_COUNTED(ahead) -> ahead : 0);
#endif
  if
  :: lock == id ->
#ifndef WITHOUT_NEW_TTL                   /* Rule: a request by the holder restarts the TTL. */
     lockExpires = now + TTL;
#endif
     skip
  :: IS_MEMBER(id) ->
#ifndef WITHOUT_NEW_MEMBER_TTL            /* Rule: so does a request by a member. */
     join(id, now + TTL);
#endif
     skip
  :: lock == GROUP && !IS_MEMBER(id) ->
#ifdef WITHOUT_SHARED_QUEUE               /* Rule: a shared request does not overtake waiters, even if it has room. */
     if :: HAS_ROOM(id) -> join(id, now + TTL) :: else -> enqueue() fi
#else
     enqueue(); hand_over(id)
#endif
  :: !lock ->
#ifdef WITHOUT_QUEUE                      /* Rule: a request does not overtake waiters. */
     grant(id)
#else
     enqueue(); hand_over(id)
#endif
  :: else -> enqueue()
  fi;
  if
  :: lock == id || IS_MEMBER(id) -> PROPERTY(6, !ahead || IS_MEMBER(ahead)); replies[n]!GRANTED,id,sentAt,lockToken
  :: else -> replies[n]!QUEUED,id,0,0
  fi
}

inline notify_first_waiter() {
  k = 0;
  do :: k < queueLength && !IS_ELIGIBLE(queue[k]) -> k++ :: else -> break od;
  if :: k < queueLength -> notify(queue[k]) :: else fi
}

/* Rule: during the head start, a release leaves the handover to the next request. */
inline serve_waiters() {
#if defined(RECONNECTS) && !defined(WITHOUT_DEFERRED_HANDOVER)
  if :: IS_HEAD_START -> notify_first_waiter() :: else -> hand_over(0) fi
#else
  hand_over(0)
#endif
}

/* Rule: a release ends only its own grant. */
#ifdef WITHOUT_COMPARISON
#define HOLDS_LOCK  lock
#else
#define HOLDS_LOCK  (lock == id)
#endif
inline release() {
  find_in_queue();
  if :: k < queueLength -> dequeue(k) :: else fi;
  if
  :: lock != GROUP && HOLDS_LOCK -> free_lock(); serve_waiters()
  :: IS_MEMBER(id) -> leave(id); serve_waiters()
  :: !lock -> notify_first_waiter()
#ifndef WITHOUT_HANDOVER_AFTER_WAITER     /* Rule: a waiter that leaves can make room for the shared requests behind it. */
  :: lock == GROUP && !IS_MEMBER(id) -> serve_waiters()
#endif
  :: else
  fi
}

/* Rule: a renewal compares id and token. If Redis knows only smaller tokens, it lost the grant, which is restored. */
#ifdef WITHOUT_FENCE
#define GRANT_WAS_LOST  (!lock)
#else
#define GRANT_WAS_LOST  (fence < messageToken)
#endif
#define HOLDER  (LIMIT(OWNER(id)) -> GROUP : id)
#ifdef WITHOUT_TOKEN
#define IS_SAME_GRANT  (lock == HOLDER)
#else
#define IS_SAME_GRANT  (lock == HOLDER && lockToken == messageToken)
#endif
/*
 * Rule: after a reconnect or a Sentinel failover, a renewal also restores an expired lock if no later grant exists. RESTORES treats every
 * renewal as the first after a reconnect, and GRACE as one in the grace period.
 */
#if (defined(RESTORES) || defined(GRACE)) && !defined(WITHOUT_MISSED_RENEWALS)
#define MISSED_RENEWALS  (!lock && fence == messageToken)
#else
#define MISSED_RENEWALS  false
#endif
/* Rule: a missing member rejoins only if there is room, except just after a Sentinel failover. */
#if defined(GRACE) || defined(WITHOUT_REJOIN_LIMIT)
#define MAY_REJOIN  true
#else
#define MAY_REJOIN  IS_BELOW_LIMIT(id)
#endif
inline renew(n) {
  if
  :: !(IS_SAME_GRANT && !isRevoked) && (GRANT_WAS_LOST || MISSED_RENEWALS) -> free_lock(); lock = HOLDER; lockToken = messageToken
  :: else
  fi;
  if
  :: IS_SAME_GRANT && !isRevoked && (lock != GROUP || IS_MEMBER(id) || MAY_REJOIN) ->
     PROPERTY(3, messageToken == newestToken || !VALID(n) || hasJoinedOldGroup);
     if :: fence < messageToken -> fence = messageToken :: else fi;
     if :: lock == GROUP -> join(id, now + TTL) :: else -> lockToken = messageToken; lockExpires = now + TTL fi;
#ifndef GRACE
     PROPERTY(10, members <= LIMIT(0) || members <= LIMIT(1) || members <= LIMIT(INSTANCES - 1));
#endif
     replies[n]!RENEWED,id,sentAt,0
  :: else ->
#if defined(RECONNECTS) && defined(RESTORES)
     PROPERTY(14, !IS_RESTORING(n));
#endif
     replies[n]!LOST,id,0,0
  fi
}

inline execute(n) {
  printf("@%d Redis executes %e of instance %d, id %d\n", now, kind, n, id);
  if
  :: kind == ACQUIRE -> acquire(n)
  :: kind == RENEW   -> renew(n)
  :: kind == RELEASE -> release()
  fi;
  check_abandoned_grant()
}

/* ============================================================== The instances: see LockStateMachine */

/* Rule: an id that was released is never requested again. */
#ifdef WITHOUT_NEW_ID
#define NEXT_ID(n)  ((n) * IDS + 1)
#else
#define NEXT_ID(n)  ((n) * IDS + idsUsed[n])
#endif

inline send_acquire(n) {
  commands[n]!ACQUIRE,currentId[n],now,0;
#ifdef PUSHES
  requestedAt[n] = now;
#endif
#ifdef PROMPT
  mustPoll[n] = false
#endif
}

inline send_release(n) {
  printf("@%d instance %d releases id %d\n", now, n, currentId[n]);
  commands[n]!RELEASE,currentId[n],0,0;
#if defined(PUSHES) && !defined(WITHOUT_OPEN_REQUEST)  /* Rule: a request that has been released accepts no notification. */
  requestedAt[n] = 0;
#endif
#ifdef RECONNECTS
  mustRestore[n] = false;
#endif
  currentId[n] = 0; token[n] = 0; validUntil[n] = 0
}

/* Rule: a lease is valid from before its request was sent. */
#ifdef WITHOUT_SENDING_TIME
#define LEASE_START  now
#else
#define LEASE_START  sentAt
#endif
inline start_lease(n) {
  if
  :: now < LEASE_START + TTL ->
     token[n] = messageToken; validUntil[n] = LEASE_START + TTL;
     printf("@%d instance %d holds the lock until %d, id %d, token %d\n", now, n, validUntil[n], id, messageToken);
     count_valid();
#ifdef RECONNECTS
     PROPERTY(11, j == 1 || j <= room);
#endif
     PROPERTY(1, j == 1 || j <= room || hasLostData);
#ifdef PROMPT
     idle = 0;
#endif
     skip
  :: now >= LEASE_START + TTL && LIMIT(n) ->
#ifdef WITHOUT_REPEATED_REQUEST           /* Rule: a shared request has one id, so an expired grant is requested again, not released. */
     send_release(n); idsUsed[n]--
#else
     send_acquire(n)
#endif
  :: else -> send_release(n)
  fi
}

inline extend(n) {
#ifdef RECONNECTS
  mustRestore[n] = false;
#endif
  if
  :: sentAt + TTL > validUntil[n] ->
#ifndef WITHOUT_EXPIRY                    /* Rule: nothing extends an expired lease. */
     if :: now < validUntil[n] -> validUntil[n] = sentAt + TTL :: else fi
#else
     PROPERTY(4, now < validUntil[n]);
     validUntil[n] = sentAt + TTL
#endif
  :: else
  fi
}

inline receive(n) {
  printf("@%d instance %d receives the reply %e, id %d\n", now, n, kind, id);
  if
  :: id != currentId[n] ->
#ifndef WITHOUT_SECOND_RELEASE            /* Rule: an abandoned id is released again when Redis reports it. */
     if :: kind == GRANTED || kind == QUEUED -> commands[n]!RELEASE,id,0,0 :: else fi;
#endif
#ifndef WITHOUT_RELEASE_AFTER_RENEWAL     /* Rule: a late renewal can restore its grant, so its reply triggers another release. */
     if :: kind == RENEWED -> commands[n]!RELEASE,id,0,0 :: else fi;
#endif
     skip
  :: id == currentId[n] && kind == GRANTED && !token[n] -> start_lease(n)
  :: id == currentId[n] && kind == RENEWED && token[n] -> extend(n)
  :: id == currentId[n] && kind == LOST -> send_release(n)
  :: else
  fi;
  check_abandoned_grant()
}

#ifdef PUSHES
/* Rule: a notification grants the lock only if it repeats the secret of the latest request. */
#ifdef WITHOUT_SECRET
#define HAS_SECRET(n, id)  true
#else
#define HAS_SECRET(n, id)  (pushedSecret[(id) - 1] == requestedAt[n])
#endif
/* Rule: the lease is dated from when that request was sent. */
#ifdef WITHOUT_REQUEST_TIME
#define PUSHED_START(n)  now
#else
#define PUSHED_START(n)  requestedAt[n]
#endif
/* Rule: it lasts no longer than the TTL that Redis has granted. */
#ifdef WITHOUT_GRANTED_TTL
#define PUSHED_END(n, id)  (PUSHED_START(n) + TTL)
#else
#define PUSHED_END(n, id)  (PUSHED_START(n) + pushedTtl[(id) - 1])
#endif
#define LATEST_ID(n)  ((n) * IDS + idsUsed[n])
#define ACCEPTS_PUSH(n)  (requestedAt[n] && !token[n] && !IS_REQUESTING(n) && HAS_CAPACITY(n) && pushedToken[LATEST_ID(n) - 1] && \
                          HAS_SECRET(n, LATEST_ID(n)) && now < PUSHED_END(n, LATEST_ID(n)))
inline on_push(n) {
  id = LATEST_ID(n); currentId[n] = id; messageToken = pushedToken[id - 1]; sentAt = PUSHED_END(n, id) - TTL;
  printf("@%d instance %d accepts the grant in a notification, id %d\n", now, n, id);
  start_lease(n)
}
#endif

/* Rule: any other notification only triggers a request, whose reply confirms the grant. */
inline on_notification(n) {
  id = n * IDS + 1;
  do :: !(notifications[n] & BIT(id)) -> id++ :: else -> break od;
  notifications[n] = notifications[n] - BIT(id);
  if
  :: id != currentId[n] -> commands[n]!RELEASE,id,0,0
  :: id == currentId[n] && !token[n] ->
#ifdef WITHOUT_CONFIRMATION
     sentAt = now; messageToken = lockToken; start_lease(n);
#endif
#ifdef PROMPT
#ifdef WITHOUT_SECOND_REQUEST             /* Rule: a notification during an in-flight request triggers another request. */
     if :: !IS_REQUESTING(n) -> mustPoll[n] = true :: else fi;
#else
     mustPoll[n] = true;
#endif
#endif
     skip
  :: else
  fi;
  check_abandoned_grant()
}

/* One request at a time. With LOSSES, an instance retries a request that may have been lost. */
#if defined(LOSSES)
#define MAY_REQUEST(n)  true
#elif defined(PROMPT)
#define MAY_REQUEST(n)  (mustPoll[n] && !IS_REQUESTING(n))
#else
#define MAY_REQUEST(n)  !IS_REQUESTING(n)
#endif

/* With NO_TIMEOUTS, no waiter gives up. */
#ifdef NO_TIMEOUTS
#define MAY_RELEASE(n)  token[n]
#else
#define MAY_RELEASE(n)  currentId[n]
#endif

#define SELF _pid                         /* the index of this instance */

active [INSTANCES] proctype Instance() {
  do
  :: d_step { ALIVE(SELF) && !currentId[SELF] && idsUsed[SELF] < IDS && HAS_CAPACITY(SELF) ->
       idsUsed[SELF]++; currentId[SELF] = NEXT_ID(SELF); send_acquire(SELF) }
  :: d_step { ALIVE(SELF) && currentId[SELF] && !token[SELF] && HAS_CAPACITY(SELF) && MAY_REQUEST(SELF) -> send_acquire(SELF) }
  :: d_step { VALID(SELF) && validUntil[SELF] < now + TTL && HAS_CAPACITY(SELF) && !commands[SELF]??[RENEW,_,_,_] &&
              !replies[SELF]??[RENEWED,_,_,_] -> commands[SELF]!RENEW,currentId[SELF],now,token[SELF] }
  :: d_step { ALIVE(SELF) && MAY_RELEASE(SELF) && HAS_CAPACITY(SELF) -> send_release(SELF); check_abandoned_grant() }
  :: d_step { ALIVE(SELF) && nempty(replies[SELF]) -> replies[SELF]?kind,id,sentAt,messageToken; receive(SELF) }
  :: d_step { ALIVE(SELF) && notifications[SELF] && HAS_CAPACITY(SELF) -> on_notification(SELF) }
#ifdef PUSHES
  :: d_step { ALIVE(SELF) && ACCEPTS_PUSH(SELF) -> on_push(SELF) }
#endif
  od
}

/* ============================================================== The network */

#define CLIENT (_pid - INSTANCES)         /* the instance that uses this connection */

#define IS_DELAYED(n)  (commands[n]?[ACQUIRE,_,_,_] && IS_HEAD_START)

active [INSTANCES] proctype Connection() {
  do
#ifdef RECONNECTS
  :: d_step { len(commands[CLIENT]) && !IS_DELAYED(CLIENT) -> commands[CLIENT]?kind,id,sentAt,messageToken; execute(CLIENT) }
#else
  :: d_step { nempty(commands[CLIENT]) -> commands[CLIENT]?kind,id,sentAt,messageToken; execute(CLIENT) }
#endif
#ifdef LOSSES                             /* A release is retried until confirmed, so it can be late or execute twice. */
  :: d_step { commands[CLIENT]?[RELEASE,_,_,_] -> commands[CLIENT]?kind,id,sentAt,messageToken; execute(CLIENT); commands[CLIENT]!RELEASE,id,0,0 }
  :: d_step { nempty(commands[CLIENT]) && !commands[CLIENT]?[RELEASE,_,_,_] -> commands[CLIENT]?kind,id,sentAt,messageToken }
  :: d_step { nempty(replies[CLIENT]) -> replies[CLIENT]?kind,id,sentAt,messageToken }
#endif
#ifdef REORDERING                         /* as over an old and a new connection */
  :: d_step { len(commands[CLIENT]) > 1 -> commands[CLIENT]?kind,id,sentAt,messageToken; commands[CLIENT]!kind,id,sentAt,messageToken }
#endif
#ifdef NOTIFICATION_LOSSES
  :: d_step { notifications[CLIENT] -> notifications[CLIENT] = 0 }
#endif
  od
}

/* ============================================================== Time and faults */

/* Expired times are normalized to 0 to reduce the state space. */
inline tick() {
  now++;
  if :: lock && lock != GROUP && now >= lockExpires -> free_lock() :: else fi;
  k = 1;
  do
  :: k <= INSTANCES * IDS -> if :: IS_MEMBER(k) && now >= memberUntil[k - 1] -> leave(k) :: else fi; k++
  :: else -> break
  od;
  i = 0;
  do
  :: i < INSTANCES ->
     if :: validUntil[i] <= now -> validUntil[i] = 0 :: else fi;
#ifdef PUSHES
     if :: requestedAt[i] + TTL <= now -> requestedAt[i] = 0 :: else fi;
#endif
     clear_stale_times(commands[i]);
     clear_stale_times(replies[i]);
     i++
  :: else -> break
  od;
  i = 0;
  do
  :: i < INSTANCES * IDS -> if :: seenAt[i] + TTL <= now -> seenAt[i] = 0 :: else fi;
#ifdef PUSHES
     if :: entrySecret[i] + TTL <= now -> entrySecret[i] = 0 :: else fi;
     if :: pushedSecret[i] + TTL <= now -> pushedSecret[i] = 0 :: else fi;
#endif
     i++
  :: else -> break
  od;
  check_abandoned_grant()
}

inline clear_stale_times(channel) {
  j = len(channel);
  do
  :: j > 0 -> channel?kind,id,sentAt,messageToken; if :: sentAt + TTL <= now -> sentAt = 0 :: else fi; channel!kind,id,sentAt,messageToken; j--
  :: else -> break
  od
}

/* With PROMPT, a tick ends when all messages have arrived, and each waiter has polled. */
#ifdef PROMPT
#define IS_IDLE(n)  (empty(commands[n]) && (!ALIVE(n) || (empty(replies[n]) && !notifications[n] && \
                               !(mustPoll[n] && currentId[n] && !token[n]) && (!token[n] || validUntil[n]))))
#define IS_QUIET  (IS_IDLE(0) && IS_IDLE(1) && IS_IDLE(INSTANCES - 1))
inline measure_idle_time() {
  count_valid();
  i = 0; k = 0;
  do
  :: i < INSTANCES ->
     if :: ALIVE(i) && currentId[i] && !token[i] -> k++; room = (LIMIT(i) < room -> LIMIT(i) : room) :: else fi;
#ifndef WITHOUT_POLLING                   /* Rule: a waiter polls even without a notification. */
     mustPoll[i] = ALIVE(i) && currentId[i] && !token[i];
#endif
     i++
  :: else -> break
  od;
  if :: k && (!j || j < room) -> idle++ :: else -> idle = 0 fi;
  PROPERTY(8, idle <= IDLE_MAX)
}
#else
#define IS_QUIET   true
#define measure_idle_time()  skip
#endif

active proctype Clock() {
  do :: d_step { now < END && IS_QUIET -> measure_idle_time(); tick() } od
}

#ifdef CRASH
active proctype Crash() {
  d_step { printf("@%d instance 0 crashes\n", now);
    hasCrashed = true; idsUsed[0] = IDS; currentId[0] = 0; token[0] = 0; validUntil[0] = 0; notifications[0] = 0;
    do :: nempty(replies[0]) -> replies[0]?kind,id,sentAt,messageToken :: else -> break od }
}
#endif

#ifdef UNCOUNTED
active proctype Subscription() {
  d_step { printf("@%d PUBLISH no longer counts instance %d\n", now, INSTANCES - 1); isUncounted = true }
}
#endif

#ifdef FORGERY                            /* The forger knows the id and the next token, but no secret. */
active proctype Forger() {
  d_step { currentId[0] -> printf("@%d a notification for id %d is forged\n", now, currentId[0]);
    pushedSecret[currentId[0] - 1] = 0; pushedToken[currentId[0] - 1] = fence + 1; pushedTtl[currentId[0] - 1] = TTL }
}
#endif

#ifdef CLOCK_STEP                         /* The step ages the queue entries. The holders are assumed to renew in time. */
active proctype ClockStep() {
  d_step { queueLength -> printf("@%d the clock of Redis steps forward\n", now);
    i = 0; do :: i < INSTANCES * IDS -> if :: seenAt[i] -> seenAt[i]-- :: else fi; i++ :: else -> break od; i = 0 }
}
#endif

#if FAILOVERS > 0
byte failovers, oldLock, oldToken, oldExpires, oldFence, oldQueueLength, oldQueue[INSTANCES * IDS], oldSeenAt[INSTANCES * IDS];
byte oldMembers, oldMemberUntil[INSTANCES * IDS];
bool wasRevoked, isReplicated;
#ifdef PUSHES
byte oldEntrySecret[INSTANCES * IDS];
#endif

#ifdef RECONNECTS
/* The instances replace their connections, on which only notifications can still arrive. A release that was lost is retried. */
inline reconnect() {
  i = 0;
  do
  :: i < INSTANCES ->
     do :: nempty(commands[i]) -> commands[i]?kind,id,sentAt,messageToken :: empty(commands[i]) -> break od;
     do :: nempty(replies[i]) -> replies[i]?kind,id,sentAt,messageToken :: empty(replies[i]) -> break od;
     mustRestore[i] = VALID(i);
#ifndef WITHOUT_SAME_CONNECTIONS          /* Rule: a request accepts a notification only while the connections that sent it are live. */
     requestedAt[i] = 0;
#endif
     i++
  :: else -> break
  od;
#ifdef UNCOUNTED
  isUncounted = false;
#endif
  i = 1;
  do
  :: i <= INSTANCES * IDS ->
     if :: (lock == i || IS_MEMBER(i)) && currentId[OWNER(i)] != i -> commands[OWNER(i)]!RELEASE,i,0,0 :: else fi; i++
  :: else -> break
  od;
  skip
}
#endif

active proctype Replica() {
  do
  :: d_step { !isReplicated ->
       isReplicated = true;
       oldLock = lock; oldToken = lockToken; oldExpires = lockExpires; wasRevoked = isRevoked; oldFence = fence;
       oldQueueLength = queueLength; oldMembers = members; i = 0;
       do :: i < INSTANCES * IDS -> oldQueue[i] = queue[i]; oldSeenAt[i] = seenAt[i]; oldMemberUntil[i] = memberUntil[i]; i++ :: else -> break od;
#ifdef PUSHES
       i = 0; do :: i < INSTANCES * IDS -> oldEntrySecret[i] = entrySecret[i]; i++ :: else -> break od;
#endif
       i = 0 }
  :: d_step { failovers < FAILOVERS && now < END ->
       printf("@%d Redis falls back to id %d, fence %d\n", now, oldLock, oldFence);
       failovers++; isReplicated = true; hasLostData = true;
       lock = oldLock; lockToken = oldToken; lockExpires = oldExpires; isRevoked = wasRevoked; fence = oldFence;
       queueLength = oldQueueLength; members = oldMembers; i = 0;
       do :: i < INSTANCES * IDS -> queue[i] = oldQueue[i]; seenAt[i] = oldSeenAt[i]; memberUntil[i] = oldMemberUntil[i]; i++ :: else -> break od;
#ifdef PUSHES
       i = 0; do :: i < INSTANCES * IDS -> entrySecret[i] = oldEntrySecret[i]; i++ :: else -> break od;
#endif
#ifdef RECONNECTS
       reconnect();
#endif
       tick() }
  od
}
#endif

#if DELETIONS + REVOCATIONS > 0
byte deletions, revocations;
active proctype Operator() {
  do
  :: d_step { lock && deletions < DELETIONS -> printf("@%d the key is deleted\n", now);
       deletions++; hasLostData = true; free_lock() }
  :: d_step { lock && !isRevoked && revocations < REVOCATIONS -> printf("@%d id %d is revoked\n", now, lock);
       revocations++;
#ifdef WITHOUT_WAITING                    /* Rule: a revoked lock stays taken until it is released or expires. */
       free_lock(); hand_over(0);
#else
       isRevoked = true; k = 1;
       do :: k <= INSTANCES * IDS -> if :: lock == k || IS_MEMBER(k) -> notify(k) :: else fi; k++ :: else -> break od;
#endif
       check_abandoned_grant() }
  od
}
#endif

/* One write and one read over partitions on different nodes. README.md says what is left out.
 *
 * Each option of the loop at the end is one atomic event. spin tries them in every order.
 * check.py sets PARTITIONS, FAILOVERS and PLANT.
 */
#define planted(name) (PLANT == name)
#define ALL ((1 << PARTITIONS) - 1)
#define bit_of(i) (1 << (i))
#define all_have(test) (test(0) && test(1) && test(PARTITIONS - 1))

mtype = {
    NONE,
    LOCK, CALL, KEEP, DONE, ABORT,       /* steps; the last two are also outcomes */
    LOCKED, RAN, KEEPING, KEPT, ENDED,   /* states of a guest; the coordinator hears of three */
    /* Planted faults: */
    abort_without_undo, guest_revived, guest_waits_for_ever, keeps_early, aborts_on_timeout,
    ask_without_fence, ask_sees_uncommitted, ask_without_check,
    forgets_other_origin, forgets_on_uncommitted, restates_own_only, checks_with_lock
};

/* A log holds these entries of the joint, in this order. So one number says how far it goes. */
#define EMPTY 0
#define PART 1
#define OUTCOME 2
#define FORGET 3

typedef Partition {
    byte appended;           /* by its leader */
    byte committed;
    mtype outcome = NONE;
    mtype guest = NONE;
    mtype step = NONE;       /* on its way from the coordinator */
    bool is_written;         /* the leader's memory shows the write */
    bool is_inherited;       /* the leader has found the part in the log */
    bool has_stale_leader;   /* one that is deposed, has no part, and goes on answering */
    byte has_part;           /* a bit for each partition that has answered its ASK so */
    bool has_no_part;        /* one has answered so */
}
Partition p[PARTITIONS];

byte failovers = FAILOVERS;  /* that may still happen */
byte parts_committed;        /* a bit for each partition; only the checks and the coordinator look */
#define counts (parts_committed == ALL)

/* The coordinator of the write has a bit for each partition in each of these. */
byte sent_lock, sent_call, sent_keep, sent_end;
byte heard_locked, heard_ran;   /* which may be out of date by now */
bool is_frozen;

/* The same for the read. */
byte read_done, read_holds, read_checked, read_written;

/* A part without an outcome locks its keys under every leader (rule 29). */
#define is_running(i) (p[i].guest == LOCKED || p[i].guest == RAN)
#define is_locked(i) (is_running(i) || p[i].appended == PART)

/* ---- The coordinator ---- */

#define may_send(i, sent) (!is_frozen && p[i].step == NONE && !(sent & bit_of(i)))

inline send(i, what, sent) {
    p[i].step = what;
    sent = sent | bit_of(i)
}

/* ---- A guest ---- */

inline decide(i, result) {
    p[i].outcome = result;
    p[i].appended = OUTCOME;
    p[i].is_written = (result == DONE);
    p[i].guest = ENDED;
    p[i].has_part = 0;
    p[i].has_no_part = false
}

/* Rule 40. */
inline guest_abort(i) {
    p[i].is_written = p[i].is_written && planted(abort_without_undo);
    p[i].guest = ENDED
}

/* Rule 41: a guest that has ended refuses all steps. */
#define takes(i, state) \
    (p[i].guest == state || (planted(guest_revived) && p[i].guest == ENDED && p[i].appended == EMPTY))

inline step_arrive(i) {
    if
    :: p[i].step == LOCK && p[i].guest == NONE ->
        p[i].guest = LOCKED;
        heard_locked = heard_locked | bit_of(i)
    :: p[i].step == CALL && takes(i, LOCKED) ->
        p[i].guest = RAN;
        p[i].is_written = true;
        heard_ran = heard_ran | bit_of(i)
    :: p[i].step == KEEP && takes(i, RAN) ->
        p[i].guest = KEEPING;
        p[i].is_written = true;
        p[i].appended = PART
    :: p[i].step == ABORT && is_running(i) -> guest_abort(i)
    :: (p[i].step == DONE || p[i].step == ABORT) && p[i].guest == KEPT -> decide(i, p[i].step)
    :: else
    fi;
    p[i].step = NONE
}

/* ---- A log ---- */

inline commit(i) {
    p[i].committed++;
    parts_committed = parts_committed | bit_of(i);
    p[i].guest = (p[i].guest == KEEPING -> KEPT : p[i].guest)
}

/* The successor has committed what it has of the log, and has built its memory from that. */
inline failover(i) {
    failovers--;
    p[i].has_stale_leader = p[i].has_stale_leader || p[i].committed == EMPTY;
    p[i].appended = p[i].committed;
    p[i].outcome = (p[i].committed >= OUTCOME -> p[i].outcome : NONE);
    p[i].is_written = p[i].committed >= PART && p[i].outcome != ABORT;
    p[i].is_inherited = p[i].committed >= PART;
    p[i].guest = (p[i].guest == NONE -> NONE : ENDED);
    p[i].has_part = 0;
    p[i].has_no_part = false;
    read_holds = read_holds & ~bit_of(i)
}

/* ---- ASK (rule 44) ---- */

#define asks(i) (p[i].appended == PART && p[i].committed == PART)
#define awaits(i, k) (i != k && asks(i) && !p[i].has_no_part && !(p[i].has_part & bit_of(k)))
#define log_seen(k) (planted(ask_sees_uncommitted) -> p[k].appended : p[k].committed)

/* The answer is made here, after a read check, and takes effect in a later event. */
inline answer(i, k) {
    if
    :: log_seen(k) == PART || (log_seen(k) == OUTCOME && p[k].outcome == DONE) ->
        p[i].has_part = p[i].has_part | bit_of(k)
    :: else ->
        p[i].has_no_part = true;
        if
        :: is_running(k) && !planted(ask_without_fence) -> guest_abort(k)
        :: else
        fi
    fi
}

#define ASK_EVENTS(i, k) \
    :: d_step { awaits(i, k) && (log_seen(k) != EMPTY || p[k].appended == EMPTY) -> answer(i, k) } \
    :: d_step { awaits(i, k) && p[k].has_stale_leader && planted(ask_without_check) -> \
                p[i].has_no_part = true }

/* ---- FORGET (rule 45) ---- */

#define is_decided(i) ((planted(forgets_on_uncommitted) -> p[i].appended : p[i].committed) != PART)
#define may_forget(i) (all_have(is_decided) || planted(forgets_other_origin) || \
                       (planted(restates_own_only) && p[i].is_inherited))

/* ---- The read (rule 46) ---- */

inline read(i) {
    read_done = read_done | bit_of(i);
    read_holds = read_holds | bit_of(i);
    read_written = read_written | (p[i].is_written -> bit_of(i) : 0)
}

#define may_check(i) ((read_done == ALL || planted(checks_with_lock)) && \
                      (read_holds & ~read_checked & bit_of(i)))

/* ---- All events ---- */

#define EVENTS(i) \
    /* The coordinator. Rule 42: KEEP leaves when all have run. Rule 43: then it never aborts. */ \
    :: d_step { may_send(i, sent_lock) && sent_end == 0 -> send(i, LOCK, sent_lock) } \
    :: d_step { may_send(i, sent_call) && sent_end == 0 && (heard_locked & bit_of(i)) -> \
                send(i, CALL, sent_call) } \
    :: d_step { may_send(i, sent_keep) && sent_end == 0 && \
                (heard_ran == ALL || (planted(keeps_early) && (heard_ran & bit_of(i)))) -> \
                send(i, KEEP, sent_keep) } \
    :: d_step { may_send(i, sent_end) && counts -> send(i, DONE, sent_end) } \
    :: d_step { may_send(i, sent_end) && (sent_keep == 0 || planted(aborts_on_timeout)) -> \
                send(i, ABORT, sent_end) } \
    /* The guest. Its relay may break or fall silent at any time. */ \
    :: d_step { p[i].step != NONE && !(p[i].step == LOCK && (read_holds & bit_of(i))) -> \
                step_arrive(i) } \
    :: d_step { is_running(i) && !planted(guest_waits_for_ever) -> guest_abort(i) } \
    :: d_step { p[i].appended == PART && p[i].has_no_part -> decide(i, ABORT) } \
    :: d_step { p[i].appended == PART && (p[i].has_part | bit_of(i)) == ALL -> decide(i, DONE) } \
    /* The log. */ \
    :: d_step { p[i].committed < p[i].appended -> commit(i) } \
    :: d_step { p[i].committed == OUTCOME && p[i].appended == OUTCOME && may_forget(i) -> \
                p[i].appended = FORGET } \
    :: d_step { failovers > 0 -> failover(i) } \
    /* The read locks in ascending order. Its guests time out like any other. */ \
    :: d_step { read_done == bit_of(i) - 1 && !is_locked(i) -> read(i) } \
    :: d_step { may_check(i) -> read_checked = read_checked | bit_of(i) } \
    :: d_step { read_holds & bit_of(i) -> read_holds = read_holds & ~bit_of(i) }

/* A key that is not locked shows the write if and only if all parts are committed. */
#define is_right(i) (is_locked(i) || p[i].is_written == counts)
#define is_free(i) (!is_locked(i))
#define read_is_whole (read_checked != ALL || read_written == 0 || read_written == ALL)

active proctype cluster() {
    do
    :: !all_have(is_right) -> printf("FOUND a key shows what does not count\n"); assert(false)
    :: !read_is_whole -> printf("FOUND a read is torn\n"); assert(false)
    :: d_step { !is_frozen -> is_frozen = true }
    :: d_step { failovers > 0 -> failovers = 0 }
    EVENTS(0) EVENTS(1) ASK_EVENTS(0, 1) ASK_EVENTS(1, 0)
#if PARTITIONS == 3
    EVENTS(2) ASK_EVENTS(0, 2) ASK_EVENTS(2, 0) ASK_EVENTS(1, 2) ASK_EVENTS(2, 1)
#endif
    :: timeout -> break
    od;
    if
    :: !all_have(is_free) -> printf("FOUND a key is locked for ever\n"); assert(false)
    :: else
    fi
}

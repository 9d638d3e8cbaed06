/* Commands whose effect depends on chance, on the time or on other keys, and commands that run in
 * slices. Any answer will do. The check is that every replica can apply them, with one result. */
#include <stdio.h>

#include "sim/cluster/subject.h"

/* '?' stands for one of three keys or fields, and '#' for a number from 1 to 999. */
static const char *const writes[] = {
    "SADD set:? a# b# c# d# e# f# g# h# i# j# k# l# m# n# o# p#",
    "SADD set:? # # # #",
    "SPOP set:?",
    "SPOP set:? 5",
    "SUNIONSTORE set:? set:? set:?",
    "SDIFFSTORE set:? set:? set:?",
    "SORT set:? ALPHA STORE sorted:?",
    "ZUNIONSTORE zset:? 2 set:? zset:?",
    "ZPOPMIN zset:? 3",
    "PEXPIRE set:? #",
    "HSET hash:? f? # f? #",
    "HPEXPIRE hash:? # FIELDS 2 f? f?",
    "HINCRBY hash:? f? #",
    "HPERSIST hash:? FIELDS 1 f?",
    "COPY hash:? hash:? REPLACE",
    "SET brief:? # PX #",
    "INCR brief:?",
    "PERSIST brief:?",
    "EXPIRE brief:? #00",
    "RENAME brief:? brief:?",
    "XADD stream:? MAXLEN 5 * f #",
    "SETRANGE large:? #0 #",
    "BITOP XOR large:? large:? large:?",
    "DEL {a}? {a}?;RPUSH {a}? #;SET {a}? #;RENAME {a}? {a}?;RPUSH {a}? #",
    "DEL mixed:? mixed:?;RPUSH mixed:? #",
    "MSET mixed:? # mixed:? #;APPEND mixed:? #",
    "EVAL redis.call('SADD','set:?',redis.call('INCR','brief:?')) 0",
    "COPY set:? set:? DB ? REPLACE",
    "SWAPDB 1 2",
    "CONFIG SET set-max-listpack-entries ?4 set-max-intset-entries ? slowlog-max-len #",
    "MOVE mixed:? ?",
    "MULTI;SELECT 2;FLUSHDB;SELECT 0;EXEC",
};

/* Values of many pieces are changed a little, or moved. '@' has 200 digits. */
static const char *const patches[] = {
    "SADD set:? a# b# c# d# e# f#",
    "SPOP set:? 2",
    "ZADD big:zset # m?? # m?? # @",
    "ZPOPMIN big:zset",
    "HSET big:hash f?? @ f?? @ f?? @ f?? @",
    "HPEXPIRE big:hash # FIELDS 1 f??",
    "EVAL redis.call('HSET',KEYS[1],'f?0',string.rep('?',4200)) 1 big:hash",
    "RPUSH big:list @ @ @ #;LTRIM big:list -30 -1",
    "LPUSH big:list #;LSET big:list ? #",
    "XADD big:stream MAXLEN 20 1-* f #;XGROUP CREATE big:stream g 0",
    "XREADGROUP GROUP g c? COUNT 2 STREAMS big:stream >;XACK big:stream g 1-? 1-??",
    "COPY big:hash moved:? REPLACE;COPY big:list moved:? REPLACE",
    "COPY big:stream moved:? REPLACE;RENAME moved:? moved:?",
    "MULTI;RENAME big:zset moved:?;PUBLISH c m;RENAME moved:? big:zset;EXEC",
};

static const char *const reads[] = {
    "SINTERCARD 2 set:? set:?",
    "SRANDMEMBER set:?",
    "HGETALL hash:?",
    "GET brief:?",
    "DBSIZE",
    "SCAN 0",
};

static void pattern_send(struct sim_call *call, const char *pattern)
{
    char text[1024];
    size_t size = 0;

    for (; *pattern; pattern++) {
        if (*pattern == '#')
            size += (size_t)snprintf(text + size, sizeof(text) - size, "%u",
                                     1 + sim_call_draw(call, 999));
        else if (*pattern == '@')
            size += (size_t)snprintf(text + size, sizeof(text) - size, "%0200u",
                                     sim_call_draw(call, 999));
        else if (*pattern == '?')
            text[size++] = (char)('0' + sim_call_draw(call, 3));
        else
            text[size++] = *pattern;
    }
    call->may_fail = true;
    sim_call_send(call, "%.*s", (int)size, text);
}

static void churn_prepare(struct sim_call *call)
{
    pattern_send(call, "EVAL for\ti=1,60\tdo\tredis.call('SADD','set:'..i%3,'m'..i)end 0");
}

static void churn_write(struct sim_call *call)
{
    if (call->world->kind.pieces && sim_call_draw(call, 2) == 0)
        pattern_send(call, patches[sim_call_draw(call, GF_COUNT(patches))]);
    else
        pattern_send(call, writes[sim_call_draw(call, GF_COUNT(writes))]);
}

static void churn_read(struct sim_call *call)
{
    pattern_send(call, reads[sim_call_draw(call, GF_COUNT(reads))]);
}

const struct sim_subject sim_churn = {
    .prepare = churn_prepare,
    .write = churn_write,
    .read = churn_read,
};

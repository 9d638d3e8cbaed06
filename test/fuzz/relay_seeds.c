/* The good inputs of relay_fuzz.c, which explains them.
 *
 * The keys a and b are the server's, c and d those of two other nodes.
 */
#include "fuzz/fuzz.h"

#include "fuzz/fake_node.h"

#define VALUES "c RPUSH a x y\nc XADD b 1 f v\n"
#define INDEXED "c HSET a t x g y\nc HSET b t x\nw 1\n"
#define SEARCH " @search $index $layout 1 4 0 "
#define BEAT(circuit, node, flags, rest) circuit " " FAKE_BEAT(node, flags, rest) "\n"

const struct gf_bytes fuzz_seeds[] = {
    /* Steps. */
    GF_BYTES("0 @lock 0 7 $v 1 #=a,=b\n0 @call 0 2 MSET a 1 b 2\n0 @check\n0 @commit 1\n"
             "1 @ask 7\n"),
    GF_BYTES(VALUES "4 @lock 1 9 $v 2 #=a\n4 @get 0 a\n4 @lock 1 9 $v 0 #=b\n"
                    "4 @put #1,0,a,0,5,&b #4,rename_to,8,\n4 @put #0,1,b #\n4 @abort 0\n"),
    GF_BYTES("4 @lock 0 9 $v 1 #=b\n0 @lock 5 7 $v 1 #=a,=b,=c\n0 @call 0 2 DEL a\n"
             "0 @call 0 2 DEL b\n0 @commit 1 1\n0 @indexed 0\n0 @indexed 1\n"),
    GF_BYTES("1 @lock 3 5 $v 1 #\n0 @lock 2 5 $v 0 #\n0 @call 0 3 SWAPDB 0 1\n"
             "0 @call 0 2 SCAN 0\n0 @call 1 2 FLUSHALL\n0 @call 0 2 SET a 1\nf 0 5\nw 9\n"),
    GF_BYTES("2 WATCH a b\n0 @lock 1 3 $v 1 #=a,=b\n0 @watched 2\n0 @call 0 2 BLPOP a b 0\n"
             "0 @call 0 2 COPY a b DB 1\n0 @call 0 2 SORT a BY b* STORE b\n5 @ask 3\n"),
    GF_BYTES("0 @lock 1 3 $v 0 #=a\n4 @lock 1 4 $v 0 #=b\n0 @call 0 2 INCR a\n"
             "4 @lock 1 4 $v 1 #=a\n0 @lock 1 3 $v 0 #=b\nc MGET a b\nw 3\nx 0\nw 3\n"),
    GF_BYTES("c PSUBSCRIBE *\n3 @event __keyevent@0__:set a\n7 @event\n6 @known\n6 @searchable\n6 "
             "@preview 1 2\n3 "
             "PUBLISH news 1\n"),
    GF_BYTES("0 @lock 4 6 $v 4 #\n0 @room\n0 @lock 1 6 $v 4 #=a\nc GET a\n0 @busy 1\n0 @commit 0\n"
             "1 @heritage\n1 @scripts 0 e0e1f9fabfc9d4800c877a703b823ac0578ff8db\n"),
    GF_BYTES("1 @scout BLPOP a b\n5 @scout XREAD b\nc RPUSH a x\n0 @pass 1\nd BLPOP a 0\nf 1 5\n"
             "2 CLIENT TRACKING ON REDIRECT 103\n2 @invalidate a b\n2 @invalidate\n"),
    /* Reads in one round. */
    GF_BYTES(
        "+\nc MSET a 1 b 2\nc PEXPIRE a 9\n0 @read 0 #0,0,5,0,0,0,2,MGET,a,1,3,900,3,TOUCH,b,b\n"
        "4 @read 1 #99999999,1,6,0,5,9000,2,MGET,a,0,0,9,2,EXISTS,b,0,0,0,2,DEL,c\nc DEL a b\n"
        "1 @read 1 #9,9,2,0,0,0,2,MGET,b\nf 1 5\n2 @lock 0 7 $v 17 #=a\n2 @call 0 2 DEL a\nw 2\n"),
    GF_BYTES(
        "+\nr @read #7,7,0,*1~$1~v~\nc MGET a c d\nw 1\nr @read #8,8,0,:1~,1\n"
        "c EXISTS a b c\nd TOUCH b d\nw 1\nr @read #9,9,2\nr MGET *1 _\nc MGET a c\nc SET b 1\n"
        "w 2\nr @read #9,9,0,*2~_~$9~v~\nd MGET c c a\nw 1\nr @read\nc MGET c d\nm 0-21\nx 1\n"),
    GF_BYTES(
        "==\nc SET a 1\n0 @read 0 #0,0,2,0,0,9,2,MGET,a\n0 @read 1 #0,0,2,0,0,9,2,MGET,a\nw 1\n"),
    /* A copy in pieces. */
    GF_BYTES(
        "+\n1 RPUSH a x $long $long $long y\n0 @lock 1 9 $v 0 #=a,=b\n0 @get 0 a 1\n0 @piece 0 b\n"
        "0 @piece 0 a\n0 @piece 0 a\n0 @call 0 2 DEL a\n0 @abort 0\n"),
    GF_BYTES("+\nc SET a text\nw 1\nr @get :0\nr @piece #2,0,c,1,1,0,0,<a,9\nc COPY c b\nw 1\n"
             "r @piece #2,0,c,0,1,0,0,>a,9\nc SUNION c d\nw 1\n"),
    /* Steps with copies. */
    GF_BYTES(
        "==\n0 @lock 2 7 $v 0 #\n0 @call 0 2 MSET a 1 b 2 c 3 d 4\n0 @prepare #0,1,2,3\n"
        "w 1\n0 @commit 1\n1 @part 0 7\n5 @part 3 9\nw 1\n1 @count news PUBLISH\nc MGET a b c d\n"),
    GF_BYTES("==\n" VALUES "4 @lock 1 9 $v 0 #=a,=b\n4 @put #1,0,a,0,5,&b #\n4 @prepare #0,1,2,3\n"
             "w 1\n4 @abort 0\n0 @lock 1 5 $v 0 #=c,=d\n0 @call 0 2 DEL c d\n0 @prepare #0,1,2,3\n"
             "1 @part 1 5\nw 9\n2 @lock 1 3 $v 0 #=a\n2 @get 0 a\n2 @commit 0\nc DBSIZE\n"),
    /* Lanes. */
    GF_BYTES("==\nn 0 0 2 9 1 0\nn 1 1 2 9 1 0\nw 1\ne 0 14 0 0 0 0 1\ne 1 18 2 0 0 0 9\n"
             "e 0 11 1 0 0 9 99 9\ne 1 7 0 1 0 2 1\nc MSET a 1 b 2\nn 1 0 3 9 2 1\nw 1\n"
             "n 0 0 3 16 1 0\nw 1\nn 0 1 3 10 5 4\nw 1\nn 0 2 3 1 4 3\nw 1\ne 0 13\nw 31\n"),
    GF_BYTES("==\nc SET a 1\nn 0 0 2 9 1 0\nn 1 1 3 10 1 0\nw 1\ne 0 2 0 0 0 9 1 1 1\n"
             "e 1 2 0 1 1 9 1 1 1\ne 1 1 1 1 1 9 1 1 2 entry\ne 0 2 0 2 1 9 1 1 1\n"
             "e 0 5 0 2 1 9\nw 9\nc MGET a b c d\nw 9\n"),
    /* Commands. */
    GF_BYTES(
        "0 SET a 1\n0 MULTI\n0 INCR a\n0 GET b\n0 EXEC\n0 GET c\n0 GET a\nt 0 0 1 1\n0 GET a\n"),
    GF_BYTES("t 1 0 0 8\n1 MGET a c d\n1 GET c\n1 BLPOP c 0\nt 5 1 0 7\n5 BLPOP a b 0\nf 5 4\n"
             "t 2 0 0 4\n2 CLIENT TRACKING ON\n2 GET a\nc DEL a\n"),
    GF_BYTES("0 EVAL return(redis.call('get',KEYS[1])) 1 a\n0 EVALSHA 00 0\n4 SCAN 0\n4 KEYS *\n"
             "1 SUBSCRIBE x\n2 MONITOR\n3 HELLO 3\n3 CLIENT INFO\n3 RESET\n3 QUIT\n"),
    /* Queries. */
    GF_BYTES(INDEXED "0" SEARCH "# FT.SEARCH i *\n4" SEARCH "# FT.SEARCH i x\n1" SEARCH
                     "# FT.INFO i\n5" SEARCH "#0 FT.DROPINDEX i DD\n2" SEARCH
                     "# FT.TAGVALS i g\n3" SEARCH "# FT.AGGREGATE i * LOAD *\nw 1\n"),
    GF_BYTES(INDEXED
             "r @search *1 #1,1,1,0,9,9,9,0,0,0,why,c\nc FT.INFO i\nd FT.SEARCH i x\nw 1\n"),
    GF_BYTES(INDEXED "r @search *1 #0,c\nr DEL :1\nc FT.TAGVALS i g\nc FT.DROPINDEX i DD\nw 2\n"),
    GF_BYTES(INDEXED "c FT.AGGREGATE i * WITHCURSOR COUNT 1\nm 0-20\nd FT.SEARCH i *\nx 1\nw 2\n"),
    GF_BYTES(INDEXED
             "0 @cursor READ i 257 COUNT 1\n4 @cursor DEL i 256\nr @cursor *2 *0 :0\n"
             "0 @cursor ACK i 257\nr @cursor *2 *0 :512\n"
             "c FT.CURSOR READ i 256\nd FT.CURSOR DEL i 512\nc FT.CURSOR READ i 768\nw 1\n"),
    GF_BYTES("r @search *1 :1\nc FT.INFO i\nc MULTI\nc FT.EXPLAIN i x\nc EXEC\n"),
    /* Moves. */
    GF_BYTES("1 RPUSH a x $long y\nm 0I20\n0 @move 0 1 $v 1 0 #\n0 @move 1 1 $v 1 0 "
             "#0,1,0,c,0,9,&a,0,0,1,c\n"
             "0 @move 1 1 $v 1 0 #0,2,2,c,1,0,0,0,<a\n"
             "0 @move 1 1 $v 1 0 #0,2,2,c,0,1,9000000000000,0,>a\n"
             "0 @move 2 1 $v 1 1 #\nm 0020\nw 1\nc LRANGE c 0 -1\nc SELECT 2\nc LLEN c\n"),
    GF_BYTES("c SET a text\nc HSET b f v\n4 @move 0 2 99 1 0 #\n"
             "4 @move 1 2 99 1 0 #0,2,0,d,1,0,0,0,<a,0,2,0,d,0,1,0,0,>a,0,1,1,d,1,0,&b\n"),
    GF_BYTES(VALUES
             "d BLPOP {a}q 0\nm 012O\nw 2\nc RPUSH a z\nm 0121\nw 1\nr @move -no .\nm O121\nw 2\n"),
    GF_BYTES(VALUES
             "m 0I20\n0 @move 0 1 $v 1 0 #\n0 @move 1 1 $v 1 0 #0,1,0,c,0,0,&a,0,1,1,c,0,0,&b\n"
             "0 @move 1 1 $v 1 0 #1,0,9,0,0,0,3,RPUSH,c,a,1,1,9,0,1,1,5,XADD,c,*,f,v\n"
             "0 @move 1 1 $v 1 0 #1,0,9,0,0,0,3,EXPIRE,c,'9,1,0,9,0,0,0,3,COPY,c,a\n"
             "0 @move 2 1 $v 1 1 #3,0,1,2,2\nm 0020\nw 1\nc KEYS *\nc RANDOMKEY\n"),
    /* What the leader of the map says, and what it is told. */
    GF_BYTES("l shared #3,cx,*1~$4~PING~\nl change #3\nl change #3,4,f,x,y\n"),
    GF_BYTES("=\n0 @wish 6 cx x 0 0 0\n0 CONFIG SET user 0 PATCH\n"),
    GF_BYTES("l shared #3,cx,*1~$4~PING~,4,f,*2~$8~FUNCTION~$5~FLUSH~\nl lease 1 0\nl no 1 why\n"
             "w 2\nl map "
             "#1,99,2,0,1,2,0,0,n:1,,10.0.0.2,,7000,1,50,1,1,0,0,0,0,0,"
             "4,1,0,1,0,0,1,0,1,0,0,0,0,0,0,0,1,0,9,0,0\n"
             "c GET a\nc CLUSTER SHARDS\nm 0-20\nc GET c\n"),
    /* clang-format off */
    GF_BYTES("=\n" BEAT("0", "3,0,0,n:3", "0,0,0", FAKE_PLAIN) "w 2\n"
             BEAT("0", "3,0,0,n:3", "1,0,0", "1,9,9,$v,1,0" FAKE_BEAT_END)
             BEAT("0", "3,0,0,n:3", "1,0,0", "1,0,0,0,0,1" FAKE_BEAT_END)
             BEAT("4", "4,0,0,n:2", "0,0,0", FAKE_PLAIN) "c CLUSTER NODES\n"),
    GF_BYTES("==\n" BEAT("0", "3,0,10,10.0.0.4:1", "0,0,0", FAKE_PLAIN) "w 2\n"
             BEAT("1", "4,0,11,n:4", "0,0,0", "1,$v,0,0,0,0,9,9,1,9,1,1,2,1,$v,5,$v,1,1,0,$v,3,2,0,0")
             "w 2\n"
             BEAT("0", "3,0,10,10.0.0.4:1", "1,0,0", "1,0,0,0,0,1" FAKE_BEAT_END) "c CLUSTER NODES\n"),
    /* clang-format on */
    GF_BYTES("=\n0 @wish 0 cx *3~$6~CONFIG~$3~GET~$1~x~ 0 0 0\n4 @wish 1 n:2 # 0 0 0\n"
             "0 @wish 2 n:2 # 1 2 0\nc CLUSTER DRAIN\nw 2\nc CLUSTER DRAIN CANCEL\n"),
    /* Replies. */
    GF_BYTES("r MGET *1 $1 v\nc MGET a c d\nr DEL :1\nc DEL a c d\nr MSET +OK\nc MSET a 1 c 2\n"),
    GF_BYTES("r KEYS *1 $1 c\nc KEYS *\nr DBSIZE :2\nc DBSIZE\nc RANDOMKEY\nc DEBUG DIGEST\n"
             "r SCAN *2 $1 0 *0\nc SCAN 0 COUNT 99\nc FLUSHALL\n"),
    GF_BYTES(VALUES "c LMOVE a c LEFT LEFT\nc SMOVE c d m\nc MSETNX b 1 d 2\nc RENAME a d\n"
                    "c SUNIONSTORE b c d\nc XREAD STREAMS c d 0 0\nc LMPOP 2 c a LEFT\n"),
    GF_BYTES("c WATCH a c\nc MULTI\nc INCR a\nc INCR d\nc EXEC\nc MULTI\nc GET c\nc EXEC\n"
             "c EVAL \"return(redis.call('mget',KEYS[1],'d','a'))\" 1 c\n"
             "c EVAL \"redis.call('set','a',1) return(redis.call('incr','c'))\" 1 a\n"),
    GF_BYTES("r GET @9\nc GET c\nd SET d 1\np -ERR\ng 9\nc INCR c\ng 10\nx 1\nd GET d\nw 2\n"),
    GF_BYTES(
        "r BLPOP\nc BLPOP c 0\np >3 $5 BLPOP $1 d $1 1\np @1\nd XREAD BLOCK 9 STREAMS a c $ $\n"
        "w 1\np >2 $10 invalidate *1 $1 c\nw 2\nd BLPOP b d 0\n"),
    GF_BYTES("c HELLO 3\nc CLIENT TRACKING ON BCAST\np >2 $10 invalidate *1 $1 c\n"
             "p >2 $10 invalidate _\nc PUBLISH x 1\nc PUBSUB NUMSUB x\nc PUBSUB CHANNELS\n"
             "c SCRIPT KILL\nr @wish *3 :1 :1 :1\nc CONFIG SET maxmemory 0\n"),
    GF_BYTES("r @scripts *1 $9 return(1)\nc EVALSHA e0e1f9fabfc9d4800c877a703b823ac0578ff8db 1 c\n"
             "c PUBSUB NUMPAT\nd CLIENT TRACKING ON REDIRECT 1\nd GET a\nc SET a 1\n"),
    /* These have failed. */
    GF_BYTES("===\n0 @lock 2 7 $v 0 #\n0 @call 0 2 MSET a 1 c 3\n0 @prepare #0,1,2,3\nw 1\n"
             "c MSET a 1 b 2\nr @prepare :9\nc FLUSHALL\nw 2\n"),
    GF_BYTES("0 @lock 1 7 $v 0 #!a\n0 @put #0,1,a #\nf 0 5\n4 @lock 1 8 $v 0 #!b\n"
             "4 @put #0,2,b #\n5 @lock 1 9 $v 0 #!a\n5 @get 2 a\n"),
    GF_BYTES("r SCAN *2 $1 0 $-1\nc SCAN 0 COUNT 99\nw 1\nc PING\n"),
    GF_BYTES("r MGET *0\nc MGET a c\nr DEL +OK\nd DEL a c\nw 2\n"),
    GF_BYTES("c CLIENT TRACKING ON\np >2 $10 invalidate :4294967295\n"),
    GF_BYTES("r get :x\nc EVAL \"return(redis.call('get','c'))\" 1 a\nw 1\n"
             "r get |0 :1\nc EVAL \"return(redis.call('get','c'))\" 1 a\n"),
    GF_BYTES("r PUBSUB *2 $1 x :9223372036854775807\nc PUBSUB NUMSUB x\n"
             "r CLIENT :9223372036854775807\nc CLIENT UNBLOCK 1\n"),
    /* A stop, while a prepared write is in doubt and nobody can tell its outcome. */
    GF_BYTES("==\nn 0 0 2 9 1 0\nn 1 1 3 10 1 0\nw 1\ne 1 2 0 1 1 9 1 1 1\ne 0 2 0 2 1 9 1 1 1\n"
             "w 1\n4 @lock 1 9 $v 0 #=a,=b\n4 @call 0 2 MSET a 1 b 2\n4 @prepare #0,1,2,3\nw 2\n"),
    {0},
};

"""The commands of the load, as templates for commands.Maker.

    @x    a key of the type x; @* of any type, @= of the last key's type, @! the last key again
    %x    a value: see Maker.value; %M stands for many numbers
    a/b   a choice, in which _ is nothing
    ?     in front: the reply depends on time, chance or order
"""

COMMANDS = """
SET @s %v _/NX/XX/GET/KEEPTTL; SET @s %v PXAT %T; ?SET @s %v PX %t; GET @s; GETDEL @s
?GETEX @s PX %t; GETEX @s PERSIST; APPEND @s %v; SETRANGE @s %o %m; GETRANGE @s %i %i
MGET @s @s @* @s; MSET @s %v @s %v @s %v; MSETNX @s %v @s %v; SET @s %m IFEQ/IFNE %m; DIGEST @s
MSETEX 2 @s %v @s %v _/NX/XX PXAT %T; ?MSETEX 2 @s %v @s %v PX %t; MSETEX 2 @s %v @* %v KEEPTTL
DELEX @s IFNE %m; INCRBY @n %i; INCRBYFLOAT @n 0.5; ?INCREX @n BYINT %i PX %t; SETBIT @s %o 1
BITCOUNT @s; BITOP AND/OR/XOR/DIFF/ONE @s @s @s; BITFIELD @s INCRBY u8 %o 7

LPUSH/RPUSH @l %v %v; RPUSH @l %M; LPOP/RPOP @l _/2; LRANGE @l 0 5
LMOVE @l @l LEFT/RIGHT LEFT/RIGHT; LMPOP 2 @l @l LEFT COUNT %p; LTRIM @l %p -2; LSET @l %i %v
LREM @l %i %m; LINSERT @l BEFORE %m %v; BLPOP/BRPOP @l @l %b; BLMOVE @l @l LEFT RIGHT %b
BLMPOP %b 2 @l @l RIGHT COUNT 900; SORT @l/@e/@z ALPHA LIMIT 0 20 STORE @l
LMOVEM @l @l LEFT/RIGHT LEFT/RIGHT COUNT/EXACTLY 3/900 OBO/BULK; BLMOVEM @l @l LEFT RIGHT %b EXACTLY 3 BULK
SORT @l ALPHA LIMIT 0 5 GET %g STORE @l; ?SORT @e BY %g ALPHA

SADD @e %m %v; SADD @e %M; SREM @e %m; ?SPOP @e _/2/300; SMOVE @e @e %m
SUNIONSTORE/SINTERSTORE/SDIFFSTORE @e @e @e; SCARD @e; ?SINTER/SDIFF @e @e; SINTERCARD 2 @e @e
SMISMEMBER @e %m %m; SUNIONCARD/SDIFFCARD 2 @e @e
?SPEXPIRE @e %t _/NX/LT MEMBERS 2 %m %m; SPEXPIREAT @e %T MEMBERS 1 %m; SPERSIST/SPEXPIRETIME @e MEMBERS 1 %m
?SADDEX @e PX %t MEMBERS 1 %m; SADDEX @e _/MNX/MXX KEEPTTL MEMBERS 1 %m

HSET @h %m %v; HSET @h %M; HSET @h n %i tag %m; HSET @h n %i tag %m text %m vec %V; HINCRBY @h n %i
HDEL @h %f; HMGET @h n tag %m; ?HPEXPIRE @h %t _/NX/LT FIELDS 2 %f %f; HPEXPIREAT @h %T FIELDS 1 %f
HPERSIST/HPEXPIRETIME/HGETDEL @h FIELDS 1 %f; HLEN @h; ?HSETEX @h PX %t FIELDS 1 tag %m
?HGETEX @h PX %t FIELDS 1 %f; HINCRBYFLOAT @h x 0.25; HSETEX @h _/FNX/FXX KEEPTTL FIELDS 1 n %i

ZADD @z _/GT/NX %i %m %i %v; ZADD @z %M; ZINCRBY @z %i %m; ZREM @z %m; ZPOPMIN/ZPOPMAX @z
ZRANGE @z 0 4 WITHSCORES; BZPOPMIN @z @z %b; ZUNIONSTORE/ZINTERSTORE/ZDIFFSTORE @z 2 @z @z/@e
ZRANGESTORE @z @z 0 %i; ZMPOP 2 @z @z MIN; BZMPOP %b 2 @z @z MAX COUNT 900; ZREMRANGEBYRANK @z %p %i
ZPOPDUE 2 @z @z COUNT %p; BZPOPDUE %b 2 @z @z; ZMOVEDUE @z @l LEFT COUNT 900; BZMOVEDUE @z @l RIGHT %b
ZMOVE @z @z MIN/MAX COUNT 2/900; ZMOVE @z @z BYSCORE 0 %i; BZMOVE @z @z MIN %b; ZMOVEMEMBER @z @z _/NX/XX MEMBERS 2 %m %m
GEOADD @g %i %i %m; GEOSEARCHSTORE @g @g FROMLONLAT 0 0 BYRADIUS 900 km

ARSET @a %o %v %v; ARMSET @a %M; ARINSERT @a %M; ARRING @a 5/200 %v; ARSEEK @a %o; ARDEL @a %o %p
ARDELRANGE @a %o %o; ARSCAN @a %o 0 LIMIT 5; ARLASTITEMS @a %p; AROP @a 0 %o SUM; ARGREP @a - + RE m[1-3]

PFADD @p %m %i; PFADD @p %M; PFCOUNT @p _/@p; PFMERGE @p @p @p

XADD @x %X f %v; XADD @x MAXLEN 5 %X f %v; ?XADD @y MAXLEN ~ 5 * f %v; ?XADD @y IDMP %m %m * f v
XGROUP CREATE @x g 0 MKSTREAM; XREADGROUP GROUP g %m COUNT 2 _/NOACK STREAMS @x >
XREADGROUP GROUP g %m COUNT 2 _/NOACK STREAMS @x 0
XREADGROUP GROUP g %m COUNT 2 BLOCK 20 STREAMS @x @x > >; XACK @x g %x
XREAD COUNT 2 BLOCK 20 STREAMS @x @x $/0/+ $; XAUTOCLAIM @x g %m 0 0 COUNT 2; XCLAIM @x g %m 0 %x
XDEL @x %x; XPENDING @x g; XACKDEL @x g KEEPREF/DELREF/ACKED IDS 1 %x; XTRIM @x MAXLEN %p
XREADGROUP GROUP g %m MAXCOUNT/MAXSIZE 3 STREAMS @x @x > >; XREAD MAXSIZE 100 STREAMS @x @x 0 0
XGROUP DELCONSUMER @x g %m; XGROUP SETID @x g 0/$; XRANGE @x - + COUNT 3
?XREADGROUP GROUP g %m COUNT 2 CLAIM 50 STREAMS @x @x > >; XNACK @x g SILENT/FAIL IDS 1 %x

JSON.SET @j $ %j; JSON.SET @j $ %j; JSON.SET @j $.tag %q; JSON.NUMINCRBY @j $.n %i
JSON.ARRAPPEND @j $.a %Q; JSON.ARRPOP @j $.a; JSON.MSET @j $ %j @j $.n %i; JSON.MGET @j @j $.n
JSON.MERGE @j $ %j; JSON.DEL @j $.tag/$.a[0]/$; JSON.GET @j; JSON.STRAPPEND @j $.s %Q
JSON.CLEAR @j $.a/$.n; JSON.ARRTRIM @j $.a 1 3

BF.ADD @b %m; BF.MADD @b %M; BF.RESERVE @b 0.01 50/100000; BF.MEXISTS @b %m %m; BF.CARD @b

?CF.ADD/CF.ADDNX @F %m; ?CF.INSERT @F ITEMS %M; CF.RESERVE @F 64/400000 EXPANSION 2; ?CF.DEL/CF.COUNT @F %m
?CF.COMPACT @F; CMS.INITBYDIM @C 50/30000 3; CMS.INCRBY @C %m %p %v %o; CMS.MERGE @C 2 @C @C; CMS.QUERY @C %m
TOPK.RESERVE @K 3/300; ?TOPK.ADD @K %M; ?TOPK.INCRBY @K %v %p; ?TOPK.LIST @K; TDIGEST.CREATE @D
TDIGEST.ADD @D %M; TDIGEST.MERGE @D 2 @D @D _/OVERRIDE; TDIGEST.QUANTILE @D 0.5; TDIGEST.RESET @D

FT.SUGADD @u %m/%i %i _/INCR; FT.SUGADD @u %m/%i %i PAYLOAD %v; FT.SUGDEL @u %m/%i; FT.SUGLEN @u
FT.SUGGET @u m/%m _/FUZZY _/WITHSCORES _/WITHPAYLOADS MAX %p

TS.ADD @t %o %i ON_DUPLICATE LAST/SUM/MIN LABELS tag %m; TS.MADD @t %o %i @t %o %i; TS.INCRBY @t %i TIMESTAMP %o
TS.DEL @t %o %o; TS.ALTER @t RETENTION 0/30; TS.RANGE/TS.REVRANGE @t - + COUNT 5; TS.GET @t
TS.RANGE @t - + AGGREGATION max,count 7; ?TS.MRANGE - + COUNT 3 FILTER tag=m1 GROUPBY tag REDUCE max
?TS.CREATERULE @t @t AGGREGATION sum/twa 7; ?TS.DELETERULE @t @t; ?TS.GET @t LATEST; ?TS.INFO @t

VADD @v FP32 %V %m/%o; VADD @v FP32 %V %o SETATTR %j; VREM @v %m/%o; VSETATTR @v %m %v; VCARD @v
VSIM @v FP32 %V WITHSCORES COUNT %p EF 2; VSIM @v ELE %m FILTER .n>2; VRANGE @v - + 5; VEMB @v %m

?REV.SET @r %m %v; ?REV.DEL @r %m _/PREFIX; ?REV.GET @r m PREFIX COUNT 3; ?REV.LEASE @r GRANT %t
?REV.SET @r %m %m LEASE %L; ?REV.LOCK @r lock LEASE %L _/QUEUE BLOCK 30
?REV.LEASE @r RENEW/REVOKE %L; ?REV.WATCH @r none AFTER 0 BLOCK 30; ?REV.DEL @r lock

DEL/UNLINK @* @* @*; DEL @*; EXISTS/TOUCH @* @* @*; TYPE @*; RENAME/RENAMENX @* @=; RENAME @* @=
COPY @* @= _/REPLACE; MOVE @* %d; COPY @* @= DB %d REPLACE; ?PEXPIRE @* %t; ?PEXPIRE @* %t NX/GT/LT
PEXPIREAT @* %T/1; PERSIST @*; ?PERSIST @!; ?PEXPIRE @! %t; ?RENAME @! @=; PEXPIRETIME @*; ?DUMP @*
?MEMORY USAGE @*; ?OBJECT ENCODING @*; ?PUBLISH/SPUBLISH %m %v; ?DBSIZE/RANDOMKEY/TIME/PING
?SCAN 0 COUNT 20; SELECT %d
"""

ADMIN = """
FT.SEARCH hashes/docs/extra/alias *; FT.SEARCH hashes/docs * SORTBY n LIMIT 0 3
FT.AGGREGATE hashes/docs * GROUPBY 1 \\@tag REDUCE COUNT 0
FT.AGGREGATE hashes * LOAD 1 \\@n WITHCURSOR COUNT 1 MAXIDLE 500; FT.INFO hashes/docs/extra
FT.HYBRID hashes SEARCH * VSIM \\@vec %V COMBINE RRF/LINEAR 2 WINDOW 5/500 LOAD 2 \\@n \\@__score
FT.TAGVALS hashes tag; FT.DROPINDEX extra _/DD; FT.CREATE extra PREFIX 1 h1 SCHEMA n NUMERIC
FT.ALTER extra SCHEMA ADD %m TAG; FT.ALIASUPDATE alias hashes/extra; FT._LIST
FT.SYNUPDATE hashes/extra one/two red/blue crimson/navy; FT.SYNDUMP hashes/extra
FT.SEARCH hashes/extra crimson/navy _/HIGHLIGHT; FT.CONFIG SET DEFAULT_DIALECT 1/2; FT.CONFIG GET *
FT.CREATE extra PREFIX 1 h1 SKIPINITIALSCAN SCHEMA n NUMERIC text TEXT

ACL SETUSER %m on >secret ~h* +@read/+@write/-get; ACL DELUSER %m; FUNCTION LOAD REPLACE %F
FUNCTION DELETE %m; SCRIPT FLUSH

KEYS h*; INFO everything; CLIENT LIST; MEMORY STATS/PURGE; PUBSUB CHANNELS; WAIT 1 20; CLUSTERSCAN 0
CONFIG SET hash-max-listpack-entries 4/512
"""

FLUSHES = "SWAPDB %d %d; FLUSHDB _/ASYNC"

INDEXES = [
    ("FT.CREATE hashes PREFIX 1 h SCHEMA n NUMERIC tag TAG text TEXT "
     "vec VECTOR HNSW 6 TYPE FLOAT32 DIM 2 DISTANCE_METRIC L2").split(),
    "FT.CREATE docs ON JSON PREFIX 1 j SCHEMA $.n AS n NUMERIC $.tag AS tag TAG".split(),
]

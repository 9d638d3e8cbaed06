gf_library(protocol
  args.c inline.c messages.c parser.c reply.c
  rdb/crc64.c rdb/cursor.c rdb/lzf.c rdb/packed.c rdb/reader.c rdb/requests.c rdb/stream_node.c
  rdb/stream_reader.c rdb/values.c rdb/writer.c
)

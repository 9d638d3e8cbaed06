gf_library(protocol
  args.c inline.c messages.c parser.c reply.c
  json/escape.c json/reader.c json/scan.c json/writer.c
  rdb/array.c
  rdb/bloom.c rdb/cbor.c rdb/convert.c rdb/document.c rdb/module.c rdb/trie.c
  rdb/crc64.c rdb/cursor.c rdb/entry.c rdb/functions.c rdb/lzf.c rdb/packed.c rdb/payload.c
  rdb/reader.c rdb/requests.c rdb/stream_node.c rdb/stream_reader.c rdb/stream_requests.c
  rdb/indexes.c rdb/value_requests.c rdb/values.c rdb/writer.c
  rdb/vector_set.c
)

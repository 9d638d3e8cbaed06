gf_library(modules
  builtin/builtin.c
  builtin/defrag.c

  sites/cell.c
  sites/commands.c
  sites/compare.c
  sites/deadline.c
  sites/dropped.c
  sites/effect.c
  sites/hint.c
  sites/list_write.c
  sites/marks.c
  sites/marks_write.c
  sites/merge.c
  sites/message.c
  sites/order.c
  sites/overlay.c
  sites/replace.c
  sites/refusal.c
  sites/send.c
  sites/tail.c
  sites/value.c
  sites/write.c

  series/answer.c
  series/block.c
  series/codec.c
  series/compaction.c
  series/fetch.c
  series/filter.c
  series/found.c
  series/groups.c
  series/head.c
  series/info.c
  series/label_index.c
  series/options.c
  series/peek.c
  series/pieces.c
  series/query.c
  series/range.c
  series/read.c
  series/reader.c
  series/request.c
  series/rules.c
  series/series.c
  series/sorting.c
  series/tally.c
  series/type.c
  series/write.c

  hybrid/fusion.c
  hybrid/hybrid.c
  hybrid/plan_bind.c
  hybrid/plan_parse.c
  hybrid/rows.c

  aggregate/aggregate.c
  aggregate/best.c
  aggregate/datum.c
  aggregate/distinct.c
  aggregate/expression.c
  aggregate/expression_parse.c
  aggregate/functions.c
  aggregate/groups.c
  aggregate/index_filter.c
  aggregate/matches.c
  aggregate/merger.c
  aggregate/passes.c
  aggregate/pipeline.c
  aggregate/plan_bind.c
  aggregate/plan_parse.c
  aggregate/reducers.c
  aggregate/result.c
  aggregate/scroll.c
  aggregate/scroll_answer.c
  aggregate/tranche.c
  aggregate/window.c

  search/content.c
  search/explain.c
  search/find.c
  search/find_options.c
  search/find_part.c
  search/find_reply.c
  search/highlight.c
  search/page.c
  search/results.c
  search/selection.c
  search/selection_match.c
  search/tagvals.c
  search/unsorted.c
  search/wire.c

  query/clause.c
  query/contenders.c
  query/hits.c
  query/match.c
  query/nearest.c
  query/parse.c
  query/parse_terms.c
  query/parse_values.c
  query/parse_words.c
  query/proximity.c
  query/score.c
  query/subset.c
  query/syntax.c
  query/words.c
  query/work.c

  index/audience.c
  index/characters.c
  index/columns.c
  index/docset.c
  index/docset_chunk.c
  index/extract.c
  index/extract_load.c
  index/index.c
  index/index_check.c
  index/lookup.c
  index/lookup_terms.c
  index/number_column.c
  index/occurrences.c
  index/roster.c
  index/schema.c
  index/schema_field.c
  index/schema_reader.c
  index/sections.c
  index/spellings.c
  index/statistics.c
  index/stop_words.c
  index/synonyms.c
  index/terms.c
  index/text_column.c
  index/tokens.c
  index/tree.c

  vectors/array.c
  vectors/bits.c
  vectors/graph.c
  vectors/nodes.c
  vectors/points.c
  vectors/scratch.c
  vectors/search.c
  vectors/space.c
  vectors/sums.c
  vectors/vectors.c
  vectors/walk.c

  vectorsets/filter.c
  vectorsets/filter_match.c
  vectorsets/order.c
  vectorsets/quantize.c
  vectorsets/rdb.c
  vectorsets/reads.c
  vectorsets/request.c
  vectorsets/set.c
  vectorsets/similar.c
  vectorsets/type.c
  vectorsets/writes.c

  lua/api.c
  lua/code.c
  lua/collector.c
  lua/compiler.c
  lua/coroutines.c
  lua/errors.c
  lua/from_resp.c
  lua/internals.c
  lua/library.c
  lua/lua.c
  lua/memory.c
  lua/proof.c
  lua/proof_rules.c
  lua/run.c
  lua/sandbox.c
  lua/sha.c
  lua/shebang.c
  lua/standard.c
  lua/to_resp.c
  lua/tokens.c

  lualibs/bit.c
  lualibs/builder.c
  lualibs/json.c
  lualibs/json_decode.c
  lualibs/json_encode.c
  lualibs/json_number.c
  lualibs/lualibs.c
  lualibs/meter.c
  lualibs/msgpack.c
  lualibs/msgpack_pack.c
  lualibs/msgpack_unpack.c
  lualibs/numbers.c
  lualibs/pattern.c
  lualibs/string_copy.c
  lualibs/string_format.c
  lualibs/string_search.c
  lualibs/struct.c
  lualibs/table_sort.c
  lualibs/tables.c

  keys/database.c
  keys/debug_keys.c
  keys/digest.c
  keys/digest_module.c
  keys/dump_command.c
  keys/expire.c
  keys/generic.c
  keys/object_command.c
  keys/payload_age.c
  keys/rdb_dump.c
  keys/rdb_restore.c
  keys/rename.c
  keys/scan.c
  keys/sort.c
  keys/sort_items.c
  keys/sort_pattern.c

  json/arrays.c
  json/call.c
  json/change.c
  json/get.c
  json/inspect.c
  json/mset.c
  json/scalars.c
  json/set.c
  json/type.c
  json/verb.c

  jsonpath/functions.c
  jsonpath/functions_relations.c
  jsonpath/jsonpath.c
  jsonpath/parse.c
  jsonpath/regex.c
  jsonpath/regex_compile.c
  jsonpath/run.c
  jsonpath/run_filter.c
  jsonpath/tokens.c

  document/build.c
  document/check.c
  document/compare.c
  document/edit.c
  document/merge.c
  document/names.c
  document/node.c
  document/number.c
  document/output.c
  document/parse.c
  document/print.c
  document/series.c
  document/splice.c
  document/tables.c

  arrays/array.c
  arrays/block.c
  arrays/call.c
  arrays/grep.c
  arrays/posix_regex.c
  arrays/read.c
  arrays/reduce.c
  arrays/tree.c
  arrays/tree_pieces.c
  arrays/type.c
  arrays/write.c

  bloom/bloom.c
  bloom/bloom_items.c
  bloom/filter.c
  bloom/filter_pieces.c
  sketches/call.c
  sketches/cells.c
  sketches/count_min.c
  sketches/cuckoo.c
  sketches/cuckoo_commands.c
  sketches/cuckoo_items.c
  sketches/sketch.c
  sketches/t_digest.c
  sketches/t_digest_commands.c
  sketches/t_digest_ranks.c
  sketches/top_k.c
  sketches/top_k_commands.c
  revisions/call.c
  revisions/inspect.c
  revisions/load.c
  revisions/lock.c
  revisions/part.c
  revisions/paths.c
  revisions/read.c
  revisions/tree.c
  revisions/type.c
  revisions/wake.c
  revisions/write.c
  suggest/commands.c
  suggest/complete.c
  suggest/dictionary.c
  suggest/type.c

  geo/geo.c
  geo/geo_query.c
  geo/geo_search.c
  geo/geohash.c

  streams/id_tree.c
  streams/id_tree_remove.c
  streams/stream.c
  streams/stream_block.c
  streams/stream_group.c
  streams/stream_idle.c
  streams/stream_idmp.c
  streams/stream_lag.c
  streams/stream_paging.c
  streams/stream_pieces.c
  streams/stream_rdb.c
  streams/stream_refs.c
  streams/stream_save.c
  streams/stream_value.c
  streams/streams.c
  streams/streams_args.c
  streams/streams_claim.c
  streams/streams_delete.c
  streams/streams_groups.c
  streams/streams_idmp.c
  streams/streams_info.c
  streams/streams_nack.c
  streams/streams_pending.c
  streams/streams_range.c
  streams/streams_read.c
  streams/streams_write.c

  zsets/order.c
  zsets/order_inner.c
  zsets/order_leaf.c
  zsets/zsets.c
  zsets/zsets_big.c
  zsets/zsets_bounds.c
  zsets/zsets_combine.c
  zsets/zsets_due.c
  zsets/zsets_move.c
  zsets/zsets_operation.c
  zsets/zsets_pop.c
  zsets/zsets_random.c
  zsets/zsets_range.c
  zsets/zsets_rank.c
  zsets/zsets_store.c
  zsets/zsets_taken.c
  zsets/zsets_type.c
  zsets/zsets_value.c
  zsets/zsets_walk.c

  sets/sets.c
  sets/sets_combine.c
  sets/sets_expire.c
  sets/sets_member.c
  sets/sets_random.c
  sets/sets_store.c
  sets/sets_value.c

  lists/deque.c
  lists/deque_middle.c
  lists/deque_paging.c
  lists/digits.c
  lists/lists.c
  lists/lists_ends.c
  lists/lists_form.c
  lists/lists_middle.c
  lists/lists_move.c
  lists/lists_move_many.c
  lists/lists_pieces.c
  lists/lists_range.c
  lists/lists_wait.c
  lists/run.c
  lists/run_shape.c

  hashes/hashes.c
  hashes/hashes_all.c
  hashes/hashes_columns.c
  hashes/hashes_ex.c
  hashes/hashes_expire.c
  hashes/hashes_field.c
  hashes/hashes_form.c
  hashes/hashes_packed.c

  strings/bitmaps.c
  strings/bitmaps_field.c
  strings/bitmaps_op.c
  strings/bitmaps_range.c
  strings/bits.c
  strings/hll.c
  strings/hll_selftest.c
  strings/hyperloglog.c
  strings/strings.c
  strings/strings_compare.c
  strings/strings_increx.c
  strings/strings_lcs.c
  strings/strings_many.c
  strings/strings_number.c
  strings/strings_options.c
  strings/strings_pieces.c
  strings/strings_range.c
  strings/strings_type.c

  command/category.c
  command/command.c
  command/command_docs.c
  command/command_help.c
  command/command_info.c

  arguments/expire.c
  arguments/scan.c
  arguments/timeout.c

  shapes/block.c
  shapes/column.c
  shapes/dict.c
  shapes/dict_class.c
  shapes/dict_defrag.c
  shapes/dict_expire.c
  shapes/dict_grow.c
  shapes/dict_pieces.c
  shapes/dict_store.c
  shapes/dict_walk.c
  shapes/ints.c
  shapes/packed.c
  shapes/rows.c

  calls.c
  exec.c
  registry.c
  registry_change.c
  registry_check.c
  registry_rename.c
  row.c
  subcall.c
  subkeys.c

  keyspace/access.c
  keyspace/disposal.c
  keyspace/dump.c
  keyspace/evict.c
  keyspace/expired.c
  keyspace/ghosts.c
  keyspace/heap.c
  keyspace/keyspace.c
  keyspace/links.c
  keyspace/merit.c
  keyspace/object.c
  keyspace/observer.c
  keyspace/paging.c
  keyspace/payload.c
  keyspace/pieces.c
  keyspace/purge.c
  keyspace/stub.c
  keyspace/table.c
  keyspace/table_directory.c
  keyspace/table_size.c
  keyspace/table_walk.c
  keyspace/type.c
  keyspace/walk.c
)

# Only -O3 turns these loops into SIMD instructions, and distributions build with -O2.
set_source_files_properties(vectors/sums.c PROPERTIES COMPILE_OPTIONS -O3)

# Lua is linked statically: calls into it are cheaper, and the linker can wrap its functions.
find_path(LUA_INCLUDE lua5.1/lua.h REQUIRED)
find_library(LUA_LIBRARY liblua5.1.a REQUIRED)
find_library(LUA_BITOP_LIBRARY liblua5.1-bitop.a REQUIRED)
target_include_directories(gf_modules SYSTEM PUBLIC ${LUA_INCLUDE})
target_link_libraries(gf_modules PRIVATE ${LUA_BITOP_LIBRARY} ${LUA_LIBRARY} m)

# See lua/layout.h. Without --undefined, the linker may pass a wrapper before Lua asks for it.
foreach(function luaS_newlstr luaH_set luaH_setnum luaH_next luaK_concat luaK_infix
                 luaX_next luaO_str2d luaC_step strcoll)
  target_link_options(gf_modules INTERFACE LINKER:--wrap=${function},--undefined=__wrap_${function})
endforeach()

find_library(MD_LIBRARY libmd.a REQUIRED)
target_link_libraries(gf_modules PRIVATE ${MD_LIBRARY})

find_library(STEMMER_LIBRARY libstemmer.a REQUIRED)
find_library(UTF8PROC_LIBRARY libutf8proc.a REQUIRED)
target_link_libraries(gf_modules PRIVATE ${STEMMER_LIBRARY} ${UTF8PROC_LIBRARY})

# It has a thread-local variable, and its callers may change threads (core/visit.h).
set_source_files_properties(keyspace/disposal.c PROPERTIES COMPILE_OPTIONS -fno-lto)
gf_always_optimise(registry.c registry_check.c)

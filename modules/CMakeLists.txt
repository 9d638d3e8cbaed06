gf_library(modules
  exec.c registry.c registry_change.c registry_check.c
  registry_rename.c category.c
  command.c command_info.c command_docs.c command_help.c
  access.c block.c column.c dump.c evict.c heap.c keyspace.c object.c packed.c purge.c
  table.c table_size.c table_walk.c walk.c
  order.c order_inner.c order_leaf.c
  dict.c dict_expire.c dict_grow.c dict_store.c dict_walk.c
  strings.c strings_type.c strings_many.c strings_range.c strings_number.c strings_lcs.c
  ints.c
  sets.c sets_value.c sets_member.c sets_random.c sets_combine.c sets_store.c
  hashes.c hashes_all.c hashes_columns.c hashes_ex.c hashes_expire.c hashes_field.c hashes_form.c
  hashes_packed.c
  id_tree.c id_tree_remove.c stream.c stream_block.c stream_value.c stream_group.c stream_save.c
  streams.c streams_args.c streams_write.c streams_range.c streams_read.c streams_groups.c
  streams_pending.c streams_claim.c streams_info.c
  rows.c sort.c sort_items.c sort_pattern.c
  generic.c rename.c expire.c scan.c database.c object_command.c debug_keys.c
  alphabet.c run.c run_shape.c deque.c deque_middle.c deque_seal.c timeout.c
  lists.c lists_ends.c lists_form.c lists_middle.c lists_move.c lists_range.c lists_wait.c
  payload.c dump_command.c rdb_dump.c rdb_restore.c stream_rdb.c
  zsets.c zsets_type.c zsets_value.c zsets_big.c zsets_walk.c zsets_bounds.c
  zsets_store.c zsets_range.c zsets_rank.c zsets_pop.c zsets_random.c zsets_combine.c zsets_operation.c
  hll.c hyperloglog.c
  bits.c bitmaps.c bitmaps_range.c bitmaps_op.c bitmaps_field.c
  geohash.c geo.c geo_search.c geo_query.c
)

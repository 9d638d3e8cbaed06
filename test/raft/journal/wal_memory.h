/* raft/wal.h over memory: what is written is durable when the test says so, and outlives the log
 * that wrote it, as a disk does. One log at a time, one disk. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "raft/wal.h"

/* wal_memory_format - an empty disk. keep: remember what becomes durable. */
void wal_memory_format(bool keep);

/* wal_memory_read - read the disk to the log that was opened, and tell its owner. */
void wal_memory_read(void);

/* wal_memory_sync - the write in flight is durable. Returns false when there was none. */
bool wal_memory_sync(void);

/* wal_memory_occupy - a write is in flight that the owner has not asked for, and that changes
 * nothing in `group`. */
void wal_memory_occupy(uint16_t group);

/* wal_memory_refuse - the write in flight fails, and is lost. */
void wal_memory_refuse(void);

/* wal_memory_put - one more record on the disk, as if it had been written before. */
void wal_memory_put(const struct gf_record *record);

/* wal_memory_count - records of that type on the disk. wal_memory_writes - writes begun. */
uint32_t wal_memory_count(enum gf_record_type type);
uint32_t wal_memory_writes(void);

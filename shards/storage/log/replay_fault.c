/* Descriptions of steps. Nothing here allocates: it also runs in the handler of a signal. */
#include "shards/storage/log/replay_fault.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "core/crash.h"
#include "core/log.h"
#include "core/reserve.h"
#include "core/text.h"
#include "modules/keyspace/disposal.h"
#include "shards/base/partitions/hidden.h"
#include "shards/server.h"
#include "shards/storage/log/salvage.h"
#include "shards/storage/log/salvage_folder.h"
#include "shards/worker.h"

#define NAME_SIZE_MAX 24u
#define KEY_SIZE_MAX 64u

const char *gf_replay_quote(struct gf_bytes key, char *text)
{
    char *at = text;

    *at++ = '"';
    for (size_t i = 0; i < key.size; i++) {
        uint8_t byte = (uint8_t)key.data[i];

        if (byte < ' ' || byte > '~' || byte == '"' || byte == '\\')
            at += snprintf(at, sizeof("\\xff"), "\\x%02x", byte);
        else
            *at++ = (char)byte;
    }
    *at++ = '"';
    *at = '\0';
    return text;
}

bool gf_replay_lacks_memory(const struct gf_worker *worker)
{
    return gf_reserve_refusals() != worker->replay.step->refusals ||
           strstr(worker->replay.refused, gf_message_text(GF_MSG_OOM));
}

/* Only a command's first argument is shown. The others may be values or passwords. */
void gf_replay_blame(struct gf_worker *worker)
{
    struct gf_replay *replay = &worker->replay;
    const struct gf_entry_reader *reader = replay->step->reader;
    uint64_t index = replay->logs[replay->partition].index;
    struct gf_bytes entry = replay->step->entry;
    struct gf_bytes name = GF_BYTES("the value of");
    struct gf_bytes key = reader->value.key;
    char quoted[GF_QUOTED_SIZE(KEY_SIZE_MAX)];

    if (replay->culprit[0])
        return;
    if (gf_replay_lacks_memory(worker))
        snprintf(replay->refused, sizeof(replay->refused), "%s", gf_message_text(GF_MSG_OOM));
    else if (entry.size > 0 && (uint8_t)entry.data[0] > GF_ENTRY_VERSION)
        snprintf(replay->refused, sizeof(replay->refused),
                 "an entry was written by a newer gofish, in format %u", (uint8_t)entry.data[0]);
    if (replay->step->what == GF_ENTRY_RAN) {
        name = gf_text_head(reader->words[0], NAME_SIZE_MAX);
        key = reader->words_count > 1 ? reader->words[1] : GF_BYTES("");
    } else if (replay->step->what != GF_ENTRY_VALUE) {
        snprintf(replay->culprit, sizeof(replay->culprit), "entry %" PRIu64, index);
        return;
    }
    snprintf(replay->culprit, sizeof(replay->culprit), "entry %" PRIu64 ", %.*s %s in database %u",
             index, (int)name.size, name.data,
             gf_replay_quote(gf_text_head(key, KEY_SIZE_MAX), quoted),
             gf_hidden_exchange(reader->databases, reader->seen.db));
}

static void freeing_crashed(const struct gf_worker *worker, const struct gf_type *type,
                            int signal_number)
{
    bool restarts = worker->replay.salvage &&
                    gf_salvage_folder_add_leak(worker->server->salvage, worker->core->driver,
                                               type->id) == GF_OK;

    gf_log_line(GF_LOG_WARNING, "signal %d in the freeing of a deleted value of type %s; %s",
                signal_number, type->name,
                restarts ? "the salvage starts again, and frees no such values"
                         : "if each start ends so, one with --salvage FOLDER opens all keys");
    if (restarts)
        gf_crash_restart();
}

void gf_replay_crashed(int signal_number)
{
    struct gf_worker *worker = gf_core_here() ? gf_worker_of(gf_core_here()) : NULL;
    const char *advice = GF_SALVAGE_ADVICE;
    bool restarts = false;

    if (worker && gf_disposal_type())
        freeing_crashed(worker, gf_disposal_type(), signal_number);
    if (!worker || !worker->replay.step)
        return;
    worker->replay.culprit[0] = '\0';
    gf_replay_blame(worker);
    if (worker->replay.salvage) {
        restarts = gf_salvage_note_crash(worker);
        advice = restarts ? "the salvage starts again without it" : "the salvage cannot go on";
    }
    gf_log_line(GF_LOG_WARNING, "signal %d in the replay of partition %u (%s); %s", signal_number,
                worker->replay.partition, worker->replay.culprit, advice);
    if (restarts)
        gf_crash_restart();
}

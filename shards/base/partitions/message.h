/* The kinds of messages between cores. shards/inbox.c has a row of handlers for each. */
#pragma once

enum gf_message_kind {
    GF_MESSAGE_REQUEST,        /* struct gf_request           */
    GF_MESSAGE_PARTICIPANT,    /* struct gf_participant       */
    GF_MESSAGE_FANOUT,         /* struct gf_fanout_leg (fanout.h) */
    GF_MESSAGE_HANDOVER,       /* struct gf_handover          */
    GF_MESSAGE_PRESSURE,       /* struct gf_pressure          */
    GF_MESSAGE_MONITOR,        /* struct gf_monitor_batch     */
    GF_MESSAGE_PARTITION_TASK, /* struct gf_partition_task             */
    GF_MESSAGE_PUBLISH,        /* struct gf_publish_leg       */
    GF_MESSAGE_CHANGE,         /* struct gf_change (change.h) */
    GF_MESSAGE_WAIT,           /* a step of a waiter          */
    GF_MESSAGE_DRAFT,          /* struct gf_draft_batch       */
    GF_MESSAGE_SEARCH,         /* struct gf_search_part */
    GF_MESSAGE_BATCH,          /* struct gf_core_batch, only on its way home */
    GF_MESSAGE_DETACHED,       /* any: it waits over there (detached.h) */
    GF_MESSAGE_REATTACH,       /* struct gf_reattach              */
    GF_MESSAGE_KINDS_COUNT
};

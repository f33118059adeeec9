/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_ARCHIVE_REQUEST_H
#define PL_ENGINE_ARCHIVE_REQUEST_H

#include "engine/archive/chunk.h"
#include "model/key.h"

/** The requests and replies of the verb ARCHIVE, and their text. docs/internals/archive.md describes them. */
enum pl_archive_action {
    PL_ARCHIVE_INFO,
    PL_ARCHIVE_START,
    PL_ARCHIVE_PAGE,
    PL_ARCHIVE_LOG,
    PL_ARCHIVE_DONE,
    PL_ARCHIVE_OFF,
    PL_ARCHIVE_ANNOUNCE,
};

/** A LOG that the leader answers with `trimmed` is asked again in the last two ways (daemon/archive/replicas.h). */
enum pl_archive_addressee {
    PL_ARCHIVE_TO_LEADER,
    PL_ARCHIVE_TO_META,    /* its leader replies only with the nodes that hold `group`, in `groups` */
    PL_ARCHIVE_TO_REPLICA, /* any replica replies with the log, or fails with PL_ENOTFOUND */
};

/** Plain data. */
struct pl_archive_request {
    enum pl_archive_action action;
    enum pl_archive_addressee addressee;
    uint16_t group;
    bool is_for_all;                                  /* OFF without a group */
    char destination[PL_ARCHIVE_DESTINATION_MAX + 1]; /* START, DONE */
    bool wants_heads;                                 /* PAGE: the first one of a base */
    struct pl_key after;                              /* PAGE */
    struct pl_archive_cursor cursor;                  /* LOG, DONE */
    uint64_t number;                                  /* DONE */
    int64_t through_ms;                               /* DONE */
};

/** `text` is what follows the verb. PL_EINVALID, with a sentence. */
int pl_archive_request_parse(struct pl_bytes text, struct pl_archive_request *out, struct pl_reason *why);

enum pl_archive_state {
    PL_ARCHIVE_IS_OK,
    PL_ARCHIVE_IS_OFF,     /* the group was not started */
    PL_ARCHIVE_IS_TAKEN,   /* by another destination */
    PL_ARCHIVE_IS_STALE,   /* the group has a higher number */
    PL_ARCHIVE_IS_TRIMMED, /* the log at the cursor is gone or damaged */
    PL_ARCHIVE_IS_FORKED,  /* the cursor is of another log */
    PL_ARCHIVE_IS_GONE,    /* the ring has no such group */
};

/** The `state` in a reply's JSON. False: it is no such word. */
bool pl_archive_state_parse(const char *word, enum pl_archive_state *out);

/** Zeroes are an empty one. */
struct pl_archive_reply {
    enum pl_archive_state state;
    char destination[PL_ARCHIVE_DESTINATION_MAX + 1]; /* that is stored; empty: none */
    uint64_t number;                                  /* that is stored */

    /* INFO */
    uint8_t database[16];
    int64_t silent_ms;
    struct pl_buf groups; /* a u16 for each. Group 0 also gives them for OFF */

    /* PAGE and LOG. INFO has the chunk's partitions and features. */
    struct pl_archive_chunk chunk; /* without its body */
    struct pl_buf body;
    bool has_more;
    struct pl_key after; /* of the next PAGE */

    /* LOG */
    struct pl_archive_cursor cursor;
    int64_t through_ms;
    bool has_writes;
    int64_t unsure_from_ms, unsure_to_ms; /* zeroes: all stamps are right */
};

void pl_archive_reply_deinit(struct pl_archive_reply *reply);

/** Append the chunk of a PAGE or LOG. Failures show in pl_buf_status(), also for the next function. */
void pl_archive_reply_write_chunk(const struct pl_archive_reply *reply, struct pl_buf *out);
void pl_archive_reply_write_json(const struct pl_archive_request *request,
                                 const struct pl_archive_reply *reply, struct pl_buf *out);

#endif

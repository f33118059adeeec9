/* SPDX-License-Identifier: MIT */
#ifndef PL_PROTOCOL_DAX_DAX_H
#define PL_PROTOCOL_DAX_DAX_H

#include "model/tables.h"
#include "protocol/access/access_key.h"
#include "protocol/dax/frame.h"
#include "protocol/dax/names.h"

/**
 * Translates between the protocol of AWS's DAX clients and DynamoDB's JSON. Validation, permissions and execution are
 * those of the JSON call.
 *
 *     begin ─▸ translate ─▸ the caller runs `json` ─▸ write_result, or write_failure
 *                ▲   └─ PL_ENOTABLE: the caller runs `json` as a DescribeTable
 *                └──────────── learn_table ◂────────────────────┘
 *
 * Keys travel without their names and types, which is why a translation needs the tables.
 */
struct pl_dax_table;
struct pl_dax_part;

/** One request at a time. Zeroed memory with `names` is ready for use. */
struct pl_dax_call {
    struct pl_dax_names *names; /* lent */
    enum pl_dax_method method;
    struct pl_buf json;
    struct pl_bytes table_name; /* the first that the request names, if any */
    struct pl_reason why;       /* of a function's failure; may be empty */

    /* The codec's own. */
    int rc;                  /* the first failure. After it, reading yields nothing */
    struct pl_arena arena;   /* for the request */
    struct pl_arena scratch; /* for one translation of it, and its reply */
    struct pl_bytes arguments;
    struct pl_dax_table *tables;
    struct pl_bytes missing_table;
    const struct pl_tables *known_tables;
    const struct pl_access_key *key;
    struct pl_dax_part *parts, *last_part;
    uint32_t part_count;
    bool has_index, returns_updated;
    uint32_t name_count, value_count;          /* placeholders in use */
    struct pl_buf placed_names, placed_values; /* what they stand for, as members of JSON objects */
    struct pl_buf item, list, last_list;
    uint64_t last_list_number;
    struct pl_buf capacities; /* of a batch, from all of its attempts */
    size_t capacity_count;
};

/** Copy the request into a call that is new or reset. PL_ENOMEM. */
int pl_dax_call_begin(struct pl_dax_call *call, const struct pl_dax_frame *frame);
/** Forget the request, and keep only memory of ordinary size. */
void pl_dax_call_reset(struct pl_dax_call *call);
void pl_dax_call_deinit(struct pl_dax_call *call);

/** The name of one of a call's `tables`. `*table` must not be NULL, and moves on to the next one. */
struct pl_bytes pl_dax_take_table_name(const struct pl_dax_table **table);

/**
 * Write the request as `json`, for the methods up to PL_DAX_KEY_SCHEMA. `tables` and `key` may be NULL. A table counts as
 * unknown if the key may not describe it. PL_ENOTABLE; PL_ESYNTAX; PL_EINVALID; PL_ENOMEM.
 */
int pl_dax_translate(struct pl_dax_call *call, const struct pl_tables *tables,
                     const struct pl_access_key *key);

/** Take the answer to the DescribeTable that pl_dax_translate() asked for. PL_ECORRUPT; PL_ENOMEM. */
int pl_dax_learn_table(struct pl_dax_call *call, struct pl_bytes answer);

/**
 * Append the reply for an answer with status 200. A failure appends nothing. PL_ETHROUGHPUT: a batch has left writes
 * unprocessed, which DAX clients cannot send again, and `json` is now a batch of those.
 */
int pl_dax_write_result(struct pl_dax_call *call, struct pl_bytes answer, struct pl_buf *out);

/** Append the reply for an answer with another status. Returns the error's type, which is good until the next request. */
struct pl_bytes pl_dax_write_failure(struct pl_dax_call *call, unsigned status, struct pl_bytes answer,
                                     struct pl_buf *out);

/** Append an error, with a type of DynamoDB's. */
void pl_dax_write_error(struct pl_buf *out, const char *type, const char *message);

/* --- methods that are no call of DynamoDB's API --- */

/** PL_DAX_NUMBER_OF_LIST: write the list as `json`. */
int pl_dax_read_list(struct pl_dax_call *call);
void pl_dax_write_list_number(struct pl_buf *out, uint64_t number);

/** PL_DAX_LIST_OF_NUMBER: append the reply. A failure appends nothing. */
int pl_dax_answer_list(struct pl_dax_call *call, struct pl_buf *out);

/** PL_DAX_AUTHORIZE: write, as `json`, the head of the HTTP request that the client has signed for the service "dax". */
int pl_dax_read_authorization(struct pl_dax_call *call);

/** PL_DAX_ENDPOINTS: a cluster of one node. `address` has 4 or 16 bytes. */
void pl_dax_write_endpoint(struct pl_buf *out, const char *host, struct pl_bytes address, uint16_t port);

#endif

/* SPDX-License-Identifier: MIT */
#ifndef LOAD_MIX_H
#define LOAD_MIX_H

#include "load/zipf.h"

#include <stdbool.h>
#include <stdint.h>

/**
 * A weighted mix of requests for the tables of bench/cold: numbered items of 1 KB, and chats with numbered messages.
 * This file chooses the requests, and mix_wire.h writes them for Perilune or PostgreSQL.
 */
enum mix_kind {
    MIX_GET,
    MIX_PUT,
    MIX_INSERT,   /* puts an item that the load has not made */
    MIX_SCAN,     /* reads 1 to 100 neighbouring items */
    MIX_TRANSFER, /* calls a procedure that reads and writes two items */
    MIX_PEEK,     /* calls a procedure that reads one item */
    MIX_APPEND,   /* adds a message to a chat */
    MIX_NEWEST,   /* reads a chat's newest messages */
    /* A load makes each row once, in batches. It cannot be mixed with other kinds. */
    MIX_LOAD_ITEMS, /* in a scattered order */
    MIX_LOAD_ITEMS_SORTED,
    MIX_LOAD_MESSAGES, /* in the order of time, so that the chats take turns */
    MIX_KINDS
};

enum {
    MIX_PARTITION_ITEMS = 1000, /* neighbours that share a partition key */
    MIX_CHAT_MESSAGES = 100,    /* after the load */
    MIX_NEWEST_MESSAGES = 50,
    MIX_BATCH_ROWS = 25,
    MIX_HOT_KEYS = 200,
};

extern const char *const mix_kind_names[MIX_KINDS];

struct mix {
    uint32_t weights[MIX_KINDS];
    uint32_t weight_sum;  /* 0: there is no mix */
    uint64_t rows;        /* that a load makes: items, or messages */
    uint32_t hot_percent; /* of the keys are among MIX_HOT_KEYS fixed ones */
    bool is_zipf;         /* for the other keys. Otherwise they are uniform */
    struct zipf zipf;
    uint64_t random;
    uint64_t next_new; /* the number of the next inserted item or appended message */
};

struct mix_request {
    enum mix_kind kind;
    uint32_t count; /* rows to read or to write */
    struct mix_row {
        uint64_t key;    /* an item or a chat. A transfer has its two items in two rows */
        uint64_t number; /* of a message */
        uint64_t author; /* of a message */
    } rows[MIX_BATCH_ROWS];
};

/** Set the weights from a text such as "get=95,put=5". False: it is invalid, or has kinds for both tables, or mixes a load. */
bool mix_parse(struct mix *mix, const char *text);

/** Call this when the weights, `rows`, `hot_percent` and `is_zipf` are set. False: there are too few rows, or no whole thousands. */
bool mix_start(struct mix *mix, uint64_t seed);

/** The number of requests that complete a load; 0 if the mix is no load. */
uint64_t mix_load_requests(const struct mix *mix);

/** Choose a request. `serial` counts the requests from 0. */
void mix_draw(struct mix *mix, uint64_t serial, struct mix_request *request);

bool mix_is_for_messages(enum mix_kind kind);

/** A bijection whose results look random. */
uint64_t mix_hash(uint64_t x);

#endif

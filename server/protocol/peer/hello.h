/* SPDX-License-Identifier: MIT */
#ifndef PL_PROTOCOL_PEER_HELLO_H
#define PL_PROTOCOL_PEER_HELLO_H

#include "base/error.h"
#include "base/feature_set.h"

/**
 * What two nodes tell each other first, before anything else travels on their link. Who dials begins; the other answers
 * with its own HELLO, or with a refusal. As a frame's payload:
 *
 *     0 "PRLN"   4 lowest protocol u16   6 highest u16   8 fields, in any order: tag u8, length u16, bytes
 *
 * Later versions add fields: unknown ones are skipped. The first 8 bytes stay as they are for ever, and so does a refusal,
 * whose payload is a sentence in UTF-8: nodes of all versions can tell each other why they do not go together.
 */
enum {
    PL_PROTOCOL_LOWEST = 2,
    PL_PROTOCOL_HIGHEST = 3, /* adds what a ring sends. Before `ring on`, nothing of it is sent */
    PL_HELLO_ID_BYTES = 16,
    PL_HELLO_TEXT_MAX = 64, /* with its NUL */
    PL_HELLO_ADDRESS_MAX = 256 + 16,
    PL_HELLO_BYTES_MAX = 4096,
    PL_REFUSAL_BYTES_MAX = 1000,
};

/** What a link is for. Each use has links of its own, so that no copy and no large reply holds up a heartbeat. */
enum pl_link_use {
    PL_LINK_CONSENSUS, /* consensus and entries */
    PL_LINK_REST,
    PL_LINK_REQUESTS, /* what one I/O thread forwards to the leader */
    PL_LINK_USES,
};

/** Whether a node has access keys for its clients. Older releases do not say. The numbers are sent. */
enum pl_hello_keys { PL_HELLO_KEYS_UNKNOWN, PL_HELLO_WITHOUT_KEYS, PL_HELLO_WITH_KEYS };

struct pl_hello {
    uint16_t protocol_lowest, protocol_highest;
    enum pl_link_use use;
    uint8_t cluster[PL_HELLO_ID_BYTES];   /* zeroes: in none yet */
    uint8_t directory[PL_HELLO_ID_BYTES]; /* whose data it is: no two nodes have the same */
    uint64_t run;                         /* drawn at each start: tells a node from a copy of its directory */
    uint64_t start_entry;                 /* the last of its log at that start */
    uint64_t ring_version;                /* of its ring metadata at that start */
    uint16_t node;                        /* its number in the cluster; 0: none yet */
    uint32_t partitions;                  /* of the cluster; 0: it is in none yet */
    pl_feature_set features;              /* that its release supports (base/feature.h) */
    char release[PL_HELLO_TEXT_MAX];
    char name[PL_HELLO_TEXT_MAX];
    bool named; /* by its user, so that it may take the place of a silent node of that name */
    char zone[PL_HELLO_TEXT_MAX];
    char address[PL_HELLO_ADDRESS_MAX];      /* where clients reach it, HOST:PORT; empty: nowhere */
    char peer_address[PL_HELLO_ADDRESS_MAX]; /* where other nodes do */
    char callee[PL_HELLO_TEXT_MAX]; /* the member that it expects at the address it dialled; empty: none */
    uint8_t expects;                /* its --bootstrap-expect */
    uint8_t keys;                   /* an enum pl_hello_keys, or a later release's value */
    int64_t wall_ms;                /* its clock: milliseconds since 1970 */
};

/** Append the payload. The protocols are this version's, whatever `hello` says. Failures show in pl_buf_status(). */
void pl_hello_encode(const struct pl_hello *hello, struct pl_buf *out);

/**
 * PL_ESYNTAX, with a sentence: it is no HELLO. PL_EFORMAT: it is one of a version with no protocol in common, and the
 * sentence says which of the two is older.
 */
int pl_hello_decode(struct pl_bytes payload, struct pl_hello *out, struct pl_reason *why);

/** The sentence of a refusal, or what is fit to be shown of it. */
void pl_refusal_decode(struct pl_bytes payload, struct pl_reason *out);

#endif

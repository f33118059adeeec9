/* SPDX-License-Identifier: MIT */
#ifndef PL_PROTOCOL_PEER_RPC_FRAMES_H
#define PL_PROTOCOL_PEER_RPC_FRAMES_H

#include "model/operation.h"

/**
 * What two nodes say on a link for requests: the payloads of its frames (protocol/peer/frame.h). A request is either a client's own
 * bytes, which the leader reads with the parsers that it has for its own clients, or an RPC.
 *
 *     OPEN     term u64, origin u32, and group u16 unless it is 0. The node repeats it until the leader of that term answers with
 *              an OPEN, whose payload is ignored
 *     REQUEST  protocol u8, table delay u32, then head, body, host, region and account, each behind its length as a varint.
 *              An operation ends with watermark u64 and tables digest u64
 *     REPLY    outcome u8, status u16, term u64, entry u64, then the reply's bytes. The frame has its request's number
 *     CLOSE    empty. The leader stops: what it has not answered, it has not done
 *
 * Writers append to `out`, and a lack of memory shows in pl_buf_status(). Readers return views into the payload, or
 * PL_ESYNTAX with a sentence.
 */
struct pl_rpc_open {
    uint64_t term;
    uint32_t origin; /* the I/O thread that forwards: each has one link to a group at a time */
    uint16_t group;
};

/** The term of a link to a replica that need not lead. It carries only eventual reads, or a part of a snapshot. */
#define PL_RPC_ANY_TERM UINT64_MAX

/** The origin of a link that replaces no other. */
#define PL_RPC_NO_ORIGIN UINT32_MAX

/** A node closes the link for a protocol that it does not know. So a new kind of request gets a name, and no number. */
enum pl_rpc_protocol {
    PL_RPC_LINE,
    PL_RPC_HTTP,
    PL_RPC_OPERATION, /* daemon/forward/remote_operation.h */
    PL_RPC_TAIL,      /* daemon/forward/remote_tail.h */
    PL_RPC_BACKUP,    /* daemon/backup/remote_backup.h */
    PL_RPC_SNAPSHOT,  /* daemon/backup/remote_part.h */
    PL_RPC_NAMED,     /* daemon/rpc/named.h */
};

/** The status of the reply to an RPC. */
enum pl_rpc_status {
    PL_RPC_DONE,
    PL_RPC_STALE,         /* nothing was done, because the sender's tables differ */
    PL_RPC_FAILED,        /* the reply's bytes are a failure: see below */
    PL_RPC_DONE_WITH_KEY, /* only if the request asks for it: see daemon/forward/call_key.h */
};

struct pl_rpc_request {
    enum pl_rpc_protocol protocol;
    struct pl_bytes head; /* the line with its tag; X-Amz-Target; the name */
    struct pl_bytes body; /* the packed modules of a RELOAD; the unpacked body */
    /* HTTP: the answer is that of the node which the client has asked, so these are that node's. */
    struct pl_bytes host, region, account;
    struct pl_bytes
        invocation_id; /* of an SDK's call. It travels after `host` and a line feed, which 0.7.0 ignores there */
    uint32_t table_delay_ms;
    bool
        is_fill; /* it has X-Perilune-Fill. That travels as a suffix of `head`, so an older node refuses the call */
    /* Of an operation. */
    uint64_t watermark;     /* a replica that has not applied this entry must refuse it */
    uint64_t tables_digest; /* of the tables with which it was parsed; 0: it does not depend on them */
};

/** In the order of their weight: a request of several operations has the greatest of theirs. */
enum pl_outcome {
    PL_OUTCOME_REFUSED,   /* nothing was done, and there is no reply: ask whoever leads */
    PL_OUTCOME_UNCHANGED, /* a read, or a write that failed */
    PL_OUTCOME_WRITTEN,   /* items were changed, or may have been */
    PL_OUTCOME_ALTERED,   /* the same for tables, modules or members */
};

/** Of an operation that has its reply. */
enum pl_outcome pl_outcome_of(const struct pl_operation *op);

struct pl_rpc_reply {
    enum pl_outcome outcome;
    uint16_t status;      /* HTTP's, or an enum pl_rpc_status; 0 for a line */
    uint64_t term, entry; /* the log is committed up to this entry, which covers what was written */
    struct pl_bytes bytes;
};

enum { PL_RPC_REPLY_HEAD_BYTES = 19 };

void pl_rpc_write_open(struct pl_buf *out, const struct pl_rpc_open *open);
int pl_rpc_read_open(struct pl_bytes payload, struct pl_rpc_open *out, struct pl_reason *why);

void pl_rpc_write_request(struct pl_buf *out, const struct pl_rpc_request *request);
int pl_rpc_read_request(struct pl_bytes payload, struct pl_rpc_request *out, struct pl_reason *why);

/** All but `bytes`, which are written behind it: rows come before the outcome is known. */
void pl_rpc_write_reply_head(char to[PL_RPC_REPLY_HEAD_BYTES], const struct pl_rpc_reply *reply);
/** `protocol` is the request's. */
int pl_rpc_read_reply(struct pl_bytes payload, enum pl_rpc_protocol protocol, struct pl_rpc_reply *out,
                      struct pl_reason *why);

/** A failure as the bytes of a reply: -rc u8, then the sentence. `why` may be NULL. */
void pl_rpc_write_failure(struct pl_buf *out, int rc, const struct pl_reason *why);
/** Returns the failure, with its sentence. */
int pl_rpc_read_failure(struct pl_bytes bytes, struct pl_reason *why);

#endif

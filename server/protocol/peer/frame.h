/* SPDX-License-Identifier: MIT */
#ifndef PL_PROTOCOL_PEER_FRAME_H
#define PL_PROTOCOL_PEER_FRAME_H

#include "base/error.h"

/**
 * What travels between nodes is cut into frames. Numbers are little-endian:
 *
 *     0 length u32 of the payload   4 kind u8   5 flags u8   6 group u16   8 request u32   12 payload
 */
enum {
    PL_FRAME_HEADER_BYTES = 12,
    PL_FRAME_PAYLOAD_MAX = 40 << 20,
};

/** Numbers are never used again. */
enum pl_frame_kind {
    PL_FRAME_HELLO = 1,        /* hello.h: the first frame of each side */
    PL_FRAME_REFUSAL = 2,      /* a sentence; then the link ends */
    PL_FRAME_ALIVE = 3,        /* nothing else was sent for a while */
    PL_FRAME_MESSAGE = 4,      /* of a group's consensus, with its entries: storage/raft/message.h */
    PL_FRAME_NEIGHBOUR = 5,    /* where another node is reached, HOST:PORT */
    PL_FRAME_COPY_REQUEST = 6, /* the state, in pages: storage/raft/state_transfer.h */
    PL_FRAME_COPY_ANSWER = 7,
    PL_FRAME_OPEN = 8, /* this one and the next three carry forwarded requests: protocol/peer/rpc_frames.h */
    PL_FRAME_REQUEST = 9,
    PL_FRAME_REPLY = 10,
    PL_FRAME_CLOSE = 11,
    PL_FRAME_STATUS = 12, /* daemon/membership/status.h */
    /* From protocol 3 on. */
    PL_FRAME_REPLICA_MESSAGE = 13, /* like MESSAGE, between replicas whose ids are not their nodes' numbers */
    PL_FRAME_RING = 14,            /* committed metadata: storage/ring/metadata.h */
    PL_FRAME_TABLES = 15,          /* the catalog's version u64, then its tables: model/wire.h */
    PL_FRAME_GROUP_RPC = 16,       /* for the leader of the frame's group: engine/move/move.h */
    PL_FRAME_CHARGES = 17,         /* the throughput that a node has used: model/limiters.h */
    PL_FRAME_ROLL_CALL = 18,       /* daemon/membership/roll_call.h */
    PL_FRAME_LAST = PL_FRAME_ROLL_CALL,
};

struct pl_frame {
    enum pl_frame_kind kind;
    uint8_t flags; /* none has a meaning yet */
    uint16_t group;
    uint32_t request; /* 0: it belongs to none */
    struct pl_bytes payload;
};

void pl_frame_encode_header(const struct pl_frame *frame, char to[PL_FRAME_HEADER_BYTES]);

/** Append a whole frame. Failures show in pl_buf_status(). */
void pl_frame_append(struct pl_buf *out, const struct pl_frame *frame);

/** For a payload that is written in place: leave room for the header. Returns where the frame begins. */
size_t pl_frame_begin(struct pl_buf *out);

/**
 * All that was appended since is the payload. PL_ELIMIT: it is too long. PL_ENOMEM. After a failure `out` is as it was before the
 * frame began.
 */
int pl_frame_finish(struct pl_buf *out, size_t begun, enum pl_frame_kind kind, uint32_t request);

static inline void pl_frame_set_group(char header[PL_FRAME_HEADER_BYTES], uint16_t group)
{
    pl_put_le16(header + 6, group);
}

/** Take back a frame that was begun, and a lack of memory with it. */
void pl_frame_cancel(struct pl_buf *out, size_t begun);

/**
 * Cuts a stream of bytes into frames. Only a frame that comes in several pieces is copied, once. Zeroed memory with
 * a `payload_max` is ready for use.
 */
struct pl_frame_reader {
    size_t payload_max;    /* may be changed between two frames */
    struct pl_buf partial; /* the frame that is not whole yet, or the last one that was gathered here */
    bool given;            /* the frame in `partial` was taken */
};

/**
 * Take the next frame from the front of `in`, and step over its bytes. 1: `out` is a frame, whose payload is good
 * until the next call and as long as the bytes of `in`. 0: all of `in` was taken, and more must come. PL_ESYNTAX, with a
 * sentence: what comes is no frame, and nothing behind it can be read. PL_ENOMEM.
 */
int pl_frame_take(struct pl_frame_reader *reader, struct pl_bytes *in, struct pl_frame *out,
                  struct pl_reason *why);

/** The bytes end here: 0, or PL_ESYNTAX when they end within a frame. */
int pl_frame_end(const struct pl_frame_reader *reader, struct pl_reason *why);

void pl_frame_reader_deinit(struct pl_frame_reader *reader);

#endif

/* SPDX-License-Identifier: MIT */
#ifndef LOAD_GRPC_H
#define LOAD_GRPC_H

#include "load/reply.h"

/**
 * As much of gRPC over HTTP/2 as a put and a get of etcd need, so that one client with the same keys measures both servers.
 * There is no flow control: a connection may have GRPC_IN_FLIGHT_BYTES of requests in flight, and receive 2 GiB in its life.
 * Replies can come in any order, but are matched with requests in order, so the latencies are only approximate.
 */
enum {
    GRPC_VALUE_BYTES_MAX = 16000,    /* a message must fit into one frame */
    GRPC_IN_FLIGHT_BYTES = 48 << 10, /* the server renews its window of 64 KiB when a quarter is used */
};

/** Begin HTTP/2 on a socket that blocks. -1 with errno set. */
int grpc_greet(int fd);

/** Write all that comes before a request's message, which is less than 256 bytes, and return its length. */
uint32_t grpc_write_head(char *out, const char *path, uint32_t message_bytes);

/** Make a request the connection's next one. `number` counts them from 0. */
void grpc_set_stream(char *request, uint32_t number);

/** reply_count() for gRPC. */
int64_t grpc_count_replies(struct reply_reader *r, const char *data, size_t len, struct reply_totals *totals);

#endif

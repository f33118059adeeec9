/* SPDX-License-Identifier: MIT */
#ifndef PL_PROTOCOL_DAX_FRAME_H
#define PL_PROTOCOL_DAX_FRAME_H

#include "base/error.h"

/**
 * Finds where the requests of a DAX connection end. They have no length: a connection is a sequence of CBOR values.
 *
 *     greeting   "J7yne5G", 0, session, {"UserAgent": text}, 0         once; it gets no reply
 *     request    1, the method's number, as many arguments as the method has
 *
 * X(name, number, count of arguments, the call of DynamoDB's API that it stands for)
 */
#define PL_DAX_METHOD_MAP(X)                                                                                 \
    X(GET, 263244906, 3, "GetItem")                                                                          \
    X(PUT, -2106490455, 4, "PutItem")                                                                        \
    X(DELETE, 1013539361, 3, "DeleteItem")                                                                   \
    X(UPDATE, 1425579023, 3, "UpdateItem")                                                                   \
    X(QUERY, -931250863, 3, "Query")                                                                         \
    X(SCAN, -1875390620, 2, "Scan")                                                                          \
    X(BATCH_GET, -697851100, 2, "BatchGetItem")                                                              \
    X(BATCH_WRITE, 116217951, 2, "BatchWriteItem")                                                           \
    X(TRANSACT_GET, 1866287579, 4, "TransactGetItems")                                                       \
    X(TRANSACT_WRITE, -1160037738, 9, "TransactWriteItems")                                                  \
    X(KEY_SCHEMA, -742646399, 1, "DescribeTable")                                                            \
    X(NUMBER_OF_LIST, -1230579644, 1, "")                                                                    \
    X(LIST_OF_NUMBER, 670678385, 1, "")                                                                      \
    X(ENDPOINTS, 455855874, 0, "")                                                                           \
    X(AUTHORIZE, 1489122155, 5, "")

enum pl_dax_method {
#define PL_DAX_METHOD_NAME(name, number, argument_count, call) PL_DAX_##name,
    PL_DAX_METHOD_MAP(PL_DAX_METHOD_NAME)
#undef PL_DAX_METHOD_NAME
        PL_DAX_GREETING,
};

enum { PL_DAX_DEPTH_MAX = 1024, PL_DAX_REQUEST_BYTES_MAX = 16 * 1024 * 1024 };

struct pl_dax_frame {
    size_t len; /* 0: the request is incomplete */
    enum pl_dax_method method;
    struct pl_bytes arguments;
};

/** Zeroed memory is the state of a new connection. It keeps its place in an incomplete request, so no byte is read twice. */
struct pl_dax_framer {
    bool is_greeted;
    enum pl_dax_method method;
    size_t at, arguments_at; /* from the request's first byte. `arguments_at` 0: its head has not been read */
    uint32_t depth;
    uint32_t
        missing[PL_DAX_DEPTH_MAX + 1]; /* the values that the request and each open container still lack */
};

/**
 * Find the request at the front of `in`. After an incomplete one, call again with the same bytes and more.
 *
 * PL_ESYNTAX, PL_EUNKNOWN and PL_EINVALID (longer than `bytes_max`) end the connection, because nobody knows where the
 * next request begins.
 */
int pl_dax_frame_find(struct pl_dax_framer *framer, struct pl_bytes in, size_t bytes_max,
                      struct pl_dax_frame *out, struct pl_reason *why);

/** The value of X-Amz-Target, for the methods up to PL_DAX_KEY_SCHEMA. */
struct pl_bytes pl_dax_target(enum pl_dax_method method);

#endif

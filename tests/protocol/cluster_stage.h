/* SPDX-License-Identifier: MIT */
#ifndef PL_TESTS_PROTOCOL_CLUSTER_STAGE_H
#define PL_TESTS_PROTOCOL_CLUSTER_STAGE_H

#include "daemon/http/http_connection.h"
#include "daemon/http/http_shared.h"
#include "daemon/io_thread.h"
#include "line_stage.h"

#include <poll.h>

/**
 * The loop of line_stage.h as a member of a cluster. The test is its shard, which says who leads and what is applied, and the
 * node at the other end of each link, frame by frame.
 */
struct member {
    struct stage stage;
    struct pl_http_options http;
    struct pl_role role;
    struct pl_shard_role shard;
    struct pl_link_pool_options options;
    atomic_uint dialled; /* the node that was asked for last; 0: none since the test has looked */
};

enum { SELF = 1, PATIENCE_MS = 30000 };

static inline void note_dial(void *state, uint16_t node, uint32_t origin)
{
    (void)origin;
    atomic_store(&((struct member *)state)->dialled, node);
}

/* A test may change `options` before member_start(). */
static inline void member_init(struct member *m)
{
    *m = (struct member){ .shard.whole = true };
    stage_init(&m->stage);
    pl_role_init(&m->role);
    pl_role_publish(&m->role, &m->shard);
    m->http = (struct pl_http_options){ .body_bytes_max = 100000,
                                        .region = pl_str("eu-west-1"),
                                        .settings.account = pl_str("000000000007"),
                                        .clock = pl_clock_system(),
                                        .random = pl_random_system() };
    m->options = (struct pl_link_pool_options){ .role = &m->role,
                                                .self = SELF,
                                                .loop_count = 1,
                                                .dial = note_dial,
                                                .state = m,
                                                .wait_ms = PATIENCE_MS,
                                                .waiting_max = 1000,
                                                .waiting_bytes_max = 1 << 20 };
    m->stage.options.http = &m->http;
    m->stage.options.settings.in_flight_max = 1000;
}

static inline void member_start(struct member *m)
{
    m->stage.options.link_pool = pl_link_pool_new(&m->options);
    CHECK(m->stage.options.link_pool != NULL);
    stage_start(&m->stage);
}

/** A new term begins. `leader` 0: nobody leads in it. */
static inline void elect(struct member *m, uint16_t leader)
{
    m->shard.term++;
    m->shard.leader = leader;
    m->shard.lead_term = leader == SELF ? m->shard.term : 0;
    pl_role_publish(&m->role, &m->shard);
}

static inline void apply(struct member *m, uint64_t entry)
{
    m->shard.applied_entry = entry;
    pl_role_publish(&m->role, &m->shard);
}

static inline void member_open(struct member *m, uint16_t leader)
{
    member_init(m);
    member_start(m);
    elect(m, leader);
}

/* After pl_loop_stop(). */
static inline void member_join(struct member *m)
{
    pl_loop_join(m->stage.loop);
    stage_check_end(&m->stage);
    pl_link_pool_free(m->stage.options.link_pool);
    pl_role_deinit(&m->role);
}

static inline void member_close(struct member *m)
{
    pl_loop_stop(m->stage.loop);
    member_join(m);
}

#define WAIT_UNTIL(condition)                                                                                \
    for (int waited_ms = 0; !(condition); waited_ms++) {                                                     \
        CHECK(waited_ms < PATIENCE_MS);                                                                      \
        usleep(1000);                                                                                        \
    }

/** Nothing comes for a while. A slow machine can only make this true. */
static inline bool is_silent(int fd)
{
    return poll(&(struct pollfd){ .fd = fd, .events = POLLIN }, 1, 100) == 0;
}

/* --- the other end of a link --- */

static inline int link_to(struct member *m, uint16_t node, uint32_t origin)
{
    struct timeval patience = { .tv_sec = PATIENCE_MS / 1000 };
    int ends[2];

    CHECK(socketpair(AF_UNIX, SOCK_STREAM, 0, ends) == 0);
    CHECK(setsockopt(ends[0], SOL_SOCKET, SO_RCVTIMEO, &patience, sizeof patience) == 0);
    pl_link_pool_adopt(m->stage.options.link_pool, node, origin, (struct pl_peer_socket){ .fd = ends[1] });
    return ends[0];
}

/** Gives back the memory of `payload`. */
static inline void say_frame(int fd, enum pl_frame_kind kind, uint32_t number, struct pl_buf *payload)
{
    struct pl_buf bytes = { 0 };

    pl_frame_append(&bytes,
                    &(struct pl_frame){ .kind = kind, .request = number, .payload = pl_buf_view(payload) });
    CHECK(send(fd, bytes.data, bytes.len, MSG_NOSIGNAL) == (ssize_t)bytes.len);
    pl_buf_deinit(&bytes);
    pl_buf_deinit(payload);
}

/** The next frame that is not of the kind `skipped`; of the kind 0 when the link has ended. Its payload is good until the next. */
static inline struct pl_frame hear_frame(int fd, enum pl_frame_kind skipped)
{
    static char payload[2 << 20];
    char header[PL_FRAME_HEADER_BYTES];
    size_t len;

    do {
        ssize_t got = recv(fd, header, sizeof header, MSG_WAITALL);

        if (got == 0 || (got < 0 && errno == ECONNRESET))
            return (struct pl_frame){ 0 };
        len = pl_get_le32(header);
        CHECK(got == sizeof header && len <= sizeof payload);
        CHECK(len == 0 || recv(fd, payload, len, MSG_WAITALL) == (ssize_t)len);
    } while ((enum pl_frame_kind)header[4] == skipped);
    return (struct pl_frame){ .kind = (enum pl_frame_kind)header[4],
                              .request = pl_get_le32(header + 8),
                              .payload = pl_bytes(payload, len) };
}

static inline void say_open(int fd, uint64_t term, uint32_t origin)
{
    struct pl_buf payload = { 0 };

    pl_rpc_write_open(&payload, &(struct pl_rpc_open){ .term = term, .origin = origin });
    say_frame(fd, PL_FRAME_OPEN, 0, &payload);
}

static inline bool contains(struct pl_bytes text, const char *part)
{
    return memmem(text.data, text.len, part, strlen(part)) != NULL;
}

/** A call of the API that is signed in form, after which the connection ends. Good until the next. */
static inline const char *call_text(const char *operation, const char *body)
{
    static char text[2048];

    snprintf(text, sizeof text,
             "POST / HTTP/1.1\r\nHost: db:8000\r\nContent-Type: application/x-amz-json-1.0\r\nConnection: "
             "close\r\n"
             "X-Amz-Target: DynamoDB_20120810.%s\r\nX-Amz-Date: 20150830T123600Z\r\n"
             "Authorization: AWS4-HMAC-SHA256 Credential=a/20150830/us-east-1/dynamodb/aws4_request, "
             "SignedHeaders=host;x-amz-date, Signature=0\r\nContent-Length: %zu\r\n\r\n%s",
             operation, strlen(body), body);
    return text;
}

#define PUT(id)        "PUT Things {\"id\":" #id "}"
#define GET(id)        "GET Things {\"id\":" #id "}"
#define STRONG_GET(id) GET(id) " CONSISTENT"
#define PUT_ITEM       "{\"TableName\":\"Things\",\"Item\":{\"id\":{\"N\":\"1\"}}}"

#endif

/* SPDX-License-Identifier: MIT */
#ifndef PL_TESTS_PROTOCOL_LINE_STAGE_H
#define PL_TESTS_PROTOCOL_LINE_STAGE_H

#include "daemon/line/connection.h"
#include "standin.h"

#include "daemon/io_thread.h"
#include "test.h"

#include <sys/socket.h>
#include <unistd.h>

/**
 * Bytes in, bytes out: a loop thread that speaks the line protocol over a stand-in for the node. A client is one
 * end of a socket pair, or of a real connection where the door itself is looked at.
 */
struct stage {
    struct standin standin;
    struct pl_loop_options options;
    struct pl_loop *loop;
};

enum { LINE_BYTES_MAX = 4096, IN_FLIGHT_MAX = 8, UNSENT_BYTES_MAX = 1 << 20 };

/* Fills in the options; a test changes some before stage_start(). */
static inline void stage_init(struct stage *stage)
{
    standin_init(&stage->standin);
    stage->options = (struct pl_loop_options){
        .node = standin_node(&stage->standin),
        .settings.line_bytes_max = LINE_BYTES_MAX,
        .unsent_bytes_max = UNSENT_BYTES_MAX,
        .settings.in_flight_max = IN_FLIGHT_MAX,
        .settings.drain_timeout_ms = 5000,
        .settings.io_uring = standin_io_uring(),
        .random = pl_random_system(),
    };
}

static inline void stage_start(struct stage *stage)
{
    CHECK(pl_loop_start(&stage->options, &stage->loop) == 0);
}

static inline void stage_open(struct stage *stage, uint64_t stall_timeout_ms, uint64_t idle_timeout_ms)
{
    stage_init(stage);
    stage->options.settings.stall_timeout_ms = stall_timeout_ms;
    stage->options.settings.idle_timeout_ms = idle_timeout_ms;
    stage_start(stage);
}

/* After pl_loop_join(), which asserts that no handle is open. */
static inline void stage_check_end(struct stage *stage)
{
    CHECK(atomic_load(&stage->standin.attached) == 0 && atomic_load(&stage->standin.pending) == 0);
    CHECK(atomic_load(&stage->standin.tails) == 0);
    standin_deinit(&stage->standin);
}

static inline void stage_close(struct stage *stage)
{
    pl_loop_stop(stage->loop);
    pl_loop_join(stage->loop);
    stage_check_end(stage);
}

static inline int stage_client(struct stage *stage)
{
    int ends[2];

    CHECK(socketpair(AF_UNIX, SOCK_STREAM, 0, ends) == 0);
    CHECK(pl_loop_adopt(stage->loop, &pl_connection_kind, ends[1]) == 0);
    return ends[0];
}

static inline void say(int fd, const char *text)
{
    size_t len = strlen(text);

    while (len > 0) {
        ssize_t sent = send(fd, text, len, MSG_NOSIGNAL);

        CHECK(sent > 0);
        text += sent;
        len -= (size_t)sent;
    }
}

/* Waits for exactly these bytes. */
static inline void hear(int fd, const char *expected)
{
    size_t len = strlen(expected), got = 0;
    char *text = calloc(1, len + 1);

    CHECK(text != NULL);
    while (got < len) {
        ssize_t more = recv(fd, text + got, len - got, 0);

        if (more <= 0 || memcmp(text, expected, got + (size_t)more) != 0)
            fprintf(stderr, "heard: %s\n", text);
        CHECK(more > 0);
        got += (size_t)more;
        CHECK(memcmp(text, expected, got) == 0);
    }
    free(text);
}

static inline void hear_end(int fd)
{
    char byte;

    CHECK(recv(fd, &byte, 1, 0) == 0);
    close(fd);
}

#endif

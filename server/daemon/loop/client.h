/* SPDX-License-Identifier: MIT */
#ifndef PL_DAEMON_LOOP_CLIENT_H
#define PL_DAEMON_LOOP_CLIENT_H

#include "daemon/loop/loop.h"

/**
 * One client's connection for any protocol: reading, writing, waiting, closing. The client's kind knows the
 * protocol. A kind's own struct begins with a struct pl_client.
 *
 *      received ─▸ kind->consume() ─▸ requests run, replies are gathered in pl_client_out()
 *                     ▲    └─ what it left stays in `input`; when it says `blocked`, nothing more is read
 *                     └── pl_client_resume() when the loop has it in its list of deferred clients
 *
 * From a client that does not read its replies, no more requests are read. After a time it is disconnected.
 * The same happens sooner to the largest clients while the loop's clients use too much memory together (budget.h).
 */
struct pl_client {
    struct pl_link link;
    struct pl_tls *tls; /* NULL: plain text. It outlives the link when the client moves */
    const struct pl_client_kind *kind;
    struct pl_loop *loop;
    struct pl_loop_links links;      /* among the loop's clients */
    struct pl_client *next_dirty;    /* has output to send this turn */
    struct pl_client *next_deferred; /* goes on next turn */
    bool dirty, deferred;

    struct pl_buf input;  /* read and not yet consumed; empty most of the time */
    bool blocked;         /* a whole request stands in the input and must wait */
    bool in_order;        /* ... for the replies to the requests before it */
    bool ignores_input;   /* whatever follows is dropped */
    bool ending;          /* no more input; close when everything is answered */
    bool lingers;         /* before closing, shut down the output and wait until the client has closed */
    bool gone;            /* the link is closed, but requests may still be on their way back */
    bool moves;           /* to the loop of `loop->migration`, as soon as it is quiet */
    uint32_t round;       /* the migration in which it was last looked at */
    int moving_fd;        /* while the link closes because the client moves; 0: it does not */
    struct pl_loop *home; /* where it was opened */

    uint32_t in_flight;  /* requests taken and not released; they hold the connection */
    uint64_t heard_ms;   /* when bytes were last read or written, or a request ended */
    size_t unsent_bytes; /* at the last tick, with the kernel's: when it has become less, the client reads */
    size_t unread_bytes; /* in the kernel at the last tick, if it `shows_life` */
    bool
        shows_life; /* it has asked for a backup, and may send empty lines while it works on what it has read */
    uint64_t lingers_since_ms;
    uint32_t waiting_calls; /* among its requests in flight */
    uint32_t parked_calls;  /* those of them that do not count towards --max-in-flight */
    bool has_left;          /* it has closed its end, or the server is stopping. Its calls wait no longer */
    uint64_t left_ms;       /* since when */
    atomic_bool
        is_abandoned; /* it is closed, or has left some seconds ago. Its replays end. Any thread may read this */

    /* The kind sets these three. They are counted, with `input` and the link's output, after each consume() and flush. */
    size_t gathered_bytes; /* of an unfinished request that it keeps outside `input` */
    size_t running_bytes;  /* of the requests in flight */
    size_t held_bytes;     /* of replies that wait for an earlier one */
    struct pl_budget_share share;

    /* For CLIENTS, the metrics and the log. */
    uint64_t id; /* unique in the process */
    uint64_t opened_ms;
    uint64_t request_count;          /* of those that were counted (request_metrics.h) */
    const struct pl_access_key *key; /* of its latest request; NULL: none. See pl_client_set_key() */
    struct pl_key_set *keys;         /* a reference to the set that has `key`; NULL without a keys file */
    struct pl_bytes request_id;      /* that the reply to its running request will have; empty: none */

    /*
     * When `input` was read, while it waits for the work of earlier requests; else 0. The kind sets it. A wait that the
     * client has chosen, as behind a call with WAIT or behind unread replies, is no part of a request's time.
     */
    uint64_t backlog_ns;
    struct pl_remote remote; /* from the opening, because a socket that was reset has no address */
};

/** The oldest request of a client that has no reply yet. Its views are good until the client's loop goes on. */
struct pl_client_activity {
    enum { PL_CLIENT_RUNS, PL_CLIENT_WAITS, PL_CLIENT_STREAMS } state;
    const char *operation; /* NULL: there is none, or it is no verb or call */
    enum pl_tally_kind kind;
    struct pl_bytes name; /* of its table or procedure, as the client has sent it; may be empty */
    uint64_t began_ns;    /* 0: unknown */
};

/** A protocol. */
struct pl_client_kind {
    const char *protocol; /* its name for operators */
    size_t size_bytes;    /* of the struct that begins with a struct pl_client; it starts zeroed */
    bool is_never_idle;   /* --idle-timeout does not apply */
    /** The connection is open, and `remote` is set unless it is broken already. May be NULL. */
    void (*opened)(struct pl_client *client);
    /**
     * Handle the whole requests in `in`, and return how many bytes that was. Sets `blocked` when the next one
     * must wait, and defers the client when it will continue in the next turn.
     */
    size_t (*consume)(struct pl_client *client, struct pl_bytes in);
    /** Part of a request has come, and the client must send the rest. */
    bool (*is_owed_more)(const struct pl_client *client);
    /**
     * Output was sent, the client sends no more (`ending`), or it has disconnected (`gone`). For kinds that
     * also send without a request. May be NULL.
     */
    void (*notified)(struct pl_client *client);
    /** Called about once a second: it may refuse a client that is too slow. May be NULL. */
    void (*tick)(struct pl_client *client, uint64_t now_ms);
    /**
     * Is the client between two requests, with no state that belongs to its loop? It may then move to another one. NULL:
     * never.
     */
    bool (*is_quiet)(const struct pl_client *client);
    /** Free the `gathered_bytes`, and set them to 0. The client is then closed. NULL if the kind gathers none. */
    void (*drop_gathered)(struct pl_client *client);
    /** Free the `held_bytes` of a client that is no longer open, and set them to 0. NULL if the kind holds none. */
    void (*drop_held)(struct pl_client *client);
    /** Free the kind's own members of the struct. May be NULL. */
    void (*deinit)(struct pl_client *client);
    /** Fill in `out`, which is zeroed. It must not read an operation, which another thread may be changing. */
    void (*describe)(const struct pl_client *client, struct pl_client_activity *out);
    /** Append to `out` why a client cannot be served, before it is disconnected. `why` may be NULL. */
    void (*refuse)(struct pl_buf *out, int rc, const struct pl_reason *why);
};

/** Take over `fd` as a client of `loop`. It frees itself when it is closed. On failure `fd` is closed. */
void pl_client_open(struct pl_loop *loop, const struct pl_client_kind *kind, int fd);

/** Take over a client of another loop, whose socket is now `fd`. */
void pl_client_arrive(struct pl_loop *loop, struct pl_client *client, int fd);

/** Continue to consume input, after a wait. */
void pl_client_resume(struct pl_client *client);

/** Send the turn's replies. */
void pl_client_flush(struct pl_client *client);

/** Read no more, answer what was read, then close. */
void pl_client_drain(struct pl_client *client);

/** Close now; unsent replies are lost. */
void pl_client_cut(struct pl_client *client);

/** Call this about once a second: it disconnects clients that have been silent or stalled for too long. */
void pl_client_tick(struct pl_client *client, uint64_t now_ms);

/* --- for kinds --- */

enum { PL_CLIENT_UNCOUNTED_BYTES_MAX = 64 * 1024 };

/** The client has shown that it has `key`, which is NULL or one of its loop's current keys. */
void pl_client_set_key(struct pl_client *client, const struct pl_access_key *key);

/** Log why the client is about to be closed, with its address. */
void pl_client_log_closing(struct pl_client *client, const char *text);

/** Read no more, and close when everything is answered and sent. */
void pl_client_finish(struct pl_client *client);

static inline struct pl_buf *pl_client_out(struct pl_client *client)
{
    return pl_link_out(&client->link);
}

/** False: nobody can receive a reply any more. */
static inline bool pl_client_is_open(const struct pl_client *client)
{
    return !client->gone && !client->link.closing;
}

/** In consume(): when the time of a request begins. */
static inline uint64_t pl_client_read_ns(const struct pl_client *client)
{
    return client->backlog_ns != 0 ? client->backlog_ns : uv_hrtime();
}

/** There is output to send this turn. */
void pl_client_mark_dirty(struct pl_client *client);

/** Consume more next turn. */
void pl_client_defer(struct pl_client *client);

/** May another request begin? When not, `in_order` is cleared: it waits for room. */
bool pl_client_has_room(struct pl_client *client);

/** End a request that pl_client_hold() took. May free the client, when it has disconnected. */
void pl_client_release(struct pl_client *client);

static inline void pl_client_hold(struct pl_client *client)
{
    client->in_flight++;
}

/** See pl_client_check_replies(). */
void pl_client_send_early(struct pl_client *client);

/**
 * Call this after writing or holding a reply that came later than its request. One turn can answer thousands of requests, so
 * large replies are sent and counted at once. It may close any client but the one in consume().
 */
static inline void pl_client_check_replies(struct pl_client *client)
{
    if (client->link.out.len + client->held_bytes > PL_CLIENT_UNCOUNTED_BYTES_MAX)
        pl_client_send_early(client);
}

/** A reply has come from another thread, so this turn has something to finish. */
void pl_client_heard(struct pl_client *client);

/** True if the other end has closed the socket or its sending half, even if bytes are still unread. Any thread. */
bool pl_client_socket_has_hung_up(int socket);

/** Ask the kernel, and return the updated `has_left`. */
bool pl_client_has_left(struct pl_client *c);

#endif

/* SPDX-License-Identifier: MIT */
#ifndef PL_CLI_TRANSFER_DATABASE_H
#define PL_CLI_TRANSFER_DATABASE_H

#include "cli/client/connector.h"
#include "cli/transfer/directory.h"
#include "cli/transfer/directory_fill.h"

struct pl_database_options {
    struct pl_directory_options directory; /* without a path: a server */
    struct pl_connect_options connect;
    pl_shell_secret_fn find_secret;
};

/** A command's connection: to a directory at rest, a server, or whichever node of a cluster can do the work. */
struct pl_database {
    struct pl_shell_client client;
    struct pl_connector connector;
    struct pl_directory *directory;
    struct pl_directory_fill *fill; /* not NULL: it has no connection any more */
    uint64_t failing_since_ms;      /* 0: the last request was done */
};

/** `options` are kept. Close it after a failure too. */
int pl_database_open(struct pl_database *db, const struct pl_database_options *options,
                     struct pl_reason *why);
void pl_database_close(struct pl_database *db);

/** The next line of a reply, good until the next call. An ERR is a failure with the server's code and sentence. */
int pl_database_receive(struct pl_database *db, struct pl_reply_line *out, struct pl_reason *why);

/**
 * After the failure `rc` with the sentence `why`, when no reply is outstanding: wait a moment, and connect anew if
 * need be. 0: it is transient (a failover, a lost connection, used-up throughput), so ask again. It gives up
 * after 30 s of failures, except for throughput.
 */
int pl_database_recover(struct pl_database *db, int rc, struct pl_reason *why);

/** Send a request until it is answered, and receive the first line. */
int pl_database_ask(struct pl_database *db, struct pl_reply_line *out, struct pl_reason *why,
                    const char *format, ...) __attribute__((format(printf, 4, 5)));

/** If pl_directory_can_fill(): end the connection, and set `fill`. */
int pl_database_begin_fill(struct pl_database *db, const char *table, struct pl_reason *why);

/** Then have a PUT or DEL of that table answered, as by pl_database_receive(). */
int pl_database_fill(struct pl_database *db, struct pl_bytes request, struct pl_reply_line *out,
                     struct pl_reason *why);

#endif

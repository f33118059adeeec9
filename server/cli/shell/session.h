/* SPDX-License-Identifier: MIT */
#ifndef PL_CLI_SHELL_SESSION_H
#define PL_CLI_SHELL_SESSION_H

#include "cli/client/connector.h"
#include "cli/shell/lookup.h"
#include "cli/shell/source.h"

enum { PL_SESSION_IN_FLIGHT_MAX = 4096 };

/** A statement that has no reply yet. */
struct pl_sent_statement {
    const struct pl_verb *verb; /* NULL: there is none */
    uint64_t line;              /* where it begins in its source */
    struct pl_buf text;         /* the text of a read whose pages are all wanted, else empty */
    struct pl_buf table;        /* of an UPDATE, with a zero byte after it, for a hint; else empty */
    bool only_counts;
};

/**
 * Sends statements to a server and shows the replies. Statements are sent before earlier ones are answered,
 * as long as that does not change what they do:
 *
 *     PUT PUT GET PUT ..     any number
 *     SCAN GET QUERY ..      behind a read of many pages only reads: its later pages must not see what follows it
 *     TAIL, QUIT             alone; so does everything whose error is to stop the rest, and what a person types
 *
 * Of the nodes of a cluster, the first that answers is taken. A statement that it refuses because another one leads has done
 * nothing, and is sent there; while nobody leads it is sent again for a while.
 */
struct pl_session {
    struct pl_connector connector; /* with several nodes, each statement goes alone */
    bool connects_once;            /* without a greeting; the session ends with that connection */
    struct pl_shell_client client;
    struct pl_shell_client aside; /* for further pages of a reply while other replies wait behind it */
    bool person;                  /* somebody looks at stdout */
    bool pager;                   /* and reads what is long through a pager */
    bool interactive;             /* a person types: Ctrl-C ends a statement, not the shell */
    bool stop_on_error;
    bool failed;              /* a statement got an ERR, or no reply */
    bool over;                /* QUIT was answered, or no more can be sent */
    bool moves;               /* the statement was refused by a node that does not lead */
    struct pl_reason refusal; /* the message of that node */
    bool begun;               /* something of its reply may have been shown: it is not sent again */
    uint64_t refused_ms;      /* when it was first; 0: never */

    struct pl_sent_statement sent[PL_SESSION_IN_FLIGHT_MAX]; /* a ring */
    uint32_t first, in_flight;
    uint32_t paged_in_flight;
    const char *source_name; /* NULL: errors do not say where the statement stands */
    struct pl_grid columns;  /* for the next reply that a person sees: the first columns */
};

/** Make the first connection. Prints the reason of a failure. */
bool pl_session_open(struct pl_session *session);

/** As pl_lookup(), for completion: without a server there are no names, and no error is printed. */
void pl_session_look_up(struct pl_session *session, enum pl_lookup_kind kind, struct pl_bytes source,
                        struct pl_buf *names);

/** Run one statement, whose verb and clauses may be written small, and wait for its reply. */
void pl_session_run_one(struct pl_session *session, struct pl_statement *statement);

/** Run every statement of `source`, and wait for the last reply. */
void pl_session_run(struct pl_session *session, struct pl_source *source);

void pl_session_close(struct pl_session *session);

/** Print an error to stderr that is not part of a reply. */
void pl_session_fail(struct pl_session *session, const char *sentence);

#endif

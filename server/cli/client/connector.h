/* SPDX-License-Identifier: MIT */
#ifndef PL_CLI_CLIENT_CONNECTOR_H
#define PL_CLI_CLIENT_CONNECTOR_H

#include "cli/client/client.h"
#include "cli/client/flag.h"
#include "cli/client/secret.h"

/**
 * Makes the connections of one command, to a server or to the nodes of a cluster. It remembers the identity of the
 * first database that it reaches, and refuses any other: an address can lead elsewhere after a restart, or on the
 * far side of a tunnel. It also refuses a copy (model/instance.h). A new instance is a restart at the same address, and
 * elsewhere only if it is a cluster's that is young enough.
 */
struct pl_connector {
    struct pl_address_list nodes; /* for pl_connector_connect(), which needs at least one */
    const char *user;             /* the ID of an access key; NULL: none */
    struct pl_buf secret;         /* of that key */
    struct pl_tls_keys *tls;      /* owned; NULL: plain text */
    bool (*gives_up)(void);       /* optional; see struct pl_shell_client */

    /* The rest begins as zeroes. */
    uint32_t current; /* the node to try first */
    char database[PL_SHELL_DATABASE_ID_MAX], instance[PL_SHELL_DATABASE_ID_MAX];
    struct pl_address instance_address; /* where that was last seen */
    uint64_t led_ms;                    /* when it was last seen with a leader; monotonic */
    bool seeks_instance;                /* no restart at another address is accepted yet */
    uint32_t deferred_count;            /* attempts that have failed only for that reason */
};

/** Set `user`, and load its secret and the authorities for TLS. Call pl_connector_deinit() after a failure too. */
int pl_connector_load(struct pl_connector *connector, const struct pl_connect_options *options,
                      pl_shell_secret_fn configured, struct pl_reason *why);

/**
 * Connect the closed `client` to one address, which must answer within `timeout_ms`, and authenticate. PL_EMISMATCH: it
 * leads to another database. A failure leaves `client` closed.
 */
int pl_connector_connect_to(struct pl_connector *connector, const struct pl_address *address,
                            uint32_t timeout_ms, struct pl_shell_client *client, struct pl_reason *why);

/**
 * Connect the closed `client` to the first node that answers, and authenticate. If `client` has timed out, its node
 * is tried last. PL_ECONFIG: an address leads to another database, is unknown, or fails TLS verification.
 * A failure leaves `client` closed.
 */
int pl_connector_connect(struct pl_connector *connector, struct pl_shell_client *client,
                         struct pl_reason *why);

/**
 * Act on the message of a NotLeaderException. `client` is idle or closed. Afterwards it is either connected to the
 * leader, or closed so that pl_connector_connect() tries the next node.
 */
void pl_connector_redirect(struct pl_connector *connector, struct pl_shell_client *client,
                           const char *message);

/** Wipes the secret. Close its clients first. */
void pl_connector_deinit(struct pl_connector *connector);

#endif

/* SPDX-License-Identifier: MIT */
#ifndef LOAD_AUTH_H
#define LOAD_AUTH_H

struct connection;

/**
 * Authenticate a connection of the line protocol with the access key `id`, whose secret stands in PERILUNE_ACCESS_KEYS.
 * The socket must block. NULL, or what went wrong: good until the next call.
 */
const char *auth_prove(struct connection *c, const char *id);

#endif

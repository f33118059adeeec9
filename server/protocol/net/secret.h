/* SPDX-License-Identifier: MIT */
#ifndef PL_PROTOCOL_NET_SECRET_H
#define PL_PROTOCOL_NET_SECRET_H

#include "base/error.h"

/**
 * The secret of a cluster: a file with a line that all its nodes have. It may have several lines, so that a running
 * cluster can change to another one: a node proves itself with the first, and accepts all.
 */
enum {
    PL_SECRETS_MAX = 8,
    PL_SECRET_LEN_MIN = 32, /* characters of a line */
    PL_SECRET_LEN_MAX = 256,
};

struct pl_secret {
    char text[PL_SECRET_LEN_MAX];
    size_t len;
};

struct pl_secrets {
    struct pl_secret each[PL_SECRETS_MAX];
    uint32_t count;
};

/**
 * Read the file at `path`. Empty lines are skipped, and spaces around a line. PL_ECONFIG, with a sentence that says what to
 * do: it cannot be read, others than its owner may read or write it, it has no line, or one that is too short, too long, or
 * one too many. A file that root provides may also be readable by its group.
 */
int pl_secrets_read(const char *path, struct pl_secrets *out, struct pl_reason *why);

/** Overwrite them, before their memory is used for anything else. */
void pl_secrets_wipe(struct pl_secrets *secrets);

/**
 * Make a file with a new secret, which only its owner may read. Never overwrites: PL_EINUSE, with a sentence, when there is
 * something at `path`. After a failure there is no file, or the one that was there.
 */
int pl_secret_make(const char *path, struct pl_reason *why);

#endif

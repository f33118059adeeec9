/* SPDX-License-Identifier: MIT */
#ifndef PL_CLI_CLUSTER_ADMIN_H
#define PL_CLI_CLUSTER_ADMIN_H

#include "cli/client/connector.h"

struct cJSON;

/** How `perilune node`, `ring` and `region` reach a cluster. */
struct pl_admin {
    struct pl_connect_options options;
    const char
        *volatile current; /* in `options.addresses`: the one being asked, or the last that replied OK */
    struct pl_connector connector;
};

#define PL_ADMIN_FLAGS PL_CONNECT_FLAGS("line protocol address of any node", "")

/** Call this once the flags are set. Loads the authorities and the user's secret. Close `admin` after a failure too. */
int pl_admin_open(struct pl_admin *admin, pl_shell_secret_fn configured, struct pl_reason *why);
void pl_admin_close(struct pl_admin *admin);

/**
 * Ask each address until one replies OK. `*json` is the caller's, and NULL if the reply has none; `json` may be NULL.
 * PL_EINVALID: the reply is ERR, and `why` has its code and sentence. PL_EMISMATCH: none has replied OK, and one
 * leads to another database than the first that answered, so it was not asked. Asking again is then pointless.
 */
int pl_admin_ask(struct pl_admin *admin, const char *request, struct cJSON **json, struct pl_reason *why);

/** The same, but `text` is replaced by the JSON as it was sent. */
int pl_admin_ask_text(struct pl_admin *admin, const char *request, struct pl_buf *text,
                      struct pl_reason *why);

/** True if a reply's ERR, as pl_admin_ask() gives it, has the code of `error`. */
bool pl_admin_has_code(const struct pl_reason *reply, int error);

/** True if pl_admin_ask() has failed for the command's address, key or TLS flags, so that waiting does not help. */
bool pl_admin_is_refused(const struct pl_admin *admin, int rc, const struct pl_reason *why);

/* Members of a reply, or of NULL. One that is missing is empty, or 0. */
const char *pl_admin_text(const struct cJSON *object, const char *name);
double pl_admin_number(const struct cJSON *object, const char *name);
bool pl_admin_is(const struct cJSON *object, const char *name, const char *text);

/** Append to `text` as much as fits. */
void pl_admin_append(char *text, size_t size, const char *format, ...) __attribute__((format(printf, 3, 4)));

/** Ends a wait that has no timeout. Zeroes: nothing was seen yet. */
struct pl_admin_stall {
    struct pl_reason step;
    uint64_t since_ms;
};

/** Note what is being waited for. PL_EINVALID, with a message that names it, once it has been the same for 15 minutes. */
int pl_admin_check_stall(struct pl_admin_stall *stall, const char *step, uint64_t now_ms,
                         struct pl_reason *why);

/** The value of --timeout. PL_EINVALID. */
int pl_admin_read_seconds(const char *text, unsigned long *out, struct pl_reason *why);

/** End the process of `perilune COMMAND` with code 1 if a request is still blocked soon after the timeout. alarm(0) cancels it. */
void pl_admin_set_deadline(const struct pl_admin *admin, const char *command, unsigned long timeout_s);

#endif

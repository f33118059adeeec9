/* SPDX-License-Identifier: MIT */
#ifndef PL_DAEMON_LOOP_CLIENT_TLS_H
#define PL_DAEMON_LOOP_CLIENT_TLS_H

#include "base/logger.h"
#include "protocol/net/tls.h"

#include <sys/stat.h>

/** The certificate of the client ports. Only the main thread calls these functions. */
struct pl_client_tls {
    const char *chain_path, *key_path; /* --tls-cert and --tls-key; NULL: not given */
    struct pl_tls_keys *keys;          /* NULL: no TLS. The owner frees it after the loops have ended */
    struct stat loaded;                /* of `chain_path`, just before it was last loaded */
};

/** Load the files, unless there are none or they are loaded. Logs a failure: PL_ECONFIG or PL_ENOMEM. */
int pl_client_tls_open(struct pl_client_tls *tls, const struct pl_logger *logger);

/** Load the files again for new connections, and log the result. After a failure the old certificate stays. */
void pl_client_tls_reload(struct pl_client_tls *tls, const struct pl_logger *logger);

/** Reload if the certificate's file has changed since it was loaded. */
void pl_client_tls_reload_if_changed(struct pl_client_tls *tls, const struct pl_logger *logger);

#endif

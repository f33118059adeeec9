/* SPDX-License-Identifier: MIT */
#ifndef PL_NODE_TASK_AUTHORITIES_H
#define PL_NODE_TASK_AUTHORITIES_H

#include "base/error.h"

/**
 * The certificate authorities of outgoing HTTPS, parsed once for all threads and connections.
 *
 * libcurl trusts a file and a folder of authorities. While it has a folder, it parses the file for each connection,
 * which costs many times more than the handshake. So its connections get a shared store of OpenSSL instead, with the
 * same file, folder and flags. Any thread may call these functions.
 */
struct pl_authorities {
    const char *file;   /* NULL: none */
    const char *folder; /* with files that are named by hashes; NULL: none */
};

/**
 * Find the functions of the OpenSSL that `library`, a handle of dlopen(), is linked with. False if one is missing.
 * Call it once, before pl_authorities_install().
 */
bool pl_authorities_bind(void *library);

/** Count the users of the stores. The last release frees them. */
void pl_authorities_hold(void);
void pl_authorities_release(void);

/** A number that changes when the file is written or replaced, or the folder gains or loses a name. Never 0. */
uint64_t pl_authorities_version(const struct pl_authorities *authorities);

/**
 * Make `ssl_context`, an SSL_CTX, verify its peers with the authorities as of `version` or later. The caller must be a
 * user. False if the file cannot be read or holds no certificate, or if memory is short.
 */
bool pl_authorities_install(const struct pl_authorities *authorities, uint64_t version, void *ssl_context);

#endif

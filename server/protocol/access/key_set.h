/* SPDX-License-Identifier: MIT */
#ifndef PL_PROTOCOL_ACCESS_KEY_SET_H
#define PL_PROTOCOL_ACCESS_KEY_SET_H

#include "protocol/access/permission.h"

/**
 * The keys of a keys file, together with those of --access-keys. A set never changes, and any thread may use it.
 *
 *     # ID    SECRET    PERMISSIONS
 *     shop    9f86d0…   read=Products,Orders* write=Orders* call=checkout
 *
 * Error messages name the file and the line, but quote nothing from it, because any word may be a misplaced secret.
 */
struct pl_key_set;

/**
 * Read the text of the file `path`. The views in `others` must outlive the set, which has one reference. PL_ECONFIG;
 * PL_ENOMEM.
 */
int pl_key_set_parse(const char *path, struct pl_bytes text, const struct pl_access_keys *others,
                     struct pl_key_set **out, struct pl_reason *why);

/**
 * The same for a text with faults, which replaces `old`. All sound lines apply, so a revocation does too. Lines that share an ID are
 * faulty. A faulty line keeps a key of `old` if it begins with that ID and secret. PL_ECONFIG: it has zero bytes, as UTF-16 does.
 */
int pl_key_set_salvage(struct pl_bytes text, const struct pl_access_keys *others,
                       const struct pl_key_set *old, struct pl_key_set **out);

/** Parse the file itself. Unless `old` is NULL, a faulty one is salvaged: that returns 0, and `why` has the first fault. */
int pl_key_set_read(const char *path, const struct pl_access_keys *others, const struct pl_key_set *old,
                    struct pl_key_set **out, struct pl_reason *why);

/** Read an open keys file into `text`, which the caller wipes and frees, also after a failure. PL_ECONFIG; PL_ENOMEM. */
int pl_key_set_read_text(int fd, const char *path, struct pl_buf *text, struct pl_reason *why);

/**
 * They live as long as the set. A list without keys would turn authentication off, so this one always has a key without
 * an id, whose secret nobody knows.
 */
const struct pl_access_keys *pl_key_set_keys(const struct pl_key_set *set);

uint32_t pl_key_set_count_of_file(const struct pl_key_set *set);

/* Both allow NULL. */
struct pl_key_set *pl_key_set_ref(struct pl_key_set *set);
void pl_key_set_unref(struct pl_key_set *set);

/** What a keys file allows as an id. */
#define PL_KEY_ID_RULE "an ID has up to 128 letters, digits and characters of _.-@+"
bool pl_key_id_is_valid(struct pl_bytes id);

/** Check what follows the secret on a line. PL_ECONFIG. */
int pl_key_permissions_check(struct pl_bytes text, struct pl_reason *why);

/** 160 random bits, as hexadecimal digits. */
enum { PL_KEY_SECRET_LEN = 40 };
void pl_key_secret_make(char secret[PL_KEY_SECRET_LEN]);

#endif

/* SPDX-License-Identifier: MIT */
#ifndef PL_CLI_REPOSITORY_REPOSITORY_H
#define PL_CLI_REPOSITORY_REPOSITORY_H

#include "base/error.h"

#include <stdatomic.h>

/**
 * Named objects that are never overwritten, in a folder or in S3-compatible storage. A name is relative to the
 * destination, and has at most one slash. A repository belongs to one thread, and every call blocks.
 *
 * Failures that may pass are retried for some seconds or for `retry_ms`, and are then PL_EIO. PL_EDENIED: the credentials lack the
 * permission. PL_ECONFIG: a setting is wrong. PL_ECANCELLED: a signal has come. No error message has a secret.
 */
struct pl_repository {
    const struct pl_repository_methods *methods;
    const char *destination;
    /* When and by which lifecycle rule the storage will delete the last upload, in its own words. Empty: it will not. */
    char expiration[200];
};

enum { PL_REPOSITORY_OBJECT_BYTES_MAX = 128 << 20, PL_REPOSITORY_NAME_MAX = 64 };

/** The texts outlive the repository. All but the first apply only to S3, and may be NULL or 0. */
struct pl_repository_options {
    const char *destination; /* a folder, or s3://BUCKET/PREFIX */
    const char *endpoint;    /* NULL: AWS_ENDPOINT_URL or AWS_ENDPOINT_URL_S3. There is no default */
    const char *region;      /* NULL: AWS_REGION, or else us-east-1 and then AWS_DEFAULT_REGION */
    const char *credentials; /* a file, which is read for each request. NULL: see cli/aws/credentials.h */
    const char *ca_file;
    const char *proxy;                /* as in pl_http_client */
    bool uses_virtual_host;           /* the bucket's name is in the host, and not in the path */
    const char *encryption, *kms_key; /* the values of an upload's headers for encryption by the storage */

    uint64_t retry_ms; /* for each request, once the endpoint has answered */
    bool is_confirmed; /* `retry_ms` applies even before that */
    /** Tells the user about long retries. It is called on the repository's thread. */
    void (*note)(const char *format, ...) __attribute__((format(printf, 1, 2)));
    const atomic_bool *is_abandoned; /* another thread sets it to end all calls with PL_ECANCELLED */
};

struct pl_repository_entry {
    const char *name; /* within the listed folder */
    bool is_folder;
    int64_t modified_ms; /* of an object, by the storage's clock */
};

typedef void (*pl_repository_visit_fn)(void *state, const struct pl_repository_entry *entry);

bool pl_repository_is_s3(const char *destination);

/** Checks the options, and contacts nothing. */
int pl_repository_open(const struct pl_repository_options *options, struct pl_repository **out,
                       struct pl_reason *why);
void pl_repository_close(struct pl_repository *repository); /* NULL is allowed */

/** Create a durable object. PL_EEXISTS: the name has other bytes. Equal bytes are an earlier try whose reply was lost. */
int pl_repository_put(struct pl_repository *repository, const char *name, struct pl_bytes bytes,
                      struct pl_reason *why);

/** Replace the content of `out`. PL_ENOTFOUND. */
int pl_repository_get(struct pl_repository *repository, const char *name, struct pl_buf *out,
                      struct pl_reason *why);

/** A missing object is no failure. */
int pl_repository_delete(struct pl_repository *repository, const char *name, struct pl_reason *why);

/** Visit what is directly in `folder`, which is "" or ends with a slash, in any order. `visit` must not use the repository. */
int pl_repository_list(struct pl_repository *repository, const char *folder, pl_repository_visit_fn visit,
                       void *state, struct pl_reason *why);

#define PL_REPOSITORY_PROBE "perilune-archive"

/** Write that object twice, and leave it there. PL_ECONFIG: the storage has accepted both, so two writers could overwrite each other. */
int pl_repository_probe(struct pl_repository *repository, struct pl_reason *why);

/* ---- for the two kinds of repository ---- */

struct pl_repository_methods {
    /** PL_EEXISTS, whatever bytes the name has. */
    int (*create)(struct pl_repository *repository, const char *name, struct pl_bytes bytes,
                  struct pl_reason *why);
    int (*get)(struct pl_repository *repository, const char *name, struct pl_buf *out, struct pl_reason *why);
    int (*remove)(struct pl_repository *repository, const char *name, struct pl_reason *why);
    int (*list)(struct pl_repository *repository, const char *folder, pl_repository_visit_fn visit,
                void *state, struct pl_reason *why);
    void (*close)(struct pl_repository *repository);
};

int pl_folder_repository_open(const struct pl_repository_options *options, struct pl_repository **out,
                              struct pl_reason *why);
int pl_s3_repository_open(const struct pl_repository_options *options, struct pl_repository **out,
                          struct pl_reason *why);

#endif

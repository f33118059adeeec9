/* SPDX-License-Identifier: MIT */
#include "daemon/proxy/credentials.h"

#include "base/config_file.h"
#include "protocol/http/aws_key.h"

#include <errno.h>
#include <stdlib.h>
#include <sys/stat.h>

enum { CHECK_NS = 250 * 1000 * 1000 };

struct pl_credentials {
    const char *path;    /* NULL: they are from no file */
    const char *profile; /* or, without a file, the id of one of the cache's own keys; may be NULL */
    const struct pl_logger *logger;
    char first_id[sizeof((struct pl_sigv4_key *)NULL)->id];

    pthread_mutex_t lock;
    struct pl_sigv4_key key;
    uint64_t version, checked_ns;
    struct stat loaded;
};

static void adopt(struct pl_credentials *c, struct pl_sigv4_key *key)
{
    c->key = *key;
    if (c->version++ == 0)
        memcpy(c->first_id, key->id, sizeof key->id);
    explicit_bzero(key, sizeof *key);
}

static bool take(struct pl_credentials *c, struct pl_bytes id, struct pl_bytes secret, struct pl_bytes token)
{
    struct pl_sigv4_key key;
    bool ok = pl_aws_key_make(id, secret, token, &key);

    if (ok)
        adopt(c, &key);
    return ok;
}

/* People write ID:SECRET, or the secret, where the ID belongs. */
static const char *shown(const char *user)
{
    return strchr(user, ':') != NULL ? "***" : pl_config_shown(user);
}

/* --- the file --- */

static int read_file(struct pl_credentials *c, struct pl_reason *why)
{
    const char *profile = c->profile != NULL ? c->profile : "default";
    FILE *file = fopen(c->path, "re");
    struct pl_sigv4_key key;
    bool ok;

    if (file == NULL)
        return pl_reason_set(why, PL_ECONFIG, "--origin-credentials: cannot open %s: %s", c->path,
                             strerror(errno));
    fstat(fileno(file), &c->loaded);
    ok = pl_aws_key_read(file, profile, &key);
    fclose(file);
    if (ok)
        adopt(c, &key);
    else
        pl_reason_set(
            why, PL_ECONFIG,
            "--origin-credentials: expected [%s] with aws_access_key_id and aws_secret_access_key in %s",
            shown(profile), c->path);
    explicit_bzero(&key, sizeof key);
    return ok ? 0 : PL_ECONFIG;
}

/* Under the lock. A file that cannot be used leaves the old key. */
static void check_file(struct pl_credentials *c)
{
    uint64_t now_ns = pl_proxy_now_ns();
    struct pl_reason why;
    struct stat now;

    if (c->path == NULL || now_ns - c->checked_ns < CHECK_NS)
        return;
    c->checked_ns = now_ns;
    if (stat(c->path, &now) != 0 || (now.st_ino == c->loaded.st_ino && now.st_size == c->loaded.st_size &&
                                     memcmp(&now.st_ctim, &c->loaded.st_ctim, sizeof now.st_ctim) == 0))
        return;
    c->loaded = now;
    if (read_file(c, &why) == 0)
        pl_log(c->logger, PL_LOG_INFO, "read the origin's credentials again", "access key %s", c->key.id);
    else
        pl_log(c->logger, PL_LOG_ERROR, "kept the origin's old credentials", "%s", why.text);
}

/* --- the other sources --- */

static bool take_own_key(struct pl_credentials *c, const struct pl_access_keys *keys)
{
    const struct pl_access_key *key = pl_access_key_find(keys, pl_str(c->profile));

    return key != NULL && take(c, key->id, key->secret, pl_str(""));
}

static struct pl_bytes variable(char *const *environment, const char *prefix)
{
    for (; *environment != NULL; environment++)
        if (strncmp(*environment, prefix, strlen(prefix)) == 0)
            return pl_str(*environment + strlen(prefix));
    return pl_str("");
}

static int load(struct pl_credentials *c, const struct pl_proxy_options *options, struct pl_reason *why)
{
    char *const *environment = options->environment;
    struct pl_bytes id = variable(environment, "AWS_ACCESS_KEY_ID=");

    if (c->path != NULL)
        return read_file(c, why);
    if (c->profile != NULL && take_own_key(c, options->keys))
        return 0;
    if (c->profile != NULL && !pl_bytes_equal(id, pl_str(c->profile)))
        return pl_reason_set(
            why, PL_ECONFIG,
            "--origin-user: the key '%s' is not in --access-keys, --keys-file or AWS_ACCESS_KEY_ID",
            shown(c->profile));
    if (id.len == 0 || take(c, id, variable(environment, "AWS_SECRET_ACCESS_KEY="),
                            variable(environment, "AWS_SESSION_TOKEN=")))
        return 0;
    return pl_reason_set(
        why, PL_ECONFIG,
        "AWS_ACCESS_KEY_ID is set, but AWS_SECRET_ACCESS_KEY is missing or a value is not valid");
}

int pl_credentials_open(const struct pl_proxy_options *options, struct pl_credentials **out,
                        struct pl_reason *why)
{
    struct pl_credentials *c = calloc(1, sizeof *c);
    int rc;

    if (c == NULL)
        return PL_ENOMEM;
    c->path = options->settings.origin_credentials;
    c->profile = options->settings.origin_user;
    c->logger = options->logger;
    pthread_mutex_init(&c->lock, NULL);
    rc = load(c, options, why);
    if (rc != 0 || c->version == 0) {
        pl_credentials_free(c);
        c = NULL;
    }
    *out = c;
    return rc;
}

void pl_credentials_free(struct pl_credentials *c)
{
    if (c == NULL)
        return;
    pthread_mutex_destroy(&c->lock);
    explicit_bzero(c, sizeof *c);
    free(c);
}

void pl_credentials_adopt_keys(struct pl_credentials *c, const struct pl_access_keys *keys)
{
    if (c == NULL || c->path != NULL || c->profile == NULL)
        return;
    pthread_mutex_lock(&c->lock);
    take_own_key(c, keys);
    pthread_mutex_unlock(&c->lock);
}

/* --- using them --- */

void pl_credentials_renew(struct pl_credentials *c, struct pl_sigv4_signer *signer, uint64_t *version)
{
    static const struct pl_sigv4_key nobody = { .id = "perilune-cache", .secret = "none" };

    if (c == NULL) {
        if (*version == 0)
            pl_sigv4_signer_use(signer, &nobody);
        *version = 1;
        return;
    }
    pthread_mutex_lock(&c->lock);
    check_file(c);
    if (*version != c->version)
        pl_sigv4_signer_use(signer, &c->key);
    *version = c->version;
    pthread_mutex_unlock(&c->lock);
}

const char *pl_credentials_user(const struct pl_credentials *c)
{
    return c == NULL ? NULL : c->first_id;
}

void pl_credentials_prove(struct pl_credentials *c, struct pl_bytes nonce, struct pl_buf *out)
{
    char proof[PL_ACCESS_PROOF_LEN];

    pthread_mutex_lock(&c->lock);
    check_file(c);
    pl_buf_append_format(out, "%s ", c->key.id);
    pl_access_proof_make(pl_str(c->key.secret), nonce, proof);
    pthread_mutex_unlock(&c->lock);
    pl_buf_append(out, proof, sizeof proof);
}

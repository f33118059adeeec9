/* SPDX-License-Identifier: MIT */
#include "node/task/authorities.h"

#include "base/clock.h"
#include "base/timed_wait.h"

#include <dlfcn.h>
#include <pthread.h>
#include <sys/stat.h>
#include <xxhash.h>

enum {
    STORES_MAX = 4,
    /* A store remembers the files that it has read from the folder, and a version does not cover their contents. */
    STORE_AGE_MS_MAX = 50000,
};

/* ---- OpenSSL ---------------------------------------------------------------------------------------- */

/* These are part of OpenSSL's ABI since 1.0.2. The Lua module is built without its headers. */
enum {
    SSL_CTRL_SET_VERIFY_CERT_STORE = 106,
    X509_V_FLAG_TRUSTED_FIRST = 0x8000,
    X509_V_FLAG_PARTIAL_CHAIN = 0x80000,
};

static struct {
    void *(*store_new)(void);
    void (*store_free)(void *store);
    int (*store_load)(void *store, const char *file, const char *folder);
    int (*store_set_flags)(void *store, unsigned long flags);
    long (*context_control)(void *context, int command, long number, void *pointer);
} openssl;

bool pl_authorities_bind(void *library)
{
    static const struct {
        const char *name;
        void *pointer;
    } symbols[] = { { "X509_STORE_new", &openssl.store_new },
                    { "X509_STORE_free", &openssl.store_free },
                    { "X509_STORE_load_locations", &openssl.store_load },
                    { "X509_STORE_set_flags", &openssl.store_set_flags },
                    { "SSL_CTX_ctrl", &openssl.context_control } };

    for (size_t i = 0; i < sizeof symbols / sizeof *symbols; i++) {
        void *function = dlsym(library, symbols[i].name);

        if (function == NULL)
            return false;
        memcpy(symbols[i].pointer, &function, sizeof function);
    }
    return true;
}

/* The flags are libcurl's. With a partial chain, an intermediate authority can be trusted without its root. */
static void *parse(const struct pl_authorities *authorities)
{
    void *store = openssl.store_new();

    if (store != NULL && openssl.store_load(store, authorities->file, authorities->folder) == 1 &&
        openssl.store_set_flags(store, X509_V_FLAG_TRUSTED_FIRST | X509_V_FLAG_PARTIAL_CHAIN) == 1)
        return store;
    openssl.store_free(store);
    return NULL;
}

/* ---- versions --------------------------------------------------------------------------------------- */

static uint64_t hash_status(const char *path, uint64_t seed)
{
    struct stat status;

    if (path == NULL || stat(path, &status) != 0)
        return seed;
    uint64_t facts[] = { status.st_dev, status.st_ino, (uint64_t)status.st_size,
                         (uint64_t)status.st_ctim.tv_sec, (uint64_t)status.st_ctim.tv_nsec };

    return XXH3_64bits_withSeed(facts, sizeof facts, seed);
}

uint64_t pl_authorities_version(const struct pl_authorities *authorities)
{
    return hash_status(authorities->folder, hash_status(authorities->file, 0)) | 1;
}

/* ---- the shared stores ------------------------------------------------------------------------------ */

struct entry {
    void *store;      /* an X509_STORE, which each of its connections holds too; NULL: the entry is free */
    uint64_t version; /* which also tells one file from another */
    uint64_t parsed_ns;
};

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static struct entry entries[STORES_MAX];
static uint32_t user_count;

static void clear(struct entry *entry)
{
    if (entry->store != NULL)
        openssl.store_free(entry->store);
    *entry = (struct entry){ 0 };
}

void pl_authorities_hold(void)
{
    pthread_mutex_lock(&lock);
    user_count++;
    pthread_mutex_unlock(&lock);
}

void pl_authorities_release(void)
{
    pthread_mutex_lock(&lock);
    if (--user_count == 0)
        for (size_t i = 0; i < STORES_MAX; i++)
            clear(&entries[i]);
    pthread_mutex_unlock(&lock);
}

/* The entry of `version`, or else the oldest. */
static struct entry *find_entry(uint64_t version)
{
    struct entry *oldest = &entries[0];

    for (size_t i = 0; i < STORES_MAX; i++) {
        if (entries[i].version == version)
            return &entries[i];
        if (entries[i].parsed_ns < oldest->parsed_ns)
            oldest = &entries[i];
    }
    return oldest;
}

/* The lock is held during a parse, so that threads which connect at the same time wait for one result. */
bool pl_authorities_install(const struct pl_authorities *authorities, uint64_t version, void *ssl_context)
{
    struct pl_clock clock = pl_clock_system();
    struct entry *entry;
    uint64_t now_ns;
    bool is_installed;

    pthread_mutex_lock(&lock);
    now_ns = pl_clock_monotonic_ns(&clock);
    entry = find_entry(version);
    if (entry->version != version || now_ns - entry->parsed_ns > STORE_AGE_MS_MAX * PL_MS_NS) {
        void *store = parse(authorities);

        clear(entry);
        if (store != NULL)
            *entry = (struct entry){ .store = store, .version = version, .parsed_ns = now_ns };
    }
    is_installed = entry->store != NULL &&
                   openssl.context_control(ssl_context, SSL_CTRL_SET_VERIFY_CERT_STORE, 1, entry->store) == 1;
    pthread_mutex_unlock(&lock);
    return is_installed;
}

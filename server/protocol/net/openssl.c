/* SPDX-License-Identifier: MIT */
#include "protocol/net/openssl.h"

#include <dlfcn.h>
#include <pthread.h>

/* The process has them once, as if it were linked with the library. */
struct pl_openssl pl_openssl;
static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static bool loaded;

/* Both libraries have had the names of this version since its first release. */
#define LIBRARY "libssl.so." OPENSSL_MSTR(OPENSSL_SHLIB_VERSION)

#define NAME(name) #name,
static const char *const names[] = { PL_OPENSSL_MAP(NAME) };

static int load(struct pl_reason *why)
{
    void *library = dlopen(LIBRARY, RTLD_NOW | RTLD_LOCAL), *function;

    if (library == NULL)
        return pl_reason_set(why, PL_ECONFIG, "TLS and the nodes of a cluster need OpenSSL: %s", dlerror());
    for (size_t i = 0; i < sizeof names / sizeof names[0]; i++) {
        function = dlsym(library, names[i]); /* also in libcrypto, which it needs */
        PL_ASSERT(function != NULL);
        memcpy((char *)&pl_openssl + i * sizeof function, &function, sizeof function);
    }
    return 0;
}

int pl_openssl_load(struct pl_reason *why)
{
    int rc = 0;

    pthread_mutex_lock(&lock);
    if (!loaded)
        rc = load(why);
    loaded = rc == 0;
    pthread_mutex_unlock(&lock);
    return rc;
}

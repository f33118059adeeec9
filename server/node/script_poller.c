/* SPDX-License-Identifier: MIT */
#include "node/script_poller.h"

#include "base/timed_wait.h"
#include "engine/script/settings.h"
#include "node/replica/driver.h"
#include "node/script_folder.h"

#include <stdlib.h>
#include <xxhash.h>

enum {
    PAUSE_PER_READING = 10, /* the pause grows by this multiple of a reading's time, for large directories */
    READING_MS_MAX = 300, /* more does not count, so that one stall does not delay the next reload for long */
};

struct pl_script_poller {
    const struct pl_engine_settings *settings;
    void (*changed)(void *state);
    void *state;
    uint32_t pause_ms;
    pthread_t thread;
    uint64_t reported_hash, last_hash;

    pthread_mutex_t lock; /* protects the fields below */
    pthread_cond_t wake;
    bool is_stopping, has_news;
    struct pl_buf modules;
};

/* Returns a hash of all files. A failure to read them is part of it, so that it causes one reload, which logs the error. */
static uint64_t read_files(const struct pl_engine_settings *settings, struct pl_buf *modules)
{
    struct pl_reason why = { { 0 } };
    struct pl_buf text = { 0 };
    uint64_t hash;

    if (pl_script_folder_pack(settings->scripts, modules, &why) != 0)
        pl_buf_deinit(modules);
    if (settings->script_settings != NULL)
        (void)pl_script_file_read(settings->script_settings, PL_SCRIPT_SETTINGS_BYTES_MAX, &text, &why);
    hash = XXH3_64bits(why.text, strlen(why.text));
    hash = XXH3_64bits_withSeed(modules->data, modules->len, hash);
    hash = XXH3_64bits_withSeed(text.data, text.len, hash);
    pl_buf_deinit(&text);
    return hash;
}

static void compare_files(struct pl_script_poller *poller)
{
    struct pl_buf modules = { 0 };
    uint64_t hash = read_files(poller->settings, &modules);
    bool is_news = hash == poller->last_hash && hash != poller->reported_hash;

    poller->last_hash = hash;
    if (!is_news) {
        pl_buf_deinit(&modules);
        return;
    }
    poller->reported_hash = hash;
    pthread_mutex_lock(&poller->lock);
    pl_buf_deinit(&poller->modules);
    poller->modules = modules;
    poller->has_news = true;
    pthread_mutex_unlock(&poller->lock);
    if (poller->changed != NULL)
        poller->changed(poller->state);
}

/* False: the poller is stopping. */
static bool pause_for(struct pl_script_poller *poller, uint64_t ns)
{
    struct timespec until = pl_timed_wait_end(ns);
    bool goes_on;

    pthread_mutex_lock(&poller->lock);
    while (!poller->is_stopping)
        if (pthread_cond_timedwait(&poller->wake, &poller->lock, &until) != 0)
            break;
    goes_on = !poller->is_stopping;
    pthread_mutex_unlock(&poller->lock);
    return goes_on;
}

static void *run(void *arg)
{
    struct pl_script_poller *poller = arg;
    struct pl_clock clock = pl_clock_system();
    uint64_t reading_ns = 0;

    while (pause_for(poller, poller->pause_ms * PL_MS_NS + PAUSE_PER_READING * reading_ns)) {
        uint64_t start_ns = pl_clock_monotonic_ns(&clock);

        compare_files(poller);
        reading_ns = pl_clock_monotonic_ns(&clock) - start_ns;
        if (reading_ns > READING_MS_MAX * PL_MS_NS)
            reading_ns = READING_MS_MAX * PL_MS_NS;
    }
    return NULL;
}

static void free_poller(struct pl_script_poller *poller)
{
    pthread_mutex_destroy(&poller->lock);
    pthread_cond_destroy(&poller->wake);
    pl_buf_deinit(&poller->modules);
    free(poller);
}

int pl_script_poller_start(const struct pl_engine_settings *settings, uint32_t pause_ms,
                           void (*changed)(void *state), void *state, struct pl_script_poller **out)
{
    struct pl_script_poller *poller = malloc(sizeof *poller);
    int rc;

    if (poller == NULL)
        return PL_ENOMEM;
    *poller = (struct pl_script_poller){ .settings = settings,
                                         .changed = changed,
                                         .state = state,
                                         .pause_ms = pause_ms,
                                         .has_news = changed == NULL };
    pthread_mutex_init(&poller->lock, NULL);
    pl_timed_wait_cond_init(&poller->wake);
    poller->reported_hash = poller->last_hash = read_files(settings, &poller->modules);
    rc = pl_driver_thread(&poller->thread, "pl-watch", run, poller);
    if (rc != 0) {
        free_poller(poller);
        return rc;
    }
    *out = poller;
    return 0;
}

void pl_script_poller_stop(struct pl_script_poller *poller)
{
    if (poller == NULL)
        return;
    pthread_mutex_lock(&poller->lock);
    poller->is_stopping = true;
    pthread_cond_signal(&poller->wake);
    pthread_mutex_unlock(&poller->lock);
    pthread_join(poller->thread, NULL);
    free_poller(poller);
}

bool pl_script_poller_take(struct pl_script_poller *poller, struct pl_buf *modules)
{
    bool has_news;

    pthread_mutex_lock(&poller->lock);
    has_news = poller->has_news;
    if (has_news) {
        *modules = poller->modules;
        poller->modules = (struct pl_buf){ 0 };
    }
    poller->has_news = false;
    pthread_mutex_unlock(&poller->lock);
    return has_news;
}

/* SPDX-License-Identifier: MIT */
#ifndef PL_NODE_WORKER_WORKER_H
#define PL_NODE_WORKER_WORKER_H

#include "base/settings.h"
#include "engine/script/script.h"
#include "node/procedure/executor.h"
#include "node/procedure/run_lock.h"
#include "node/replica/attachment.h"
#include "node/worker/reload_gate.h"
#include "node/worker/run_slots.h"

/**
 * A pool of workers that run Lua functions: triggers, procedures or tasks. Each worker has its own Lua state
 * with all modules, and an attachment through which it reads and writes like a client. The owner of the pool
 * decides what the workers run. In an engine without threads a pool has one worker, which the caller drives.
 */
enum { PL_WORKERS_MAX = 64 };

/** Everything that these point to outlives the pool. */
struct pl_workers_options {
    const struct pl_attachment_source *attachments; /* complete before a worker is attached */
    const struct pl_engine_settings *settings;
    bool threads;
    struct pl_clock clock;
    struct pl_trusted_clock *trust; /* of which `clock` is the view */
    struct pl_random random;
    const struct pl_logger *logger;
    struct pl_script_log *script_log;  /* NULL: failures are not logged */
    const struct pl_http_sender *http; /* for tasks; NULL: the network */
    struct pl_errands *errands;        /* node/task/errands.h */
    struct pl_run_lock *run_lock;      /* node/procedure/run_lock.h */
    struct pl_reload_gate *reload_gate;
    struct pl_relay *relay; /* to the other groups of a ring */
};

struct pl_worker {
    struct pl_executor executor;
    struct pl_workers *pool;
    struct pl_attachment *attachment; /* NULL until it is attached */
    atomic_bool has_next_script;      /* pl_worker_script() will return another script */
    struct pl_prefetch *prefetch;     /* of a worker for procedures; otherwise NULL */
    struct pl_limited_run *limited;   /* during such a run (limited_run.h); otherwise NULL */
    uint64_t term;                    /* in which its work began. 0: the current one */
    bool
        serves_clients; /* then it need not wait for index entries, because each client has waited for its own */
    bool has_failed_to_load;  /* that is why pl_worker_script() has last returned NULL */
    struct pl_runner *runner; /* not NULL while it has a slot of `pool->slots` */
    enum pl_slot_kind slot;

    /* Private. */
    struct pl_worker_wait {
        uint32_t depth; /* waits can be nested, and only the outermost counts */
        bool has_lent;
        uint64_t began_ns;
    } wait;
    bool is_serving;                   /* of an extra worker, under the pool's lock */
    struct pl_worker_relayed *relayed; /* see worker_relay.h */
    void (*notify)(void *state);
    void *notify_state;
    pthread_t thread;
    bool has_thread;
    uint32_t pending; /* operations that have no reply yet */
    struct pl_script *script;
    pthread_mutex_t lock; /* protects the fields below */
    pthread_cond_t wake;
    bool woken;
    struct pl_script *next_script;
};

struct pl_workers {
    struct pl_workers_options options;
    atomic_bool stopping; /* set by the owner. It makes running functions exceed their time limit at once */
    struct pl_run_lock slice_lock;  /* see node/procedure/migrated.c */
    struct pl_run_slots *slots;     /* NULL: its workers never lend anything */
    uint32_t count;                 /* of the permanent workers */
    uint32_t capacity;              /* with the extra ones (extra_workers.h) */
    uint32_t extra_count;           /* that have a thread now. Under the pool's lock */
    _Atomic uint64_t next_start_ns; /* before which no extra worker starts */
    pthread_mutex_t source_lock;
    struct pl_script *source; /* the texts from which extra workers load their modules */
    struct pl_worker all[PL_WORKERS_MAX];
};

static inline bool pl_worker_is_extra(const struct pl_worker *worker)
{
    return worker >= worker->pool->all + worker->pool->count;
}

/** One for each core up to 16, but at least two, so that one slow function does not stop all others. */
uint32_t pl_workers_default_count(uint32_t core_count);

/** `pool` must be zeroed, and must not move afterwards. With `slots` and threads, it can have extra workers. */
void pl_workers_init(struct pl_workers *pool, const struct pl_workers_options *options, uint32_t count,
                     struct pl_run_slots *slots);
/** The workers must be detached. */
void pl_workers_deinit(struct pl_workers *pool);

/** The clock for the workers' Lua states. It ends their time limits when the pool is stopping. */
struct pl_clock pl_workers_script_clock(struct pl_workers *pool);

/** The features of the database, for a struct pl_workers whose workers are attached. Any thread. */
pl_feature_set pl_workers_features(const void *pool);

/** One set of modules for each worker of a pool, or none at all. Begin with zeroes. */
struct pl_worker_scripts {
    struct pl_script *all[PL_WORKERS_MAX];
    struct pl_script *source; /* for the extra workers */
    uint32_t lazy_count;      /* so many of the first workers load their set themselves, when they need it */
};
void pl_worker_scripts_deinit(struct pl_worker_scripts *scripts);

/** Load the modules of `script` for each worker, on a thread with Lua's stack size. Errors as pl_script_load(). */
int pl_workers_load(struct pl_workers *pool, const struct pl_script *script, struct pl_worker_scripts *out,
                    struct pl_reason *why);
/** Take the scripts. Running functions finish with the old ones. Any thread. */
void pl_workers_switch(struct pl_workers *pool, struct pl_worker_scripts *scripts);

/** The worker's newest modules, or NULL if it has none or cannot load them now. The result of the previous call may be freed. */
struct pl_script *pl_worker_script(struct pl_worker *worker);

/** Wait for the tables of the modules that the worker has just taken (reload_gate.h). pl_worker_script() does this by itself. */
void pl_worker_await_tables(struct pl_worker *worker);

/**
 * Connect the worker to the engine. `notify` may be NULL. Other threads call it when something waits for
 * pl_attachment_deliver(). PL_ENOMEM, PL_EIO.
 */
int pl_worker_attach(struct pl_worker *worker, void (*notify)(void *state), void *state);
/** Run `body(arg)` on the attached worker's own thread. PL_ENOMEM. */
int pl_worker_start(struct pl_worker *worker, const char *thread_name, void *(*body)(void *arg), void *arg);

/** Wait until a majority has confirmed that the replica leads, in the term in which the work began. PL_ENOTLEADER. */
int pl_worker_confirm_lead(const struct pl_worker *worker);

/**
 * Like pl_router_run(), at the worker's own replica. The executor does not wait for the operation, so the caller sets its `done`,
 * and flushes the attachment.
 */
bool pl_worker_run_here(struct pl_worker *worker, struct pl_operation *op);

/**
 * Call these around a wait for the disk, or for something that may be waiting for it. The run lends its slot and its share of the run
 * lock meanwhile, and a limited run does not use up its budget. False: too many runs wait, so this one keeps its slot.
 */
bool pl_worker_begin_wait(struct pl_worker *worker);
void pl_worker_end_wait(struct pl_worker *worker);

/** Wait until the threads have ended, after `stopping` was set. A second call does nothing. */
void pl_workers_join(struct pl_workers *pool);
/** Close the attachments, once the threads have ended. A second call does nothing. */
void pl_workers_detach(struct pl_workers *pool);

#endif

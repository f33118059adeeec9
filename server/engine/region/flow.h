/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_REGION_FLOW_H
#define PL_ENGINE_REGION_FLOW_H

#include "engine/region/call.h"

/**
 * A request that is being served, or one run of a duty, as a chain of steps. A step begins any number of calls, and then
 * continues the flow with exactly one of the functions under "How a step ends". The flow may be gone when that returns.
 *
 * A flow decides on one version of its table. If that is out of date when the decision is stored, it begins again.
 */
struct pl_flow;

typedef void pl_flow_step(struct pl_flow *flow);

enum {
    PL_FLOW_WORDS_MAX = 3,
    PL_FLOW_DEADLINE = 100, /* in tenths of `hello_ms` */
};

struct pl_flow {
    struct pl_regions *regions;
    struct pl_bytes name;   /* of the table */
    struct pl_table *table; /* as it was when `begin` was called; NULL: there is none */
    struct pl_arena arena;
    struct pl_buf out;        /* the reply; a step may use it for a request in between */
    struct pl_buf attachment; /* of the reply: see attachment.h */
    void *state;              /* see pl_flow_state() */

    /* If set, a failure continues the flow with this step instead of ending it, unless the node stops or lacks memory. */
    void (*on_failure)(struct pl_flow *flow, int rc, const char *message);

    /* What is asked, and by whom. */
    struct pl_bytes words[PL_FLOW_WORDS_MAX]; /* an operator's, after the table */
    struct pl_region_message request;         /* another region's */
    struct pl_bytes region;                   /* that asks, or that a duty is about */
    bool is_from_node, has_client;
    void *client;
    struct pl_region_call *parent;
    struct pl_region_watch *watch;
    struct pl_region_duty *duty;

    struct pl_region_call *calls;       /* newest first */
    struct pl_region_call **partitions; /* their STATUS, after pl_flow_survey() */
    pl_flow_step *after_positions;      /* see wait.h */
    struct pl_region_ends *ends;        /* wait.c's */

    /* flow.c's */
    struct pl_flow *next, **link;
    struct pl_buf request_memory;
    pl_flow_step *begin, *then, *after;
    uint32_t pending;
    uint64_t due_ms, deadline_ms;
    bool lacks_memory, awaits_locks, awaits_table;
};

/** `table` is copied. Fill in who asks, and call pl_flow_begin(). NULL: no memory. */
struct pl_flow *pl_flow_new(struct pl_regions *regions, struct pl_bytes table, pl_flow_step *begin);

/** Zeroes at first, and the same memory from then on. NULL: the flow has failed for lack of memory. */
void *pl_flow_state(struct pl_flow *flow, size_t size);

/** Continue the flows that have slept long enough, or after pl_regions_stop() end them. */
void pl_flow_tick(struct pl_regions *regions);

/** Whether the flow's deadline has passed, which at first is PL_FLOW_DEADLINE after its start. */
bool pl_flow_is_late(const struct pl_flow *flow);

/** Move the deadline to so many tenths of `hello_ms` from now. */
void pl_flow_extend(struct pl_flow *flow, uint32_t tenths);

/** Iterate over the flows of this node that have the same table and first step, including `flow`. Begin with NULL. */
struct pl_flow *pl_flow_next_alike(const struct pl_flow *flow, const struct pl_flow *previous);

/* Calls. They belong to the flow, and have their outcome in the next step. NULL: there will be no next step. */

/** `request` gets the table's name, id, version and incarnation. */
struct pl_region_call *pl_flow_run(struct pl_flow *flow, struct pl_region_request request);
/** Begin a request in `out`, to which the caller may add members. */
void pl_flow_begin_request(struct pl_flow *flow, const char *word, struct pl_bytes region);
/** Finish that request, and send it. */
struct pl_region_call *pl_flow_send(struct pl_flow *flow, struct pl_bytes region);
/** Send `out` to all nodes. */
struct pl_region_call *pl_flow_ask_nodes(struct pl_flow *flow);
/** Free `calls`, none of which may be pending. */
void pl_flow_forget(struct pl_flow *flow);

/** The newest call to this region; NULL: there is none. */
struct pl_region_call *pl_flow_call_to(const struct pl_flow *flow, struct pl_bytes region);

/** Explain why a call to `region` has failed, and return the error for a client. */
int pl_flow_explain(const struct pl_region_call *call, struct pl_bytes region, struct pl_reason *why);

/** The sum over `partitions`. */
uint64_t pl_flow_items(const struct pl_flow *flow);

/* How a step ends. */

/** Forget all calls, take the newest table, and run the first step. */
void pl_flow_begin(struct pl_flow *flow);
/** The same after a moment. Past the flow's deadline it fails instead. */
void pl_flow_retry(struct pl_flow *flow);
/** Once all calls are over. */
void pl_flow_then(struct pl_flow *flow, pl_flow_step *step);
/** After a tenth of `hello_ms`. */
void pl_flow_sleep(struct pl_flow *flow, pl_flow_step *step);
/** Fill `partitions`, from leaders that have `table` or a newer version. With `awaits_locks` they first wait for the locks
 * that exist now, and also look for kept items. */
void pl_flow_survey(struct pl_flow *flow, bool awaits_locks, pl_flow_step *step);
/** Change the catalog. `step` follows when this node can see the change, and `table` is then the newest version. */
void pl_flow_change(struct pl_flow *flow, enum pl_region_kind kind, const struct pl_global *global,
                    struct pl_bytes definition, pl_flow_step *step);
/** The same with PL_REGION_SET, unless the table has `global` already. */
void pl_flow_store(struct pl_flow *flow, const struct pl_global *global, pl_flow_step *step);
/** Begin the reply in `out`: an object, which pl_flow_reply() closes. This is no end of a step. */
struct pl_buf *pl_flow_begin_reply(struct pl_flow *flow);
void pl_flow_reply(struct pl_flow *flow);
/** Reply with an empty object. */
void pl_flow_end(struct pl_flow *flow);
void pl_flow_fail(struct pl_flow *flow, int rc, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
/** With the text of `why`. If that is NULL or empty, with the standard message of `rc`. */
void pl_flow_refuse(struct pl_flow *flow, int rc, const struct pl_reason *why);
/** With the error of `call`, which was sent to `region` or is an operation. */
void pl_flow_fail_with(struct pl_flow *flow, const struct pl_region_call *call, struct pl_bytes region);

/** True: the flow has failed, because there is no table, or because it is not global. */
bool pl_flow_lacks_table(struct pl_flow *flow);
bool pl_flow_lacks_global(struct pl_flow *flow);
/** Fail, because the table's state does not allow the request. */
void pl_flow_fail_state(struct pl_flow *flow);

#endif

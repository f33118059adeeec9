/* SPDX-License-Identifier: MIT */
#include "standin.h"

#include "daemon/local/local.h"
#include "model/json/json.h"
#include "node/advance.h"
#include "node/archive/call.h"
#include "node/backup/scrub.h"
#include "node/backup/snapshot_part.h"
#include "node/node_instance.h"
#include "node/problems.h"
#include "node/settle.h"
#include "node/stats.h"
#include "node/stream_reader.h"
#include "node/worker/relay.h"

#include <stdio.h>
#include <stdlib.h>

_Thread_local volatile int standin_inside;
_Thread_local bool standin_loop_thread;

void standin_init(struct standin *s)
{
    memset(s, 0, sizeof *s);
    s->tables = pl_tables_new();
    s->nodes = "[]";
}

void standin_deinit(struct standin *s)
{
    for (uint32_t i = 0; i < s->item_count; i++)
        pl_buf_deinit(&s->items[i]);
    pl_tables_unref(s->tables);
    pl_arena_deinit(&s->arena);
    pl_buf_deinit(&s->key);
}

void standin_release(struct standin *s)
{
    atomic_store(&s->hold, false);
    s->wake(s->wake_state);
}

int pl_node_attach(struct pl_node *node, void (*wake)(void *), void *wake_state, struct pl_attachment **out)
{
    struct standin *s = (struct standin *)node;

    standin_loop_thread = true;
    s->wake = wake;
    s->wake_state = wake_state;
    atomic_fetch_add(&s->attached, 1);
    *out = (struct pl_attachment *)s;
    return 0;
}

void pl_attachment_close(struct pl_attachment *attachment)
{
    struct standin *s = (struct standin *)attachment;

    if (s != NULL)
        atomic_fetch_sub(&s->attached, 1);
}

static struct pl_item item_at(struct standin *s, uint32_t i)
{
    struct pl_item item;

    PL_ASSERT(pl_item_check(pl_buf_view(&s->items[i]), &item) == 0);
    return item;
}

/* The place of the item with the same id, or item_count. */
static uint32_t find(struct standin *s, struct pl_item wanted)
{
    struct pl_value id, other;
    uint32_t i = 0;

    PL_ASSERT(pl_item_find(wanted, pl_str("id"), &id));
    for (; i < s->item_count; i++) {
        PL_ASSERT(pl_item_find(item_at(s, i), pl_str("id"), &other));
        if (pl_value_equal(id, other))
            break;
    }
    return i;
}

static void put(struct standin *s, struct pl_item item)
{
    uint32_t i = find(s, item);

    standin_inside++;
    atomic_fetch_add(&s->puts, 1);
    PL_ASSERT(i < STANDIN_ITEMS_MAX);
    if (i == s->item_count)
        s->item_count++;
    pl_buf_clear(&s->items[i]);
    pl_buf_append_bytes(&s->items[i], item.bytes);
    standin_inside--;
}

static struct pl_item make(struct standin *s, const char *json)
{
    struct pl_item item;

    standin_inside++;
    pl_arena_reset(&s->arena);
    pl_buf_clear(&s->key);
    PL_ASSERT(pl_json_read_item(pl_str(json), PL_JSON_PLAIN, &s->arena, &s->key, &item, NULL) == 0);
    standin_inside--;
    return item;
}

static void scan_big(struct standin *s, struct pl_operation *op)
{
    char json[1100];

    snprintf(json, sizeof json, "{\"text\":\"%01000d\"}", 7);
    for (int i = 0; i < STANDIN_BIG_ROWS && op->reply.rc == 0; i++)
        op->reply.rc = op->row(op, make(s, json));
    op->reply.count = op->reply.scanned = STANDIN_BIG_ROWS;
}

/* A page holds one row; AFTER {"page":n} starts page n + 1. */
static void scan_pages(struct standin *s, struct pl_operation *op)
{
    struct pl_value value;
    struct pl_number number;
    char json[64];
    int page = 0;

    if (op->asked.walk.has_start_key && pl_item_find(op->asked.walk.start_key, pl_str("page"), &value)) {
        pl_value_number(value, &number);
        page = (int)number.coefficient * (number.exponent == 1 ? 10 : 1);
    }
    op->reply.count = 1;
    op->reply.scanned = 2;
    op->reply.has_last_key = page + 1 < STANDIN_PAGES;
    if (!op->reply.has_last_key)
        return;
    snprintf(json, sizeof json, "{\"page\":%d}", page + 1);
    op->reply.last_key = make(s, json);
}

static void scan(struct standin *s, struct pl_operation *op)
{
    atomic_fetch_add(&s->scans, 1);
    if (pl_bytes_equal(op->asked.table_name, pl_str("Big"))) {
        scan_big(s, op);
    } else if (pl_bytes_equal(op->asked.table_name, pl_str("Huge"))) {
        for (int i = 0; i < 42; i++)
            scan_big(s, op);
    } else if (pl_bytes_equal(op->asked.table_name, pl_str("Lapsing"))) {
        (void)op->row(op, make(s, "{\"id\":0}"));
        op->reply.rc = PL_ENOTLEADER;
    } else if (pl_bytes_equal(op->asked.table_name, pl_str("Pages"))) {
        scan_pages(s, op);
    } else {
        for (uint32_t i = 0;
             i < s->item_count && op->asked.walk.select != PL_SELECT_COUNT && op->reply.rc == 0; i++)
            op->reply.rc = op->row(op, item_at(s, i));
        op->reply.count = op->reply.scanned = s->item_count;
    }
}

static void get(struct standin *s, struct pl_operation *op)
{
    uint32_t i = find(s, op->asked.item);

    op->reply.has_item = i < s->item_count;
    if (op->reply.has_item)
        op->reply.item = item_at(s, i);
}

static bool put_off(struct standin *s, struct pl_operation *op)
{
    op->next = NULL;
    if (s->deferred_first == NULL)
        s->deferred_first = op;
    else
        s->deferred_last->next = op;
    s->deferred_last = op;
    return false;
}

struct pl_router *pl_attachment_router(struct pl_attachment *attachment)
{
    return (struct pl_router *)attachment;
}

bool pl_router_run(struct pl_router *router, struct pl_operation *op)
{
    struct standin *s = (struct standin *)router;
    uint32_t pending;

    if (pl_bytes_equal(op->asked.table_name, pl_str("Wrong"))) {
        pl_operation_refuse(op, PL_EINVALID, "a wrong table");
        op->reply.rc = PL_EINVALID;
        return true;
    }
    if (pl_bytes_equal(op->asked.table_name, pl_str("Elsewhere"))) {
        op->reply.rc = PL_ENOTLEADER;
        return true;
    }
    if (op->name == PL_OP_GET && op->asked.deferrable)
        return put_off(s, op);
    if (op->name == PL_OP_GET)
        get(s, op);
    else if (op->name == PL_OP_SCAN || op->name == PL_OP_QUERY)
        scan(s, op);
    if (pl_operation_kind(op->name) == PL_OPERATION_READ)
        return true;
    op->next = NULL;
    if (s->first == NULL)
        s->first = op;
    else
        s->last->next = op;
    s->last = op;
    pending = atomic_fetch_add(&s->pending, 1) + 1;
    if (pending > atomic_load(&s->pending_max))
        atomic_store(&s->pending_max, pending);
    return false;
}

void pl_router_flush(struct pl_router *router)
{
    struct standin *s = (struct standin *)router;

    while (s->deferred_first != NULL) {
        struct pl_operation *op = s->deferred_first;

        s->deferred_first = op->next;
        get(s, op);
        op->done(op);
    }
}

void pl_attachment_flush(struct pl_attachment *attachment)
{
    struct standin *s = (struct standin *)attachment;

    pl_router_flush(pl_attachment_router(attachment));
    if ((s->first != NULL || s->reloaded != NULL) && !atomic_load(&s->hold))
        s->wake(s->wake_state);
}

static void tell_tails(struct standin *s);

static int refusal(struct standin *s)
{
    if (atomic_load(&s->refuses) == 0)
        return 0;
    atomic_fetch_sub(&s->refuses, 1);
    return PL_ENOTLEADER;
}

void pl_attachment_deliver(struct pl_attachment *attachment)
{
    struct standin *s = (struct standin *)attachment;

    tell_tails(s);
    while (s->first != NULL && !atomic_load(&s->hold)) {
        struct pl_operation *op = s->first;

        s->first = op->next;
        atomic_fetch_sub(&s->pending, 1);
        op->reply.rc = refusal(s);
        if (op->name == PL_OP_PUT && op->reply.rc == 0)
            put(s, op->asked.item);
        op->done(op);
    }
    if (s->reloaded != NULL && !atomic_load(&s->hold)) {
        pl_node_done_fn reloaded = s->reloaded;
        int rc = refusal(s);

        s->reloaded = NULL;
        reloaded(s->reload_state, rc, NULL, pl_str(rc == PL_ENOTLEADER ? STANDIN_MODULES : ""));
    }
}

void pl_router_release_snapshot(struct pl_router *router)
{
    (void)router;
}

int pl_router_ownership(struct pl_router *router, struct pl_ownership *out)
{
    (void)router, (void)out;
    return PL_EIO;
}

void pl_router_read_after_wait(struct pl_router *router, struct pl_operation *op)
{
    (void)router;
    (void)op;
}

bool pl_router_confirm(struct pl_router *router, struct pl_operation *op)
{
    (void)router;
    (void)op;
    return true;
}

void pl_router_refuse_cold(struct pl_operation *op)
{
    (void)op;
    abort(); /* nothing is set aside here */
}

bool pl_router_try_get(struct pl_router *router, struct pl_operation *op)
{
    (void)router;
    (void)op;
    return false;
}

bool pl_router_begin_simple_gets(struct pl_router *router, struct pl_operation *op)
{
    (void)router, (void)op;
    return false;
}

size_t pl_router_prepare_simple_gets(struct pl_router *router, struct pl_operation *op,
                                     struct pl_encoded_key *keys, size_t count)
{
    (void)router, (void)op, (void)keys, (void)count;
    abort();
}

bool pl_router_simple_get(struct pl_router *router, struct pl_operation *op, const struct pl_encoded_key *key)
{
    (void)router, (void)op, (void)key;
    abort();
}

void pl_router_renew_tables(struct pl_router *router)
{
    (void)router;
}

const struct pl_tables *pl_router_tables(struct pl_router *router)
{
    return ((struct standin *)router)->tables;
}

void pl_node_stats(struct pl_attachment *attachment, struct pl_bytes table, struct pl_buf *out)
{
    (void)attachment;
    (void)table;
    pl_buf_append_bytes(out, pl_str("{\"writes\":0}"));
}

pl_feature_set pl_node_features(const struct pl_node *node)
{
    (void)node;
    return PL_FEATURE_NEWEST;
}

void pl_node_count_order_wait(struct pl_node *node)
{
    (void)node;
}

int pl_node_find_procedure(struct pl_node *node, struct pl_bytes name)
{
    (void)node;
    (void)name;
    return PL_ECLOSED;
}

void pl_node_count_misrouted_call(struct pl_node *node)
{
    (void)node;
}

struct pl_relay *pl_node_relay(struct pl_node *node)
{
    (void)node;
    return NULL;
}

/* ---- the stream --- */

enum { TAIL_READ_RECORDS = 10 };

struct pl_stream_reader {
    struct standin *standin;
    struct pl_stream_reader *next;
    void (*ready)(void *state);
    void *state;
    uint32_t seen;
    bool big;
};

void standin_stream(struct standin *s, uint32_t records)
{
    atomic_store(&s->records, records);
    s->wake(s->wake_state);
}

static void tell_tails(struct standin *s)
{
    for (struct pl_stream_reader *tail = s->tail_list, *next; tail != NULL; tail = next) {
        next = tail->next; /* it may be closed */
        if (tail->seen < atomic_load(&s->records) || atomic_load(&s->stream_ended))
            tail->ready(tail->state);
    }
}

int pl_stream_reader_open(struct pl_attachment *attachment, const struct pl_stream_reader_options *options,
                          struct pl_stream_reader **out, struct pl_reason *why)
{
    struct standin *s = (struct standin *)attachment;
    struct pl_bytes table = options->table_name, from = options->from;
    struct pl_stream_reader *tail;

    if (pl_bytes_equal(table, pl_str("Wrong")))
        return pl_reason_set(why, PL_EINVALID, "a wrong table");
    standin_inside++;
    tail = calloc(1, sizeof *tail);
    standin_inside--;
    PL_ASSERT(tail != NULL);
    *tail = (struct pl_stream_reader){
        .standin = s, .next = s->tail_list, .ready = options->ready, .state = options->state
    };
    tail->big = pl_bytes_equal(table, pl_str("Big"));
    if (pl_bytes_equal(from, pl_str("latest")))
        tail->seen = atomic_load(&s->records);
    else if (!pl_bytes_equal(from, pl_str("oldest")))
        tail->seen = (uint32_t)strtoul(from.data, NULL, 10);
    s->tail_list = tail;
    atomic_fetch_add(&s->tails, 1);
    *out = tail;
    return 0;
}

int pl_stream_reader_read_json(struct pl_stream_reader *tail, int (*give)(void *state, struct pl_bytes json),
                               void *state, struct pl_stream_reader_progress *progress)
{
    struct standin *s = tail->standin;
    char json[1200];

    if (atomic_load(&s->stream_trimmed))
        return PL_ETRIMMED;
    for (int i = 0; i < TAIL_READ_RECORDS && tail->seen < atomic_load(&s->records); i++) {
        int rc;

        if (tail->big)
            snprintf(json, sizeof json, "{\"n\":%u,\"text\":\"%01000d\"}", tail->seen + 1, 7);
        else
            snprintf(json, sizeof json, "{\"n\":%u}", tail->seen + 1);
        rc = give(state, pl_str(json));
        if (rc != 0)
            return rc;
        tail->seen++;
        atomic_fetch_add(&s->records_read, 1);
    }
    progress->more = tail->seen < atomic_load(&s->records);
    progress->ended = !progress->more && atomic_load(&s->stream_ended);
    return 0;
}

void pl_stream_reader_position(const struct pl_stream_reader *tail, struct pl_buf *out)
{
    pl_buf_append_format(out, "%u", tail->seen);
}

void pl_stream_reader_close(struct pl_stream_reader *tail)
{
    struct pl_stream_reader **at = &tail->standin->tail_list;

    while (*at != tail)
        at = &(*at)->next;
    *at = tail->next;
    atomic_fetch_sub(&tail->standin->tails, 1);
    free(tail);
}

int pl_node_reload(struct pl_attachment *attachment, struct pl_bytes modules, pl_node_done_fn done,
                   void *state)
{
    struct standin *s = (struct standin *)attachment;

    (void)modules;
    s->reloaded = done;
    s->reload_state = state;
    return 0;
}

int pl_node_force_reload(struct pl_attachment *attachment, struct pl_bytes modules, pl_node_done_fn done,
                         void *state)
{
    return pl_node_reload(attachment, modules, done, state);
}

int pl_node_check_reload(struct pl_attachment *attachment, struct pl_bytes modules, struct pl_bytes samples,
                         pl_node_done_fn done, void *state)
{
    (void)samples;
    return pl_node_reload(attachment, modules, done, state);
}

int pl_node_run_command(struct pl_attachment *attachment, const struct pl_node_command *command,
                        pl_node_command_fn done, void *state)
{
    (void)attachment;
    (void)command;
    (void)done;
    (void)state;
    return PL_EOVERLOAD;
}

int pl_node_report_problems(struct pl_attachment *attachment, enum pl_problems_subject subject,
                            pl_node_report_fn done, void *state)
{
    (void)attachment;
    (void)subject;
    done(state, 0, pl_str("{\"rows\":[]}"));
    return 0;
}

int pl_node_check(struct pl_attachment *attachment, pl_node_report_fn done, void *state)
{
    (void)attachment;
    (void)done;
    (void)state;
    return PL_EOVERLOAD;
}

void pl_node_tell_leader(struct pl_node *node, struct pl_reason *why)
{
    (void)node;
    pl_reason_set(why, PL_ENOTLEADER, STANDIN_NOBODY_LEADS);
}

/* The stand-in has one group. */
struct pl_routing_table *pl_node_routing(struct pl_node *node)
{
    static struct pl_routing_table none;

    (void)node;
    return &none;
}

struct pl_role *pl_node_role_in(struct pl_node *node, uint16_t group)
{
    (void)node, (void)group;
    return NULL;
}

int pl_node_attach_to(struct pl_node *node, uint16_t group, void (*wake)(void *state), void *state,
                      struct pl_attachment **out)
{
    (void)node, (void)group, (void)wake, (void)state, (void)out;
    return PL_ENOMEM;
}

struct pl_tables *pl_node_copied_tables(struct pl_node *node)
{
    (void)node;
    return pl_tables_new();
}

/* The stand-in has no global tables, so nothing asks for these. */
struct pl_tables *pl_node_tables(struct pl_node *node)
{
    return pl_node_copied_tables(node);
}

void pl_node_show_regions(struct pl_node *node, pl_node_regions_fn add, void *state)
{
    (void)node, (void)add, (void)state;
}

struct pl_replica *pl_attachment_replica(struct pl_attachment *attachment)
{
    (void)attachment;
    return NULL;
}

void pl_attachment_watch(struct pl_attachment *attachment, struct pl_watch *watch)
{
    (void)attachment, (void)watch;
}

void pl_attachment_unwatch(struct pl_attachment *attachment, struct pl_watch *watch)
{
    (void)attachment, (void)watch;
}

uint64_t pl_node_catalog_version(const struct pl_node *node)
{
    (void)node;
    return 0;
}

uint64_t pl_node_own_code_hash(struct pl_node *node, uint64_t stored)
{
    (void)node;
    return stored;
}

void pl_node_tell_missing(struct pl_node *node, struct pl_buf *out)
{
    (void)node, (void)out;
}

void pl_node_learn_commit(struct pl_node *node, uint16_t group, uint64_t term, uint64_t entry)
{
    (void)group, (void)term;
    atomic_store(&((struct standin *)node)->commit, entry);
}

void pl_node_nodes(struct pl_node *node, struct pl_buf *out)
{
    pl_buf_append_bytes(out, pl_str(((struct standin *)node)->nodes));
}

void pl_node_ring(struct pl_node *node, struct pl_buf *out)
{
    (void)node;
    pl_buf_append_bytes(out, pl_str("{}"));
}

int pl_node_backup_open(struct pl_attachment *attachment, struct pl_bytes table, pl_node_backup_fn done,
                        void *state, struct pl_node_backup **out)
{
    (void)attachment, (void)table, (void)done, (void)state, (void)out;
    return PL_EOVERLOAD;
}

int pl_node_archive(struct pl_attachment *attachment, const struct pl_archive_request *request,
                    pl_node_archive_fn done, void *state)
{
    (void)attachment, (void)request, (void)done, (void)state;
    return PL_EOVERLOAD;
}

const struct pl_datadir_facts *pl_node_facts(const struct pl_node *node)
{
    static const struct pl_datadir_facts facts;

    (void)node;
    return &facts;
}

void pl_node_database_id(const struct pl_node *node, char out[PL_NODE_DATABASE_ID_LEN + 1])
{
    (void)node;
    memset(out, '0', PL_NODE_DATABASE_ID_LEN);
    out[PL_NODE_DATABASE_ID_LEN] = '\0';
}

void pl_node_instance(struct pl_node *node, char out[PL_INSTANCE_TEXT_BYTES])
{
    (void)node;
    out[0] = '\0';
}

struct pl_fence *pl_node_fence(struct pl_node *node)
{
    (void)node;
    return NULL;
}

struct pl_trusted_clock *pl_node_trust(struct pl_node *node)
{
    (void)node;
    return NULL;
}

int64_t pl_node_wall_ms(const struct pl_node *node)
{
    (void)node;
    return 0;
}

bool pl_node_has_newest_state(struct pl_node *node)
{
    (void)node;
    return true;
}

void pl_node_backup_allow_follower(struct pl_node_backup *backup)
{
    (void)backup;
}

int pl_snapshot_part_open(struct pl_attachment *attachment, const struct pl_part_options *options,
                          pl_node_backup_fn done, void *state, struct pl_snapshot_part **out)
{
    (void)attachment, (void)options, (void)done, (void)state, (void)out;
    return PL_EOVERLOAD;
}

int pl_scrub_all(struct pl_attachment *attachment, struct pl_bytes report, bool (*is_wanted)(void *state),
                 pl_node_report_fn done, void *state)
{
    (void)attachment, (void)report, (void)is_wanted, (void)done, (void)state;
    return PL_EOVERLOAD;
}

uint16_t pl_node_find_reload_target(struct pl_node *node)
{
    (void)node;
    return 0;
}

int pl_snapshot_part_run(struct pl_snapshot_part *part, enum pl_part_step step, bool has_lag)
{
    (void)has_lag;
    (void)part, (void)step;
    return PL_EOVERLOAD;
}

void pl_snapshot_part_close(struct pl_snapshot_part *part)
{
    (void)part;
}

int pl_node_backup_read(struct pl_node_backup *backup)
{
    (void)backup;
    return PL_EOVERLOAD;
}

void pl_node_backup_close(struct pl_node_backup *backup)
{
    (void)backup;
}

struct pl_node *standin_node(struct standin *s)
{
    return (struct pl_node *)s;
}

uint32_t pl_node_partition_count(const struct pl_node *node)
{
    (void)node;
    return 64;
}

/* --- only a server for tests calls these, and the real ones would bring the real node with them --- */

int pl_attachment_start_job(struct pl_attachment *attachment, struct pl_attachment_job *job)
{
    (void)attachment, (void)job;
    abort();
}

void pl_attachment_post(struct pl_message *message)
{
    (void)message;
    abort();
}

const struct pl_local_options *pl_local_options(const struct pl_local *local)
{
    (void)local;
    abort();
}

struct pl_faults *pl_local_faults(struct pl_local *local)
{
    (void)local;
    abort();
}

int pl_node_advance(struct pl_node *node, struct pl_advance *advance, struct pl_reason *why)
{
    (void)node, (void)advance, (void)why;
    return PL_EINVALID;
}

void pl_node_end_advance(struct pl_node *node, struct pl_advance *advance)
{
    (void)node, (void)advance;
}

int64_t pl_node_advanced_ms(const struct pl_node *node)
{
    (void)node;
    return 0;
}

int pl_node_check_settled(struct pl_attachment *attachment, struct pl_reason *why)
{
    (void)attachment, (void)why;
    abort();
}

struct pl_node *pl_local_find(const struct pl_local *local, struct pl_bytes pair)
{
    (void)local, (void)pair;
    abort();
}

int pl_local_admit(struct pl_local *local, struct pl_bytes pair, struct pl_reason *why)
{
    (void)local, (void)pair, (void)why;
    abort();
}

int pl_local_reset(struct pl_local *local, struct pl_bytes pair, struct pl_reason *why)
{
    (void)local, (void)pair, (void)why;
    abort();
}

void pl_local_visit_pairs(const struct pl_local *local, void (*visit)(void *state, struct pl_bytes pair),
                          void *state)
{
    (void)local, (void)visit, (void)state;
    abort();
}

unsigned standin_io_uring(void)
{
    const char *text = getenv("PERILUNE_IO_URING");

    return text != NULL && strcmp(text, "on") == 0 ? PL_IO_URING_ON : PL_IO_URING_OFF;
}

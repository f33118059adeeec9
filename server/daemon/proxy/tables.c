/* SPDX-License-Identifier: MIT */
#include "daemon/proxy/tables.h"

#include "daemon/proxy/origin.h"
#include "protocol/dynamo/replies.h"
#include "protocol/line/line_reply.h"

#include <stdlib.h>

enum { REFRESH_MS = 60000, PAUSE_MS = 1000, QUESTIONS_MAX = 256 };

/* A table's `changed_ms` is when it was read, by uv_now(). */
struct pl_proxy_tables {
    pthread_mutex_t lock;
    struct pl_tables *known, *current;
    _Atomic uint64_t version;     /* of both sets */
    _Atomic uint64_t expirations; /* an answer that was asked for before one may be outdated */
    uint32_t last_id;
};

/* One that has failed stays for PAUSE_MS. */
struct question {
    struct question *next;
    struct pl_proxy_thread *thread;
    struct pl_origin_call call;
    struct pl_proxy_task *tasks, **tasks_end;
    uint64_t expirations;
    uint64_t failed_ms; /* 0: it is under way */
    bool is_missing;
    char name[PL_TABLE_NAME_MAX + 1];
    char text[PL_TABLE_NAME_MAX + 32];
};

struct pl_proxy_thread_tables {
    struct pl_tables *known, *current;
    uint64_t version;
    struct question *questions;
    struct pl_proxy_dialer dialer;
    struct pl_line_client *line; /* NULL until it is needed */
    struct pl_proxy_thread *thread;
};

/* --- the sets --- */

struct pl_proxy_tables *pl_proxy_tables_new(void)
{
    struct pl_proxy_tables *tables = calloc(1, sizeof *tables);

    if (tables == NULL)
        return NULL;
    pthread_mutex_init(&tables->lock, NULL);
    tables->version = 1;
    tables->known = pl_tables_new();
    tables->current = pl_tables_new();
    if (tables->known != NULL && tables->current != NULL)
        return tables;
    pl_proxy_tables_free(tables);
    return NULL;
}

void pl_proxy_tables_free(struct pl_proxy_tables *tables)
{
    if (tables == NULL)
        return;
    pl_tables_unref(tables->known);
    pl_tables_unref(tables->current);
    pthread_mutex_destroy(&tables->lock);
    free(tables);
}

static struct pl_proxy_thread_tables *newest(struct pl_proxy_thread *thread)
{
    struct pl_proxy_tables *shared = thread->proxy->tables;
    struct pl_proxy_thread_tables *own = thread->tables;

    if (own->version == shared->version)
        return own;
    pl_tables_unref(own->known);
    pl_tables_unref(own->current);
    pthread_mutex_lock(&shared->lock);
    own->known = pl_tables_ref(shared->known);
    own->current = shared->current == NULL ? NULL : pl_tables_ref(shared->current);
    own->version = shared->version;
    pthread_mutex_unlock(&shared->lock);
    return own;
}

const struct pl_tables *pl_proxy_tables(struct pl_proxy_thread *thread)
{
    return newest(thread)->known;
}

const struct pl_tables *pl_proxy_current_tables(struct pl_proxy_thread *thread)
{
    return newest(thread)->current;
}

/* A copy in which `table`, or with NULL nothing, has this name. A set that is NULL is empty. NULL: no memory. */
static struct pl_tables *with(const struct pl_tables *set, struct pl_bytes name, struct pl_table *table)
{
    struct pl_tables *empty = set == NULL ? pl_tables_new() : NULL, *copy = NULL;
    const struct pl_table *old = set == NULL ? NULL : pl_tables_find(set, name);

    if (set != NULL || empty != NULL)
        copy = pl_tables_with(set != NULL ? set : empty, old != NULL ? old->id : 0, table);
    pl_tables_unref(empty);
    return copy;
}

static void replace(struct pl_proxy_tables *tables, struct pl_tables **set, struct pl_tables *by)
{
    pl_tables_unref(*set);
    *set = by;
    tables->version++;
}

void pl_proxy_tables_expire(struct pl_proxy *proxy, struct pl_bytes name)
{
    struct pl_proxy_tables *tables = proxy->tables;

    pthread_mutex_lock(&tables->lock);
    tables->expirations++;
    replace(tables, &tables->current, name.len == 0 ? NULL : with(tables->current, name, NULL));
    pthread_mutex_unlock(&tables->lock);
}

void pl_proxy_tables_forget(struct pl_proxy *proxy)
{
    struct pl_proxy_tables *tables = proxy->tables;
    struct pl_tables *none = pl_tables_new();

    pthread_mutex_lock(&tables->lock);
    tables->expirations++;
    replace(tables, &tables->current, NULL);
    if (none != NULL)
        replace(tables, &tables->known, none);
    pthread_mutex_unlock(&tables->lock);
}

static bool has_same_keys(const struct pl_key_schema *a, const struct pl_key_schema *b)
{
    return a->sort_count == b->sort_count && pl_bytes_equal(a->partition[0].name, b->partition[0].name) &&
           (a->sort_count == 0 || pl_bytes_equal(a->sort[0].name, b->sort[0].name));
}

static void give_ids(struct pl_proxy_tables *tables, struct pl_table *table, const struct pl_table *old)
{
    bool is_same =
        old != NULL && old->created_ms == table->created_ms && has_same_keys(&old->keys, &table->keys);

    table->id = is_same ? old->id : ++tables->last_id;
    for (struct pl_index *index = table->indexes; index < table->indexes + table->index_count; index++) {
        const struct pl_index *before = is_same ? pl_table_index(old, index->name) : NULL;

        index->id =
            before != NULL && has_same_keys(&before->keys, &index->keys) ? before->id : ++tables->last_id;
    }
}

/* `table` NULL: the origin has none of that name. Writes no longer reach the entries of a table that is forgotten. */
static bool store(struct question *q, struct pl_table *table)
{
    struct pl_proxy *proxy = q->thread->proxy;
    struct pl_proxy_tables *tables = proxy->tables;
    struct pl_bytes name = pl_str(q->name);
    struct pl_tables *known = NULL;
    const struct pl_table *old;

    pthread_mutex_lock(&tables->lock);
    old = pl_tables_find(tables->known, name);
    if (table != NULL && !pl_proxy_is_watching(proxy))
        give_ids(tables, table, old);
    if (tables->expirations == q->expirations && (old != NULL || table != NULL))
        known = with(tables->known, name, table);
    if (known != NULL) {
        if (old != NULL && (table == NULL || table->id != old->id))
            pl_cache_invalidate_table(proxy->cache, old, pl_proxy_now_ns());
        replace(tables, &tables->current, with(tables->current, name, table));
        replace(tables, &tables->known, known);
    }
    pthread_mutex_unlock(&tables->lock);
    return known != NULL;
}

/* --- asking --- */

static void forget(struct question *q)
{
    struct question **at = &q->thread->tables->questions;

    while (*at != q)
        at = &(*at)->next;
    *at = q->next;
    free(q);
}

/* With 0, it takes `table`. */
static void conclude(struct question *q, int rc, struct pl_table *table)
{
    struct pl_proxy_task *task = q->tasks, *next;
    struct pl_loop *loop = q->thread->loop;

    if (rc == 0 && !pl_bytes_equal(table->name, pl_str(q->name)))
        rc = PL_ESYNTAX;
    if (rc == 0)
        table->changed_ms = (int64_t)uv_now(&loop->uv);
    if (rc == PL_ENOTABLE)
        store(q, NULL);
    if (rc == PL_ESYNTAX || rc == PL_EDENIED)
        pl_log(loop->options.logger, PL_LOG_WARN, "a table is not cached", "%s: %s", q->name,
               rc == PL_EDENIED ? "the cache's access key may not describe it"
                                : "its description cannot be read");
    q->tasks = NULL;
    q->is_missing = rc == PL_ENOTABLE;
    q->failed_ms = uv_now(&loop->uv);
    if (rc == 0 && store(q, table))
        forget(q);
    pl_table_unref(table);
    loop->touched = true;
    for (; task != NULL; task = next) {
        next = task->next;
        task->run(task);
    }
}

static void described_by_call(struct pl_origin_call *call, const struct pl_origin_answer *reply)
{
    struct pl_table *table = NULL;
    int rc = reply->rc != 0         ? reply->rc
             : reply->status != 200 ? reply->error
                                    : pl_dynamo_reply_table(reply->text, &table);

    conclude(pl_container_of(call, struct question, call), rc, table);
}

static void described_by_line(void *question, int rc, const struct pl_reason *why, struct pl_bytes reply)
{
    struct pl_reply_line line = pl_reply_line_read(reply);
    struct pl_table *table = NULL;

    (void)why;
    if (rc == 0 && line.kind == PL_REPLY_OK)
        rc = pl_dynamo_reply_native_table(line.text, &table);
    else if (rc == 0 && pl_reply_line_has_code(&line, PL_ENOTABLE))
        rc = PL_ENOTABLE;
    else if (rc == 0)
        rc = pl_reply_line_has_code(&line, PL_EDENIED) ? PL_EDENIED : PL_ECLOSED;
    conclude(question, rc, table);
}

static void line_closed(struct pl_proxy_dialer *dialer)
{
    pl_proxy_release(pl_container_of(dialer, struct pl_proxy_thread_tables, dialer)->thread);
}

static int ask_by_line(struct pl_proxy_thread *thread, struct question *q)
{
    struct pl_proxy_thread_tables *own = thread->tables;
    uint64_t timeout_ms = thread->proxy->options.settings.origin_timeout_ms;

    if (own->line == NULL) {
        struct pl_line_client_options options =
            pl_proxy_line_options(&own->dialer, &thread->loop->uv, &thread->loop->scratch->wire);

        if (pl_line_client_open(&options, &own->line) != 0)
            return PL_ENOMEM;
        thread->holds++;
    }
    snprintf(q->text, sizeof q->text, "DESCRIBE %s", q->name);
    /* Reads wait for this, and can do without it. */
    return pl_line_client_send(own->line, pl_str(q->text), timeout_ms < PAUSE_MS ? timeout_ms : PAUSE_MS,
                               described_by_line, q);
}

static int ask_by_call(struct pl_proxy_thread *thread, struct question *q)
{
    snprintf(q->text, sizeof q->text, "{\"TableName\":\"%s\"}", q->name);
    q->call = (struct pl_origin_call){ .call = &pl_dynamo_describe_table,
                                       .body = pl_str(q->text),
                                       .done = described_by_call };
    return pl_origin_send(thread->origin, &q->call);
}

/* The question that is under way or has just failed, or else a new one. NULL: none can be asked now. */
static struct question *ask(struct pl_proxy_thread *thread, struct pl_bytes name)
{
    struct pl_proxy_thread_tables *own = thread->tables;
    uint64_t expirations = thread->proxy->tables->expirations, now_ms = uv_now(&thread->loop->uv);
    struct question *q, *next;
    uint32_t count = 0;

    for (q = own->questions; q != NULL; q = next) {
        next = q->next;
        if (q->failed_ms != 0 && (now_ms - q->failed_ms >= PAUSE_MS || q->expirations != expirations))
            forget(q);
        else if (pl_bytes_equal(name, pl_str(q->name)))
            return q;
        else
            count++;
    }
    if (count >= QUESTIONS_MAX || thread->is_closing || !pl_table_name_is_valid(name) ||
        (q = calloc(1, sizeof *q)) == NULL)
        return NULL;
    q->thread = thread;
    q->tasks_end = &q->tasks;
    q->expirations = expirations;
    memcpy(q->name, name.data, name.len);
    if ((pl_proxy_is_watching(thread->proxy) ? ask_by_line(thread, q) : ask_by_call(thread, q)) != 0) {
        free(q);
        return NULL;
    }
    q->next = own->questions;
    own->questions = q;
    return q;
}

bool pl_proxy_tables_load(struct pl_proxy_thread *thread, struct pl_bytes name, struct pl_proxy_task *task)
{
    struct question *q = ask(thread, name);

    if (q == NULL || q->failed_ms != 0)
        return false;
    task->next = NULL;
    *q->tasks_end = task;
    q->tasks_end = &task->next;
    return true;
}

bool pl_proxy_table_is_missing(const struct pl_proxy_thread *thread, struct pl_bytes name)
{
    for (const struct question *q = thread->tables->questions; q != NULL; q = q->next)
        if (pl_bytes_equal(name, pl_str(q->name)))
            return q->is_missing;
    return !pl_table_name_is_valid(name);
}

static void refresh(struct pl_proxy_thread *thread, const struct pl_table *table, int64_t age_ms)
{
    if ((int64_t)uv_now(&thread->loop->uv) - table->changed_ms >= age_ms)
        ask(thread, table->name);
}

struct pl_table *pl_proxy_table(struct pl_proxy_thread *thread, struct pl_bytes name)
{
    const struct pl_tables *current = pl_proxy_current_tables(thread);
    struct pl_table *table = current == NULL ? NULL : pl_tables_find(current, name);

    if (table != NULL && !pl_proxy_is_watching(thread->proxy))
        refresh(thread, table, REFRESH_MS);
    return table;
}

void pl_proxy_tables_doubt(struct pl_proxy_thread *thread, const struct pl_table *table)
{
    refresh(thread, table, PAUSE_MS);
}

/* --- threads --- */

int pl_proxy_tables_attach(struct pl_proxy_thread *thread)
{
    thread->tables = calloc(1, sizeof *thread->tables);
    if (thread->tables == NULL)
        return PL_ENOMEM;
    thread->tables->thread = thread;
    thread->tables->dialer = (struct pl_proxy_dialer){ .proxy = thread->proxy, .closed = line_closed };
    return 0;
}

void pl_proxy_tables_close(struct pl_proxy_thread *thread)
{
    if (thread->tables != NULL && thread->tables->line != NULL)
        pl_line_client_close(thread->tables->line);
}

void pl_proxy_tables_detach(struct pl_proxy_thread *thread)
{
    struct pl_proxy_thread_tables *own = thread->tables;

    if (own == NULL)
        return;
    for (struct question *q = own->questions, *next; q != NULL; q = next) {
        next = q->next;
        free(q);
    }
    pl_tables_unref(own->known);
    pl_tables_unref(own->current);
    free(own);
}

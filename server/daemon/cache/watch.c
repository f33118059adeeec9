/* SPDX-License-Identifier: MIT */
#include "daemon/cache/watch.h"

#include "daemon/cache/internal.h"
#include "model/json/json.h"
#include "model/json/tree.h"

#include <stdio.h>
#include <stdlib.h>

enum {
    REFUTED_MS = 250,            /* after which an id that the origin has not confirmed may be tried again */
    NAMES_BYTES_MAX = 512 << 10, /* of all watched tables, so that a request fits into a line */
    DATABASE_ID_MAX = 64,
};

/* A table or an index that is in use. */
struct watched {
    struct watched *next;
    uint32_t id, serial;
    uint64_t version;    /* 1 + that of the table, as first reported; 0: not yet */
    uint64_t refuted_ns; /* 0: it is not */
    char name[];         /* of the table */
};

/* Who has granted a partition's lease. */
struct grantor {
    uint64_t epoch, term;
    uint16_t group;
};

struct pl_cache_watch {
    struct pl_cache *cache;
    struct pl_leases *leases;
    uint64_t lease_ns;
    atomic_uint_fast64_t gaps;

    pthread_mutex_t lock; /* for this block. Only the watcher's thread removes or changes what is watched */
    struct pl_cache_watch_events events;
    struct watched *watched; /* those of one table are neighbours */
    size_t names_bytes;
    uint32_t serial;
    struct pl_cache_waiter *syncs; /* the newest first */
    uint64_t sync_ns;              /* the latest `since_ns` */

    uint64_t request_count;
    uint64_t floor_ns; /* requests that were not sent after it bring no lease */
    char database[DATABASE_ID_MAX + 1];
    struct pl_buf scopes;
    struct grantor grantors[PL_LEASES_PARTITIONS_MAX];
};

/* Views into a parsed reply. */
struct reply {
    const char *database, *position, *catalog;
    const cJSON *leads, *tables;
    uint64_t term, partition_count;
    bool has_more, has_gap;
};

struct pl_cache_watch *pl_cache_watch_new(struct pl_cache *cache)
{
    struct pl_cache_watch *watch = calloc(1, sizeof *watch);

    if (watch == NULL)
        return NULL;
    watch->cache = cache;
    watch->leases = &cache->leases;
    watch->lease_ns = (uint64_t)cache->options.max_stale_ms * PL_CACHE_NS_PER_MS;
    pthread_mutex_init(&watch->lock, NULL);
    return watch;
}

void pl_cache_watch_free(struct pl_cache_watch *watch)
{
    if (watch == NULL)
        return;
    for (struct watched *watched = watch->watched, *next; watched != NULL; watched = next) {
        next = watched->next;
        free(watched);
    }
    pl_buf_deinit(&watch->scopes);
    pthread_mutex_destroy(&watch->lock);
    free(watch);
}

uint64_t pl_cache_watch_gaps(const struct pl_cache_watch *watch)
{
    return atomic_load(&watch->gaps);
}

static uint32_t partition_count_of(const struct pl_cache_watch *watch)
{
    return atomic_load(&watch->leases->partition_count);
}

bool pl_cache_watch_is_complete(const struct pl_cache_watch *watch, uint64_t now_ns, uint32_t age_ms)
{
    return now_ns + watch->lease_ns <=
           atomic_load(&watch->leases->all.until_ns) + (uint64_t)age_ms * PL_CACHE_NS_PER_MS;
}

/* ---- tables ---- */

static void add_watched(struct pl_cache_watch *watch, struct pl_bytes name, uint32_t id)
{
    struct watched **at = &watch->watched, *watched = calloc(1, sizeof *watched + name.len + 1);

    if (watched == NULL || !pl_leases_set_serial(watch->leases, id, watch->serial + 1)) {
        free(watched);
        return;
    }
    watched->id = id;
    watched->serial = ++watch->serial;
    memcpy(watched->name, name.data, name.len);
    while (*at != NULL && strcmp((*at)->name, watched->name) != 0)
        at = &(*at)->next;
    watched->next = *at;
    *at = watched;
    watch->names_bytes += name.len;
    if (watch->events.wake != NULL)
        watch->events.wake(watch->events.state);
}

void pl_cache_watch_add(struct pl_cache_watch *watch, struct pl_bytes table_name, uint32_t id)
{
    pthread_mutex_lock(&watch->lock);
    if (pl_leases_serial_of(watch->leases, id) == 0 && watch->names_bytes < NAMES_BYTES_MAX)
        add_watched(watch, table_name, id);
    pthread_mutex_unlock(&watch->lock);
}

static void write_names(const struct pl_cache_watch *watch, struct pl_buf *line)
{
    const char *previous = NULL;

    for (const struct watched *watched = watch->watched; watched != NULL; watched = watched->next) {
        if (watched->refuted_ns != 0 || (previous != NULL && strcmp(previous, watched->name) == 0))
            continue;
        if (previous != NULL)
            pl_buf_append_byte(line, ',');
        pl_json_write_string(line, pl_str(watched->name));
        previous = watched->name;
    }
}

static bool read_integer(const cJSON *json, uint64_t max, uint64_t *out)
{
    if (!cJSON_IsNumber(json) || !(json->valuedouble >= 0 && json->valuedouble <= (double)max))
        return false;
    *out = (uint64_t)json->valuedouble;
    return true;
}

/* An alteration may rebuild a local index, whose entries bring no invalidations. So another version counts as another table. */
static bool confirm(struct watched *watched, const cJSON *table)
{
    const cJSON *ids = pl_json_get(table, "ids");
    uint64_t version, id;

    if (!cJSON_IsArray(ids) || !read_integer(pl_json_get(table, "version"), 1ULL << 53, &version))
        return false;
    if (watched->version == 0)
        watched->version = 1 + version;
    for (const cJSON *each = ids->child; each != NULL; each = each->next)
        if (read_integer(each, UINT32_MAX, &id) && id == watched->id)
            return watched->version == 1 + version;
    return false;
}

/* Those that have joined after `serial` were not asked about. */
static void check_tables(struct pl_cache_watch *watch, const cJSON *tables, uint32_t serial, uint64_t now_ns)
{
    pthread_mutex_lock(&watch->lock);
    for (struct watched *watched = watch->watched; watched != NULL; watched = watched->next) {
        if (watched->serial > serial || watched->refuted_ns != 0 ||
            confirm(watched, pl_json_get(tables, watched->name)))
            continue;
        watched->refuted_ns = now_ns;
        pl_leases_set_serial(watch->leases, watched->id, PL_LEASES_REFUTED);
        pthread_mutex_unlock(&watch->lock);
        watch->events.table_changed(watch->events.state, pl_str(watched->name));
        pthread_mutex_lock(&watch->lock);
    }
    pthread_mutex_unlock(&watch->lock);
}

static void forget_refuted(struct pl_cache_watch *watch, uint64_t now_ns)
{
    for (struct watched **at = &watch->watched, *watched; (watched = *at) != NULL;) {
        if (watched->refuted_ns == 0 ||
            now_ns < watched->refuted_ns + (uint64_t)REFUTED_MS * PL_CACHE_NS_PER_MS) {
            at = &watched->next;
            continue;
        }
        pl_leases_set_serial(watch->leases, watched->id, 0);
        watch->names_bytes -= strlen(watched->name);
        *at = watched->next;
        free(watched);
    }
}

/* ---- requests ---- */

bool pl_cache_watch_next(struct pl_cache_watch *watch, struct pl_watch_group *group, uint64_t now_ns,
                         struct pl_watch_request *request, struct pl_buf *line)
{
    bool is_urgent, is_due;

    pthread_mutex_lock(&watch->lock);
    is_urgent = group->serial != watch->serial || group->fresh_ns == 0 ||
                (watch->syncs != NULL && group->fresh_ns <= watch->sync_ns);
    is_due = (is_urgent ? group->prompt : group->poll) == 0;
    if (is_due) {
        *request = (struct pl_watch_request){ .number = ++watch->request_count,
                                              .moves = group->moves,
                                              .sent_ns = now_ns,
                                              .serial = watch->serial };
        *(is_urgent ? &group->prompt : &group->poll) = request->number;
        pl_buf_append_format(line, "WATCH {\"group\":%u,\"after\":\"%s\",\"catalog\":\"%s\",%s\"tables\":[",
                             group->id, group->position, group->serial == watch->serial ? group->catalog : "",
                             is_urgent ? "\"wait\":false," : "");
        write_names(watch, line);
        pl_buf_append_bytes(line, pl_str("]}"));
    }
    pthread_mutex_unlock(&watch->lock);
    return is_due;
}

bool pl_cache_watch_fail(struct pl_watch_group *group, const struct pl_watch_request *request)
{
    uint64_t *open = group->poll == request->number ? &group->poll : &group->prompt;

    if (*open != request->number)
        return false;
    *open = 0;
    return true;
}

void pl_cache_watch_abandon(struct pl_watch_group *group)
{
    group->poll = group->prompt = 0;
}

/* ---- leases ---- */

static void void_partition(struct pl_cache_watch *watch, uint32_t partition)
{
    atomic_fetch_add(&watch->leases->partitions[partition].generation, 1);
    atomic_fetch_add(&watch->leases->all.generation, 1);
}

static void end_leases(struct pl_cache_watch *watch)
{
    atomic_store(&watch->leases->all.until_ns, 0);
    for (uint32_t i = 0; i < partition_count_of(watch); i++)
        atomic_store(&watch->leases->partitions[i].until_ns, 0);
}

/*
 * Nothing says what was written between two grantors, so any change voids the entries. Which of the two is newer does not
 * matter: a late reply of the old one was true when it was asked for, and its lease runs from then.
 */
static void grant(struct pl_cache_watch *watch, uint32_t partition, struct grantor grantor,
                  const struct pl_watch_request *request)
{
    struct pl_cache_lease *lease = &watch->leases->partitions[partition];
    struct grantor *known = &watch->grantors[partition];
    uint64_t until_ns = request->sent_ns + watch->lease_ns;

    if (grantor.epoch != known->epoch || grantor.term != known->term || grantor.group != known->group) {
        *known = grantor;
        void_partition(watch, partition);
    } else if (until_ns < atomic_load(&lease->until_ns)) {
        until_ns = atomic_load(&lease->until_ns);
    }
    atomic_store_explicit(&lease->serial, request->serial, memory_order_release);
    atomic_store_explicit(&lease->until_ns, until_ns, memory_order_release);
}

static void update_lease_of_scans(struct pl_cache_watch *watch)
{
    uint64_t until_ns = UINT64_MAX;
    uint32_t serial = UINT32_MAX, count = partition_count_of(watch);

    for (uint32_t i = 0; i < count; i++) {
        uint64_t its_until_ns = atomic_load(&watch->leases->partitions[i].until_ns);
        uint32_t its_serial = atomic_load(&watch->leases->partitions[i].serial);

        until_ns = its_until_ns < until_ns ? its_until_ns : until_ns;
        serial = its_serial < serial ? its_serial : serial;
    }
    atomic_store(&watch->leases->all.serial, serial);
    atomic_store(&watch->leases->all.until_ns, until_ns);
}

/* A run is [first partition, last partition, epoch]. */
static bool read_run(const cJSON *run, const struct reply *reply, uint64_t out[3])
{
    return cJSON_IsArray(run) &&
           read_integer(cJSON_GetArrayItem(run, 0), reply->partition_count - 1, &out[0]) &&
           read_integer(cJSON_GetArrayItem(run, 1), reply->partition_count - 1, &out[1]) &&
           read_integer(cJSON_GetArrayItem(run, 2), UINT32_MAX, &out[2]);
}

static void grant_leads(struct pl_cache_watch *watch, uint16_t group, const struct pl_watch_request *request,
                        const struct reply *reply)
{
    struct grantor grantor = { .term = reply->term, .group = group };
    uint64_t run[3];

    for (const cJSON *each = reply->leads->child; each != NULL && read_run(each, reply, run);
         each = each->next) {
        grantor.epoch = run[2];
        for (uint32_t partition = (uint32_t)run[0]; partition <= run[1]; partition++)
            grant(watch, partition, grantor, request);
    }
    update_lease_of_scans(watch);
}

/* ---- replies ---- */

/* They are written into later requests as they are. */
static bool read_hex(const cJSON *json, size_t len_max, const char **out)
{
    *out = cJSON_GetStringValue(json);
    return *out != NULL && strlen(*out) <= len_max && (*out)[strspn(*out, "0123456789abcdef")] == '\0';
}

static bool read_reply(struct pl_cache_watch *watch, const cJSON *json, struct reply *out)
{
    const char *scopes = cJSON_GetStringValue(pl_json_get(json, "invalidations"));

    *out = (struct reply){ .leads = pl_json_get(json, "leads"),
                           .tables = pl_json_get(json, "tables"),
                           .has_more = !cJSON_IsFalse(pl_json_get(json, "more")),
                           .has_gap = !cJSON_IsFalse(pl_json_get(json, "gap")) };
    pl_buf_clear(&watch->scopes);
    return read_hex(pl_json_get(json, "database"), DATABASE_ID_MAX, &out->database) &&
           read_hex(pl_json_get(json, "position"), PL_WATCH_POSITION_MAX, &out->position) &&
           read_hex(pl_json_get(json, "catalog"), PL_WATCH_CATALOG_MAX, &out->catalog) &&
           read_integer(pl_json_get(json, "term"), 1ULL << 53, &out->term) &&
           read_integer(pl_json_get(json, "partitions"), PL_LEASES_PARTITIONS_MAX, &out->partition_count) &&
           __builtin_popcountll(out->partition_count) == 1 && cJSON_IsArray(out->leads) && scopes != NULL &&
           pl_base64_read(pl_str(scopes), &watch->scopes) && watch->scopes.len % sizeof(struct pl_scope) == 0;
}

/* Another database has other tables under the same ids. Requests that are under way may still reach the old one. */
static void note_database(struct pl_cache_watch *watch, const struct pl_watch_request *request,
                          const struct reply *reply, uint64_t now_ns)
{
    bool is_first = watch->database[0] == '\0';

    if (strcmp(reply->database, watch->database) == 0 && reply->partition_count == partition_count_of(watch))
        return;
    end_leases(watch);
    /* A key may now fall into a partition with a lower generation. None is above that of scans. */
    atomic_fetch_add(&watch->cache->everything.number, 1 + atomic_load(&watch->leases->all.generation));
    memset(watch->grantors, 0, sizeof watch->grantors);
    atomic_store(&watch->leases->partition_count, (uint32_t)reply->partition_count);
    snprintf(watch->database, sizeof watch->database, "%s", reply->database);
    if (!is_first)
        check_tables(watch, NULL, request->serial, now_ns);
}

static void invalidate(struct pl_cache_watch *watch, const struct pl_watch_group *group,
                       const struct reply *reply)
{
    for (size_t at = 0; at < watch->scopes.len; at += sizeof(struct pl_scope)) {
        struct pl_scope scope;

        memcpy(&scope, watch->scopes.data + at, sizeof scope);
        pl_cache_invalidate(watch->cache, scope);
    }
    if (!reply->has_gap)
        return;
    if (group->position[0] != '\0')
        atomic_fetch_add(&watch->gaps, 1);
    for (uint32_t i = 0; i < reply->partition_count; i++)
        if (watch->grantors[i].group == group->id)
            void_partition(watch, i);
}

static void advance(struct pl_watch_group *group, const struct pl_watch_request *request,
                    const struct reply *reply)
{
    if (request->serial != group->serial)
        group->poll = 0; /* it would not wake for the new table */
    group->serial = request->serial;
    group->moves += strcmp(group->position, reply->position) != 0;
    snprintf(group->position, sizeof group->position, "%s", reply->position);
    snprintf(group->catalog, sizeof group->catalog, "%s", reply->catalog);
    if (!reply->has_more && request->sent_ns > group->fresh_ns)
        group->fresh_ns = request->sent_ns;
}

int pl_cache_watch_reply(struct pl_cache_watch *watch, struct pl_watch_group *group,
                         const struct pl_watch_request *request, struct pl_bytes json, uint64_t now_ns)
{
    struct reply reply;
    cJSON *parsed;

    pl_cache_watch_fail(group, request);
    if (request->moves != group->moves || request->serial < group->serial)
        return 0;
    parsed = cJSON_ParseWithLength(json.data, json.len);
    if (!read_reply(watch, parsed, &reply)) {
        cJSON_Delete(parsed);
        return PL_ESYNTAX;
    }
    note_database(watch, request, &reply, now_ns);
    invalidate(watch, group, &reply);
    if (reply.tables != NULL || request->serial != group->serial)
        check_tables(watch, reply.tables, request->serial, now_ns);
    advance(group, request, &reply);
    if (!reply.has_more && request->sent_ns > watch->floor_ns)
        grant_leads(watch, group->id, request, &reply);
    cJSON_Delete(parsed);
    return 0;
}

/* ---- the wait after a procedure ---- */

void pl_cache_watch_sync(struct pl_cache_watch *watch, struct pl_cache_waiter *waiter)
{
    pthread_mutex_lock(&watch->lock);
    if (watch->events.wake == NULL) {
        pl_cache_answer(waiter, NULL); /* there is no lease */
    } else {
        waiter->next = watch->syncs;
        watch->syncs = waiter;
        if (waiter->since_ns > watch->sync_ns)
            watch->sync_ns = waiter->since_ns;
        watch->events.wake(watch->events.state);
    }
    pthread_mutex_unlock(&watch->lock);
}

/* When the oldest request was sent whose lease still runs. */
static uint64_t oldest_lease_ns(const struct pl_cache_watch *watch, uint64_t now_ns)
{
    uint64_t oldest_ns = UINT64_MAX;

    for (uint32_t i = 0; i < partition_count_of(watch); i++) {
        uint64_t until_ns = atomic_load(&watch->leases->partitions[i].until_ns);

        if (now_ns < until_ns && until_ns - watch->lease_ns < oldest_ns)
            oldest_ns = until_ns - watch->lease_ns;
    }
    return oldest_ns;
}

/* A partition without a lease is not waited for, so a reply that is on its way must not give it an older one. */
static void answer_syncs(struct pl_cache_watch *watch, uint64_t before_ns)
{
    for (struct pl_cache_waiter **at = &watch->syncs, *waiter; (waiter = *at) != NULL;) {
        if (waiter->since_ns >= before_ns) {
            at = &waiter->next;
            continue;
        }
        if (waiter->since_ns > watch->floor_ns)
            watch->floor_ns = waiter->since_ns;
        *at = waiter->next;
        pl_cache_answer(waiter, NULL);
    }
}

void pl_cache_watch_tick(struct pl_cache_watch *watch, uint64_t now_ns)
{
    pthread_mutex_lock(&watch->lock);
    if (watch->syncs != NULL)
        answer_syncs(watch, oldest_lease_ns(watch, now_ns));
    forget_refuted(watch, now_ns);
    pthread_mutex_unlock(&watch->lock);
}

/* ---- start and stop ---- */

struct pl_cache_watch *pl_cache_watch_start(struct pl_cache *cache,
                                            const struct pl_cache_watch_events *events)
{
    struct pl_cache_watch *watch = cache->watch;

    pthread_mutex_lock(&watch->lock);
    watch->events = *events;
    pthread_mutex_unlock(&watch->lock);
    return watch;
}

void pl_cache_watch_stop(struct pl_cache_watch *watch)
{
    end_leases(watch);
    pthread_mutex_lock(&watch->lock);
    watch->events = (struct pl_cache_watch_events){ 0 };
    answer_syncs(watch, UINT64_MAX);
    pthread_mutex_unlock(&watch->lock);
}

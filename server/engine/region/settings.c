/* SPDX-License-Identifier: MIT */
#include "engine/region/settings.h"

#include "engine/catalog/schema.h"
#include "engine/region/notes.h"
#include "model/json/tree.h"

#include <xxhash.h>

enum extent { OF_MODULE, TO_CREATE, SHARED, SHARED_BY_OLDER_RELEASES };

static void delete_indexes(cJSON *json, enum extent extent)
{
    cJSON *indexes = pl_json_get(json, "indexes");

    for (cJSON *index = indexes != NULL ? indexes->child : NULL, *next; index != NULL; index = next) {
        next = index->next;
        if (cJSON_IsObject(pl_json_get(index, "project")) ||
            (extent == SHARED_BY_OLDER_RELEASES && pl_json_get(index, "partition_key") == NULL))
            cJSON_Delete(cJSON_DetachItemViaPointer(indexes, index));
    }
    if (cJSON_GetArraySize(indexes) == 0)
        cJSON_DeleteItemFromObjectCaseSensitive(json, "indexes");
}

/* NULL: no memory. */
static cJSON *part_of(const struct pl_table *table, enum extent extent)
{
    cJSON *json = pl_table_to_json(table);

    pl_table_delete_fields(json, PL_TABLE_FIELD_OF_ONE_REGION);
    if (extent == OF_MODULE) {
        cJSON_DeleteItemFromObjectCaseSensitive(json, "dynamodb");
        return json;
    }
    pl_table_delete_fields(json, PL_TABLE_FIELD_LUA_CODE);
    cJSON_DeleteItemFromObjectCaseSensitive(pl_json_get(json, "dynamodb"), "tags");
    cJSON_DeleteItemFromObjectCaseSensitive(pl_json_get(json, "dynamodb"), "stream_ms");
    cJSON_DeleteItemFromObjectCaseSensitive(pl_json_get(json, "dynamodb"), "stream_tags");
    delete_indexes(json, extent);
    if (extent != TO_CREATE)
        pl_table_delete_fields(json, PL_TABLE_FIELD_FIXED);
    return json;
}

/* Free the result with cJSON_free(). NULL: no memory. */
static char *print(cJSON *json)
{
    char *text = json != NULL ? cJSON_PrintUnformatted(json) : NULL;

    cJSON_Delete(json);
    return text;
}

/* 0: no memory. */
static uint64_t hash_of(const struct pl_table *table, enum extent extent)
{
    char *text = print(part_of(table, extent));
    uint64_t hash = text != NULL ? XXH3_64bits(text, strlen(text)) | 1 : 0;

    cJSON_free(text);
    return hash;
}

static void put_part(struct pl_buf *out, const char *name, const struct pl_table *table, enum extent extent)
{
    char *text = print(part_of(table, extent));

    if (text == NULL)
        out->failed = true;
    else
        pl_message_put_text(out, name, pl_str(text));
    cJSON_free(text);
}

void pl_region_put_definition(struct pl_buf *out, const struct pl_table *table)
{
    put_part(out, "definition", table, TO_CREATE);
}

uint64_t pl_region_module_hash(const struct pl_table *table)
{
    return hash_of(table, OF_MODULE);
}

/* ---- stamps ------------------------------------------------------------------------------------------- */

/*
 *     stamps   floor ▸ for each setting: group u8 ▸ length u32 ▸ name ▸ 0 u8 ▸ timestamp ▸ hash u64        (little-endian)
 *     timestamp, floor   time u64 ▸ incarnation u64
 */
enum { STAMPS_MAX = 1024 };

/* The objects of a definition whose members are settings. */
enum group { TABLE, INDEXES, DYNAMODB, REPLICAS, GROUPS };

static const struct {
    enum group parent;
    const char *name;
} groups[GROUPS] = { [INDEXES] = { TABLE, "indexes" },
                     [DYNAMODB] = { TABLE, "dynamodb" },
                     [REPLICAS] = { DYNAMODB, "replicas" } };

struct stamp {
    enum group group;
    const char *name;
    struct pl_timestamp at;
    uint64_t hash;                                  /* 0: the setting was removed */
    enum { UNCHANGED, ON_TRIAL, TAKEN, HELD } fate; /* of another region's value, during a merge */
};

/* One region's settings. The names of the stamps are in the flow's arena, or in a message or table that it has. */
struct settings {
    struct pl_flow *flow;
    cJSON *json;
    struct pl_timestamp floor; /* a setting without a stamp has been absent since then */
    struct stamp *stamps;
    uint32_t count, capacity;
    bool lacks_memory;
};

static cJSON *group_of(cJSON *json, enum group group)
{
    cJSON *object =
        group == TABLE ? json : pl_json_get(group_of(json, groups[group].parent), groups[group].name);

    return cJSON_IsObject(object) ? object : NULL;
}

static bool is_group(enum group parent, const cJSON *value)
{
    for (enum group group = INDEXES; group < GROUPS; group++)
        if (groups[group].parent == parent && strcmp(groups[group].name, value->string) == 0)
            return true;
    return false;
}

/* NULL: it is absent. */
static cJSON *value_of(const struct settings *s, const struct stamp *stamp)
{
    cJSON *value = pl_json_get(group_of(s->json, stamp->group), stamp->name);

    return value != NULL && !is_group(stamp->group, value) ? value : NULL;
}

static uint64_t hash_value(struct settings *s, const struct stamp *stamp)
{
    const cJSON *value = value_of(s, stamp);
    char *text = value != NULL ? cJSON_PrintUnformatted(value) : NULL;
    uint64_t hash = text != NULL ? XXH3_64bits(text, strlen(text)) | 1 : 0;

    s->lacks_memory |= value != NULL && text == NULL;
    cJSON_free(text);
    return hash;
}

static struct stamp *find_stamp(const struct settings *s, const struct stamp *like)
{
    for (uint32_t i = 0; i < s->count; i++)
        if (s->stamps[i].group == like->group && strcmp(s->stamps[i].name, like->name) == 0)
            return &s->stamps[i];
    return NULL;
}

static void add_stamp(struct settings *s, struct stamp stamp)
{
    if (s->count == s->capacity) {
        struct stamp *more = pl_arena_zalloc(&s->flow->arena, 2 * (size_t)s->count + 16, sizeof *more);

        s->lacks_memory |= more == NULL;
        if (more == NULL)
            return;
        if (s->count > 0)
            memcpy(more, s->stamps, s->count * sizeof *more);
        s->stamps = more;
        s->capacity = 2 * s->count + 16;
    }
    s->stamps[s->count++] = stamp;
}

/* Give each setting that has no stamp one with `at`, and without a hash. */
static void add_missing_stamps(struct settings *s, struct pl_timestamp at)
{
    for (enum group group = TABLE; group < GROUPS; group++) {
        const cJSON *object = group_of(s->json, group), *value;

        cJSON_ArrayForEach(value, object)
        {
            struct stamp stamp = { group, value->string, at };

            if (is_group(group, value) || find_stamp(s, &stamp) != NULL)
                continue;
            stamp.name = pl_arena_copy(&s->flow->arena, pl_bytes(stamp.name, strlen(stamp.name) + 1)).data;
            s->lacks_memory |= stamp.name == NULL;
            if (stamp.name != NULL)
                add_stamp(s, stamp);
        }
    }
}

static void update_hashes(struct settings *s)
{
    for (uint32_t i = 0; i < s->count; i++)
        s->stamps[i].hash = hash_value(s, &s->stamps[i]);
}

static struct pl_timestamp take_timestamp(struct pl_fields *in)
{
    struct pl_timestamp at = { pl_fields_take(in, 8, PL_TIME_US_MAX / 2) };

    at.incarnation = pl_fields_take_u64(in);
    return at;
}

/* Without stamps, all settings count as changed at `at`. False: the stamps are malformed. */
static bool read_stamps(struct settings *s, struct pl_bytes stamps, struct pl_timestamp at)
{
    struct pl_fields in = { .rest = stamps };

    s->lacks_memory |= s->json == NULL;
    s->floor = stamps.len > 0 ? take_timestamp(&in) : at;
    if (stamps.len == 0) {
        add_missing_stamps(s, at.time_us > 0 ? at : (struct pl_timestamp){ 1 });
        update_hashes(s);
    }
    while (pl_fields_remain(&in) && s->count < 4 * STAMPS_MAX) {
        struct stamp stamp = { (enum group)pl_fields_take(&in, 1, GROUPS - 1) };

        stamp.name = pl_fields_take_sized(&in).data; /* the zero after it ends it */
        (void)pl_fields_take(&in, 1, 0);
        stamp.at = take_timestamp(&in);
        stamp.hash = pl_fields_take_u64(&in);
        if (!in.failed)
            add_stamp(s, stamp);
    }
    return !in.failed && in.rest.len == 0;
}

/* The caller deletes `json` of the result. */
static struct settings own_settings(struct pl_flow *flow, const struct pl_global *global)
{
    struct settings s = { flow, part_of(flow->table, SHARED) };

    (void)read_stamps(&s, pl_region_notes_of(global).stamps, global->settings_at);
    return s;
}

bool pl_region_settings_had_ttl(struct pl_flow *flow)
{
    struct settings s = own_settings(flow, flow->table->global);

    cJSON_Delete(s.json);
    return flow->table->ttl_attribute.len > 0 || s.lacks_memory ||
           find_stamp(&s, &(struct stamp){ TABLE, "ttl" }) != NULL;
}

static void put_timestamp(struct pl_buf *out, struct pl_timestamp at)
{
    pl_fields_put(out, at.time_us, 8);
    pl_fields_put(out, at.incarnation, 8);
}

/* Only a region that was away for a thousand changes can bring back a setting whose removal is forgotten. */
static void forget_oldest_removals(struct settings *s)
{
    while (s->count > STAMPS_MAX) {
        struct stamp *oldest = NULL;

        for (struct stamp *stamp = s->stamps; stamp < s->stamps + s->count; stamp++)
            if (stamp->hash == 0 && (oldest == NULL || pl_timestamp_compare(stamp->at, oldest->at) < 0))
                oldest = stamp;
        if (oldest == NULL)
            return;
        *oldest = s->stamps[--s->count];
    }
}

/* `table` is the one that the stamps describe. */
static int write_stamps(struct settings *s, const struct pl_table *table, struct pl_global *global)
{
    struct pl_region_notes notes = pl_region_notes_of(global);
    struct pl_buf out = { 0 };
    int rc;

    forget_oldest_removals(s);
    put_timestamp(&out, s->floor);
    for (const struct stamp *stamp = s->stamps; stamp != NULL && stamp < s->stamps + s->count; stamp++) {
        pl_fields_put(&out, stamp->group, 1);
        pl_fields_put_sized(&out, pl_str(stamp->name));
        pl_buf_append_byte(&out, 0);
        put_timestamp(&out, stamp->at);
        pl_fields_put(&out, stamp->hash, 8);
    }
    notes.hash = hash_of(table, SHARED_BY_OLDER_RELEASES);
    notes.stamps = pl_buf_view(&out);
    rc = s->lacks_memory || out.failed || notes.hash == 0 ? PL_ENOMEM
                                                          : pl_region_notes_set(s->flow, global, notes);
    pl_buf_deinit(&out);
    return rc;
}

/* ---- changes that were made here ---------------------------------------------------------------------- */

/* A table that has just joined has no hash, and its settings are older than all others. */
static bool was_changed_under_older_release(const struct pl_flow *flow, const struct pl_global *global)
{
    struct pl_region_notes notes = pl_region_notes_of(global);

    return notes.stamps.len == 0 && notes.hash != 0 &&
           notes.hash != hash_of(flow->table, SHARED_BY_OLDER_RELEASES);
}

/* `settings_at` is the latest of all stamps, so a change beats every other that this region knows. */
static struct pl_timestamp next_timestamp(const struct pl_global *global, uint64_t time_us)
{
    uint64_t last_us = global->settings_at.time_us > 0 ? global->settings_at.time_us : 1;

    return (struct pl_timestamp){ time_us > last_us ? time_us : last_us + 1, global->own };
}

int pl_region_settings_stamp(struct pl_flow *flow, struct pl_global *global)
{
    const struct pl_table *table = flow->table;
    struct pl_timestamp at =
        next_timestamp(global, table->changed_ms > 0 ? (uint64_t)table->changed_ms * 1000 : 0);
    bool is_founding = global->own == global->founder && global->settings_at.time_us == 0;
    struct settings s;
    int rc;

    if (is_founding || was_changed_under_older_release(flow, global))
        global->settings_at = at;
    s = own_settings(flow, global);
    add_missing_stamps(&s, at);
    for (uint32_t i = 0; i < s.count; i++) {
        uint64_t hash = hash_value(&s, &s.stamps[i]);

        if (hash != s.stamps[i].hash)
            global->settings_at = s.stamps[i].at = at;
        s.stamps[i].hash = hash;
    }
    rc = write_stamps(&s, table, global);
    cJSON_Delete(s.json);
    return rc;
}

/* False while a change waits for its stamp. */
static bool is_stamped(struct pl_flow *flow)
{
    struct pl_global global = *flow->table->global;

    return pl_region_settings_stamp(flow, &global) == 0 &&
           pl_timestamp_compare(global.settings_at, flow->table->global->settings_at) == 0;
}

void pl_region_settings_offer(struct pl_flow *flow, const struct pl_region_view *view)
{
    const struct pl_table *table = flow->table;

    if (table == NULL || !pl_region_is_related(table->global, view) || view->has_module ||
        pl_timestamp_compare(table->global->settings_at, view->global.settings_at) == 0 || !is_stamped(flow))
        return;
    put_part(&flow->out, "settings", table, SHARED);
    pl_message_put_binary(&flow->out, "stamps", pl_region_notes_of(table->global).stamps);
}

/* ---- changes of another region ------------------------------------------------------------------------ */

/* Turn `to` into a patch (RFC 7396) of `from`, by adding null for all that it lacks. False: no memory. */
static bool add_removals(cJSON *to, const cJSON *from)
{
    const cJSON *old;

    cJSON_ArrayForEach(old, from)
    {
        cJSON *new = pl_json_get(to, old->string);

        if (new == NULL ? cJSON_AddNullToObject(to, old->string) == NULL
                        : cJSON_IsObject(new) && cJSON_IsObject(old) && !add_removals(new, old))
            return false;
    }
    return true;
}

/* NULL: no memory. */
static cJSON *make_group(cJSON *json, enum group group)
{
    cJSON *object = group_of(json, group);

    return object != NULL || group == TABLE
               ? object
               : cJSON_AddObjectToObject(make_group(json, groups[group].parent), groups[group].name);
}

/* Groups stay, because "dynamodb" has members that are not shared. */
static void set_value(struct settings *s, const struct stamp *stamp, const cJSON *value)
{
    cJSON *copy = value != NULL ? cJSON_Duplicate(value, true) : NULL;

    cJSON_Delete(cJSON_DetachItemViaPointer(group_of(s->json, stamp->group), value_of(s, stamp)));
    if (value != NULL && !cJSON_AddItemToObject(make_group(s->json, stamp->group), stamp->name, copy)) {
        cJSON_Delete(copy);
        s->lacks_memory = true;
    }
}

/* When `s` last changed the setting that `other` has a stamp for. An older release may never have heard of a local index. */
static struct pl_timestamp time_in(const struct settings *s, const struct settings *other,
                                   const struct stamp *stamp)
{
    const struct stamp *own = find_stamp(s, stamp);
    const cJSON *value = value_of(other, stamp);

    if (own != NULL)
        return own->at;
    return stamp->group == INDEXES && value != NULL && pl_json_get(value, "partition_key") == NULL
               ? (struct pl_timestamp){ 0 }
               : s->floor;
}

static bool has_later_change(const struct settings *s, const struct settings *other)
{
    for (uint32_t i = 0; i < s->count; i++)
        if (pl_timestamp_compare(s->stamps[i].at, time_in(other, s, &s->stamps[i])) > 0)
            return true;
    return pl_timestamp_compare(s->floor, other->floor) > 0;
}

static void add_their_stamps(struct settings *s, const struct settings *theirs)
{
    for (uint32_t i = 0; i < theirs->count; i++) {
        const struct stamp *stamp = &theirs->stamps[i];

        if (find_stamp(s, stamp) == NULL)
            add_stamp(s, (struct stamp){ stamp->group, stamp->name, time_in(s, theirs, stamp) });
    }
}

static bool is_same_value(const cJSON *a, const cJSON *b)
{
    return a == b || cJSON_Compare(a, b, true);
}

/* The flow's table with the settings of `s`, whose JSON this takes. The caller frees `*text` with cJSON_free(). */
static int patch_table(struct settings *s, char **text, struct pl_table **patched, struct pl_reason *why)
{
    cJSON *from = part_of(s->flow->table, SHARED);
    bool is_made = from != NULL && s->json != NULL && !s->lacks_memory && add_removals(s->json, from);
    int rc;

    *text = print(s->json);
    rc = is_made && *text != NULL ? pl_schema_patch(s->flow->table, pl_str(*text), patched, why) : PL_ENOMEM;
    s->json = rc == 0 ? part_of(*patched, SHARED) : NULL;
    cJSON_Delete(from);
    return rc == 0 && s->json == NULL ? PL_ENOMEM : rc;
}

/*
 * Take the settings that are on trial, if the table is valid with them and with those taken so far. Otherwise hold them back. A
 * note in "dynamodb" about an index that is held back would be dropped, so with `keeps_notes` it is held back too.
 */
static bool end_trial(struct settings *s, const struct settings *theirs, bool keeps_notes,
                      struct pl_reason *why)
{
    struct settings trial = { s->flow, cJSON_Duplicate(s->json, true) };
    struct pl_table *patched = NULL;
    char *text;
    int rc;

    for (uint32_t i = 0; i < s->count; i++)
        if (s->stamps[i].fate == TAKEN || s->stamps[i].fate == ON_TRIAL)
            set_value(&trial, &s->stamps[i], value_of(theirs, &s->stamps[i]));
    rc = patch_table(&trial, &text, &patched, why);
    s->lacks_memory |= rc == PL_ENOMEM;
    for (uint32_t i = 0; i < s->count; i++) {
        struct stamp *stamp = &s->stamps[i];
        bool is_dropped = keeps_notes && stamp->group == DYNAMODB &&
                          !is_same_value(value_of(&trial, stamp), value_of(theirs, stamp));

        if (stamp->fate == ON_TRIAL)
            stamp->fate = rc == 0 && !is_dropped ? TAKEN : HELD;
    }
    cJSON_free(text);
    cJSON_Delete(trial.json);
    pl_table_unref(patched);
    return rc == 0;
}

static void try_each(struct settings *s, const struct settings *theirs, struct pl_reason *clash)
{
    clash->text[0] = '\0';
    for (uint32_t i = 0; i < s->count; i++) {
        struct pl_reason why = { "" };

        if (s->stamps[i].fate != HELD)
            continue;
        s->stamps[i].fate = ON_TRIAL;
        if (!end_trial(s, theirs, true, &why) && clash->text[0] == '\0')
            pl_reason_set(clash, 0, "%s (%s)", s->stamps[i].name, pl_reason_text(&why, PL_EINVALID));
    }
}

/* The throughputs of a table and of its indexes are switched on and off together. So are the types of a shared key. */
static void try_together(struct settings *s, const struct settings *theirs)
{
    for (uint32_t i = 0; i < s->count; i++) {
        struct stamp *stamp = &s->stamps[i];

        if (stamp->fate == HELD &&
            (stamp->group == INDEXES ? value_of(s, stamp) != NULL : stamp->group == TABLE))
            stamp->fate = ON_TRIAL;
    }
    (void)end_trial(s, theirs, false, NULL);
}

/* Decide which of the later values are taken. `clash` names the first that is not. */
static void choose(struct settings *s, const struct settings *theirs, struct pl_reason *clash)
{
    bool differs = false;

    for (uint32_t i = 0; i < s->count; i++) {
        struct stamp *stamp = &s->stamps[i];

        if (pl_timestamp_compare(time_in(theirs, s, stamp), stamp->at) <= 0 ||
            is_same_value(value_of(s, stamp), value_of(theirs, stamp)))
            continue;
        stamp->fate = ON_TRIAL;
        differs = true;
    }
    if (!differs || end_trial(s, theirs, false, NULL))
        return;
    try_each(s, theirs, clash);
    try_together(s, theirs);
    try_each(s, theirs, clash);
}

struct merger {
    bool has_new_value, has_new_stamp, holds_back;
};

/* A setting that is held back keeps its stamp, so it is tried again at each exchange. */
static struct merger merge(struct settings *s, const struct settings *theirs,
                           struct pl_region_settings_change *change)
{
    struct merger merger = { .has_new_stamp = pl_timestamp_compare(theirs->floor, s->floor) > 0 };

    for (uint32_t i = 0; i < s->count; i++) {
        struct stamp *stamp = &s->stamps[i];
        struct pl_timestamp at = time_in(theirs, s, stamp);

        merger.holds_back |= stamp->fate == HELD;
        if (stamp->fate == HELD || pl_timestamp_compare(at, stamp->at) <= 0)
            continue;
        if (stamp->fate == TAKEN) {
            change->replaces_own |= stamp->at.incarnation == s->flow->table->global->own &&
                                    pl_timestamp_compare(stamp->at, s->floor) > 0;
            set_value(s, stamp, value_of(theirs, stamp));
            merger.has_new_value = true;
        }
        stamp->at = at;
        merger.has_new_stamp = true;
    }
    if (pl_timestamp_compare(theirs->floor, s->floor) > 0)
        s->floor = theirs->floor;
    return merger;
}

/* Replaces `s->json` by that of the result. So a setting that arrives in another form counts as no change. */
static int make_patch(struct settings *s, struct pl_bytes *patch, struct pl_table **patched,
                      struct pl_reason *why)
{
    char *text;
    int rc = patch_table(s, &text, patched, why);

    if (rc == 0)
        *patch = pl_arena_copy(&s->flow->arena, pl_str(text));
    cJSON_free(text);
    return rc == 0 && patch->data == NULL ? PL_ENOMEM : rc;
}

/* A result that neither region had gets a new `settings_at`, so that the other takes it too. */
static int take(struct settings *s, const struct settings *theirs, const struct pl_region_view *view,
                struct pl_global *global, struct pl_region_settings_change *change, struct pl_reason *why)
{
    bool is_theirs_later = pl_timestamp_compare(view->global.settings_at, global->settings_at) > 0;
    bool gives = has_later_change(s, theirs), takes = has_later_change(theirs, s);
    struct merger merger = { 0 };
    struct pl_table *patched = NULL;
    int rc = 0;

    if (takes) {
        add_their_stamps(s, theirs);
        choose(s, theirs, &change->clash);
        merger = merge(s, theirs, change);
    }
    if (merger.has_new_value)
        rc = make_patch(s, &change->patch, &patched, why);
    change->is_complete = rc == 0 && patched == NULL && !merger.holds_back;
    if (merger.holds_back && !merger.has_new_stamp)
        return s->lacks_memory ? PL_ENOMEM : 0;
    if (is_theirs_later)
        global->settings_at = view->global.settings_at;
    if (merger.holds_back || (is_theirs_later ? gives : takes))
        global->settings_at = next_timestamp(global, 0);
    update_hashes(s);
    if (rc == 0)
        rc = write_stamps(s, patched != NULL ? patched : s->flow->table, global);
    pl_table_unref(patched);
    return rc;
}

static int read_theirs(const struct pl_region_view *view, struct settings *out, struct pl_reason *why)
{
    int rc = pl_table_check_text(view->settings, why);

    if (rc != 0)
        return rc;
    out->json = cJSON_ParseWithLength(view->settings.data, view->settings.len);
    if (!cJSON_IsObject(out->json))
        return PL_EINVALID;
    pl_table_delete_fields(out->json, PL_TABLE_FIELD_OF_ONE_REGION);
    pl_table_delete_fields(out->json, PL_TABLE_FIELD_FIXED);
    if (!read_stamps(out, view->stamps, view->global.settings_at))
        return PL_EINVALID;
    return out->lacks_memory ? PL_ENOMEM : 0;
}

int pl_region_settings_take(struct pl_flow *flow, const struct pl_region_view *view, struct pl_global *global,
                            struct pl_region_settings_change *change, struct pl_reason *why)
{
    struct settings own = { flow }, theirs = { flow };
    struct pl_reason cause = { "" };
    int rc;

    change->is_complete = pl_table_is_defined_by_module(flow->table) ||
                          pl_timestamp_compare(view->global.settings_at, global->settings_at) <= 0;
    if (view->settings.len == 0 || pl_table_is_defined_by_module(flow->table) || !is_stamped(flow))
        return 0;
    rc = read_theirs(view, &theirs, &cause);
    if (rc == 0) {
        own = own_settings(flow, global);
        rc = own.lacks_memory ? PL_ENOMEM : take(&own, &theirs, view, global, change, &cause);
    }
    cJSON_Delete(own.json);
    cJSON_Delete(theirs.json);
    if (rc != 0)
        return pl_reason_set(why, rc, "the settings of %.*s in %.*s cannot be used here: %s",
                             PL_SHOWN(flow->name), PL_SHOWN(pl_global_own_region(&view->global)),
                             pl_reason_text(&cause, rc));
    return 0;
}

/* SPDX-License-Identifier: MIT */
#ifndef PL_MODEL_TABLE_H
#define PL_MODEL_TABLE_H

#include "base/feature_set.h"
#include "model/allowance.h"
#include "model/declared_types.h"
#include "model/global.h"
#include "model/item.h"
#include "model/key.h"
#include "model/recovery.h"
#include "model/text/fields.h"

#include <stdatomic.h>

struct cJSON;

/**
 * What a table is: its keys, its indexes, its settings. A definition never changes once it is built. An
 * altered table is a new `struct pl_table` with the same id, and a running request keeps the old one.
 */
struct pl_key_attribute {
    struct pl_bytes name; /* owned by the table */
    enum pl_type type;    /* S, N or B */
    bool is_optional;     /* a null counts as absent: see pl_table_mark_optional() */
};

/** The key attributes of a table or an index. Tables and local indexes have 1 + (0 or 1). */
struct pl_key_schema {
    struct pl_key_attribute partition[PL_KEY_COMPONENTS_MAX];
    struct pl_key_attribute sort[PL_KEY_COMPONENTS_MAX];
    uint8_t partition_count;
    uint8_t sort_count;
};

enum pl_projection_kind {
    PL_PROJECT_ALL,
    PL_PROJECT_KEYS_ONLY,
    PL_PROJECT_NAMES,    /* key attributes and `names` */
    PL_PROJECT_FUNCTION, /* what the table's Lua function returns, and the key attributes */
};

enum pl_index_state {
    PL_INDEX_ACTIVE,
    PL_INDEX_BACKFILLING, /* written by every write, not yet readable */
};

struct pl_throughput {
    bool provisioned; /* false: on demand, the units are 0 */
    bool described;   /* no limit, unless settings make it one: see enforcement.h. Known once it is stored */
    uint64_t read_units;
    uint64_t write_units;
};

/** What the backfill of a computed index does at an item for which the function fails. The numbers are stored. */
enum pl_fill_mode {
    PL_FILL_SKIPS,      /* it lists the item, and goes on. That is for a fill that nobody has asked for */
    PL_FILL_STOPS,      /* see engine/maintenance/stopped_fills.h */
    PL_FILL_IS_STOPPED, /* it has met such an item */
};

enum pl_distance { PL_DISTANCE_COSINE, PL_DISTANCE_EUCLIDEAN, PL_DISTANCE_DOT_PRODUCT, PL_DISTANCE_COUNT };

/** "cosine", "euclidean" or "dot_product", as definitions write them. */
const char *pl_distance_name(enum pl_distance distance);

enum { PL_VECTOR_INDEXES_MAX = 5, PL_VECTOR_DIMENSIONS_MAX = 4096, PL_VECTOR_FILTERS_MAX = 18 };

/** What only a vector index has. Its `keys` are one partition key, called the tenant, or nothing. */
struct pl_vector_index {
    struct pl_bytes attribute;
    bool is_optional; /* as for a key attribute */
    uint32_t dimensions;
    enum pl_distance distance;
    struct pl_key_attribute filters[PL_VECTOR_FILTERS_MAX]; /* in the order given */
    uint8_t filter_count;
};

enum { PL_TEXT_INDEXES_MAX = 5 };

/** What only a text index has. Its `keys` and filters are those of a vector index. It stores nothing, so its id is 0. */
struct pl_text_index {
    struct pl_text_fields fields; /* sorted by name */
    struct pl_key_attribute filters[PL_VECTOR_FILTERS_MAX];
    uint8_t filter_count;
};

struct pl_index {
    struct pl_bytes name;
    uint32_t id; /* of the keyspace; never reused */
    bool global;
    bool is_unique;  /* a local one with `unique`: see engine/execute/unique.h */
    bool has_claims; /* a global one with `unique`: see engine/execute/claims.h */
    bool is_ranked;  /* see engine/records/rank.h */
    /* Only before PL_FEATURE_RELEASE_8: they have stopped its backfill or rebuild, until the table is altered or reloaded. */
    bool has_duplicates;
    enum pl_fill_mode fill_mode; /* PL_FILL_SKIPS once it is active */
    const struct pl_vector_index
        *vector; /* NULL unless it is a vector index, which is neither global nor local */
    const struct pl_text_index *text; /* NULL unless it is one of a table's `text_indexes` */
    enum pl_index_state state;
    struct pl_key_schema keys;
    enum pl_projection_kind projection;
    struct pl_bytes *names; /* for PL_PROJECT_NAMES, sorted */
    uint32_t name_count;
    struct pl_bytes
        *inputs; /* `from`, sorted: what the function sees beside the keys. None: the whole item */
    uint32_t input_count;
    struct pl_throughput throughput;  /* global only */
    struct pl_allowances *allowances; /* as a table's; NULL for a local one */

    /* A rebuild replaces the entries in place, so the index stays readable. See pl_index_may_have_build(). */
    uint32_t version;    /* the module's; 0: none, and any change of its code rebuilds the index */
    uint32_t rebuild_id; /* of the latest rebuild, drawn like a keyspace's id; 0: there was none */
    bool is_rebuilding;  /* some entries may still come from an earlier function */

    /* What this process has seen, for the warnings of engine/execute/item_mistakes.h. Copies lack this. */
    atomic_uint
        keyless_items; /* for which the function has returned no whole key; UINT_MAX: it has returned one */
};

static inline bool pl_index_is_local(const struct pl_index *index)
{
    return !index->global && index->vector == NULL && index->text == NULL;
}

/** The key attribute of that name, or the filter attribute of a vector or text index. NULL when there is none. */
const struct pl_key_attribute *pl_index_find_attribute(const struct pl_index *index, struct pl_bytes name);

/** Does the index project this attribute? `table_keys` are those of its table. A computed index may hold any. */
bool pl_index_projects(const struct pl_index *index, const struct pl_key_schema *table_keys,
                       struct pl_bytes name);

/**
 * A *refill* rebuilds a local index in place while it cannot be read, as after a change of its projection. Until then each
 * entry may be of any earlier projection, computed or not. A unique index keeps the counts of its values that way.
 */
static inline bool pl_index_is_refilling(const struct pl_index *index)
{
    return index->state == PL_INDEX_BACKFILLING && index->is_rebuilding && pl_index_is_local(index);
}

/** True for a unique index that has counted the values of all items. */
static inline bool pl_index_has_all_counts(const struct pl_index *index)
{
    return index->is_unique && (index->state == PL_INDEX_ACTIVE || pl_index_is_refilling(index));
}

static inline bool pl_index_is_stopped(const struct pl_index *index)
{
    return index->has_duplicates || index->fill_mode == PL_FILL_IS_STOPPED;
}

/** The id of the index's unfinished backfill or rebuild, even if that is stopped. 0: there is none. */
static inline uint32_t pl_index_unfinished_fill_id(const struct pl_index *index)
{
    bool was_resumed = index->fill_mode != PL_FILL_SKIPS && index->rebuild_id != 0;

    if (pl_index_is_refilling(index) || was_resumed)
        return index->rebuild_id;
    return index->state == PL_INDEX_BACKFILLING ? index->id : index->is_rebuilding ? index->rebuild_id : 0;
}

/** The id of the backfill or rebuild that the index needs next, or 0 if it needs neither. */
static inline uint32_t pl_index_fill_id(const struct pl_index *index)
{
    return pl_index_is_stopped(index) ? 0 : pl_index_unfinished_fill_id(index);
}

/** Does the index have a version or a rebuild? pl_table_encode_base() leaves those out. */
static inline bool pl_index_has_build(const struct pl_index *index)
{
    return index->version != 0 || index->rebuild_id != 0;
}

/** Only a computed index has a version. Vector indexes are rebuilt too, and local ones are refilled. */
static inline bool pl_index_may_have_build(const struct pl_index *index)
{
    return index->projection == PL_PROJECT_FUNCTION || (!index->global && index->version == 0);
}

enum pl_stream_view {
    PL_STREAM_OFF,
    PL_STREAM_KEYS_ONLY,
    PL_STREAM_NEW_IMAGE,
    PL_STREAM_OLD_IMAGE,
    PL_STREAM_NEW_AND_OLD_IMAGES,
};

/** "keys_only", "new_image", ..., as definitions write them; "off" for none. */
const char *pl_stream_view_name(enum pl_stream_view view);

/** A trigger as declared; run from the stream by other parts. */
struct pl_trigger {
    struct pl_bytes name;
    uint32_t id;        /* of its keyspace; never reused */
    int64_t created_ms; /* it must get all records from this time on */
    bool on_insert, on_modify, on_remove;
    uint32_t batch;           /* default 100, at most 10000 */
    uint32_t batch_window_ms; /* default 0, at most 300000 */
    int64_t retries;          /* -1: until the record is too old */
    int64_t max_age_s;        /* -1: as long as the stream keeps it */
    uint32_t parallel;        /* default 1, at most 10 */
    bool has_filter;
    bool deliver;         /* its function is `deliver`, a task that may use the network, instead of `run` */
    bool paused;          /* it does not run, and keeps its position in the stream */
    bool is_omitted;      /* by its module. Then it is paused (engine/catalog/schema_triggers.h) */
    bool is_unordered;    /* a record that `deliver` fails on is retried apart from the others */
    bool has_unused_flag; /* 0.7.0 may store it. Nodes of both releases must encode a table alike */

    /* For `lambda`, which is a kind of `deliver`. */
    bool is_lambda;
    bool partial;           /* the handler may name the records that have failed */
    bool waits_for_handler; /* a call that has not reached the handler is no attempt */
    uint8_t concurrency;    /* the most calls at once from one node */
    struct pl_bytes url; /* followed by a NUL. It may be a secret, so only a module's own definition has it */

    /* For global tables. */
    bool on_conflict;       /* it gets the records of writes made here that have lost to another region's */
    bool from_all;          /* it gets the writes of all regions, and not only those made here */
    struct pl_bytes region; /* it runs only there; empty: in every region */
};

/** A migration that a table has begun or finished. See engine/execute/migrate.h. */
struct pl_migration {
    struct pl_bytes name;
    uint32_t
        id; /* of the keyspace with its progress, shared by those that were loaded together; 0: finished */
    uint32_t code_hash;         /* of the function with which it runs or has finished; 0: unknown */
    int64_t begun_ms, ended_ms; /* its writes have times between these. Both are 0 if it never had to run */
    /* Only in the definition of a module. An older release refuses the field `raw` even if it is false. */
    bool is_raw;
};

struct pl_table {
    atomic_uint references;
    struct pl_arena arena; /* owns every name below */

    struct pl_bytes name;
    uint32_t id;      /* of the keyspace; never reused */
    uint64_t version; /* grows with every alteration */
    int64_t created_ms;
    int64_t changed_ms; /* of the definition in force: the same, or when it was last altered */
    struct pl_key_schema keys;
    struct pl_bytes ttl_attribute; /* empty: no expiry */
    uint32_t expiry_id;  /* of the keyspace of expiries; 0: none. Another attribute gets another id */
    bool expiry_filling; /* items from before it are still being entered there */
    enum pl_stream_view stream;
    uint32_t stream_id;        /* of the keyspace of records; 0: none. A new stream gets another id */
    int64_t stream_created_ms; /* its label */
    struct pl_throughput throughput;
    struct pl_allowances
        *allowances; /* a reference, the same for all versions; NULL: on demand. See pl_table_share() */
    uint32_t collection_id; /* of the keyspace of collections' sizes; 0: no local index, no collections */
    bool deletion_protection;
    bool holds_sessions; /* see caller.h. At most one table does */
    bool is_schedule;    /* see schedule.h. It has an `expiry_id`, but no time to live */

    struct pl_index *indexes; /* sorted by name */
    uint32_t index_count;
    struct pl_index *text_indexes; /* the same. They are apart, because no write has to maintain them */
    uint32_t text_index_count;
    struct pl_trigger *triggers;
    uint32_t trigger_count;
    struct pl_bytes *dropped_triggers; /* only in a module's definition: the names that it gives as "drop" */
    uint32_t dropped_trigger_count;
    struct pl_bytes *conditions; /* names of the conditions a client may name */
    uint32_t condition_count;
    bool has_before_write;
    bool is_attached; /* `module` only adds functions: see engine/catalog/schema_attach.h */
    struct pl_declared_types attributes;
    struct pl_bytes module;   /* file name of the Lua module that defines it; empty: made by CREATE */
    struct pl_bytes dynamodb; /* JSON, as it was given: see pl_table_from_json(); empty: none */

    uint64_t code_hash;       /* of its module, in a table of the catalog; a copy and the wire form lack it */
    struct pl_bytes *regions; /* in which the definition wants the table, in the order given */
    uint32_t region_count;
    struct pl_global *global; /* NULL: a local table */
    uint32_t versions_id; /* of the keyspaces of versions, and of the count of tombstones; 0: a local table */
    bool versions_filling; /* items from before it was global are still being listed */

    uint32_t recovery_days;     /* 0: no point-in-time recovery */
    bool switches_recovery_off; /* the JSON has "recovery_days": false. Copies and stored tables lack this */
    struct pl_table_history history;
    struct pl_table_origin origin;
    struct pl_table_backup backup;

    struct pl_migration *migrations; /* in the order in which they run; the unfinished ones are last */
    uint32_t migration_count;
    /* What this process has seen of the unfinished ones (engine/execute/migrate.h). Copies lack this. */
    _Atomic uint64_t
        rekeyed_indexes; /* by pl_table_index_at(): those in which they have changed an item's keys */
    atomic_bool is_sampled, has_logged_stop;
    _Atomic uint64_t mistyped_names; /* attributes that were warned of (engine/execute/item_mistakes.h) */

    _Atomic uint64_t digest;     /* cached by pl_wire_tables_digest(); 0: not computed yet */
    _Atomic uint32_t properties; /* cached by pl_table_properties(); 0: not computed yet */
};

/** All indexes by their position, the text indexes last. NULL after the last one. */
static inline const struct pl_index *pl_table_index_at(const struct pl_table *table, uint32_t position)
{
    if (position < table->index_count)
        return &table->indexes[position];
    position -= table->index_count;
    return position < table->text_index_count ? &table->text_indexes[position] : NULL;
}

/** If so, only a reload can change the table. */
static inline bool pl_table_is_defined_by_module(const struct pl_table *table)
{
    return table->module.len > 0 && !table->is_attached;
}

static inline bool pl_table_has_claims(const struct pl_table *table)
{
    for (uint32_t i = 0; i < table->index_count; i++)
        if (table->indexes[i].has_claims)
            return true;
    return false;
}

/** Only local indexes count. */
static inline bool pl_table_has_unique_index(const struct pl_table *table)
{
    for (uint32_t i = 0; i < table->index_count; i++)
        if (table->indexes[i].is_unique)
            return true;
    return false;
}

/** The id of the table's newest migration, or 0 if all are finished. */
static inline uint32_t pl_table_migration_id(const struct pl_table *table)
{
    return table->migration_count == 0 ? 0 : table->migrations[table->migration_count - 1].id;
}

/** The features (base/feature.h) beyond the base that this definition needs. */
pl_feature_set pl_table_features(const struct pl_table *table);
/** Do those include PL_FEATURE_GLOBAL_TABLES, or PL_FEATURE_RECOVERY? */
bool pl_table_uses_regions(const struct pl_table *table);
bool pl_table_uses_recovery(const struct pl_table *table);

enum {
    PL_TABLE_NAME_MIN = 3,
    PL_TABLE_NAME_MAX = 255,
    PL_LAMBDA_CONCURRENCY_MAX = 32,
    PL_LOCAL_INDEXES_MAX = 5,
    PL_GLOBAL_INDEXES_MAX = 20,
    PL_INDEXES_MAX = PL_LOCAL_INDEXES_MAX + PL_GLOBAL_INDEXES_MAX + PL_VECTOR_INDEXES_MAX,
    PL_NON_KEY_ATTRIBUTES_MAX = 100, /* summed over all indexes */
    PL_TABLE_DYNAMODB_MAX = 65536,   /* bytes of `dynamodb` */
};

/**
 * Read a definition in the form that Lua modules, CREATE and DESCRIBE share:
 *
 *     { "table": "Messages", "partition_key": "ChatID:S", "sort_key": "MsgID:S",
 *       "ttl": "ExpiresAt", "stream": "new_and_old_images",
 *       "throughput": { "read": 5, "write": 5 },            (absent: on demand)
 *       "deletion_protection": false, "recovery_days": 35,
 *       "indexes": { "ByUser": { "partition_key": "UserID:S", "sort_key": "ChatID:S",
 *                                "project": "all" | "keys_only" | ["a","b"] | {"$function":true},
 *                                "version": 2, "throughput": {...} } },
 *       "attributes": { "Text": "S", "Likes": "N?" },
 *       "before_write": {"$function":true},
 *       "conditions": { "author": {"$function":true} },
 *       "migrations": [ { "name": "cents", "run": {"$function":true} } ],
 *       "dynamodb": {...},
 *       "triggers": { "welcome": { "on": ["insert"], "batch": 100, "run": {"$function":true} } } }
 *
 * A trigger also takes "batch_window_ms", "retries", "max_age_s", "parallel", "paused" and
 * "filter": {"$function":true}, and "deliver" instead of "run"; "on" is all three when absent. "stream": false
 * is no stream. For global tables there are "regions": ["us-east-1","eu-west-1"], and in a trigger "from": "all" or
 * "here", "region" and the event "conflict". In "Name:T" the type is what follows the last colon.
 *
 * "dynamodb" is kept and returned unchanged: it is what DynamoDB's API stores with a table (tags, table
 * class, ...). Only enforcement.h uses it. A module that does not mention it leaves it as it was.
 *
 * With "attach": true the keys may be missing, and triggers need no stream. A trigger's "lambda" is a URL in a module, and
 * true in a description. It takes "partial" and "concurrency".
 *
 * Without `functions` a migration has no "run", and its name counts as finished.
 *
 * A local or global index takes "unique": true, one with a function "from": ["a","b"], and a trigger with "deliver" "ordered": false.
 *
 * An index without partition_key is local. Several key attributes are a list: "partition_key":
 * ["Country:S","City:S"] (global indexes only, up to 4 + 4).
 *
 * A vector index is { "vector": "Embedding", "dimensions": 768, "distance": "cosine", "partition_key": "Tenant:S",
 * "filters": ["Year:N"], "project": ... }. Only the first two are required.
 *
 * A text index is { "text": { "Title": 3, "Body": 1 } | ["Title", "Body"], "language": "english", "partition_key": "Tenant:S",
 * "filters": ["Year:N"] }. Only the first is required.
 *
 * Computed keys need no special form: an index still names its key attributes and their types. When its
 * `project` is a function, a key attribute that the function returns takes the place of the item's attribute
 * of that name. A key attribute that the function does not return comes from the item. When the item lacks it
 * too, the item is not in the index.
 *
 * Functions are allowed only with `functions` (they come from a module). In the result, which has one
 * reference, ids, version and time are 0, the module is empty and states are ACTIVE. PL_EINVALID: the reason
 * begins with the field's path ("indexes.ByUser.sort_key: ...") and says what was expected. This function
 * accepts all that cJSON has parsed; pl_table_from_text() also checks that the text is strict JSON.
 */
int pl_table_from_json(const struct cJSON *definition, bool functions, struct pl_table **out,
                       struct pl_reason *why);

/**
 * The fields of that form, in the order in which an error message lists them.
 *
 * X(name, what it means between regions, when `perilune restore` of one table sets it)
 */
#define PL_TABLE_FIELDS(X)                                                                                   \
    X("table", FIXED, SET_AFTER_RESTORE)                                                                     \
    X("partition_key", FIXED, SET_BEFORE_RESTORE)                                                            \
    X("sort_key", FIXED, SET_BEFORE_RESTORE)                                                                 \
    X("ttl", SHARED, SET_AFTER_RESTORE)                                                                      \
    X("stream", SHARED, SET_AFTER_RESTORE)                                                                   \
    X("throughput", SHARED, SET_AFTER_RESTORE)                                                               \
    X("deletion_protection", OF_ONE_REGION, SET_AFTER_RESTORE)                                               \
    X("indexes", SHARED, SET_BEFORE_RESTORE)                                                                 \
    X("before_write", LUA_CODE, NOT_RESTORED)                                                                \
    X("conditions", LUA_CODE, NOT_RESTORED)                                                                  \
    X("triggers", LUA_CODE, NOT_RESTORED)                                                                    \
    X("dynamodb", SHARED, SET_AFTER_RESTORE)                                                                 \
    X("regions", OF_ONE_REGION, NOT_RESTORED) /* old items must not reach other regions by accident */       \
    X("migrations", OF_ONE_REGION, SET_BEFORE_RESTORE)                                                       \
    X("recovery_days", OF_ONE_REGION, SET_AFTER_RESTORE)                                                     \
    X("attributes", SHARED, SET_AFTER_RESTORE)                                                               \
    X("attach", LUA_CODE, NOT_RESTORED)                                                                      \
    X("schedule", LUA_CODE, NOT_RESTORED)                                                                    \
    X("sessions", LUA_CODE, NOT_RESTORED)

enum pl_table_field_trait {
    PL_TABLE_FIELD_FIXED = 1 << 0,         /* sent to a new region, and never changed */
    PL_TABLE_FIELD_SHARED = 1 << 1,        /* sent to all regions, where its last change wins */
    PL_TABLE_FIELD_OF_ONE_REGION = 1 << 2, /* neither sent nor compared */
    PL_TABLE_FIELD_LUA_CODE = 1 << 3,      /* only a module can define it; compared, but not sent */

    PL_TABLE_FIELD_SET_BEFORE_RESTORE = 1 << 4, /* by CREATE, before the items are put */
    PL_TABLE_FIELD_SET_AFTER_RESTORE = 1 << 5,  /* by ALTER, once they are there */
    PL_TABLE_FIELD_NOT_RESTORED = 1 << 6,
};

/** Does the field of that name have one of the `traits`? False if there is no such field. */
bool pl_table_field_has(const char *name, unsigned traits);

/** Delete the fields that have one of the `traits` from a definition, which may be NULL. */
void pl_table_delete_fields(struct cJSON *definition, unsigned traits);

/** 0 when `text`, a definition or a patch of one, is JSON (else PL_ESYNTAX) without zero characters (PL_EINVALID). */
int pl_table_check_text(struct pl_bytes text, struct pl_reason *why);

/** The same from JSON text, which must pass pl_table_check_text(). */
int pl_table_from_text(struct pl_bytes text, bool functions, struct pl_table **out, struct pl_reason *why);

/** The definition in the same form, for DESCRIBE. The caller deletes it. NULL: no memory. */
struct cJSON *pl_table_to_json(const struct pl_table *table);

/** All of it, ids and states too. Appends to `out`; a lack of memory shows in pl_buf_status(). */
void pl_table_encode(const struct pl_table *table, struct pl_buf *out);
/** The same without the versions and rebuilds of indexes, which older releases cannot decode. For the catalog. */
void pl_table_encode_base(const struct pl_table *table, struct pl_buf *out);
/** PL_ECORRUPT when the bytes are no table. The result has one reference. */
int pl_table_decode(struct pl_bytes bytes, struct pl_table **out);

/** Derive `is_optional` of the attributes of indexes without a function from the declared types. Reading a table does this. */
void pl_table_mark_optional(struct pl_table *table);

/** A copy to be changed before any other thread sees it (a later version of the same table). */
int pl_table_copy(const struct pl_table *table, struct pl_table **out);

struct pl_table *pl_table_ref(struct pl_table *table);
void pl_table_unref(struct pl_table *table); /* NULL is allowed */

/**
 * Call this before any other thread sees `table`. It shares the allowances of `before`, its last version
 * (NULL: it is new), and gets new ones for what is provisioned only now. PL_ENOMEM.
 */
int pl_table_share(struct pl_table *table, const struct pl_table *before);

/**
 * Provide from now on what `table` says for itself and its indexes. `all_enforced`: rates that are only
 * described are limits, too.
 */
void pl_table_provision(const struct pl_table *table, bool all_enforced, uint64_t now_ns);

/** NULL when there is none. Only the second also finds text indexes. */
const struct pl_index *pl_table_index(const struct pl_table *table, struct pl_bytes name);
const struct pl_index *pl_table_any_index(const struct pl_table *table, struct pl_bytes name);

/** A hash of a text index's name and definition, which is the same on all nodes. */
uint64_t pl_text_index_digest(const struct pl_index *index);

/** For an index with `from`: does its function get this attribute? It also gets the keys of the table and of the index. */
bool pl_index_has_input(const struct pl_table *table, const struct pl_index *index, struct pl_bytes name);

/** The key or filter attribute of that name in the table, or in an index that no function computes. NULL when there is none. */
const struct pl_key_attribute *pl_table_find_key(const struct pl_table *table, struct pl_bytes name);

/** NULL when there is none, or `table` is NULL. */
const struct pl_trigger *pl_table_trigger_by_id(const struct pl_table *table, uint32_t id);

/** Does a write need the table's module, for `before_write`, a computed index or a migration? */
bool pl_table_needs_module(const struct pl_table *table);

/** True for 3..255 of [a-zA-Z0-9_.-]. */
bool pl_table_name_is_valid(struct pl_bytes name);

/** The encoded partition key and the encoded sort key components of a schema's attributes in an item. */
enum pl_key_found {
    PL_KEY_WHOLE,   /* every attribute is there, of its type, not empty, not too long */
    PL_KEY_MISSING, /* at least one is absent: for an index, no entry */
    PL_KEY_WRONG_TYPE,
    PL_KEY_EMPTY,
    PL_KEY_TOO_LONG,
};
/**
 * Append the encoded components to `pk` and `sk`. When the answer is not PL_KEY_WHOLE, nothing was appended,
 * and `bad` (may be NULL) names the first attribute at fault. A wrong attribute is named before a missing
 * one, because only a wrong one makes an index refuse the write. A lack of memory shows in pl_buf_status().
 */
enum pl_key_found pl_key_schema_encode(const struct pl_key_schema *keys, struct pl_item item,
                                       struct pl_buf *pk, struct pl_buf *sk,
                                       const struct pl_key_attribute **bad);

/** The same into one buffer, pk ▸ sk: `pk_len` receives the length of the first. */
enum pl_key_found pl_key_schema_append(const struct pl_key_schema *keys, struct pl_item item,
                                       struct pl_buf *out, size_t *pk_len,
                                       const struct pl_key_attribute **bad);

/** Append the item's key as JSON, with a zero byte after it, for messages. `arena` is scratch memory. PL_ENOMEM. */
int pl_key_schema_write_json(const struct pl_key_schema *keys, struct pl_item item, struct pl_arena *arena,
                             struct pl_buf *out);

/** The schema's attribute of that name, the partition key's first; NULL when it has none. */
const struct pl_key_attribute *pl_key_schema_find(const struct pl_key_schema *keys, struct pl_bytes name);

/** True when `name` is one of the schema's attributes. */
bool pl_key_schema_has(const struct pl_key_schema *keys, struct pl_bytes name);

#endif

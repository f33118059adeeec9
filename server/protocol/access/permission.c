/* SPDX-License-Identifier: MIT */
#include "protocol/access/permission.h"

#include "model/operation.h"
#include "model/tables.h"
#include "protocol/access/forwarded_key.h"

#include <cjson/cJSON.h>

const char *pl_permission_word(enum pl_permission permission)
{
    switch (permission) {
    case PL_PERMISSION_READ:
        return "read";
    case PL_PERMISSION_WRITE:
        return "write";
    case PL_PERMISSION_CALL:
        return "call";
    case PL_PERMISSION_REPLICATE:
        return "replicate";
    case PL_PERMISSION_ADMIN:
        return "admin";
    case PL_PERMISSION_DESCRIBE:
        return "a permission";
    case PL_PERMISSION_UNKNOWN:
        break;
    }
    return "full access";
}

/* --- grants --- */

/* After a mismatch, only the last `*` has to take one more character. */
__attribute__((noinline)) static bool matches_from(struct pl_bytes pattern, struct pl_bytes name,
                                                   size_t start)
{
    size_t p = start, n = start, after_star = 0, taken_to = 0;

    while (n < name.len) {
        if (p < pattern.len && pattern.data[p] == '*') {
            after_star = ++p;
            taken_to = n;
        } else if (p < pattern.len && pattern.data[p] == name.data[n]) {
            p++;
            n++;
        } else if (after_star > 0) {
            p = after_star;
            n = ++taken_to;
        } else {
            return false;
        }
    }
    while (p < pattern.len && pattern.data[p] == '*')
        p++;
    return p == pattern.len;
}

static inline bool matches(const struct pl_grant *grant, struct pl_bytes name)
{
    size_t len = grant->prefix_len;

    if (len > 0 && (name.len < len || name.data[0] != grant->pattern.data[0]))
        return false;
    if (len == grant->pattern.len)
        return name.len == len && memcmp(name.data, grant->pattern.data, len) == 0;
    if (len > 0 && memcmp(name.data, grant->pattern.data, len) != 0)
        return false;
    return len + 1 == grant->pattern.len || matches_from(grant->pattern, name, len);
}

/* A procedure can use any table, so `admin` on some tables must not include the procedures with similar names. */
struct pl_grant pl_grant_make(enum pl_permission permission, struct pl_bytes pattern)
{
    const char *star = memchr(pattern.data, '*', pattern.len);
    struct pl_grant grant = { .allows = permission,
                              .pattern = pattern,
                              .prefix_len = star == NULL ? pattern.len : (size_t)(star - pattern.data) };

    if (permission != PL_PERMISSION_CALL)
        grant.allows |= PL_PERMISSION_DESCRIBE;
    if (permission == PL_PERMISSION_ADMIN)
        grant.allows |= PL_PERMISSION_READ | PL_PERMISSION_WRITE | PL_PERMISSION_REPLICATE;
    if (permission == PL_PERMISSION_ADMIN && matches(&grant, PL_EVERYTHING))
        grant.allows |= PL_PERMISSION_CALL;
    return grant;
}

/* --- the decision --- */

bool pl_key_may(const struct pl_access_key *key, enum pl_permission permission, struct pl_bytes name)
{
    for (uint32_t i = 0; i < key->grant_count; i++)
        if ((key->grants[i].allows & permission) != 0 && matches(&key->grants[i], name))
            return true;
    return !key->is_limited;
}

int pl_access_require(struct pl_access *access, enum pl_permission permission, struct pl_bytes name)
{
    bool is_allowed = pl_key_may(access->key, permission, name);

    if (!is_allowed || permission == PL_PERMISSION_ADMIN) {
        access->permission = permission;
        access->name = name;
    }
    return is_allowed ? 0 : PL_EDENIED;
}

const struct pl_access_key pl_forwarded_key = { .id = { "(forwarded)", sizeof "(forwarded)" - 1 } };

bool pl_access_is_guarded(const struct pl_tables *tables, struct pl_bytes name)
{
    const struct pl_table *table =
        tables != NULL && (tables->sessions != NULL || pl_tables_have_schedule(tables))
            ? pl_tables_find(tables, name)
            : NULL;

    return table != NULL && (table->holds_sessions || table->is_schedule);
}

int pl_access_require_put(struct pl_access *access, struct pl_bytes table)
{
    int rc;

    if (!pl_access_is_guarded(access->tables, table))
        return 0;
    rc = pl_access_require(access, PL_PERMISSION_ADMIN, PL_EVERYTHING);
    return access->lacks_admin ? PL_EDENIED : rc;
}

int pl_access_explain(const struct pl_access *access, const char *request, struct pl_reason *why)
{
    struct pl_bytes name = access->name.len > 0 ? pl_bytes_shortened(access->name, 255) : pl_str("*");

    if (strcmp(request, "REGION") == 0) /* alone, the verb reads like a place */
        request = "REGION request";
    return pl_reason_set(why, PL_EDENIED, "the access key %.*s needs %s on %.*s for this %s",
                         (int)access->key->id.len, access->key->id.data,
                         pl_permission_word(access->permission), (int)name.len, name.data, request);
}

/* --- operations --- */

/* A raw write bypasses the table's rules. Even UPDATED_NEW can show stored data, as after SET a = b. */
static int require_write(struct pl_access *access, const struct pl_asked *asked)
{
    int rc =
        pl_access_require(access, asked->actor == PL_ACTOR_CLIENT ? PL_PERMISSION_WRITE : PL_PERMISSION_ADMIN,
                          asked->table_name);

    if (rc == 0 && (asked->returns != PL_RETURN_NONE || asked->return_old_on_failure))
        rc = pl_access_require(access, PL_PERMISSION_READ, asked->table_name);
    return rc;
}

__attribute__((noinline)) static int require_children(struct pl_access *access, struct pl_operation *op)
{
    int rc = 0;

    for (uint32_t i = 0; i < op->child_count && rc == 0; i++)
        rc = pl_access_require_operation(access, &op->children[i]);
    return rc;
}

static int require_named(struct pl_access *access, struct pl_operation *op, const char *text)
{
    struct pl_bytes name = pl_arena_copy(&op->arena, pl_bytes(text, strlen(text) + 1));

    return name.data == NULL ? PL_ENOMEM : pl_access_require(access, PL_PERMISSION_ADMIN, pl_str(name.data));
}

/*
 * The member "table" names a new table, or renames a restored one. It is read with the catalog's own parser, so that both
 * see the same name.
 */
__attribute__((noinline)) static int require_definition(struct pl_access *access, struct pl_operation *op)
{
    cJSON *definition = cJSON_ParseWithLength(op->asked.definition.data, op->asked.definition.len);
    const cJSON *member;
    int rc = 0;

    if (!cJSON_IsObject(definition)) {
        cJSON_Delete(definition);
        return pl_access_require(access, PL_PERMISSION_ADMIN, PL_EVERYTHING);
    }
    cJSON_ArrayForEach(member, definition)
    {
        if (rc == 0 && strcmp(member->string, "table") == 0)
            rc = require_named(access, op, cJSON_IsString(member) ? member->valuestring : "");
    }
    cJSON_Delete(definition);
    if (rc == 0 && (op->name == PL_OP_ALTER || access->permission != PL_PERMISSION_ADMIN))
        rc = pl_access_require(access, PL_PERMISSION_ADMIN, op->asked.table_name);
    return rc;
}

/* The new table shows the source's items to whoever may read it. */
static int require_recovery(struct pl_access *access, const struct pl_asked *asked)
{
    int rc;

    if (asked->recovery->action != PL_RECOVERY_RESTORE)
        return pl_access_require(access, PL_PERMISSION_ADMIN, asked->table_name);
    rc = pl_access_require(access, PL_PERMISSION_READ, asked->table_name);
    return rc != 0 ? rc : pl_access_require(access, PL_PERMISSION_ADMIN, asked->recovery->name);
}

int pl_access_require_operation(struct pl_access *access, struct pl_operation *op)
{
    switch (op->name) {
    case PL_OP_GET:
    case PL_OP_QUERY:
    case PL_OP_SCAN:
    case PL_OP_SEARCH:
    case PL_OP_CONDITION_CHECK:
    case PL_OP_DEAD_LETTERS:
        return pl_access_require(access, PL_PERMISSION_READ, op->asked.table_name);
    case PL_OP_PUT:
    case PL_OP_UPDATE:
        return require_write(access, &op->asked) != 0 ? PL_EDENIED
                                                      : pl_access_require_put(access, op->asked.table_name);
    case PL_OP_DELETE:
        return require_write(access, &op->asked);
    case PL_OP_BATCH_GET:
    case PL_OP_BATCH_WRITE:
    case PL_OP_TRANSACT_GET:
    case PL_OP_TRANSACT_WRITE:
        return require_children(access, op);
    case PL_OP_CALL:
        if (pl_operation_is_eval(op))
            return pl_access_require(access, PL_PERMISSION_ADMIN, PL_EVERYTHING);
        return pl_access_require(access, PL_PERMISSION_CALL, op->asked.procedure);
    case PL_OP_DESCRIBE: /* a backup's id does not tell whose it is */
        return pl_access_require(access, PL_PERMISSION_DESCRIBE,
                                 pl_bytes_has_prefix(op->asked.table_name, pl_str(PL_BACKUP_PREFIX))
                                     ? PL_EVERYTHING
                                     : op->asked.table_name);
    case PL_OP_BACKUPS: /* without a name, of everything */
        return pl_access_require(access, PL_PERMISSION_DESCRIBE,
                                 op->asked.table_name.len > 0 ? op->asked.table_name : PL_EVERYTHING);
    case PL_OP_RECOVER:
        return require_recovery(access, &op->asked);
    case PL_OP_CREATE:
    case PL_OP_ALTER:
        return require_definition(access, op);
    case PL_OP_DROP:
    case PL_OP_REPLAY_DEAD_LETTERS:
    case PL_OP_PURGE_DEAD_LETTERS:
        return pl_access_require(access, PL_PERMISSION_ADMIN, op->asked.table_name);
    case PL_OP_RUN_JOB:
    case PL_OP_UPGRADE:
        return pl_access_require(access, PL_PERMISSION_ADMIN, PL_EVERYTHING);
    default:
        return pl_access_require(access, PL_PERMISSION_UNKNOWN, PL_EVERYTHING);
    }
}

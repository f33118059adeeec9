/* SPDX-License-Identifier: MIT */
#include "cli/archive/commit.h"

#include "base/clock.h"
#include "base/text.h"
#include "cli/format/s3_manifest.h"
#include "model/json/tree.h"

#include <inttypes.h>
#include <stdlib.h>

enum { PIECE_HEADER_BYTES = 8, RANGES_MAX = 256 };

/* ---- the state -------------------------------------------------------------------------------------- */

void pl_archive_commit_deinit(struct pl_archive_commit *commit)
{
    free(commit->bases);
    free(commit->groups);
    for (int kind = 0; kind < PL_RANGE_KINDS; kind++)
        free(commit->ranges[kind].each);
    *commit = (struct pl_archive_commit){ 0 };
}

/* NULL: no memory. */
static void *duplicate(const void *list, size_t count, size_t size)
{
    void *copy = calloc(count + 1, size);

    return copy == NULL || count == 0 ? copy : memcpy(copy, list, count * size);
}

int pl_archive_commit_copy(const struct pl_archive_commit *from, struct pl_archive_commit *to)
{
    struct pl_archive_commit copy = *from;
    bool has_ranges = true;

    copy.bases = duplicate(from->bases, from->base_count, sizeof *from->bases);
    copy.groups = duplicate(from->groups, from->group_count, sizeof *from->groups);
    for (int kind = 0; kind < PL_RANGE_KINDS; kind++) {
        const struct pl_archive_commit_ranges *ranges = &from->ranges[kind];

        copy.ranges[kind].each = duplicate(ranges->each, ranges->count, sizeof *ranges->each);
        has_ranges = has_ranges && copy.ranges[kind].each != NULL;
    }
    if (copy.bases == NULL || copy.groups == NULL || !has_ranges) {
        pl_archive_commit_deinit(&copy);
        return PL_ENOMEM;
    }
    pl_archive_commit_deinit(to);
    *to = copy;
    return 0;
}

void pl_archive_commit_make_id(char out[PL_COMMIT_ID_MAX])
{
    struct pl_random random = pl_random_system();

    snprintf(out, PL_COMMIT_ID_MAX, "%016" PRIx64, pl_random_next(&random));
}

void pl_archive_commit_advance(struct pl_archive_commit *commit)
{
    if (commit->number++ == 0)
        commit->first_kept = 1;
    memcpy(commit->previous_id, commit->id, sizeof commit->id);
    pl_archive_commit_make_id(commit->id);
}

struct pl_archive_commit_base *pl_archive_commit_newest_base(const struct pl_archive_commit *commit)
{
    return commit->base_count == 0 ? NULL : &commit->bases[commit->base_count - 1];
}

struct pl_archive_commit_base *pl_archive_commit_find_base(const struct pl_archive_commit *commit,
                                                           uint64_t id)
{
    for (size_t i = 0; i < commit->base_count; i++)
        if (commit->bases[i].id == id)
            return &commit->bases[i];
    return NULL;
}

struct pl_archive_commit_group *pl_archive_commit_find_group(const struct pl_archive_commit *commit,
                                                             uint64_t id)
{
    for (size_t i = 0; i < commit->group_count; i++)
        if (commit->groups[i].id == id)
            return &commit->groups[i];
    return NULL;
}

int pl_archive_commit_add_base(struct pl_archive_commit *commit, const struct pl_archive_commit_base *base)
{
    struct pl_archive_commit_base *bases = reallocarray(commit->bases, commit->base_count + 1, sizeof *bases);

    if (bases == NULL)
        return PL_ENOMEM;
    commit->bases = bases;
    bases[commit->base_count++] = *base;
    return 0;
}

int pl_archive_commit_add_group(struct pl_archive_commit *commit, const struct pl_archive_commit_group *group)
{
    struct pl_archive_commit_group *groups =
        reallocarray(commit->groups, commit->group_count + 1, sizeof *groups);

    if (groups == NULL)
        return PL_ENOMEM;
    commit->groups = groups;
    groups[commit->group_count++] = *group;
    return 0;
}

/* When the list is full, the last range grows. That refuses more times than needed, but never fewer. */
int pl_archive_commit_add_range(struct pl_archive_commit *commit, enum pl_archive_range_kind kind,
                                struct pl_archive_commit_range range)
{
    struct pl_archive_commit_ranges *list = &commit->ranges[kind];
    struct pl_archive_commit_range *ranges;

    for (size_t i = 0; i < list->count; i++) {
        struct pl_archive_commit_range *old = &list->each[i];

        if ((range.from_ms > old->until_ms + 1 || range.until_ms + 1 < old->from_ms) && i + 1 < RANGES_MAX)
            continue;
        old->from_ms = range.from_ms < old->from_ms ? range.from_ms : old->from_ms;
        old->until_ms = range.until_ms > old->until_ms ? range.until_ms : old->until_ms;
        return 0;
    }
    ranges = reallocarray(list->each, list->count + 1, sizeof *ranges);
    if (ranges == NULL)
        return PL_ENOMEM;
    list->each = ranges;
    ranges[list->count++] = range;
    return 0;
}

const struct pl_archive_commit_range *pl_archive_commit_find_range(const struct pl_archive_commit *commit,
                                                                   enum pl_archive_range_kind kind,
                                                                   uint64_t at_ms)
{
    const struct pl_archive_commit_ranges *list = &commit->ranges[kind];

    for (size_t i = 0; i < list->count; i++)
        if (at_ms >= list->each[i].from_ms && at_ms <= list->each[i].until_ms)
            return &list->each[i];
    return NULL;
}

/* ---- JSON ------------------------------------------------------------------------------------------- */

/* A member of a struct, which has the same name in JSON. A row without a name ends a table. */
struct field {
    const char *name;
    size_t offset;
    size_t text_max; /* 0: it is a uint64_t */
    bool is_optional;
};

/* clang-format off */
#define NUMBER(type, name) { #name, offsetof(struct type, name), 0, false }
#define TEXT(type, name)   { #name, offsetof(struct type, name), sizeof((struct type *)NULL)->name, false }
#define OPTIONAL(type, name) { #name, offsetof(struct type, name), 0, true }

static const struct field commit_fields[] = {
    NUMBER(pl_archive_commit, number), NUMBER(pl_archive_commit, first_kept), TEXT(pl_archive_commit, id), TEXT(pl_archive_commit, previous_id),
    TEXT(pl_archive_commit, archiver), TEXT(pl_archive_commit, database), NUMBER(pl_archive_commit, has_gap), NUMBER(pl_archive_commit, log_bytes),
    NUMBER(pl_archive_commit, written_ms), NUMBER(pl_archive_commit, last_base_id), TEXT(pl_archive_commit, after),
    OPTIONAL(pl_archive_commit, settled_ms), { 0 }
};
static const struct field origin_fields[] = {
    NUMBER(pl_archive_commit_origin, lineage), NUMBER(pl_archive_commit_origin, storage), NUMBER(pl_archive_commit_origin, interval_ms),
    TEXT(pl_archive_commit_origin, host), { 0 }
};
static const struct field base_fields[] = {
    NUMBER(pl_archive_commit_base, id), NUMBER(pl_archive_commit_base, first_commit), NUMBER(pl_archive_commit_base, usable_commit),
    NUMBER(pl_archive_commit_base, bytes), NUMBER(pl_archive_commit_base, began_ms), NUMBER(pl_archive_commit_base, from_ms),
    NUMBER(pl_archive_commit_base, until_ms), OPTIONAL(pl_archive_commit_base, verified_ms), OPTIONAL(pl_archive_commit_base, damaged_commit), { 0 }
};
static const struct field group_fields[] = {
    NUMBER(pl_archive_commit_group, id), TEXT(pl_archive_commit_group, cursor), NUMBER(pl_archive_commit_group, through_ms),
    NUMBER(pl_archive_commit_group, lacks_pages), OPTIONAL(pl_archive_commit_group, needed_ms), OPTIONAL(pl_archive_commit_group, behind_ms), { 0 }
};
static const struct field range_fields[] = {
    NUMBER(pl_archive_commit_range, from_ms), NUMBER(pl_archive_commit_range, until_ms), { 0 }
};
static const char *const range_names[] = { [PL_RANGE_UNSURE] = "unsure", [PL_RANGE_SET_BACK] = "set_back", [PL_RANGE_GAP] = "gaps" };
/* clang-format on */

static void write_fields(cJSON *json, const struct field *fields, const void *from)
{
    for (const struct field *field = fields; field->name != NULL; field++) {
        const void *member = (const char *)from + field->offset;

        if (field->text_max > 0)
            pl_json_add_text(json, field->name, member);
        else if (!field->is_optional || *(const uint64_t *)member != 0)
            pl_json_add_number(json, field->name, (double)*(const uint64_t *)member);
    }
}

static void write_list(cJSON *array, const struct field *fields, const void *list, size_t count, size_t size)
{
    for (size_t i = 0; i < count; i++)
        write_fields(pl_json_add_object(array, NULL), fields, (const char *)list + i * size);
}

int pl_archive_commit_encode(const struct pl_archive_commit *commit, struct pl_buf *out)
{
    cJSON *json = cJSON_CreateObject();

    write_fields(json, commit_fields, commit);
    write_fields(pl_json_add_object(json, "origin"), origin_fields, &commit->origin);
    write_fields(pl_json_add_object(json, "unfinished"), base_fields, &commit->unfinished);
    write_list(pl_json_add_array(json, "bases"), base_fields, commit->bases, commit->base_count,
               sizeof *commit->bases);
    write_list(pl_json_add_array(json, "groups"), group_fields, commit->groups, commit->group_count,
               sizeof *commit->groups);
    for (int kind = 0; kind < PL_RANGE_KINDS; kind++)
        write_list(pl_json_add_array(json, range_names[kind]), range_fields, commit->ranges[kind].each,
                   commit->ranges[kind].count, sizeof(struct pl_archive_commit_range));
    pl_json_print_and_delete(json, out);
    pl_buf_append_byte(out, '\n');
    return pl_buf_status(out);
}

static bool read_fields(const cJSON *json, const struct field *fields, void *to)
{
    for (const struct field *field = fields; field->name != NULL; field++) {
        const char *text = pl_json_get_text(json, field->name, NULL);
        void *member = (char *)to + field->offset;

        if (field->is_optional && pl_json_get(json, field->name) == NULL)
            continue;
        if (field->text_max == 0 ? !pl_manifest_count(json, field->name, member)
                                 : text == NULL || strlen(text) >= field->text_max)
            return false;
        if (field->text_max > 0)
            pl_text_fill(member, field->text_max, text);
    }
    return true;
}

/* The caller frees the result. A failure is stored in `rc`. */
static void *read_list(const cJSON *array, const struct field *fields, size_t size, size_t *count, int *rc)
{
    char *list = calloc((size_t)cJSON_GetArraySize(array) + 1, size);

    if (list == NULL || !cJSON_IsArray(array))
        *rc = list == NULL ? PL_ENOMEM : PL_ECORRUPT;
    for (const cJSON *json = cJSON_GetArrayItem(array, 0); *rc == 0 && json != NULL; json = json->next)
        if (!read_fields(json, fields, list + (*count)++ * size))
            *rc = PL_ECORRUPT;
    return list;
}

static bool has_only_pieces(struct pl_bytes pieces)
{
    struct pl_archive_commit_piece piece;

    while (pl_archive_commit_take_piece(&pieces, &piece))
        continue;
    return pieces.len == 0;
}

int pl_archive_commit_decode(struct pl_bytes content, struct pl_archive_commit *out, struct pl_bytes *pieces)
{
    const char *end = content.len == 0 ? NULL : memchr(content.data, '\n', content.len);
    struct pl_archive_commit commit = { 0 };
    cJSON *json;
    int rc = 0;

    if (end == NULL)
        return PL_ECORRUPT;
    *pieces = pl_bytes(end + 1, content.len - (size_t)(end + 1 - content.data));
    json = cJSON_ParseWithLength(content.data, (size_t)(end - content.data));
    if (!read_fields(json, commit_fields, &commit) ||
        !read_fields(pl_json_get(json, "unfinished"), base_fields, &commit.unfinished) ||
        (pl_json_get(json, "origin") != NULL &&
         !read_fields(pl_json_get(json, "origin"), origin_fields, &commit.origin)) ||
        !has_only_pieces(*pieces))
        rc = PL_ECORRUPT;
    commit.bases =
        read_list(pl_json_get(json, "bases"), base_fields, sizeof *commit.bases, &commit.base_count, &rc);
    commit.groups =
        read_list(pl_json_get(json, "groups"), group_fields, sizeof *commit.groups, &commit.group_count, &rc);
    for (int kind = 0; kind < PL_RANGE_KINDS; kind++)
        if (kind == PL_RANGE_UNSURE || pl_json_get(json, range_names[kind]) != NULL)
            commit.ranges[kind].each =
                read_list(pl_json_get(json, range_names[kind]), range_fields,
                          sizeof(struct pl_archive_commit_range), &commit.ranges[kind].count, &rc);
    cJSON_Delete(json);
    pl_archive_commit_deinit(rc == 0 ? out : &commit);
    if (rc == 0)
        *out = commit;
    return rc;
}

/* ---- pieces ----------------------------------------------------------------------------------------- */

void pl_archive_commit_append_piece(struct pl_buf *pieces, struct pl_archive_commit_piece piece)
{
    char header[PIECE_HEADER_BYTES];

    pl_put_le32(header, piece.base);
    pl_put_le32(header + 4, (uint32_t)piece.data.len);
    pl_buf_append(pieces, header, sizeof header);
    pl_buf_append_bytes(pieces, piece.data);
}

bool pl_archive_commit_take_piece(struct pl_bytes *pieces, struct pl_archive_commit_piece *out)
{
    size_t len;

    if (pieces->len < PIECE_HEADER_BYTES)
        return false;
    len = pl_get_le32(pieces->data + 4);
    if (len > pieces->len - PIECE_HEADER_BYTES)
        return false;
    *out = (struct pl_archive_commit_piece){ pl_get_le32(pieces->data),
                                             pl_bytes(pieces->data + PIECE_HEADER_BYTES, len) };
    *pieces = pl_bytes(out->data.data + len, pieces->len - PIECE_HEADER_BYTES - len);
    return true;
}

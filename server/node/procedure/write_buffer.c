/* SPDX-License-Identifier: MIT */
#include "node/procedure/write_buffer.h"

#include "engine/records/place.h"
#include "model/expr/simple_update.h"
#include "model/expr/sum.h"

#include <stdlib.h>

enum { FIRST_CAPACITY = 128 };

/* Call this before the writes from `position` on move or leave. */
static void unlink_from(struct pl_write_buffer *buffer, uint32_t position)
{
    for (int scope = 0; scope < PL_WRITE_SCOPE_COUNT; scope++)
        if (buffer->chains[scope].count > position)
            pl_write_chains_truncate(&buffer->chains[scope], position);
}

static void free_memory(struct pl_write_buffer *buffer)
{
    for (int scope = 0; scope < PL_WRITE_SCOPE_COUNT; scope++)
        pl_write_chains_deinit(&buffer->chains[scope]);
    free(buffer->writes);
    free(buffer->notes);
    free(buffer->found);
    *buffer = (struct pl_write_buffer){ 0 };
}

void pl_write_buffer_clear(struct pl_write_buffer *buffer)
{
    for (uint32_t i = 0; i < buffer->count; i++)
        pl_operation_deinit(&buffer->writes[i]);
    buffer->count = buffer->added_count = buffer->distinct_count = 0;
    buffer->size_bytes = 0;
    if (buffer->capacity > FIRST_CAPACITY)
        free_memory(buffer); /* each worker would otherwise keep megabytes */
    else
        unlink_from(buffer, 0);
}

void pl_write_buffer_deinit(struct pl_write_buffer *buffer)
{
    pl_write_buffer_clear(buffer);
    free_memory(buffer);
}

static int grow(struct pl_write_buffer *buffer)
{
    uint32_t capacity = buffer->capacity == 0 ? FIRST_CAPACITY : 2 * buffer->capacity;
    struct pl_operation *writes = realloc(buffer->writes, capacity * sizeof *writes);
    struct pl_write_note *notes = realloc(buffer->notes, capacity * sizeof *notes);
    struct pl_operation **found = realloc(buffer->found, capacity * sizeof(struct pl_operation *));

    buffer->writes = writes != NULL ? writes : buffer->writes;
    buffer->notes = notes != NULL ? notes : buffer->notes;
    buffer->found = found != NULL ? found : buffer->found;
    if (writes == NULL || notes == NULL || found == NULL)
        return PL_ENOMEM;
    for (int scope = 0; scope < PL_WRITE_SCOPE_COUNT; scope++)
        if (pl_write_chains_reserve(&buffer->chains[scope], capacity) != 0)
            return PL_ENOMEM;
    buffer->capacity = capacity;
    return 0;
}

/* ---- adding ----------------------------------------------------------------------------------------- */

static uint64_t size_of(const struct pl_operation *write, const struct pl_item *image)
{
    uint64_t sum = write->asked.item.bytes.len + write->asked.update_text.len;

    for (uint32_t i = 0; i < write->asked.params.value_count; i++)
        sum += write->asked.params.values[i].value.whole.len;
    if (write->plan.update != NULL && write->asked.update_text.data == NULL)
        sum += pl_simple_update_value_bytes(write->plan.update);
    return image != NULL ? image->bytes.len : sum;
}

bool pl_write_buffer_has_room(const struct pl_write_buffer *buffer, const struct pl_operation *write,
                              const struct pl_item *image)
{
    return buffer->count == 0 || (buffer->count < PL_TRANSACTION_WRITES_MAX &&
                                  buffer->size_bytes + size_of(write, image) <= PL_TRANSACTION_BYTES_MAX);
}

static bool copy_bytes(struct pl_arena *arena, struct pl_bytes from, struct pl_bytes *to)
{
    *to = from.len > 0 ? pl_arena_copy(arena, from) : pl_str("");
    return to->data != NULL;
}

static struct pl_bytes keep(char **at, struct pl_bytes bytes)
{
    struct pl_bytes copy = pl_bytes(*at, bytes.len);

    if (bytes.data != NULL)
        *at = mempcpy(*at, bytes.data, bytes.len);
    return copy;
}

static bool copy_parts(struct pl_operation *to, struct pl_arena *arena, const struct pl_operation *from,
                       struct pl_bytes item)
{
    const struct pl_plan *plan = &from->plan;
    char *at = pl_arena_alloc(arena, item.len + plan->pk.len + plan->tail.len + plan->place.key.len +
                                         plan->place.full.len);

    if (at == NULL)
        return false;
    to->asked.item.bytes = keep(&at, item);
    to->plan.pk = keep(&at, plan->pk);
    to->plan.tail = keep(&at, plan->tail);
    to->plan.place.key = keep(&at, plan->place.key);
    to->plan.place.full = keep(&at, plan->place.full);
    return true;
}

/* Copying is cheaper than moving, after which the next request would have to allocate all its memory again. */
static int copy_write(struct pl_operation *to, struct pl_arena *arena, const struct pl_operation *from,
                      const struct pl_item *image)
{
    const struct pl_item *item = image != NULL ? image : &from->asked.item;
    bool deletes = from->name == PL_OP_DELETE || item->bytes.data == NULL;

    pl_operation_init(to, deletes ? PL_OP_DELETE : PL_OP_PUT);
    if (!copy_parts(to, arena, from, item->bytes))
        return PL_ENOMEM;
    to->asked.item.size_bytes = item->size_bytes;
    to->asked.actor = from->asked.actor;
    to->asked.cascade_depth = from->asked.cascade_depth;
    to->plan.table = pl_table_ref(from->plan.table);
    to->plan.partition = from->plan.partition;
    to->plan.is_final = image != NULL;
    return 0;
}

static int copy_update(struct pl_operation *to, struct pl_arena *arena, const struct pl_operation *from)
{
    struct pl_update *update = pl_simple_update_copy(arena, from->plan.update);

    if (update == NULL || copy_write(to, arena, from, NULL) != 0)
        return PL_ENOMEM;
    to->name = PL_OP_UPDATE;
    to->asked.params.literals = from->asked.params.literals;
    to->plan.update = update;
    return 0;
}

/* The expression's tree is in the operation's own arena, so that moves too. */
static void move_update(struct pl_operation *to, struct pl_operation *from)
{
    *to = *from;
    to->asked.params.arena =
        NULL; /* the only pointer into the operation itself, and needed only for parsing */
    pl_operation_init(from, from->name);
}

/* Later updates are combined, which frees a moved one but not a copy. */
static bool is_worth_copying(const struct pl_write_buffer *buffer, const struct pl_operation *write)
{
    return buffer->added_count <= PL_TRANSACTION_WRITES_MAX && write->plan.update != NULL &&
           pl_update_is_simple(write->plan.update);
}

static bool is_update(const struct pl_operation *write)
{
    return write->plan.update != NULL && pl_update_creates(write->plan.update);
}

int pl_write_buffer_add(struct pl_write_buffer *buffer, struct pl_arena *arena, struct pl_operation *write,
                        const struct pl_item *image, struct pl_call_site site)
{
    uint64_t size_bytes = size_of(write, image);
    int rc = 0;

    if ((buffer->count == buffer->capacity && grow(buffer) != 0) || !copy_bytes(arena, site.file, &site.file))
        return PL_ENOMEM;
    buffer->notes[buffer->count] =
        (struct pl_write_note){ .number = buffer->added_count++, .is_update = is_update(write) };
    if (write->name != PL_OP_UPDATE || image != NULL)
        rc = copy_write(&buffer->writes[buffer->count], arena, write, image);
    else if (is_worth_copying(buffer, write))
        rc = copy_update(&buffer->writes[buffer->count], arena, write);
    else
        move_update(&buffer->writes[buffer->count], write);
    if (rc != 0)
        return rc;
    buffer->writes[buffer->count++].asked.site = site;
    buffer->size_bytes += size_bytes;
    return 0;
}

/* ---- searching -------------------------------------------------------------------------------------- */

static uint64_t hash_of_place(const struct pl_place *place)
{
    return pl_key_hash(place->key) + (place->full.len > 0 ? pl_key_hash(place->full) : 0);
}

static uint64_t hash_of(const struct pl_operation *write, enum pl_write_scope scope)
{
    if (scope == PL_WRITES_OF_ITEM)
        return hash_of_place(&write->plan.place);
    return scope == PL_WRITES_OF_TABLE ? pl_key_hash(write->plan.table->name)
                                       : pl_key_hash(write->plan.pk) + write->plan.table->id;
}

/* The chains of at least the first `count` writes. */
static const struct pl_write_chains *link_up_to(struct pl_write_buffer *buffer, enum pl_write_scope scope,
                                                uint32_t count)
{
    struct pl_write_chains *chains = &buffer->chains[scope];

    while (chains->count < count)
        pl_write_chains_push(chains, hash_of(&buffer->writes[chains->count], scope));
    return chains;
}

/* From position `at` backwards, the first write of the item at `place`, or -1. Different items may have the same hash. */
static int32_t seek_item(const struct pl_write_buffer *buffer, const struct pl_place *place, int32_t at)
{
    while (at >= 0 && !pl_place_equal(&buffer->writes[at].plan.place, place))
        at = buffer->chains[PL_WRITES_OF_ITEM].links[at].earlier;
    return at;
}

/* The write of the same item before the one at `position`, or -1. */
static int32_t find_earlier(struct pl_write_buffer *buffer, uint32_t position)
{
    return seek_item(buffer, &buffer->writes[position].plan.place,
                     link_up_to(buffer, PL_WRITES_OF_ITEM, position + 1)->links[position].earlier);
}

static int32_t find_last(struct pl_write_buffer *buffer, const struct pl_place *place)
{
    if (buffer->count == 0)
        return -1;
    return seek_item(
        buffer, place,
        pl_write_chains_find(link_up_to(buffer, PL_WRITES_OF_ITEM, buffer->count), hash_of_place(place)));
}

bool pl_write_buffer_has_item(struct pl_write_buffer *buffer, const struct pl_place *place)
{
    return find_last(buffer, place) >= 0;
}

uint32_t pl_write_buffer_find(struct pl_write_buffer *buffer, const struct pl_place *place, uint32_t first)
{
    uint32_t end = first;

    for (int32_t at = find_last(buffer, place); at >= 0;
         at = buffer->writes[at].plan.is_final ? -1 : find_earlier(buffer, (uint32_t)at))
        buffer->found[end++] = &buffer->writes[at];
    for (uint32_t low = first, high = end; low + 1 < high; low++) {
        struct pl_operation *newer = buffer->found[low];

        buffer->found[low] = buffer->found[--high];
        buffer->found[high] = newer;
    }
    return end;
}

bool pl_write_buffer_has_table(struct pl_write_buffer *buffer, struct pl_bytes name, uint32_t added_count)
{
    const struct pl_write_chains *chains = link_up_to(buffer, PL_WRITES_OF_TABLE, buffer->count);
    int32_t at = buffer->count == 0 ? -1 : pl_write_chains_find(chains, pl_key_hash(name));

    while (at >= 0 && (buffer->notes[at].number >= added_count ||
                       !pl_bytes_equal(buffer->writes[at].plan.table->name, name)))
        at = chains->links[at].earlier;
    return at >= 0;
}

static bool is_written_again(struct pl_write_buffer *buffer, int32_t position, uint32_t added_count)
{
    const struct pl_write_link *links = link_up_to(buffer, PL_WRITES_OF_ITEM, buffer->count)->links;

    for (int32_t at = links[position].later; at >= 0 && buffer->notes[at].number < added_count;
         at = links[at].later)
        if (pl_place_equal(&buffer->writes[at].plan.place, &buffer->writes[position].plan.place))
            return true;
    return false;
}

void pl_write_buffer_find_collection(struct pl_write_buffer *buffer, const struct pl_table *table,
                                     struct pl_bytes pk, uint32_t added_count, struct pl_buf *out)
{
    const struct pl_write_chains *chains = link_up_to(buffer, PL_WRITES_OF_PARTITION_KEY, buffer->count);

    for (int32_t at = pl_write_chains_find(chains, pl_key_hash(pk) + table->id); at >= 0;
         at = chains->links[at].earlier)
        if (buffer->notes[at].number < added_count && !is_written_again(buffer, at, added_count))
            pl_buf_append(out, &at, sizeof at);
}

void pl_write_buffer_find_table(struct pl_write_buffer *buffer, const struct pl_table *table,
                                struct pl_buf *out)
{
    const struct pl_write_chains *chains = link_up_to(buffer, PL_WRITES_OF_TABLE, buffer->count);

    for (int32_t at = buffer->count == 0 ? -1 : pl_write_chains_find(chains, pl_key_hash(table->name));
         at >= 0; at = chains->links[at].earlier)
        if (buffer->writes[at].plan.table->id == table->id &&
            !is_written_again(buffer, at, buffer->added_count))
            pl_buf_append(out, &at, sizeof at);
}

/* ---- index entries ---------------------------------------------------------------------------------- */

struct pl_known_entry {
    uint32_t index_id;
    struct pl_bytes tail;
    struct pl_known_entry *next;
};

int pl_write_buffer_note_entry(struct pl_write_buffer *buffer, struct pl_arena *arena, uint32_t position,
                               uint32_t index_id, struct pl_bytes tail)
{
    struct pl_write_note *note = &buffer->notes[position];
    struct pl_known_entry *entry;

    /* Loops may see different images of such a write. */
    if (note->past != NULL || pl_write_buffer_find_entry(buffer, position, index_id) != NULL)
        return 0;
    entry = pl_arena_alloc(arena, sizeof *entry);
    if (entry == NULL || !copy_bytes(arena, tail, &tail))
        return PL_ENOMEM;
    *entry = (struct pl_known_entry){ index_id, tail, note->entries };
    note->entries = entry;
    return 0;
}

const struct pl_bytes *pl_write_buffer_find_entry(const struct pl_write_buffer *buffer, uint32_t position,
                                                  uint32_t index_id)
{
    const struct pl_known_entry *entry = buffer->notes[position].entries;

    while (entry != NULL && entry->index_id != index_id)
        entry = entry->next;
    return entry != NULL ? &entry->tail : NULL;
}

/* ---- repeated updates ------------------------------------------------------------------------------- */

bool pl_write_buffer_find_repeat(struct pl_write_buffer *buffer, struct pl_write_repeat *out)
{
    for (; buffer->distinct_count < buffer->count; buffer->distinct_count++) {
        uint32_t later = buffer->distinct_count;
        int32_t earlier = buffer->notes[later].is_update ? find_earlier(buffer, later) : -1;

        if (earlier >= 0) {
            *out = (struct pl_write_repeat){ (uint32_t)earlier, later };
            return true;
        }
    }
    return false;
}

bool pl_write_buffer_can_combine(struct pl_write_buffer *buffer, const struct pl_operation *write,
                                 const struct pl_item *image)
{
    struct pl_write_repeat unused;

    return buffer->size_bytes + size_of(write, image) <= PL_TRANSACTION_BYTES_MAX &&
           (pl_write_buffer_find_repeat(buffer, &unused) ||
            (is_update(write) && pl_write_buffer_has_item(buffer, &write->plan.place)));
}

/* A before_write must see each step, because it may refuse a value in between. */
static bool is_plain_addition(const struct pl_operation *write)
{
    return !write->plan.is_final && !write->plan.table->has_before_write &&
           pl_update_only_adds(write->plan.update);
}

struct pl_past_image {
    struct pl_item image;
    uint32_t replaced_by; /* the number of that write */
    struct pl_past_image *older;
};

struct pl_item pl_write_buffer_image(const struct pl_write_buffer *buffer, uint32_t position,
                                     uint32_t added_count)
{
    const struct pl_operation *write = &buffer->writes[position];
    const struct pl_past_image *past = buffer->notes[position].past;
    struct pl_item image = write->name == PL_OP_PUT ? write->asked.item : (struct pl_item){ 0 };

    for (; past != NULL && past->replaced_by >= added_count; past = past->older)
        image = past->image;
    return image;
}

static int keep_image(struct pl_write_buffer *buffer, struct pl_arena *arena, struct pl_write_repeat repeat)
{
    struct pl_write_note *note = &buffer->notes[repeat.earlier];
    struct pl_item image = pl_write_buffer_image(buffer, repeat.earlier, buffer->added_count);
    struct pl_past_image *past = pl_arena_alloc(arena, sizeof *past);

    if (past == NULL || !copy_bytes(arena, image.bytes, &image.bytes))
        return PL_ENOMEM;
    *past = (struct pl_past_image){ image, buffer->notes[repeat.later].number, note->past };
    note->past = past;
    buffer->size_bytes += image.bytes.len;
    return 0;
}

int pl_write_buffer_combine(struct pl_write_buffer *buffer, struct pl_arena *arena,
                            struct pl_write_repeat repeat)
{
    struct pl_operation *earlier = &buffer->writes[repeat.earlier], *later = &buffer->writes[repeat.later];
    size_t after_count = buffer->count - repeat.later - 1;

    if (later->plan.is_final) {
        if (buffer->notes[repeat.earlier].is_watched && keep_image(buffer, arena, repeat) != 0)
            return PL_ENOMEM;
        buffer->notes[repeat.earlier].is_watched = buffer->notes[repeat.later].is_watched;
        buffer->notes[repeat.earlier].entries = NULL;
        pl_operation_deinit(earlier);
        *earlier = *later;
    } else if (is_plain_addition(earlier) && is_plain_addition(later) &&
               pl_update_add_amounts(earlier->plan.update, later->plan.update, &earlier->arena)) {
        pl_operation_deinit(later);
    } else {
        return 0;
    }
    unlink_from(buffer, repeat.later);
    memmove(later, later + 1, after_count * sizeof *later);
    memmove(buffer->notes + repeat.later, buffer->notes + repeat.later + 1,
            after_count * sizeof *buffer->notes);
    buffer->count--;
    return 1;
}

/* Each write moves to the end of those that stay, where combining it moves no others. */
void pl_write_buffer_fold(struct pl_write_buffer *buffer, bool (*can_fold)(const struct pl_operation *write))
{
    uint32_t count = buffer->count;

    unlink_from(buffer, 0);
    buffer->count = buffer->distinct_count = 0;
    for (uint32_t i = 0; i < count; i++) {
        uint32_t later = buffer->count++;
        int32_t earlier;

        if (later != i) {
            buffer->writes[later] = buffer->writes[i];
            buffer->notes[later] = buffer->notes[i];
        }
        earlier = can_fold(&buffer->writes[later]) ? find_earlier(buffer, later) : -1;
        if (earlier >= 0 && can_fold(&buffer->writes[earlier]))
            pl_write_buffer_combine(buffer, NULL, (struct pl_write_repeat){ (uint32_t)earlier, later });
    }
}

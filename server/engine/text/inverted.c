/* SPDX-License-Identifier: MIT */
#include "engine/text/inverted_internal.h"

#include "base/prefetch.h"
#include "engine/text/neighbors.h"
#include "model/text/stem.h"

/* The work of one call of a compaction, and of its parts, in postings. */
enum { COMPACTION_STEPS = 100000, STEPS_OF_ITEM = 30, STEPS_OF_TERM = 100 };

enum {
    GROUPING_STEP_CLASSES = 2000,
    QUICK_ITEM_BYTES_MAX = 2048, /* each of its words may be new, and some stemmers take microseconds */
    TERMS_PER_BYTE_MAX = 2,
};

/* A compaction copies the live items, and then moves the terms one by one. So most postings exist only once at any time. */
struct pl_text_compaction {
    struct pl_text_contents contents;
    uint32_t items_done, terms_done;
    uint32_t new_numbers[]; /* for each old number that is live */
};

static void init_contents(struct pl_text_contents *contents)
{
    *contents = (struct pl_text_contents){ .keys.value_size = sizeof(struct pl_text_entry) };
    pl_text_classes_init(&contents->classes);
    pl_vocabulary_init(&contents->vocabulary);
}

static void deinit_contents(struct pl_text_contents *contents, struct pl_text_memory *memory)
{
    pl_name_set_deinit(&contents->keys, memory);
    pl_text_classes_deinit(&contents->classes, memory);
    pl_text_memory_free(memory, contents->neighbors, contents->neighbors_capacity);
    pl_vocabulary_deinit(&contents->vocabulary, memory);
    pl_text_memory_free(memory, contents->live, contents->live_capacity * sizeof *contents->live);
    pl_text_memory_free(memory, contents->partitions,
                        contents->partition_capacity * sizeof *contents->partitions);
}

static size_t compaction_size(const struct pl_inverted *index)
{
    return sizeof(struct pl_text_compaction) + index->contents.keys.count * sizeof(uint32_t);
}

int pl_inverted_new(struct pl_text_budget budget, struct pl_inverted **out)
{
    struct pl_text_memory memory = { .budget = budget };
    struct pl_inverted *index = NULL;
    int rc = pl_text_memory_resize(&memory, &index, 0, sizeof *index);

    if (rc != 0)
        return rc;
    *index = (struct pl_inverted){ .memory = memory };
    init_contents(&index->contents);
    *out = index;
    return 0;
}

void pl_inverted_free(struct pl_inverted *index)
{
    struct pl_text_budget budget;
    struct pl_text_memory memory;

    if (index == NULL)
        return;
    /* The budget gets one call, and not one for each term. */
    budget = index->memory.budget;
    memory = (struct pl_text_memory){ .bytes = index->memory.bytes };
    if (budget.charge != NULL)
        budget.charge(budget.context, -(int64_t)memory.bytes);
    if (index->compaction != NULL) {
        deinit_contents(&index->compaction->contents, &memory);
        pl_text_memory_free(&memory, index->compaction, compaction_size(index));
    }
    deinit_contents(&index->contents, &memory);
    pl_text_memory_free(&memory, index, sizeof *index);
    PL_ASSERT(memory.bytes == 0);
}

uint64_t pl_inverted_bytes(const struct pl_inverted *index)
{
    return index->memory.bytes;
}

uint32_t pl_inverted_item_count(const struct pl_inverted *index)
{
    return index->contents.live_count;
}

/* ---- numbers ---------------------------------------------------------------------------------------- */

/* A load goes from one partition to the next, so the search begins at the end. NULL: no number has it. */
static struct pl_text_partition *find_partition(const struct pl_text_contents *contents, uint16_t partition)
{
    for (uint32_t i = contents->partition_count; i > 0; i--)
        if (contents->partitions[i - 1].partition == partition)
            return &contents->partitions[i - 1];
    return NULL;
}

static int add_partition(struct pl_text_contents *contents, struct pl_text_memory *memory, uint16_t partition)
{
    int rc;

    if (find_partition(contents, partition) != NULL)
        return 0;
    rc = pl_text_memory_reserve(memory, &contents->partitions, &contents->partition_capacity,
                                contents->partition_count + 1, sizeof *contents->partitions);
    if (rc == 0)
        contents->partitions[contents->partition_count++] = (struct pl_text_partition){ 0, partition };
    return rc;
}

/* The new number is dead, so that it can get its postings and its `neighbors_size` bytes before it counts. */
static int add_number(struct pl_text_contents *contents, struct pl_text_memory *memory, struct pl_bytes key,
                      struct pl_text_entry entry, size_t neighbors_size, uint32_t *out)
{
    uint32_t next = contents->keys.count;
    uint64_t neighbors_end = pl_text_neighbors_start(contents, next) + neighbors_size;
    int rc = pl_text_memory_reserve(memory, &contents->live, &contents->live_capacity, next / 64 + 1,
                                    sizeof *contents->live);

    entry.neighbors_end = (uint32_t)neighbors_end;
    if (rc == 0) /* the extra byte gives even empty neighbors an address */
        rc = pl_text_memory_reserve(memory, &contents->neighbors, &contents->neighbors_capacity,
                                    neighbors_end + 1, 1);
    if (rc == 0)
        rc = add_partition(contents, memory, entry.partition);
    if (rc == 0)
        rc = pl_name_set_add(&contents->keys, memory, key, &entry, out);
    if (rc != 0)
        return rc;
    if (next % 64 == 0)
        contents->live[next / 64] = 0;
    contents->dead_length += entry.length;
    return 0;
}

static void make_live(struct pl_text_contents *contents, uint32_t number)
{
    const struct pl_text_entry *entry = pl_text_entry_at(contents, number);

    pl_bit_set(contents->live, number);
    contents->live_count++;
    find_partition(contents, entry->partition)->live_count++;
    contents->live_length += entry->length;
    contents->dead_length -= entry->length;
    pl_text_classes_count(&contents->classes, entry->class, 1, entry->length);
}

static void make_dead(struct pl_text_contents *contents, uint32_t number)
{
    const struct pl_text_entry *entry = pl_text_entry_at(contents, number);

    pl_bit_clear(contents->live, number);
    contents->live_count--;
    find_partition(contents, entry->partition)->live_count--;
    contents->live_length -= entry->length;
    contents->dead_length += entry->length;
    pl_text_classes_count(&contents->classes, entry->class, -1, entry->length);
}

static uint32_t find_live(const struct pl_text_contents *contents, struct pl_bytes key)
{
    uint32_t number = pl_name_set_find(&contents->keys, key);

    return number != PL_NO_NAME && pl_bit_test(contents->live, number) ? number : PL_NO_NAME;
}

void pl_inverted_remove(struct pl_inverted *index, struct pl_bytes key)
{
    uint32_t number = find_live(&index->contents, key);

    PL_ASSERT(index->compaction == NULL);
    if (number != PL_NO_NAME)
        make_dead(&index->contents, number);
}

/* ---- adding an item --------------------------------------------------------------------------------- */

/* The words of an item. Their frequencies are in the terms. */
struct tally {
    struct pl_buf terms; /* the numbers of the distinct ones */
    struct pl_buf pairs; /* the hashes of neighbors */
    uint32_t length;
};

static int tally_string(struct pl_inverted *index, struct pl_bytes text, uint32_t weight, struct tally *tally)
{
    struct pl_vocabulary *vocabulary = &index->contents.vocabulary;
    struct pl_words words;
    struct pl_word word;
    uint32_t last_hash = 0;
    bool is_first = true;

    pl_words_init_with_i(&words, text, pl_language_small_i(index->language));
    while (pl_words_take(&words, &word)) {
        uint32_t number;
        int rc = pl_vocabulary_add(vocabulary, &index->memory, word.spelling, index->language, &number);
        struct pl_term *term;

        if (rc != 0)
            return rc;
        term = pl_vocabulary_term(vocabulary, number);
        if (term->frequency == 0) {
            pl_prefetch(pl_postings_walk(&term->postings).end, 1); /* where its posting will go */
            pl_buf_append(&tally->terms, &number, sizeof number);
        }
        if (tally->terms.failed)
            return PL_ENOMEM;
        term->frequency += weight;
        if (pl_word_is_repetition(&word))
            continue;
        if (!is_first)
            pl_buf_append(&tally->pairs, &(uint32_t){ pl_phrase_hash_pair(last_hash, term->hash) },
                          sizeof(uint32_t));
        last_hash = term->hash;
        is_first = false;
        tally->length += weight;
    }
    return tally->pairs.failed ? PL_ENOMEM : 0;
}

static int tally_item(struct pl_inverted *index, const struct pl_text_fields *fields, struct pl_item item,
                      struct tally *tally)
{
    int rc = 0;

    for (uint32_t i = 0; i < fields->count; i++) {
        struct pl_text_strings strings = pl_text_strings_of(item, fields->list[i].name);

        for (struct pl_bytes text; rc == 0 && pl_text_strings_take(&strings, &text);)
            rc = tally_string(index, text, fields->list[i].weight, tally);
    }
    return rc;
}

static struct pl_term *tallied_term(const struct pl_inverted *index, const struct tally *tally, size_t at)
{
    return pl_vocabulary_term(&index->contents.vocabulary, pl_get_le32(tally->terms.data + at));
}

static void extend_groupings(struct pl_inverted *index, uint32_t class_count)
{
    index->generation +=
        !pl_text_classes_extend_groupings(&index->contents.classes, &index->memory, class_count);
}

static int add_tallied(struct pl_inverted *index, const struct pl_inverted_item *item, uint64_t fields_hash,
                       const struct tally *tally)
{
    struct pl_text_entry entry = { .fields_hash = fields_hash,
                                   .length = tally->length,
                                   .partition = item->partition };
    struct pl_text_contents *contents = &index->contents;
    size_t pair_count = tally->pairs.len / sizeof(uint32_t);
    uint32_t number;
    int rc =
        pl_text_classes_add(&contents->classes, &index->memory, item->tenant, item->filters, &entry.class);

    extend_groupings(index, 1);
    if (rc == 0)
        rc = add_number(contents, &index->memory, item->key, entry, pl_neighbors_size(pair_count), &number);
    if (rc == 0)
        pl_neighbors_write((const void *)tally->pairs.data, pair_count,
                           contents->neighbors + pl_text_neighbors_start(contents, number));
    for (size_t at = 0; rc == 0 && at < tally->terms.len; at += sizeof(uint32_t)) {
        struct pl_term *term = tallied_term(index, tally, at);

        rc = pl_postings_append(&term->postings, &index->memory, number, term->frequency);
    }
    if (rc == 0)
        make_live(contents, number);
    return rc;
}

static bool is_unchanged(const struct pl_text_contents *contents, uint32_t number,
                         const struct pl_inverted_item *item, uint64_t fields_hash)
{
    const struct pl_text_entry *entry = pl_text_entry_at(contents, number);

    return entry->fields_hash == fields_hash && entry->partition == item->partition &&
           pl_bytes_equal(pl_text_class_filters(&contents->classes, entry->class), item->filters) &&
           pl_bytes_equal(pl_text_class_tenant(&contents->classes, entry->class), item->tenant);
}

int pl_inverted_put(struct pl_inverted *index, const struct pl_text_fields *fields,
                    const struct pl_inverted_item *item)
{
    uint64_t fields_hash = pl_text_fields_hash(fields, item->item);
    uint32_t old = find_live(&index->contents, item->key);
    struct tally tally = { 0 };
    int rc;

    PL_ASSERT(index->compaction == NULL);
    if (old != PL_NO_NAME && is_unchanged(&index->contents, old, item, fields_hash))
        return 0;
    if (old != PL_NO_NAME)
        make_dead(&index->contents, old);
    index->language = fields->language;
    rc = tally_item(index, fields, item->item, &tally);
    if (rc == 0 && tally.length > 0)
        rc = add_tallied(index, item, fields_hash, &tally);
    for (size_t at = 0; at < tally.terms.len; at += sizeof(uint32_t))
        tallied_term(index, &tally, at)->frequency = 0;
    pl_buf_deinit(&tally.terms);
    pl_buf_deinit(&tally.pairs);
    return rc;
}

bool pl_inverted_puts_quickly(const struct pl_inverted *index, size_t item_bytes)
{
    const struct pl_text_contents *contents = &index->contents;
    uint32_t term_count = TERMS_PER_BYTE_MAX * (uint32_t)item_bytes;

    return item_bytes <= QUICK_ITEM_BYTES_MAX && pl_name_set_adds_quickly(&contents->keys, 1) &&
           pl_name_set_adds_quickly(&contents->classes.names, 1) &&
           pl_name_set_adds_quickly(&contents->classes.tenants, 1) &&
           pl_name_set_adds_quickly(&contents->vocabulary.spellings, term_count) &&
           pl_name_set_adds_quickly(&contents->vocabulary.stems, term_count) &&
           pl_name_set_adds_quickly(&contents->vocabulary.plain_forms, term_count);
}

/* ---- groupings -------------------------------------------------------------------------------------- */

bool pl_inverted_needs_grouping(const struct pl_inverted *index, uint32_t filters)
{
    return index->compaction == NULL && pl_text_classes_need_grouping(&index->contents.classes, filters);
}

int pl_inverted_group(struct pl_inverted *index, const struct pl_index *definition, uint32_t filters)
{
    int rc = pl_text_classes_group(&index->contents.classes, &index->memory, definition, filters);

    extend_groupings(index, GROUPING_STEP_CLASSES);
    return rc;
}

/* ---- compaction ------------------------------------------------------------------------------------- */

/* Lengths count too, because one long text that keeps changing among many short ones leaves few dead numbers. */
static bool has_one_dead_for(const struct pl_text_contents *contents, uint64_t live)
{
    uint64_t dead_count = contents->keys.count - contents->live_count;

    return dead_count > 0 && (live * dead_count >= contents->live_count ||
                              live * contents->dead_length >= contents->live_length);
}

bool pl_inverted_has_garbage(const struct pl_inverted *index)
{
    return index->compaction != NULL || has_one_dead_for(&index->contents, 64);
}

/* All but the postings exists twice at its end. */
static uint64_t compaction_bytes(const struct pl_inverted *index)
{
    const struct pl_text_contents *contents = &index->contents;

    return compaction_size(index) + pl_name_set_bytes(&contents->keys) +
           pl_name_set_bytes(&contents->classes.names) + pl_name_set_bytes(&contents->classes.tenants) +
           contents->neighbors_capacity + pl_vocabulary_bytes(&contents->vocabulary);
}

bool pl_inverted_needs_compaction(const struct pl_inverted *index, uint64_t spare_bytes)
{
    if (index->compaction != NULL || has_one_dead_for(&index->contents, 2))
        return true;
    return has_one_dead_for(&index->contents, 16) && spare_bytes >= compaction_bytes(index) &&
           spare_bytes - compaction_bytes(index) < index->memory.bytes / 8;
}

static int begin_compaction(struct pl_inverted *index)
{
    int rc = pl_text_memory_resize(&index->memory, &index->compaction, 0, compaction_size(index));

    if (rc != 0)
        return rc;
    init_contents(&index->compaction->contents);
    index->compaction->items_done = index->compaction->terms_done = 0;
    index->generation++;
    return 0;
}

static int copy_item(struct pl_inverted *index, uint32_t number)
{
    const struct pl_text_contents *old = &index->contents;
    struct pl_text_contents *new = &index->compaction->contents;
    struct pl_text_entry entry = *pl_text_entry_at(old, number);
    struct pl_bytes neighbors = pl_text_neighbors_at(old, number);
    uint32_t *new_number = &index->compaction->new_numbers[number];
    int rc;

    if (!pl_bit_test(old->live, number))
        return 0;
    rc = pl_text_classes_add(&new->classes, &index->memory, pl_text_class_tenant(&old->classes, entry.class),
                             pl_text_class_filters(&old->classes, entry.class), &entry.class);
    if (rc == 0)
        rc = add_number(new, &index->memory, pl_name_set_at(&old->keys, number), entry, neighbors.len,
                        new_number);
    if (rc != 0)
        return rc;
    memcpy(new->neighbors + pl_text_neighbors_start(new, *new_number), neighbors.data, neighbors.len);
    make_live(new, *new_number);
    return 0;
}

static int move_term(struct pl_inverted *index, uint32_t number, int64_t *steps)
{
    const struct pl_vocabulary *old = &index->contents.vocabulary;
    struct pl_vocabulary *new = &index->compaction->contents.vocabulary;
    struct pl_postings *postings = &pl_vocabulary_term(old, number)->postings, kept = { 0 };
    uint32_t new_number = PL_NO_NAME;
    int rc = 0;

    *steps -= STEPS_OF_TERM + postings->unit_count;
    for (struct pl_postings_walk walk = pl_postings_walk(postings); rc == 0 && pl_postings_take(&walk);)
        if (pl_bit_test(index->contents.live, walk.number))
            rc = pl_postings_append(&kept, &index->memory, index->compaction->new_numbers[walk.number],
                                    walk.frequency);
    if (rc == 0 && kept.unit_count > 0)
        rc = pl_vocabulary_add(new, &index->memory, pl_name_set_at(&old->spellings, number), index->language,
                               &new_number);
    if (new_number != PL_NO_NAME)
        pl_vocabulary_term(new, new_number)->postings = kept;
    pl_postings_deinit(rc == 0 ? postings : &kept, &index->memory);
    return rc;
}

static void end_compaction(struct pl_inverted *index)
{
    size_t size = compaction_size(index);

    deinit_contents(&index->contents, &index->memory);
    index->contents = index->compaction->contents;
    pl_text_memory_free(&index->memory, index->compaction, size);
    index->compaction = NULL;
}

int pl_inverted_compact(struct pl_inverted *index)
{
    int rc = index->compaction == NULL ? begin_compaction(index) : 0;
    struct pl_text_compaction *compaction = index->compaction;

    for (int64_t steps = COMPACTION_STEPS; rc == 0 && steps > 0;) {
        if (compaction->items_done < index->contents.keys.count) {
            rc = copy_item(index, compaction->items_done);
            compaction->items_done += rc == 0;
            steps -= STEPS_OF_ITEM;
        } else if (compaction->terms_done < index->contents.vocabulary.spellings.count) {
            rc = move_term(index, compaction->terms_done, &steps);
            compaction->terms_done += rc == 0;
        } else {
            end_compaction(index);
            return 0;
        }
    }
    return rc != 0 ? rc : 1;
}

/* SPDX-License-Identifier: MIT */
#include "daemon/forward/key_predictor.h"

#include "model/caller.h"
#include "model/live_read.h"
#include "model/number.h"

#include <stdlib.h>
#include <xxhash.h>

enum {
    SETS = 64,
    WAYS = 4, /* patterns in a set */
    ARGUMENTS_MAX = 32,
    VALUES_MAX = 256, /* that are visited in search of arguments */
    LIST_ELEMENTS_MAX = 2,
    DEPTH_MAX = 4,
    PLACEHOLDERS_MAX = 4,
    SCORE_TRUSTED = 2,
    SCORE_MAX = 32,
};

/* A string, number or binary among a call's arguments, which may be nested. */
struct argument {
    uint64_t path; /* a hash of the names and positions that lead to it */
    struct pl_value value;
};

struct arguments {
    struct argument all[ARGUMENTS_MAX];
    uint32_t count, visited;
};

struct placeholder {
    uint64_t path;
    uint8_t offset; /* in the pattern's constant bytes */
    bool as_text;   /* a number appears as its digits, in a string */
};

struct pattern {
    uint64_t procedure; /* a hash of its name, or of an EVAL's source */
    uint64_t last_use;
    uint8_t score; /* 0: there is no pattern */
    uint8_t placeholder_count, constant_len;
    struct placeholder placeholders[PLACEHOLDERS_MAX];
    char constant[PL_KEY_PLAIN_PK_MAX];
};

struct key {
    char bytes[PL_KEY_PLAIN_PK_MAX];
    size_t len;
};

struct pl_key_predictor {
    uint64_t uses;
    struct pattern sets[SETS][WAYS];
};

struct pl_key_predictor *pl_key_predictor_new(void)
{
    return calloc(1, sizeof(struct pl_key_predictor));
}

/* ---- arguments ---------------------------------------------------------------------------------------- */

static bool has_room(const struct arguments *arguments)
{
    return arguments->count < ARGUMENTS_MAX && arguments->visited < VALUES_MAX;
}

static void collect(struct arguments *arguments, struct pl_value value, uint64_t path, uint32_t depth)
{
    struct pl_bytes rest = value.payload, name;
    struct pl_value child;

    arguments->visited++;
    if (value.type == PL_TYPE_M && depth < DEPTH_MAX) {
        while (has_room(arguments) && pl_attribute_take(&rest, &name, &child))
            collect(arguments, child, XXH3_64bits_withSeed(name.data, name.len, path), depth + 1);
    } else if (value.type == PL_TYPE_L && depth < DEPTH_MAX) {
        for (uint8_t i = 0; i < LIST_ELEMENTS_MAX && has_room(arguments) && pl_value_take(&rest, &child); i++)
            collect(arguments, child, XXH3_64bits_withSeed(&i, sizeof i, path), depth + 1);
    } else if (value.type == PL_TYPE_S || value.type == PL_TYPE_N || value.type == PL_TYPE_B) {
        arguments->all[arguments->count++] = (struct argument){ path, value };
    }
}

static void collect_arguments(const struct pl_operation *call, struct arguments *out)
{
    out->count = out->visited = 0;
    if (call->asked.caller != NULL) /* it has the path that no argument has */
        collect(out, (struct pl_value){ .type = PL_TYPE_S, .payload = call->asked.caller->id }, 0, 0);
    collect(out, (struct pl_value){ .type = PL_TYPE_M, .payload = call->asked.item.bytes }, 0, 0);
}

static const struct argument *find_argument(const struct arguments *arguments, uint64_t path)
{
    for (uint32_t i = 0; i < arguments->count; i++)
        if (arguments->all[i].path == path)
            return &arguments->all[i];
    return NULL;
}

/* ---- applying a pattern ------------------------------------------------------------------------------- */

static bool append(struct key *key, const char *bytes, size_t len)
{
    if (len > sizeof key->bytes - key->len)
        return false;
    if (len > 0)
        memcpy(key->bytes + key->len, bytes, len);
    key->len += len;
    return true;
}

/* The bytes are those of a key's component (model/key.h), but without the end of a string. That is among the constant bytes. */
static bool append_value(struct key *key, struct pl_value value, bool as_text)
{
    char digits[PL_NUMBER_TEXT_MAX];
    bool fits = true;

    if (value.type == PL_TYPE_N && as_text)
        return append(key, digits, pl_number_format_encoded(value.payload, digits));
    if (value.type == PL_TYPE_N)
        return append(key, value.payload.data, value.payload.len);
    for (size_t i = 0; i < value.payload.len && fits; i++)
        fits = value.payload.data[i] == 0 ? append(key, "\0\xff", 2) : append(key, &value.payload.data[i], 1);
    return fits;
}

/* False: an argument is missing, or the key is too long. */
static bool apply(const struct pattern *pattern, const struct arguments *arguments, struct key *out)
{
    size_t offset = 0;

    out->len = 0;
    for (uint32_t i = 0; i < pattern->placeholder_count; i++) {
        const struct placeholder *placeholder = &pattern->placeholders[i];
        const struct argument *argument = find_argument(arguments, placeholder->path);

        if (argument == NULL || !append(out, pattern->constant + offset, placeholder->offset - offset) ||
            !append_value(out, argument->value, placeholder->as_text))
            return false;
        offset = placeholder->offset;
    }
    return append(out, pattern->constant + offset, pattern->constant_len - offset);
}

/* ---- finding a pattern -------------------------------------------------------------------------------- */

/* An argument in one of the forms in which a key can contain it. */
struct candidate {
    struct placeholder placeholder;
    struct key form;
};

static uint32_t list_candidates(const struct arguments *arguments, struct candidate out[2 * ARGUMENTS_MAX])
{
    uint32_t count = 0;

    for (const struct argument *a = arguments->all; a < arguments->all + arguments->count; a++)
        for (int as_text = 0; as_text <= (a->value.type == PL_TYPE_N); as_text++) {
            out[count].placeholder = (struct placeholder){ .path = a->path, .as_text = as_text };
            out[count].form.len = 0;
            count += append_value(&out[count].form, a->value, as_text) && out[count].form.len > 0;
        }
    return count;
}

/* The longest one that `rest` begins with, or NULL. `turn` decides between equal ones, so that each is tried some time. */
static const struct candidate *match(const struct candidate *candidates, uint32_t count, struct pl_bytes rest,
                                     uint64_t turn)
{
    const struct candidate *best = NULL;

    for (uint32_t i = 0; i < count; i++) {
        const struct candidate *next = &candidates[(i + turn) % count];

        if ((best == NULL || next->form.len > best->form.len) &&
            pl_bytes_has_prefix(rest, pl_bytes(next->form.bytes, next->form.len)))
            best = next;
    }
    return best;
}

static void derive(struct pattern *pattern, const struct arguments *arguments, struct pl_bytes key)
{
    struct candidate candidates[2 * ARGUMENTS_MAX];
    uint32_t count = list_candidates(arguments, candidates);

    pattern->score = 1;
    pattern->placeholder_count = pattern->constant_len = 0;
    for (size_t at = 0; at < key.len;) {
        const struct candidate *found =
            pattern->placeholder_count == PLACEHOLDERS_MAX
                ? NULL
                : match(candidates, count, pl_bytes(key.data + at, key.len - at), pattern->last_use);

        if (found == NULL) {
            pattern->constant[pattern->constant_len++] = key.data[at++];
            continue;
        }
        pattern->placeholders[pattern->placeholder_count] = found->placeholder;
        pattern->placeholders[pattern->placeholder_count++].offset = pattern->constant_len;
        at += found->form.len;
    }
}

/* ---- the interface ------------------------------------------------------------------------------------ */

/* A live read may have another key than a plain call of the same procedure. */
static uint64_t procedure_of(const struct pl_operation *call)
{
    return pl_key_hash(pl_operation_is_eval(call) ? call->asked.lua_source : call->asked.procedure) +
           pl_call_is_live(call);
}

/* The procedure's own pattern, or else the least recently used one of its set. */
static struct pattern *find_pattern(struct pl_key_predictor *predictor, uint64_t procedure)
{
    struct pattern *set = predictor->sets[procedure % SETS], *oldest = set;

    for (struct pattern *pattern = set; pattern < set + WAYS; pattern++) {
        if (pattern->procedure == procedure)
            return pattern;
        if (pattern->last_use < oldest->last_use)
            oldest = pattern;
    }
    return oldest;
}

bool pl_key_predictor_predict(struct pl_key_predictor *predictor, const struct pl_operation *call,
                              uint64_t *out)
{
    uint64_t procedure = procedure_of(call);
    const struct pattern *pattern = find_pattern(predictor, procedure);
    struct arguments arguments;
    struct key key;

    if (pattern->procedure != procedure || pattern->score < SCORE_TRUSTED)
        return false;
    collect_arguments(call, &arguments);
    if (!apply(pattern, &arguments, &key))
        return false;
    *out = pl_key_hash(pl_bytes(key.bytes, key.len));
    return true;
}

void pl_key_predictor_learn(struct pl_key_predictor *predictor, const struct pl_operation *call,
                            struct pl_bytes key)
{
    uint64_t procedure = procedure_of(call);
    struct pattern *pattern = find_pattern(predictor, procedure);
    struct arguments arguments;
    struct key predicted;

    if (key.len > PL_KEY_PLAIN_PK_MAX)
        return;
    if (pattern->procedure != procedure)
        *pattern = (struct pattern){ .procedure = procedure };
    pattern->last_use = ++predictor->uses;
    collect_arguments(call, &arguments);
    if (pattern->score > 0 && apply(pattern, &arguments, &predicted) &&
        pl_bytes_equal(pl_bytes(predicted.bytes, predicted.len), key))
        pattern->score += pattern->score < SCORE_MAX;
    else
        pattern->score /= 2;
    if (pattern->score == 0)
        derive(pattern, &arguments, key);
}

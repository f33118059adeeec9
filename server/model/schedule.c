/* SPDX-License-Identifier: MIT */
#include "model/schedule.h"

#include "model/key.h"

#include <inttypes.h>
#include <stdio.h>

constexpr int64_t DEFAULT_RETRIES = 150;
constexpr int64_t FIRST_PAUSE_MS = 1000;
constexpr int64_t PAUSE_MS_MAX = 600'000;

/* Rounded up. A time before 1970 is 0. */
static bool read_time(struct pl_item item, int64_t *out_ms)
{
    struct pl_number number;
    struct pl_value value;
    int64_t exact;

    if (!pl_item_find(item, pl_str(PL_SCHEDULE_AT), &value) || value.type != PL_TYPE_N)
        return false;
    pl_value_number(value, &number);
    if (number.coefficient != 0)
        number.exponent += 3;
    if (!pl_number_floor_int64(&number, out_ms) || *out_ms >= PL_SCHEDULE_SECONDS_END * 1000)
        return false;
    *out_ms = *out_ms < 0 ? 0 : *out_ms + !pl_number_to_int64(&number, &exact);
    return true;
}

static int64_t read_count(struct pl_item item, const char *name, int64_t otherwise)
{
    struct pl_number number;
    struct pl_value value;
    int64_t count;

    if (!pl_item_find(item, pl_str(name), &value) || value.type != PL_TYPE_N)
        return otherwise;
    pl_value_number(value, &number);
    return pl_number_to_int64(&number, &count) && count >= 0 && count <= INT32_MAX ? count : otherwise;
}

static struct pl_bytes procedure_of(struct pl_item item)
{
    struct pl_value call;
    const char *slash = pl_item_find(item, pl_str(PL_SCHEDULE_CALL), &call)
                            ? memchr(call.payload.data, '/', call.payload.len)
                            : NULL;

    return slash == NULL ? pl_str("") : pl_bytes(call.payload.data, (size_t)(slash - call.payload.data));
}

const char *pl_schedule_read(struct pl_item item, struct pl_scheduled_call *out)
{
    struct pl_value args = { .type = PL_TYPE_M, .payload = pl_str("") };

    *out = (struct pl_scheduled_call){ .procedure = procedure_of(item),
                                       .retries = read_count(item, PL_SCHEDULE_RETRIES, DEFAULT_RETRIES),
                                       .attempts = read_count(item, PL_SCHEDULE_ATTEMPTS, 0) };
    if (!read_time(item, &out->at_ms))
        return "At must be a number of seconds since 1970, below 10^11";
    if (out->procedure.len == 0)
        return "Call must be a procedure's name, a slash and a key";
    if (pl_item_find(item, pl_str(PL_SCHEDULE_ARGS), &(struct pl_value){ 0 }))
        (void)pl_item_find(item, pl_str(PL_SCHEDULE_ARGS), &args);
    out->args = (struct pl_item){ .bytes = args.payload };
    return args.type == PL_TYPE_M ? NULL : "Args must be a map";
}

bool pl_schedule_slot(struct pl_item item, uint64_t *slot)
{
    struct pl_value value;
    int64_t at_ms;

    if (!read_time(item, &at_ms)) {
        if (pl_item_find(item, pl_str(PL_SCHEDULE_DEAD_AT), &value))
            return false;
        at_ms = 0;
    }
    *slot = pl_key_hash(procedure_of(item)) << PL_SLOT_TIME_BITS | (uint64_t)at_ms;
    return true;
}

/* ---- failures --------------------------------------------------------------------------------------- */

static void add_number(struct pl_builder *b, const char *name, int64_t value, int exponent)
{
    char text[sizeof "-9223372036854775808e-3"];
    struct pl_number number;

    snprintf(text, sizeof text, "%" PRId64 "e%d", value, exponent);
    PL_ASSERT(pl_number_parse(pl_str(text), &number, NULL) == 0);
    pl_builder_name(b, pl_str(name));
    pl_builder_number(b, &number);
}

static bool is_rewritten(struct pl_bytes name)
{
    static const char *const names[] = { PL_SCHEDULE_AT, PL_SCHEDULE_ATTEMPTS, PL_SCHEDULE_ERROR,
                                         PL_SCHEDULE_DEAD_AT };

    for (size_t i = 0; i < sizeof names / sizeof *names; i++)
        if (pl_bytes_equal(name, pl_str(names[i])))
            return true;
    return false;
}

static int64_t pause_ms_after(int64_t attempts)
{
    int64_t pause_ms = FIRST_PAUSE_MS;

    for (; attempts > 0 && pause_ms < PAUSE_MS_MAX; attempts--)
        pause_ms *= 2;
    return pause_ms < PAUSE_MS_MAX ? pause_ms : PAUSE_MS_MAX;
}

int pl_schedule_after_failure(struct pl_item item, const char *error, bool is_final, int64_t now_ms,
                              struct pl_arena *arena, struct pl_buf *buf, struct pl_item *out)
{
    enum { NUMBERS_BYTES = 64 }; /* of the other two attributes, and the error's name */
    size_t room = item.size_bytes + NUMBERS_BYTES < PL_ITEM_SIZE_MAX
                      ? PL_ITEM_SIZE_MAX - NUMBERS_BYTES - item.size_bytes
                      : 0;
    struct pl_bytes rest = item.bytes, name, shown = pl_bytes_shortened(pl_str(error), room);
    struct pl_scheduled_call call;
    struct pl_value value;
    struct pl_builder b;

    is_final |= pl_schedule_read(item, &call) != NULL || call.attempts >= call.retries;
    pl_builder_init(&b, buf, arena);
    pl_builder_begin_item(&b);
    while (pl_attribute_take(&rest, &name, &value)) {
        if (is_rewritten(name))
            continue;
        pl_builder_name(&b, name);
        pl_builder_value(&b, value);
    }
    add_number(&b, is_final ? PL_SCHEDULE_DEAD_AT : PL_SCHEDULE_AT,
               now_ms + (is_final ? 0 : pause_ms_after(call.attempts)), -3);
    add_number(&b, PL_SCHEDULE_ATTEMPTS, call.attempts + 1, 0);
    pl_builder_name(&b, pl_str(PL_SCHEDULE_ERROR));
    pl_builder_string(&b, pl_bytes_is_utf8(shown) ? shown : pl_str(""));
    pl_builder_end(&b);
    return pl_builder_finish_item(&b, out, NULL);
}

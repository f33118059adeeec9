/* SPDX-License-Identifier: MIT */
#include "engine/script/library/library.h"

#include "base/feature.h"
#include "base/timed_wait.h"
#include "engine/script/db/call_keys.h"
#include "engine/script/library/bind_errand.h"
#include "engine/script/library/bind_json.h"
#include "engine/script/library/bind_time.h"
#include "engine/script/library/bind_unicode.h"
#include "engine/script/program.h"
#include "engine/script/sandbox/sandbox.h"
#include "engine/script/values/bind_item.h"
#include "engine/script/values/bind_number.h"
#include "engine/script/values/bind_refusal.h"
#include "engine/script/values/bind_value.h"
#include "model/base64.h"
#include "model/password.h"

#include <errno.h>
#include <lauxlib.h>
#include <nettle/base16.h>
#include <nettle/base64.h>
#include <nettle/hmac.h>
#include <stdatomic.h>
#include <stdio.h>
#include <sys/random.h>

enum {
    SLICE_BYTES =
        48 * 1024, /* of work between two checks of the time limit; a multiple of 3 and 4 for base64 */
    ID_FRACTION_BITS = 12,   /* of a millisecond */
    ID_AHEAD_MS_MAX = 10000, /* ids keep their order when the clock is set back by less than this */
};

/* The part of `data` from `at` on that may be processed before the next check of the time limit. */
static struct pl_bytes slice_at(lua_State *L, struct pl_bytes data, size_t at)
{
    size_t len = data.len - at < SLICE_BYTES ? data.len - at : SLICE_BYTES;

    pl_sandbox_charge(L, len);
    return pl_bytes(data.data + at, len);
}

/* ---- time, randomness and ids ------------------------------------------------------------------------ */

static struct pl_clock clock_of(lua_State *L)
{
    const struct pl_sandbox *sandbox = pl_sandbox_of(L);
    const struct pl_clock *clock = sandbox != NULL ? pl_sandbox_clock(sandbox) : pl_program_running_clock(L);

    return clock != NULL ? *clock : pl_clock_system();
}

static int now(lua_State *L)
{
    struct pl_clock clock = clock_of(L);

    pl_sandbox_note_draw(L, PL_DRAW_CLOCK);
    lua_pushnumber(L, (lua_Number)pl_clock_latest_wall_ms(&clock) / 1000);
    return 1;
}

static int random_bytes(lua_State *L)
{
    lua_Integer count = luaL_checkinteger(L, 1);
    size_t len = (size_t)count;
    luaL_Buffer out;
    char *to;

    luaL_argcheck(L, count >= 0 && count <= INT32_MAX, 1, "number of bytes out of range");
    pl_sandbox_note_draw(L, PL_DRAW_RANDOM);
    to = luaL_buffinitsize(L, &out, len);
    for (size_t at = 0; at < len;) {
        ssize_t got = getrandom(to + at, slice_at(L, pl_bytes(to, len), at).len, 0);

        if (got < 0 && errno != EINTR)
            return luaL_error(L, "cannot get random bytes: %s", strerror(errno));
        at += got > 0 ? (size_t)got : 0;
    }
    luaL_pushresultsize(&out, len);
    return 1;
}

/*
 * Milliseconds and their fraction, because consecutive calls may run on different nodes within one millisecond. Only the machine's
 * clock has a fraction. So it is 0 if the script's clock shows another time, as one that was given or corrected does.
 */
static uint64_t id_time(lua_State *L)
{
    struct pl_clock clock = clock_of(L);
    uint64_t machine_ns = pl_clock_system_wall_ns();
    uint64_t now_ms = (uint64_t)pl_clock_wall_ms(&clock); /* ids keep their order if a step is undone */
    uint64_t fraction_ns = machine_ns / PL_MS_NS == now_ms ? machine_ns % PL_MS_NS : 0;

    return now_ms << ID_FRACTION_BITS | (fraction_ns << ID_FRACTION_BITS) / PL_MS_NS;
}

/* Counts on from the last stamp if the time has not passed it. All threads share that stamp, because any may run the next call. */
static uint64_t next_id_stamp(uint64_t least)
{
    static _Atomic uint64_t last;
    uint64_t previous = atomic_load(&last), next;

    do {
        bool continues = previous >= least && (previous - least) >> ID_FRACTION_BITS < ID_AHEAD_MS_MAX;

        next = continues ? previous + 1 : least;
    } while (!atomic_compare_exchange_weak(&last, &previous, next));
    return next;
}

/* A version 7 UUID (RFC 9562): 48 bits of milliseconds, the version, their fraction, the variant and 62 random bits. */
static int id(lua_State *L)
{
    struct pl_random random = pl_random_system();
    unsigned long long stamp = next_id_stamp(id_time(L)), ms = stamp >> ID_FRACTION_BITS;
    unsigned long long bits = pl_random_next(&random);
    char text[sizeof "00000000-0000-7000-8000-000000000000"];

    pl_sandbox_note_draw(L, PL_DRAW_RANDOM);
    snprintf(text, sizeof text, "%08llx-%04llx-7%03llx-%04llx-%012llx", ms >> 16 & 0xFFFFFFFF, ms & 0xFFFF,
             stamp & 0xFFF, 0x8000 | bits >> 50, bits & 0xFFFFFFFFFFFF);
    lua_pushstring(L, text);
    return 1;
}

/* ---- hashes ------------------------------------------------------------------------------------------ */

static struct pl_bytes hash(lua_State *L, struct pl_bytes data, uint8_t digest[SHA256_DIGEST_SIZE])
{
    struct sha256_ctx context;

    sha256_init(&context);
    for (size_t at = 0; at < data.len; at += SLICE_BYTES)
        sha256_update(&context, slice_at(L, data, at).len, (const uint8_t *)data.data + at);
    sha256_digest(&context, SHA256_DIGEST_SIZE, digest);
    return pl_bytes(digest, SHA256_DIGEST_SIZE);
}

static int sha256(lua_State *L)
{
    uint8_t digest[SHA256_DIGEST_SIZE];

    lua_pushlstring(L, hash(L, pl_bytes_check(L, 1), digest).data, sizeof digest);
    return 1;
}

static int hmac_sha256(lua_State *L)
{
    struct pl_bytes key = pl_bytes_check(L, 1), data = pl_bytes_check(L, 2);
    uint8_t digest[SHA256_DIGEST_SIZE];
    struct hmac_sha256_ctx context;

    /* HMAC replaces a long key by its hash. Doing that here keeps it within the time limit. */
    if (key.len > SHA256_BLOCK_SIZE)
        key = hash(L, key, digest);
    hmac_sha256_set_key(&context, key.len, (const uint8_t *)key.data);
    for (size_t at = 0; at < data.len; at += SLICE_BYTES)
        hmac_sha256_update(&context, slice_at(L, data, at).len, (const uint8_t *)data.data + at);
    hmac_sha256_digest(&context, sizeof digest, digest);
    lua_pushlstring(L, (const char *)digest, sizeof digest);
    return 1;
}

static int equal(lua_State *L)
{
    struct pl_bytes a = pl_bytes_check(L, 1), b = pl_bytes_check(L, 2);

    pl_sandbox_charge(L, a.len);
    lua_pushboolean(L, pl_secrets_are_equal(a, b));
    return 1;
}

/* ---- encodings --------------------------------------------------------------------------------------- */

static int hex(lua_State *L)
{
    struct pl_bytes data = pl_bytes_check(L, 1);
    luaL_Buffer out;
    char *to = luaL_buffinitsize(L, &out, 2 * data.len);

    for (size_t at = 0; at < data.len; at += SLICE_BYTES)
        base16_encode_update(to + 2 * at, slice_at(L, data, at).len, (const uint8_t *)data.data + at);
    luaL_pushresultsize(&out, 2 * data.len);
    return 1;
}

static int base64(lua_State *L)
{
    struct pl_bytes data = pl_bytes_check(L, 1);
    luaL_Buffer out;
    char *to = luaL_buffinitsize(L, &out, BASE64_ENCODE_RAW_LENGTH(data.len));

    for (size_t at = 0; at < data.len; at += SLICE_BYTES)
        base64_encode_raw(to + at / 3 * 4, slice_at(L, data, at).len, (const uint8_t *)data.data + at);
    luaL_pushresultsize(&out, BASE64_ENCODE_RAW_LENGTH(data.len));
    return 1;
}

static int unbase64(lua_State *L)
{
    struct pl_bytes text = pl_bytes_check(L, 1);
    luaL_Buffer out;
    char *to = luaL_buffinitsize(L, &out, text.len / 4 * 3);
    size_t total = 0, len = 0;

    for (size_t at = 0; at < text.len; at += SLICE_BYTES) {
        bool follows_padding = total % 3 != 0;

        if (follows_padding || !pl_base64_decode(slice_at(L, text, at), to + total, &len))
            return luaL_argerror(L, 1, "expected base64 (standard alphabet, padded)");
        total += len;
    }
    luaL_pushresultsize(&out, total);
    return 1;
}

/* ---- writes ------------------------------------------------------------------------------------------ */

static int writer(lua_State *L)
{
    struct pl_sandbox *sandbox = pl_sandbox_of(L);
    const char *name = sandbox != NULL ? pl_sandbox_loan(sandbox)->writer : pl_program_running_writer(L);

    if (name == NULL)
        return luaL_error(L, "perilune.writer can only be called while before_write runs");
    lua_pushstring(L, name);
    return 1;
}

/* ---- the table --------------------------------------------------------------------------------------- */

/* pl_library_push() fills in the entries without a function. */
static const luaL_Reg members[] = {
    { "id", id },
    { "now", now },
    { "random", random_bytes },
    { "sha256", sha256 },
    { "hmac_sha256", hmac_sha256 },
    { "equal", equal },
    { "hash_password", pl_errand_hash_password },
    { "check_password", pl_errand_check_password },
    { "check_jwt", pl_errand_check_jwt },
    { "hex", hex },
    { "base64", base64 },
    { "unbase64", unbase64 },
    { "json", NULL },
    { "setting", NULL },
    { "number", NULL },
    { "version", NULL },
    { "writer", writer },
    { "refuse", pl_refusal_raise },
    { "lower", pl_unicode_lower },
    { "fold", pl_unicode_fold },
    { "words", pl_unicode_words },
    { "terms", pl_unicode_terms },
    { NULL, NULL },
};

void pl_library_push_id(lua_State *L)
{
    id(L);
}

void pl_library_push(lua_State *L, lua_CFunction setting)
{
    luaL_newlib(L, members);
    pl_bind_number_open(L);
    pl_bind_item_open(L);
    pl_bind_value_open(L);
    pl_key_condition_register(L);
    pl_json_library_push(L);
    lua_setfield(L, -2, "json");
    pl_time_library_push(L);
    lua_setfield(L, -2, "time");
    lua_pushcfunction(L, setting);
    lua_setfield(L, -2, "setting");
    lua_getfield(L, -1, "decimal");
    lua_setfield(L, -2, "number");
    lua_pushliteral(L, PL_VERSION);
    lua_setfield(L, -2, "version");
}

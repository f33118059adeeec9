/* SPDX-License-Identifier: MIT */
#include "engine/script/sandbox/sandbox.h"

#include "engine/script/diagnostics/diagnostics.h"
#include "engine/script/diagnostics/rules.h"
#include "engine/script/diagnostics/sentence.h"
#include "engine/script/sandbox/free_lists.h"
#include "engine/script/sandbox/stack_home.h"
#include "engine/script/sandbox/time_limit.h"
#include "engine/script/settings.h"
#include "engine/script/values/bind_refusal.h"

#include <lauxlib.h>
#include <stdatomic.h>
#include <stdlib.h>

/*
 * How a call ends early (┄▸ means: at the next instruction of the script):
 *
 *   hook, allocator or charge sees it ─▸ end() ─▸ hook every instruction ┄▸ raise
 *                                                    ▲                       │
 *                                                    └┄┄ pcall caught it ◂┄┄┄┘
 *
 * When the script catches the error, its next instruction raises it again. So the call always ends.
 * pl_sandbox_call() then returns the reason that end() has noted.
 */
enum ending { RUNNING, OUT_OF_TIME, OUT_OF_INSTRUCTIONS, OUT_OF_MEMORY, STARVED, ABORTED };

enum {
    TICK_INSTRUCTIONS = 100,
    CREDIT_BYTES = 1 << 20,      /* bytes that may be moved or allocated between two looks at the clock */
    BIG_BLOCK_BYTES = 64 * 1024, /* comparing two such strings takes microseconds: run the hook more often */
    HUGE_BLOCK_BYTES = 1 << 20,  /* comparing two takes milliseconds: run the hook at each instruction */
    STALL_NS = 10000000,         /* far longer than the time between two hooks */
    RESERVE_FRACTION = 16,
    BLOCK_FRACTION = 4,
    LARGE_BLOCK_BYTES = 16 * 1024,
    SMALL_STATE_BYTES = 96 * 1024,
    FREE_LISTS_FACTOR_MAX = 32,
    WHERE_BYTES = 128,
};

/* Of a large block. One that pl_sandbox_maintain() has allocated is exempt from the limit on memory. */
enum block_kind { PLAIN, STRING, EXEMPT };

struct pl_sandbox {
    lua_State *L;
    struct pl_script_limits limits;
    struct pl_clock clock;
    struct pl_loan loan;
    struct pl_rules rules;
    struct pl_free_lists free_lists;
    struct pl_stack_home home;

    size_t used_bytes;
    size_t reserved_bytes;  /* the part of them that is outside Lua */
    size_t published_bytes; /* its part of `total_bytes` */
    size_t peak_bytes;
    bool pressed;    /* over the limit, using the reserve: collect at the next instruction */
    bool refused;    /* the last request for more memory got NULL */
    bool capped;     /* some request of this call got NULL */
    int big_strings; /* those that are so long that one instruction can take long */
    int huge_strings;
    bool worn;
    bool has_weak_table;
    size_t own_bytes; /* bytes held when everything was loaded; 0: not yet */

    bool is_maintained;  /* pl_sandbox_maintain() is running */
    size_t exempt_bytes; /* of exempt blocks: part of `total_bytes`, but not of `used_bytes` */

    bool was_interrupted;
    unsigned draws;
    uint64_t work; /* of the call, without its instructions */

    enum ending ending;
    bool running, will_restart;
    struct pl_time_limit time_limit;
    uint64_t looked_ns; /* when the clock was last read */
    bool is_stuck;      /* see is_stuck() */
    uint64_t instructions_left;
    int64_t credit_bytes;
    struct pl_run_budget *budget; /* may be NULL */
    int tick;
    char where[WHERE_BYTES]; /* the script's line at which it ended */
    struct pl_traceback traceback;
    lua_CFunction cleanup; /* deferred; NULL: none */
};

#ifdef __SANITIZE_ADDRESS__
size_t pl_free_lists_bytes_max = 512; /* a block on a list would hide its misuse */
#else
size_t pl_free_lists_bytes_max = 128 * 1024;
#endif

static _Atomic size_t total_bytes;

/* Small changes wait, so that threads seldom write the sum. */
static void publish(struct pl_sandbox *s)
{
    size_t bytes = s->used_bytes + s->exempt_bytes;

    if (bytes / BIG_BLOCK_BYTES == s->published_bytes / BIG_BLOCK_BYTES)
        return;
    atomic_fetch_add_explicit(&total_bytes, bytes - s->published_bytes, memory_order_relaxed);
    s->published_bytes = bytes;
}

size_t pl_sandbox_total_bytes(void)
{
    return atomic_load_explicit(&total_bytes, memory_order_relaxed);
}

static void hook(lua_State *L, lua_Debug *ar);

static void set_hook(struct pl_sandbox *s, int instructions)
{
    s->tick = instructions;
    lua_sethook(s->L, hook, s->home.is_away ? LUA_MASKCOUNT | LUA_MASKRET : LUA_MASKCOUNT, instructions);
}

static void set_tick(struct pl_sandbox *s, int instructions)
{
    if (s->tick != instructions)
        set_hook(s, instructions);
}

static void end(struct pl_sandbox *s, enum ending ending)
{
    if (s->ending == RUNNING && ending != ABORTED && s->budget != NULL)
        s->budget->is_abandoned = true;
    if (s->ending == RUNNING)
        s->ending = ending;
    if (ending == OUT_OF_MEMORY)
        s->worn = true;
    set_tick(s, 1);
}

static bool is_late(struct pl_sandbox *s)
{
    uint64_t now_ns = pl_clock_monotonic_ns(&s->clock);

    s->looked_ns = now_ns;
    return now_ns >= s->time_limit.at_ns && !pl_time_limit_extend(&s->time_limit, s->budget, now_ns);
}

static void look_at_clock(struct pl_sandbox *s)
{
    publish(s);
    s->credit_bytes = CREDIT_BYTES;
    if (is_late(s))
        end(s, OUT_OF_TIME);
    else if (s->limits.stop != NULL && *s->limits.stop != 0)
        end(s, ABORTED);
}

static void spend_budget(struct pl_sandbox *s, uint64_t work)
{
    if (s->budget != NULL && !pl_run_budget_spend(s->budget, work))
        end(s, OUT_OF_INSTRUCTIONS);
}

static void spend(struct pl_sandbox *s, size_t bytes)
{
    if (!s->running)
        return;
    s->work += bytes;
    spend_budget(s, bytes);
    s->credit_bytes -= bytes > CREDIT_BYTES ? CREDIT_BYTES : (int64_t)bytes;
    if (s->credit_bytes <= 0)
        look_at_clock(s);
}

/* Lua asks for more than there is. It then collects and asks again. A second refusal ends the call. */
static void *refuse(struct pl_sandbox *s)
{
    if (s->running) {
        if (s->refused)
            end(s, OUT_OF_MEMORY);
        s->refused = s->capped = true;
        set_tick(s, 1);
        look_at_clock(s);
    }
    return NULL;
}

static int tick_for(const struct pl_sandbox *s)
{
    if (s->pressed || s->huge_strings > 0 || s->home.is_away)
        return 1;
    return s->big_strings > 0 ? TICK_INSTRUCTIONS / 10 : TICK_INSTRUCTIONS;
}

static bool may_have(const struct pl_sandbox *s, size_t more, size_t block)
{
    size_t limit = s->limits.memory_bytes;

    return (block <= pl_sandbox_block_max(s) && s->used_bytes + more <= limit + limit / RESERVE_FRACTION) ||
           s->is_maintained;
}

/* The free lists count towards the limit, and are the first to go. */
static __attribute__((cold, noinline)) void reach_limit(struct pl_sandbox *s)
{
    pl_free_lists_clear(&s->free_lists);
    if (s->used_bytes > s->limits.memory_bytes)
        s->pressed = true;
}

static inline void account(struct pl_sandbox *s, size_t old_size, size_t new_size)
{
    s->used_bytes += new_size;
    s->used_bytes -= old_size;
    if (new_size <= old_size)
        return;
    s->refused = false;
    if (s->used_bytes > s->peak_bytes)
        s->peak_bytes = s->used_bytes;
    if (!s->running)
        return;
    if (s->used_bytes + s->free_lists.bytes > s->limits.memory_bytes)
        reach_limit(s);
    if (tick_for(s) < s->tick)
        set_tick(s, tick_for(s));
    spend(s, new_size - old_size);
}

static enum block_kind kind_of_new(const struct pl_sandbox *s, const void *block, size_t type)
{
    if (s->is_maintained)
        return EXEMPT;
    return block == NULL && type == LUA_TSTRING ? STRING : PLAIN;
}

/* `step` is 1 for a block that is added, and -1 for one that goes. Returns its size if that counts as used, or else 0. */
static size_t count_large(struct pl_sandbox *s, enum block_kind kind, size_t size, int step)
{
    if (kind == EXEMPT) {
        s->exempt_bytes += (size_t)step * size;
        return 0;
    }
    if (kind == STRING) {
        s->big_strings += size >= BIG_BLOCK_BYTES ? step : 0;
        s->huge_strings += size >= HUGE_BLOCK_BYTES ? step : 0;
    }
    return size;
}

/* For a change in which at least one of the two blocks is large, and so has its kind in a further byte at its end. */
static void *change_large(struct pl_sandbox *s, char *block, size_t old_size, size_t new_size,
                          enum block_kind kind)
{
    bool was_large = old_size >= LARGE_BLOCK_BYTES, is_large = new_size >= LARGE_BLOCK_BYTES;
    enum block_kind old_kind = was_large ? (enum block_kind)block[old_size] : PLAIN;
    char *moved = NULL;

    if (new_size == 0)
        pl_free_lists_put(&s->free_lists, block, old_size + 1);
    else if (block == NULL)
        moved = pl_free_lists_take(&s->free_lists, new_size + 1);
    else
        moved = pl_free_lists_resize(&s->free_lists, block, old_size + was_large, new_size + is_large);
    if (moved == NULL && new_size > old_size)
        return NULL;
    if (moved == NULL && new_size > 0)
        moved = block;
    if (is_large)
        moved[new_size] = (char)kind;
    old_size = count_large(s, old_kind, old_size, -1);
    account(s, old_size, count_large(s, is_large ? kind : PLAIN, new_size, 1));
    return moved;
}

/*
 * A cycle of __call fields runs no instruction, and so no hook. But it makes the stack grow, so refusing memory ends it. Other
 * calls are left to the hook, which knows their line and collects no garbage.
 */
static bool is_stuck(struct pl_sandbox *s)
{
    uint64_t before_ns = s->looked_ns;

    look_at_clock(s);
    if (s->ending != RUNNING && s->looked_ns - before_ns >= STALL_NS)
        s->is_stuck = true;
    return s->is_stuck;
}

/* No stack is small enough for a free list, so allocate() leaves these two to allocate_any(). */
static void *leave_home(struct pl_sandbox *s, size_t size)
{
    account(s, size, 0);
    pl_stack_home_leave(&s->home, size);
    set_hook(s, 1);
    return NULL;
}

/* The script has not asked for this block, so it is never refused. */
static void *enter_home(struct pl_sandbox *s, size_t size)
{
    account(s, 0, size);
    return pl_stack_home_enter(&s->home, size);
}

static __attribute__((noinline)) void *allocate_any(struct pl_sandbox *s, void *block, size_t old_size,
                                                    size_t new_size)
{
    size_t type = old_size;
    void *moved;

    if (s->home.is_returning)
        return enter_home(s, new_size);
    if (block == NULL)
        old_size = 0; /* here Lua passes the type of the new object, not a size */
    else if (block == s->home.address)
        return leave_home(s, old_size);
    if (new_size > old_size && !may_have(s, new_size - old_size, new_size))
        return refuse(s);
    if (new_size >= BIG_BLOCK_BYTES && new_size > old_size && s->running &&
        kind_of_new(s, block, type) == PLAIN && is_stuck(s))
        return NULL;
    if (old_size >= LARGE_BLOCK_BYTES || new_size >= LARGE_BLOCK_BYTES)
        return change_large(s, block, old_size, new_size, kind_of_new(s, block, type));
    if (new_size == 0) {
        pl_free_lists_put(&s->free_lists, block, old_size);
        account(s, old_size, 0);
        return NULL;
    }
    moved = block == NULL ? pl_free_lists_take(&s->free_lists, new_size)
                          : pl_free_lists_resize(&s->free_lists, block, old_size, new_size);
    if (moved == NULL && new_size > old_size)
        return NULL;
    account(s, old_size, new_size);
    return moved != NULL ? moved : block; /* Lua requires that shrinking succeeds */
}

/* True if so many more bytes only change the counts: they reach no limit and no peak, and need no look at the clock. */
static inline bool is_uneventful(const struct pl_sandbox *s, size_t more)
{
    return s->running && !s->refused && s->used_bytes + more <= s->peak_bytes &&
           s->used_bytes + more <= s->limits.memory_bytes && (int64_t)more < s->credit_bytes &&
           (s->budget == NULL || (int64_t)more <= s->budget->work_left);
}

/* Nearly all blocks are small, and come from a list or go to one. That needs no call and no saved registers. */
static void *allocate(void *ud, void *block, size_t old_size, size_t new_size)
{
    struct pl_sandbox *s = ud;

    if (new_size == 0 && block == NULL)
        return NULL; /* Lua also frees the parts that a table does not have */
    if (new_size == 0 && pl_free_lists_keep(&s->free_lists, block, old_size)) {
        s->used_bytes -= old_size;
        return NULL;
    }
    if (block != NULL || !pl_free_lists_have(&s->free_lists, new_size) || !is_uneventful(s, new_size))
        return allocate_any(s, block, old_size, new_size);
    s->used_bytes += new_size;
    s->work += new_size;
    s->credit_bytes -= (int64_t)new_size;
    if (s->budget != NULL)
        s->budget->work_left -= (int64_t)new_size;
    return pl_free_lists_pop(&s->free_lists, new_size);
}

/* Collect here, between two instructions. Inside an allocation that would not be quite safe. */
static void relieve(struct pl_sandbox *s)
{
    lua_gc(s->L, LUA_GCCOLLECT);
    s->pressed = false;
    if (s->used_bytes > s->limits.memory_bytes)
        end(s, OUT_OF_MEMORY);
}

static const char *ending_sentence(const struct pl_sandbox *s, char text[128])
{
    switch (s->ending) {
    case OUT_OF_TIME:
        snprintf(text, 128, "the function" PL_SENTENCE_TIME "%u ms", (unsigned)s->time_limit.time_ms);
        break;
    case OUT_OF_INSTRUCTIONS:
        snprintf(text, 128, PL_SENTENCE_INSTRUCTIONS "%llu instructions",
                 (unsigned long long)s->limits.instructions);
        break;
    case ABORTED:
        snprintf(text, 128, "the function was aborted");
        break;
    case STARVED:
        snprintf(text, 128, "%s", pl_error_sentence(PL_ENOMEM));
        break;
    default:
        snprintf(text, 128, PL_SENTENCE_MEMORY "%zu KiB of memory%s", s->limits.memory_bytes / 1024,
                 s->has_weak_table ? ": a weak table (__mode) keeps its entries in a module" : "");
        break;
    }
    return text;
}

/* Note the innermost line of Lua. Inside a hook or a C function that is not the first level. */
static void note_where(lua_State *L, char where[WHERE_BYTES])
{
    lua_Debug ar;

    for (int level = 0; where[0] == '\0' && lua_getstack(L, level, &ar); level++)
        if (lua_getinfo(L, "Sl", &ar) != 0 && ar.currentline > 0)
            snprintf(where, WHERE_BYTES, "%s:%d: ", ar.short_src, ar.currentline);
}

static void raise(lua_State *L, struct pl_sandbox *s)
{
    char text[128];

    note_where(L, s->where);
    luaL_error(L, "%s%s", s->where, ending_sentence(s, text));
}

/* A script may catch this overflow, like one that Lua reports. The error repeats until Lua has been able to shrink the stack. */
static void bring_stack_home(lua_State *L, struct pl_sandbox *s)
{
    char where[WHERE_BYTES] = "";

    if (pl_stack_home_return(&s->home, L)) {
        set_hook(s, 1);
        return;
    }
    pl_sandbox_check(L);
    note_where(L, where);
    luaL_error(L, "%sstack overflow", where);
}

static void hook(lua_State *L, lua_Debug *ar)
{
    struct pl_sandbox *s = pl_sandbox_of(L);
    bool is_tick = s->running && ar->event == LUA_HOOKCOUNT;

    if (is_tick && s->ending == RUNNING) {
        if (s->pressed)
            relieve(s);
        if (s->instructions_left < (uint64_t)s->tick)
            end(s, OUT_OF_INSTRUCTIONS);
        else
            s->instructions_left -= (uint64_t)s->tick;
        spend_budget(s, (uint64_t)s->tick * PL_WORK_OF_INSTRUCTION);
        look_at_clock(s);
    }
    if (s->home.is_away) /* after relieve(), which may shrink the stack */
        bring_stack_home(L, s);
    if (is_tick && s->ending == RUNNING)
        set_tick(s, tick_for(s));
    else if (is_tick)
        raise(L, s);
}

static void fill_defaults(struct pl_script_limits *limits)
{
    if (limits->time_ms == 0)
        limits->time_ms = 100;
    if (limits->load_time_ms == 0)
        limits->load_time_ms = 1000;
    if (limits->instructions == 0)
        limits->instructions = 1000000000;
    if (limits->memory_bytes == 0)
        limits->memory_bytes = (size_t)64 << 20;
}

int pl_sandbox_new(const struct pl_script_limits *limits, struct pl_clock clock, struct pl_sandbox **out)
{
    struct pl_sandbox *s = calloc(1, sizeof *s);

    if (s == NULL)
        return PL_ENOMEM;
    s->limits = *limits;
    fill_defaults(&s->limits);
    s->clock = clock;
    s->free_lists.bytes_max = pl_free_lists_bytes_max;
    s->L = lua_newstate(allocate, s);
    if (s->L == NULL) {
        pl_free_lists_clear(&s->free_lists);
        free(s);
        return PL_ENOMEM;
    }
    if (pl_stack_home_init(&s->home) != 0) {
        pl_sandbox_free(s);
        return PL_ENOMEM;
    }
    set_tick(s, tick_for(s));
    *out = s;
    return 0;
}

void pl_sandbox_free(struct pl_sandbox *s)
{
    if (s == NULL)
        return;
    lua_close(s->L);
    pl_stack_home_deinit(&s->home);
    pl_free_lists_clear(&s->free_lists);
    atomic_fetch_sub_explicit(&total_bytes, s->published_bytes, memory_order_relaxed);
    free(s);
}

static int report_message(const struct pl_sandbox *s, struct pl_reason *why)
{
    struct pl_bytes message = pl_bytes(lua_tostring(s->L, -1), lua_rawlen(s->L, -1));
    char redacted[PL_REASON_MAX];
    struct pl_reason line;

    pl_sentence_set(&line, 0,
                    pl_script_settings_redact(s->limits.settings, message, redacted, sizeof redacted));
    return pl_reason_set(why, PL_ESCRIPT, "%s%s", s->traceback.position, line.text);
}

static int handle_error(lua_State *L)
{
    if (!pl_refusal_read(L, 1, NULL) && !pl_sandbox_of(L)->will_restart)
        pl_diagnostics_describe_error(L, &pl_sandbox_of(L)->traceback);
    return 1;
}

/* Describe the error for a person, without running code of the script. */
static int fail(struct pl_sandbox *s, int status, struct pl_reason *why)
{
    lua_State *L = s->L;
    char text[128];

    if (s->ending == RUNNING && status == LUA_ERRMEM && s->capped)
        end(s, OUT_OF_MEMORY);
    if (s->ending == STARVED)
        return pl_reason_set(why, PL_ENOMEM, "%s", pl_error_sentence(PL_ENOMEM));
    if (s->ending != RUNNING)
        return pl_reason_set(why, PL_ESCRIPT, "%s%s", s->where, ending_sentence(s, text));
    if (status == LUA_ERRMEM)
        return pl_reason_set(why, PL_ENOMEM, "%s", pl_error_sentence(PL_ENOMEM));
    if (pl_refusal_read(L, -1, why))
        return PL_EREJECTED;
    if (lua_type(L, -1) == LUA_TSTRING)
        return report_message(s, why);
    return pl_reason_set(why, PL_ESCRIPT, "the function raised an error that is a %s, not a string",
                         luaL_typename(L, -1));
}

static void begin(struct pl_sandbox *s, uint32_t time_ms)
{
    s->loan.call++;
    s->ending = RUNNING;
    s->where[0] = s->traceback.position[0] = s->traceback.calls[0] = '\0';
    s->pressed = s->refused = s->capped = s->will_restart = s->is_stuck = false;
    s->looked_ns = pl_clock_monotonic_ns(&s->clock);
    s->time_limit = pl_time_limit_begin(s->looked_ns, time_ms, s->limits.counts_cpu_time);
    s->instructions_left = s->limits.instructions;
    s->credit_bytes = CREDIT_BYTES;
    s->work = 0;
    s->running = true;
    set_tick(s, tick_for(s));
}

/* Memory that a call keeps for good is missing in all later calls. More than half of the free memory is too much. */
static void notice_hoard(struct pl_sandbox *s)
{
    size_t most = s->own_bytes + (s->limits.memory_bytes - s->own_bytes) / 2;

    if (s->own_bytes == 0 || s->used_bytes <= most)
        return;
    lua_gc(s->L, LUA_GCCOLLECT);
    if (s->used_bytes > most)
        s->worn = true;
}

/*
 * A cycle of the collector frees about as much as the state keeps. If the lists were too short for that, a large library would
 * slow down all calls, even those that never use it.
 */
static void size_free_lists(struct pl_sandbox *s)
{
    size_t factor = 1 + s->own_bytes / SMALL_STATE_BYTES;

    s->free_lists.bytes_max =
        pl_free_lists_bytes_max * (factor < FREE_LISTS_FACTOR_MAX ? factor : FREE_LISTS_FACTOR_MAX);
}

void pl_sandbox_loaded(struct pl_sandbox *s)
{
    lua_gc(s->L, LUA_GCCOLLECT);
    s->own_bytes = s->used_bytes;
    size_free_lists(s);
}

void pl_sandbox_defer(lua_State *L, lua_CFunction cleanup)
{
    pl_sandbox_of(L)->cleanup = cleanup;
}

/* A failure exhausts the sandbox. Lua's stack must have room for two values. */
static void run_protected(struct pl_sandbox *s, lua_CFunction function, void *arg)
{
    lua_pushcfunction(s->L, function);
    lua_pushlightuserdata(s->L, arg);
    if (lua_pcall(s->L, 1, 0, 0) == LUA_OK)
        return;
    lua_pop(s->L, 1);
    s->worn = true;
}

bool pl_sandbox_maintain(struct pl_sandbox *s, lua_CFunction function, void *arg)
{
    bool was_running = s->running;

    if (s->worn)
        return false;
    s->running = false;
    s->is_maintained = true;
    run_protected(s, function, arg);
    s->is_maintained = false;
    s->running = was_running;
    publish(s);
    return !s->worn;
}

static void run_cleanup(struct pl_sandbox *s)
{
    lua_CFunction cleanup = s->cleanup;

    s->cleanup = NULL;
    run_protected(s, cleanup, NULL);
}

void pl_sandbox_clean_up(lua_State *L)
{
    struct pl_sandbox *s = pl_sandbox_of(L);

    if (s == NULL || s->cleanup == NULL)
        return;
    run_cleanup(s);
    if (s->worn)
        pl_sandbox_fail_memory(L);
}

void pl_sandbox_set_budget(struct pl_sandbox *s, struct pl_run_budget *budget)
{
    s->budget = budget;
}

const struct pl_traceback *pl_sandbox_traceback(const struct pl_sandbox *s)
{
    return &s->traceback;
}

int pl_sandbox_call(struct pl_sandbox *s, uint32_t time_ms, lua_CFunction body, void *arg,
                    struct pl_reason *why)
{
    lua_State *L = s->L;
    size_t reserved_before = s->reserved_bytes;
    int status, rc = 0;

    PL_ASSERT(!s->running);
    begin(s, s->budget != NULL && s->budget->time_ms < time_ms ? s->budget->time_ms : time_ms);
    lua_pushcfunction(L, handle_error);
    lua_pushcfunction(L, body);
    lua_pushlightuserdata(L, arg);
    status = lua_pcall(L, 1, 0, 1);
    s->running = false;
    s->loan.call++;
    if (status != LUA_OK || s->ending != RUNNING)
        rc = fail(s, status, why);
    s->was_interrupted =
        s->ending != RUNNING || status == LUA_ERRMEM || (s->budget != NULL && s->budget->is_abandoned);
    lua_settop(L, 0);
    if (s->cleanup != NULL && !s->worn)
        run_cleanup(s);
    /* A finalizer gives back what a failed request has reserved. Lua runs none when an allocation is refused. */
    if (s->reserved_bytes > reserved_before + BIG_BLOCK_BYTES)
        lua_gc(L, LUA_GCCOLLECT);
    notice_hoard(s);
    publish(s);
    return rc;
}

bool pl_sandbox_was_interrupted(const struct pl_sandbox *s)
{
    return s->was_interrupted;
}

void pl_sandbox_clear_interruption(struct pl_sandbox *s)
{
    s->was_interrupted = false;
}

uint64_t pl_sandbox_work(const struct pl_sandbox *s)
{
    return s->work + (s->limits.instructions - s->instructions_left) * PL_WORK_OF_INSTRUCTION;
}

void pl_sandbox_note_draw(lua_State *L, enum pl_sandbox_draw draw)
{
    struct pl_sandbox *s = pl_sandbox_of(L);

    if (s == NULL)
        return;
    s->draws |= draw;
    if (s->rules.project_error != NULL)
        pl_rules_forbid_in_project(L, draw == PL_DRAW_RANDOM ? "a random value" : "the clock");
}

void pl_sandbox_note_incidental_draw(lua_State *L)
{
    struct pl_sandbox *s = pl_sandbox_of(L);

    if (s != NULL)
        s->draws |= PL_DRAW_RANDOM;
}

unsigned pl_sandbox_swap_draws(lua_State *L, unsigned draws)
{
    struct pl_sandbox *s = pl_sandbox_of(L);
    unsigned former = s->draws;

    s->draws = draws;
    return former;
}

bool pl_sandbox_note_weak_table(lua_State *L)
{
    struct pl_sandbox *s = pl_sandbox_of(L);
    bool is_first = !s->has_weak_table;

    s->has_weak_table = true;
    return is_first;
}

struct pl_sandbox *pl_sandbox_of(lua_State *L)
{
    void *ud;

    return lua_getallocf(L, &ud) == allocate ? ud : NULL;
}

void pl_sandbox_charge(lua_State *L, size_t bytes)
{
    struct pl_sandbox *s = pl_sandbox_of(L);

    if (s == NULL)
        return;
    spend(s, bytes);
    pl_sandbox_check(L);
}

bool pl_sandbox_spend(lua_State *L, size_t work)
{
    struct pl_sandbox *s = pl_sandbox_of(L);

    if (s == NULL || !s->running)
        return true;
    if (s->budget == NULL) {
        s->work += work;
        return true;
    }
    spend(s, work);
    return s->ending == RUNNING;
}

void pl_sandbox_charge_slow(lua_State *L, size_t bytes)
{
    struct pl_sandbox *s = pl_sandbox_of(L);

    if (s != NULL)
        s->credit_bytes = 0;
    pl_sandbox_charge(L, bytes);
}

void pl_sandbox_reserve(lua_State *L, size_t bytes)
{
    struct pl_sandbox *s = pl_sandbox_of(L);

    if (s->used_bytes + bytes > s->limits.memory_bytes)
        lua_gc(L, LUA_GCCOLLECT);
    if (s->used_bytes + bytes > s->limits.memory_bytes) {
        end(s, OUT_OF_MEMORY);
        pl_sandbox_check(L);
    }
    s->used_bytes += bytes;
    s->reserved_bytes += bytes;
    publish(s);
}

void pl_sandbox_give_back(struct pl_sandbox *s, size_t bytes)
{
    s->used_bytes -= bytes;
    s->reserved_bytes -= bytes;
}

void pl_sandbox_fail_memory(lua_State *L)
{
    struct pl_sandbox *s = pl_sandbox_of(L);

    if (s != NULL && s->running)
        end(s, s->capped ? OUT_OF_MEMORY : STARVED);
}

void pl_sandbox_extend(lua_State *L, uint32_t time_ms)
{
    pl_sandbox_of(L)->time_limit.at_ns += (uint64_t)time_ms * 1000000u;
}

void pl_sandbox_abort(lua_State *L)
{
    end(pl_sandbox_of(L), ABORTED);
}

void pl_sandbox_restart(lua_State *L)
{
    pl_sandbox_of(L)->will_restart = true;
    pl_sandbox_abort(L);
}

bool pl_sandbox_has_ended(lua_State *L)
{
    const struct pl_sandbox *s = pl_sandbox_of(L);

    return s != NULL && s->running && s->ending != RUNNING;
}

bool pl_sandbox_may_run_handler(lua_State *L)
{
    return !pl_sandbox_has_ended(L) && !pl_sandbox_of(L)->home.is_stranded;
}

/* A lack of memory is handled at the next instruction, where a collection is possible; other limits at once. */
void pl_sandbox_check(lua_State *L)
{
    if (pl_sandbox_has_ended(L))
        raise(L, pl_sandbox_of(L));
}

lua_State *pl_sandbox_state(const struct pl_sandbox *s)
{
    return s->L;
}

const struct pl_clock *pl_sandbox_clock(const struct pl_sandbox *s)
{
    return &s->clock;
}

struct pl_rules *pl_sandbox_rules(struct pl_sandbox *s)
{
    return &s->rules;
}

struct pl_loan *pl_sandbox_loan(struct pl_sandbox *s)
{
    return &s->loan;
}

const struct pl_script_limits *pl_sandbox_limits(const struct pl_sandbox *s)
{
    return &s->limits;
}

bool pl_sandbox_is_exhausted(const struct pl_sandbox *s)
{
    return s->worn;
}

size_t pl_sandbox_used_bytes(const struct pl_sandbox *s)
{
    return s->used_bytes;
}

size_t pl_sandbox_peak_bytes(const struct pl_sandbox *s)
{
    return s->peak_bytes;
}

size_t pl_sandbox_block_max(const struct pl_sandbox *s)
{
    return s->limits.memory_bytes / BLOCK_FRACTION;
}

/* SPDX-License-Identifier: MIT */
#include "engine/script/modules/compile.h"

#include "engine/script/modules/skipped_loads.h"
#include "engine/script/sandbox/sandbox.h"

#include <lauxlib.h>

/*
 * After a comparison, the faulty code jumps over the instruction that fetches the table. Correct code always has a jump just
 * before LFALSESKIP, so the fault is recognised exactly. The repair fetches the table last:
 *
 *     JMP +2, GETUPVAL, LFALSESKIP, LOADTRUE    ─▸    JMP +1, LFALSESKIP, LOADTRUE, GETUPVAL
 *
 * Correct code can look like the result. So the repair sets a bit of LFALSESKIP that Lua neither sets nor reads.
 * The instructions are those of lopcodes.h in Lua 5.4, and the format of a dump is that of ldump.c.
 */
enum { OP_LFALSESKIP = 6, OP_GETUPVAL = 9, OP_JMP = 56, OPCODE_MASK = 0x7F };
enum { JUMP_STEP = 1 << 7, REPAIRED_BIT = 1 << 16, SEQUENCE_LENGTH = 4 };
enum { HEADER_BYTES = 32, INSTRUCTION_BYTES = 4, UPVALUE_BYTES = 3, ABSOLUTE_LINE = -0x80 };

/* Both return true if they have changed the sequence of instructions. */
static bool repair(uint32_t code[SEQUENCE_LENGTH])
{
    uint32_t fetch = code[1];

    if ((fetch & OPCODE_MASK) != OP_GETUPVAL || (code[2] & OPCODE_MASK) != OP_LFALSESKIP)
        return false;
    code[0] -= JUMP_STEP;
    code[1] = code[2] | REPAIRED_BIT;
    code[2] = code[3];
    code[3] = fetch;
    return true;
}

static bool undo_repair(uint32_t code[SEQUENCE_LENGTH])
{
    uint32_t fetch = code[3];

    if ((code[1] & (OPCODE_MASK | REPAIRED_BIT)) != (OP_LFALSESKIP | REPAIRED_BIT))
        return false;
    code[3] = code[2];
    code[2] = code[1] - REPAIRED_BIT;
    code[1] = fetch;
    code[0] += JUMP_STEP;
    return true;
}

/* ---- walking over a dump ----------------------------------------------------------------------------- */

/* Lua has just written the dump, so its sizes need no checks. */
struct walk {
    char *at;
    bool (*change)(uint32_t code[SEQUENCE_LENGTH]); /* gets each sequence that begins with a jump */
    bool repairs_loads;
    bool has_changed;
    struct pl_buf *lines; /* gets the lines of the changes. May be NULL */
    size_t listed_line;
};

static size_t take_size(struct walk *walk)
{
    size_t size = 0;

    do
        size = size << 7 | (size_t)(*walk->at & 0x7F);
    while ((*walk->at++ & 0x80) == 0);
    return size;
}

/* Returns the first element. */
static char *take_array(struct walk *walk, size_t element_bytes, size_t *count)
{
    *count = take_size(walk);
    walk->at += *count * element_bytes;
    return walk->at - *count * element_bytes;
}

static void skip_string(struct walk *walk)
{
    size_t size = take_size(walk);

    walk->at += size > 0 ? size - 1 : 0;
}

static void skip_constants(struct walk *walk)
{
    for (size_t left = take_size(walk); left > 0; left--) {
        int type = *walk->at++ & 0x0F;

        if (type == LUA_TSTRING)
            skip_string(walk);
        else if (type == LUA_TNUMBER)
            walk->at += sizeof(lua_Number);
    }
}

static void skip_variable_names(struct walk *walk)
{
    for (size_t locals = take_size(walk); locals > 0; locals--) {
        skip_string(walk);
        take_size(walk); /* its first and last instruction */
        take_size(walk);
    }
    for (size_t upvalues = take_size(walk); upvalues > 0; upvalues--)
        skip_string(walk);
}

/* `locals` is a walk that is at the function's variables. */
static size_t count_locals(const void *locals, size_t at)
{
    struct walk walk = *(const struct walk *)locals;
    size_t count = 0;

    for (size_t left = take_size(&walk); left > 0; left--) {
        size_t first, end;

        skip_string(&walk);
        first = take_size(&walk);
        end = take_size(&walk);
        count += first <= at && at < end;
    }
    return count;
}

static bool change_at(struct walk *walk, char *instructions)
{
    uint32_t code[SEQUENCE_LENGTH];

    memcpy(code, instructions, sizeof code);
    if ((code[0] & OPCODE_MASK) != OP_JMP || !walk->change(code))
        return false;
    memcpy(instructions, code, sizeof code);
    walk->has_changed = true;
    return true;
}

static void list_line(struct walk *walk, size_t line)
{
    if (walk->lines != NULL && line != walk->listed_line)
        pl_buf_append_format(walk->lines, "%s%zu", walk->listed_line == 0 ? "" : ", ", line);
    walk->listed_line = line;
}

/* The walk is at the function's lines. Each is a step from the line before, or the next of a second list. A stripped dump has none. */
static void change_code(struct walk *walk, char *code, size_t count, size_t line)
{
    size_t step_count;
    const int8_t *steps = (const int8_t *)take_array(walk, 1, &step_count);

    take_size(walk); /* the length of the second list */
    for (size_t i = 0; i < count; i++) {
        if (i < step_count && steps[i] == ABSOLUTE_LINE) {
            take_size(walk); /* the instruction's number */
            line = take_size(walk);
        } else if (i < step_count) {
            line += (size_t)steps[i];
        }
        if (i + SEQUENCE_LENGTH <= count && change_at(walk, code + i * INSTRUCTION_BYTES))
            list_line(walk, line);
    }
}

static void walk_function(struct walk *walk)
{
    size_t first_line, count, upvalues;
    char *code;

    skip_string(walk); /* the file's name */
    first_line = take_size(walk);
    take_size(walk); /* the last line */
    walk->at += 3;   /* the numbers of parameters and registers, and whether it takes `...` */
    code = take_array(walk, INSTRUCTION_BYTES, &count);
    skip_constants(walk);
    take_array(walk, UPVALUE_BYTES, &upvalues);
    for (size_t inner = take_size(walk); inner > 0; inner--)
        walk_function(walk);
    change_code(walk, code, count, first_line);
    if (walk->repairs_loads)
        walk->has_changed |=
            pl_skipped_loads_repair(&(struct pl_dumped_code){ code, count, count_locals, walk });
    skip_variable_names(walk);
}

static bool walk_dump(struct pl_buf *dump, struct walk walk)
{
    if (pl_buf_status(dump) != 0)
        return false;
    walk.at = dump->data + HEADER_BYTES;
    walk_function(&walk);
    PL_ASSERT(walk.at == dump->data + dump->len);
    return walk.has_changed;
}

/* ---- compiling --------------------------------------------------------------------------------------- */

static int append(lua_State *L, const void *bytes, size_t len, void *dump)
{
    (void)L;
    pl_buf_append(dump, bytes, len);
    return 0;
}

int pl_compile(lua_State *L, struct pl_bytes text, const char *name)
{
    int status = luaL_loadbufferx(L, text.data, text.len, name, "t");
    struct pl_buf dump = { 0 };

    if (status != LUA_OK)
        return status;
    lua_dump(L, append, &dump, false);
    if (pl_buf_status(&dump) != 0) {
        pl_buf_deinit(&dump);
        pl_sandbox_fail_memory(L);
        lua_pop(L, 1);
        lua_pushstring(L, pl_error_sentence(PL_ENOMEM));
        return LUA_ERRMEM;
    }
    if (walk_dump(&dump, (struct walk){ .change = repair, .repairs_loads = true })) {
        lua_pop(L, 1);
        status = luaL_loadbufferx(L, dump.data, dump.len, name, "b");
    }
    pl_buf_deinit(&dump);
    return status;
}

void pl_compile_undo_repairs(struct pl_buf *dump)
{
    walk_dump(dump, (struct walk){ .change = undo_repair });
}

void pl_compile_list_repairs(struct pl_bytes text, struct pl_buf *out)
{
    lua_State *L = luaL_newstate();
    struct pl_buf dump = { 0 };

    if (L == NULL)
        return;
    if (luaL_loadbufferx(L, text.data, text.len, "=", "t") == LUA_OK) {
        lua_dump(L, append, &dump, false);
        walk_dump(&dump, (struct walk){ .change = repair, .lines = out });
    }
    pl_buf_deinit(&dump);
    lua_close(L);
}

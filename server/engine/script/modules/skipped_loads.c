/* SPDX-License-Identifier: MIT */
#include "engine/script/modules/skipped_loads.h"

#include <stdint.h>
#include <string.h>

/* The instructions are those of lopcodes.h in Lua 5.4. */
enum {
    OP_LOADI = 1,
    OP_LOADK = 3,
    OP_LOADKX = 4,
    OP_LFALSESKIP = 6,
    OP_BAND = 41,
    OP_BXOR = 43,
    OP_JMP = 56
};
enum { OPCODE_MASK = 0x7F, A_SHIFT = 7, B_SHIFT = 16, C_SHIFT = 24, JUMP_BIAS = (1 << 24) - 1 };
enum {
    FAULTY_BIT = 1 << 15, /* marks an operator between the two passes. Lua does not use it there */
    LOAD_DISTANCE_MAX = 7 /* two long loads, a jump, LFALSESKIP and LOADTRUE */
};

static uint32_t get(const struct pl_dumped_code *code, size_t at)
{
    uint32_t instruction;

    memcpy(&instruction, code->instructions + at * sizeof instruction, sizeof instruction);
    return instruction;
}

static void put(const struct pl_dumped_code *code, size_t at, uint32_t instruction)
{
    memcpy(code->instructions + at * sizeof instruction, &instruction, sizeof instruction);
}

static uint32_t opcode_at(const struct pl_dumped_code *code, size_t at)
{
    return get(code, at) & OPCODE_MASK;
}

static uint8_t register_at(const struct pl_dumped_code *code, size_t at, int shift)
{
    return (uint8_t)(get(code, at) >> shift);
}

static bool is_bitwise(const struct pl_dumped_code *code, size_t at)
{
    return opcode_at(code, at) >= OP_BAND && opcode_at(code, at) <= OP_BXOR;
}

/* Where a constant is loaded into the left operand of the operator at `at`. 0: nowhere near it. */
static size_t find_load(const struct pl_dumped_code *code, size_t at)
{
    for (size_t load = at - 1; load > 0 && at - load <= LOAD_DISTANCE_MAX; load--) {
        uint32_t opcode = opcode_at(code, load);

        if ((opcode == OP_LOADI || opcode == OP_LOADK || opcode == OP_LOADKX) &&
            register_at(code, load, A_SHIFT) == register_at(code, at, B_SHIFT))
            return load;
    }
    return 0;
}

static uint32_t length_of_load(const struct pl_dumped_code *code, size_t load)
{
    return opcode_at(code, load) == OP_LOADKX ? 2 : 1;
}

/* Where the expression ends that has a jump to `target`. A comparison first goes to the pair that makes its boolean. */
static size_t end_of_expression(const struct pl_dumped_code *code, size_t target)
{
    if (opcode_at(code, target) == OP_LFALSESKIP)
        return target + 2;
    return opcode_at(code, target - 1) == OP_LFALSESKIP ? target + 1 : target;
}

/* An `if` may skip an assignment to a variable. Correct code never skips the load of a temporary value that it then uses. */
static bool has_temporary_operands(const struct pl_dumped_code *code, size_t at)
{
    size_t locals = code->count_locals(code->locals, at);

    return register_at(code, at, B_SHIFT) >= locals && register_at(code, at, C_SHIFT) >= locals;
}

/* If the jump skips a load, aim it at where its target will be once the load has moved. */
static bool shorten_jump(const struct pl_dumped_code *code, size_t jump)
{
    uint32_t biased = get(code, jump) >> A_SHIFT;
    size_t end, load;

    if (biased <= JUMP_BIAS)
        return false;
    end = end_of_expression(code, jump + 1 + (biased - JUMP_BIAS));
    load = is_bitwise(code, end) ? find_load(code, end) : 0;
    if (load <= jump || !has_temporary_operands(code, end))
        return false;
    put(code, jump, get(code, jump) - (length_of_load(code, load) << A_SHIFT));
    put(code, end, get(code, end) | FAULTY_BIT);
    return true;
}

static void move_load(const struct pl_dumped_code *code, size_t end)
{
    size_t load = find_load(code, end), length = length_of_load(code, load);

    for (size_t moved = 0; moved < length; moved++) {
        uint32_t first = get(code, load);

        for (size_t at = load; at + 1 < end; at++)
            put(code, at, get(code, at + 1));
        put(code, end - 1, first);
    }
    put(code, end, get(code, end) - FAULTY_BIT);
}

bool pl_skipped_loads_repair(const struct pl_dumped_code *code)
{
    bool is_faulty = false;

    for (size_t at = 0; at < code->count; at++)
        if (opcode_at(code, at) == OP_JMP)
            is_faulty |= shorten_jump(code, at);
    for (size_t at = 0; is_faulty && at < code->count; at++)
        if (is_bitwise(code, at) && (get(code, at) & FAULTY_BIT) != 0)
            move_load(code, at);
    return is_faulty;
}

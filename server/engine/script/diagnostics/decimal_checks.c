/* SPDX-License-Identifier: MIT */
#include "engine/script/diagnostics/load_checks_internal.h"

#include "engine/script/sandbox/sandbox.h"

#define ARITHMETIC " + - * / // % "

static bool is_numeral(struct pl_bytes token)
{
    return token.len > 0 && token.data[0] >= '0' && token.data[0] <= '9';
}

static void report_numeral(struct pl_checks *c, struct pl_bytes numeral)
{
    pl_checks_report_token(c, c->file, numeral,
                           "a decimal never equals a plain number: write perilune.decimal(%.*s)",
                           NAME(numeral));
}

static bool continues_operand(const struct pl_source_scan *s)
{
    struct pl_bytes text;

    return pl_source_is_among(s->after, " ( [ . : ") || pl_source_is_among(s->token, " . : ") ||
           pl_source_unquote(s->after, &text);
}

/* Advance over one operand of arithmetic, such as `-bill.Lines[i]` or `f(x)`. */
static void skip_operand(struct pl_source_scan *s)
{
    pl_source_take(s, PL_TOKENS(" - # "));
    if (pl_source_is_word(s->after))
        pl_source_scan_next(s);
    for (int open = 0; (open > 0 || continues_operand(s)) && pl_source_scan_next(s);)
        open += pl_source_is_among(s->token, " ( [ ") - pl_source_is_among(s->token, " ) ] ");
}

/* Advance over an expression. True if it is only arithmetic, and an operand is `variable`, or without one perilune.decimal(...). */
static bool take_decimal(struct pl_source_scan *s, struct pl_bytes variable)
{
    bool is_decimal = false;

    do {
        struct pl_source_scan whole = *s;
        bool begins = variable.len > 0
                          ? pl_source_scan_next(&whole) && pl_bytes_equal(whole.token, variable)
                          : pl_source_take(&whole, PL_TOKENS(" perilune ", " . ", " decimal number "));

        if (begins && variable.len == 0)
            pl_source_skip_arguments(&whole);
        skip_operand(s);
        is_decimal |= begins && whole.token.data == s->token.data;
    } while (pl_source_take(s, PL_TOKENS(ARITHMETIC)));
    return is_decimal;
}

static bool ends_expression(struct pl_bytes token)
{
    return pl_source_is_among(token, " ; ") ||
           (pl_source_is_word(token) && !pl_source_is_among(token, " and or "));
}

/* The scan stands at the variable. True if the name then means something that is not calculated from it. */
static bool gets_other_value(struct pl_source_scan s, struct pl_bytes variable)
{
    if (pl_source_is_among(s.before, " local for ") || pl_source_is_among(s.after, " in "))
        return true;
    if (!pl_source_is_among(s.before, " { , ") && pl_source_take(&s, PL_TOKENS(" = ")))
        return !take_decimal(&s, variable) || !ends_expression(s.after);
    if (pl_source_is_among(s.before, " , "))
        return pl_source_is_among(s.after, " = ");
    return !pl_source_is_among(s.before, " =" ARITHMETIC) && pl_source_take(&s, PL_TOKENS(" , ", "", " = "));
}

static void follow_decimal(struct pl_checks *c, struct pl_uses u, int steps_left);

/* Check the expression that follows the scan's token. `variable` is as for take_decimal(). */
static void check_decimal_at(struct pl_checks *c, struct pl_source_scan s, struct pl_bytes variable,
                             int steps_left)
{
    struct pl_source_scan value = s;

    if (s.depth > 0 && steps_left > 0 && pl_source_is_name(s.token) && !pl_bytes_equal(s.token, variable) &&
        !pl_source_is_among(s.before, " . { , ") && pl_source_take(&value, PL_TOKENS(" = ")) &&
        take_decimal(&value, variable) && ends_expression(value.after))
        follow_decimal(c, (struct pl_uses){ c->file, value, s.token, s.depth }, steps_left - 1);
    if (!pl_source_is_among(s.token, " if elseif while until return and or ( , = "))
        return;
    value = s;
    if (take_decimal(&value, variable) && pl_source_take(&value, PL_TOKENS(" == ~= ")) &&
        pl_source_scan_next(&value) && is_numeral(value.token) &&
        !pl_source_is_among(value.after, ARITHMETIC))
        report_numeral(c, value.token);
    value = s;
    if (is_numeral(s.after) && pl_source_scan_next(&value) && pl_source_take(&value, PL_TOKENS(" == ~= ")) &&
        take_decimal(&value, variable))
        report_numeral(c, s.after);
}

/* It follows the variable to the end of its branch, and through at most `steps_left` further variables. */
static void follow_decimal(struct pl_checks *c, struct pl_uses u, int steps_left)
{
    struct pl_source_scan *s = &u.scan;
    size_t began = s->at;

    while (pl_source_scan_next(s) && s->depth >= u.depth &&
           !(s->depth == u.depth && pl_source_is_among(s->token, " else elseif ")) &&
           !(pl_source_is_among(s->token, " function ") && pl_checks_has_parameter(*s, u.variable)) &&
           !(pl_bytes_equal(s->token, u.variable) && !pl_source_is_among(s->before, " . : ") &&
             gets_other_value(*s, u.variable)))
        check_decimal_at(c, *s, u.variable, steps_left);
    pl_sandbox_charge(c->L, s->at - began);
}

/* Lua calls no metamethod when it compares a userdata with a number, so this mistake cannot be noticed at run time. */
void pl_check_decimals(struct pl_checks *c)
{
    enum { FOLLOWED_VARIABLES = 3 };
    struct pl_bytes text = c->file->text;

    if (text.len == 0 || (memmem(text.data, text.len, "decimal", strlen("decimal")) == NULL &&
                          memmem(text.data, text.len, ".number", strlen(".number")) == NULL))
        return;
    for (struct pl_source_scan s = pl_source_scan_begin(text); pl_source_scan_next(&s);)
        check_decimal_at(c, s, pl_str(""), FOLLOWED_VARIABLES);
}

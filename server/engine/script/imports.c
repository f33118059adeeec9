/* SPDX-License-Identifier: MIT */
#include "engine/script/imports.h"

#include "base/feature.h"
#include "engine/script/library.h"
#include "engine/script/source.h"

enum { ALIASES_MAX = 16 };

/* A token, the two before it, and the three after it. */
struct window {
    struct pl_bytes text;
    size_t at;
    struct pl_bytes before[2], token, after[3]; /* the nearest first */
};

static bool slide(struct window *w)
{
    do {
        w->before[1] = w->before[0];
        w->before[0] = w->token;
        w->token = w->after[0];
        w->after[0] = w->after[1];
        w->after[1] = w->after[2];
        w->after[2] = pl_source_next_token(w->text, &w->at);
    } while (w->token.data == NULL); /* the first call fills the window */
    return w->token.len > 0;
}

static bool is(struct pl_bytes token, const char *text)
{
    return pl_bytes_equal(token, pl_str(text));
}

/* True for a string in quotes without escapes. */
static bool unquote(struct pl_bytes token, struct pl_bytes *out)
{
    if (token.len < 2 || (token.data[0] != '"' && token.data[0] != '\'') ||
        memchr(token.data, '\\', token.len) != NULL)
        return false;
    *out = pl_bytes(token.data + 1, token.len - 2);
    return true;
}

/* False for a field, a method, and the target of an assignment. */
static bool reads_variable(const struct window *w)
{
    return (!is(w->before[0], ".") || is(w->before[1], "_G")) && !is(w->before[0], ":") &&
           !is(w->after[0], "=");
}

/* A module from before require existed may have given that name to a function of its own. */
static bool redefines_require(const struct window *w)
{
    return is(w->before[0], "function") || (is(w->before[0], "local") && is(w->after[1], "function"));
}

static bool literal_argument(const struct window *w, struct pl_bytes *out)
{
    bool listed = is(w->after[0], "(") || (is(w->before[1], "pcall") && is(w->after[0], ","));

    return listed ? is(w->after[2], ")") && unquote(w->after[1], out) : unquote(w->after[0], out);
}

/* The token is a name for the table `perilune`. */
static pl_feature_set feature_of_member(const struct window *w)
{
    struct pl_bytes member;

    if (is(w->after[0], "["))
        return unquote(w->after[1], &member) ? pl_library_feature(member) : 0;
    return is(w->after[0], ".") ? pl_library_feature(w->after[1]) : 0;
}

/* Strings have a method "format" too, but that takes values, not a literal such as "%.2f". */
static bool calls_gated_method(const struct window *w)
{
    struct pl_bytes argument;

    if (!is(w->before[0], ":"))
        return false;
    if (is(w->token, "format"))
        return literal_argument(w, &argument) && pl_bytes_has_prefix(argument, pl_str("%"));
    return is(w->token, "div") || is(w->token, "round");
}

/* If the token begins require("perilune"), move to the last token of the call, as if all of it were one name. */
static bool skip_require_of_library(struct window *w)
{
    struct window start = *w;
    struct pl_bytes name;

    if (!is(w->token, "require") || !literal_argument(w, &name) || !is(name, "perilune"))
        return false;
    for (int tokens = is(w->after[0], "(") ? 3 : 1; tokens > 0; tokens--)
        slide(w);
    memcpy(w->before, start.before, sizeof w->before);
    return true;
}

static pl_feature_set library_features(struct pl_bytes text)
{
    struct pl_bytes aliases[ALIASES_MAX] = { pl_str("perilune") };
    struct window w = { .text = text };
    bool has_decimal = false, has_method = false;
    size_t count = 1;
    pl_feature_set features = 0;

    while (slide(&w)) {
        size_t i = 0;

        has_decimal |= is(w.token, "decimal");
        has_method |= calls_gated_method(&w);
        while (i < count && !pl_bytes_equal(aliases[i], w.token))
            i++;
        if ((i == count && !skip_require_of_library(&w)) || !reads_variable(&w))
            continue;
        features |= feature_of_member(&w);
        if (is(w.before[0], "=") && !is(w.after[0], ".") && !is(w.after[0], "[") && count < ALIASES_MAX)
            aliases[count++] = w.before[1];
    }
    return features | (has_decimal && has_method ? PL_FEATURE_LIBRARY : 0);
}

/* An older module may have a method "wait" of its own, and a procedure may have another name for `db`. */
static bool uses_wait(struct pl_bytes text)
{
    bool has_procedures = false, has_call = false, has_definition = false;
    struct window w = { .text = text };

    while (slide(&w)) {
        has_procedures |= is(w.token, "procedures");
        has_definition |= is(w.token, "function") && is(w.after[2], "wait") && !is(w.after[0], "(");
        if (!is(w.token, "wait"))
            continue;
        if (is(w.before[1], "db") && (is(w.before[0], ":") || is(w.before[0], ".")))
            return true;
        has_call |= is(w.before[0], ":");
        has_definition |= is(w.after[0], "=") && is(w.after[1], "function");
    }
    return has_procedures && has_call && !has_definition;
}

bool pl_imports_is_standard(struct pl_bytes name)
{
    return is(name, "string") || is(name, "table") || is(name, "math") || is(name, "os") || is(name, "utf8");
}

struct pl_imports pl_imports_scan(struct pl_bytes text, void (*found)(void *state, struct pl_bytes name),
                                  void *state)
{
    pl_feature_set features = library_features(text) | (uses_wait(text) ? PL_FEATURE_LIBRARY_3 : 0);
    struct pl_imports imports = { .needs_feature = (features & PL_FEATURE_LIBRARY) != 0,
                                  .uses_library_2 = (features & PL_FEATURE_LIBRARY_2) != 0,
                                  .uses_library_3 = (features & PL_FEATURE_LIBRARY_3) != 0 };
    struct window w = { .text = text };
    bool has_own_require = false;
    struct pl_bytes name;

    while (slide(&w)) {
        imports.uses_standard_lua |= is(w.token, "_ENV") && !has_own_require;
        imports.names_terms |=
            (is(w.token, "terms") && is(w.before[0], ".")) || (unquote(w.token, &name) && is(name, "terms"));
        if (!is(w.token, "require") || has_own_require)
            continue;
        has_own_require = redefines_require(&w);
        if (has_own_require || !reads_variable(&w))
            continue;
        imports.needs_feature = true;
        if (!literal_argument(&w, &name)) {
            imports.requires_files = imports.computes_names = true;
        } else if (!is(name, "perilune")) {
            imports.requires_files = true;
            imports.uses_standard_lua |= pl_imports_is_standard(name);
            if (found != NULL)
                found(state, name);
        }
    }
    return imports;
}

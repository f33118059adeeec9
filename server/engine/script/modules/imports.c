/* SPDX-License-Identifier: MIT */
#include "engine/script/modules/imports.h"

#include "base/feature.h"
#include "engine/script/library/library.h"
#include "engine/script/modules/source.h"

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

    return listed ? is(w->after[2], ")") && pl_source_unquote(w->after[1], out)
                  : pl_source_unquote(w->after[0], out);
}

/* The token is a name for the table `perilune`. */
static pl_feature_set feature_of_member(const struct window *w)
{
    struct pl_bytes member;

    if (is(w->after[0], "["))
        return pl_source_unquote(w->after[1], &member) ? pl_library_feature(member) : 0;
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
                                  .uses_library_3 = (features & PL_FEATURE_LIBRARY_3) != 0,
                                  .uses_time = (features & PL_FEATURE_DEFINITIONS_4) != 0 };
    struct window w = { .text = text };
    bool has_own_require = false;
    struct pl_bytes name;

    while (slide(&w)) {
        imports.uses_standard_lua |= is(w.token, "_ENV") && !has_own_require;
        imports.names_terms |= (is(w.token, "terms") && is(w.before[0], ".")) ||
                               (pl_source_unquote(w.token, &name) && is(name, "terms"));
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

/* ---- what 0.5.0 has added to the sandbox ------------------------------------------------------------- */

struct names {
    struct pl_bytes all[ALIASES_MAX];
    size_t count;
};

static bool has_name(const struct names *names, struct pl_bytes name)
{
    for (size_t i = 0; i < names->count; i++)
        if (pl_bytes_equal(names->all[i], name))
            return true;
    return false;
}

static void add_name(struct names *names, struct pl_bytes name)
{
    if (names->count < ALIASES_MAX && !has_name(names, name))
        names->all[names->count++] = name;
}

/* The name in `.name`, `:name` or `["name"]`, which begins at `tokens`. Otherwise it is empty. */
static struct pl_bytes member_at(const struct pl_bytes *tokens)
{
    struct pl_bytes name;

    if (is(tokens[0], ".") || is(tokens[0], ":"))
        return tokens[1];
    return is(tokens[0], "[") && pl_source_unquote(tokens[1], &name) ? name : pl_str("");
}

static bool has_string_functions(struct pl_bytes token)
{
    struct pl_bytes contents;

    return is(token, "string") || pl_source_unquote(token, &contents);
}

/* Other things have a `pack` too, so its owner must be the library, a string, or a variable that is given one of these. */
static bool packs_strings(struct pl_bytes text)
{
    struct names owners = { 0 };

    for (struct window w = { .text = text }; slide(&w);) {
        struct pl_bytes owner = is(w.token, ")") ? w.before[0] : w.token;

        if (!pl_source_is_among(member_at(w.after), " pack packsize unpack "))
            continue;
        if (is(owner, "string") || (has_string_functions(owner) && is(w.after[0], ":")) ||
            pl_source_is_among(owner, " 'string' \"string\" "))
            return true;
        add_name(&owners, owner);
    }
    for (struct window w = { .text = text }; owners.count > 0 && slide(&w);)
        if (is(w.token, "=") && has_name(&owners, w.before[0]) &&
            (has_string_functions(w.after[0]) ||
             pl_source_is_among(w.after[is(w.after[1], "(") ? 2 : 1], " 'string' \"string\" ")))
            return true;
    return false;
}

/* Additions to a library and walks over it are noted when they happen (library_proxy.c). */
bool pl_imports_need_definitions_4(struct pl_bytes text)
{
    for (struct window w = { .text = text }; slide(&w);) {
        struct pl_bytes field = is(w.token, "]") ? w.before[0] : w.token;

        pl_source_unquote(field, &field);
        if (is(w.after[0], "=") && pl_source_is_among(field, " __close __gc __mode "))
            return true;
        if (is(w.token, "refuse") && is(w.before[0], ".") && is(w.before[1], "perilune") &&
            is(w.after[is(w.after[0], "(")], "{"))
            return true;
        if (is(w.token, "os") && is(member_at(w.after), "difftime"))
            return true;
    }
    return packs_strings(text);
}

/* ---- fallbacks --------------------------------------------------------------------------------------- */

bool pl_imports_test_for_field(struct pl_bytes text, struct pl_bytes library, struct pl_bytes name)
{
    for (struct window w = { .text = text }; slide(&w);)
        if (pl_bytes_equal(w.token, library) && is(w.after[0], ".") && pl_bytes_equal(w.after[1], name) &&
            (is(w.before[0], "not") || pl_source_is_among(w.after[2], " or == ")))
            return true;
    return false;
}

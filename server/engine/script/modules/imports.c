/* SPDX-License-Identifier: MIT */
#include "engine/script/modules/imports.h"

#include "engine/script/modules/source.h"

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

bool pl_imports_is_standard(struct pl_bytes name)
{
    return is(name, "string") || is(name, "table") || is(name, "math") || is(name, "os") || is(name, "utf8");
}

struct pl_imports pl_imports_scan(struct pl_bytes text, void (*found)(void *state, struct pl_bytes name),
                                  void *state)
{
    struct pl_imports imports = { 0 };
    struct window w = { .text = text };
    bool has_own_require = false;
    struct pl_bytes name;

    while (slide(&w)) {
        imports.uses_time |= is(w.token, "time") && is(w.before[0], ".") &&
                             (is(w.before[1], "perilune") || is(w.before[1], ")"));
        imports.names_terms |= (is(w.token, "terms") && is(w.before[0], ".")) ||
                               (pl_source_unquote(w.token, &name) && is(name, "terms"));
        if (!is(w.token, "require") || has_own_require)
            continue;
        has_own_require = redefines_require(&w);
        if (has_own_require || !reads_variable(&w))
            continue;
        if (!literal_argument(&w, &name)) {
            imports.requires_files = imports.computes_names = true;
        } else if (!is(name, "perilune")) {
            imports.requires_files = true;
            if (found != NULL)
                found(state, name);
        }
    }
    return imports;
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

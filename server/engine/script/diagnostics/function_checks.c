/* SPDX-License-Identifier: MIT */
#include "engine/script/diagnostics/load_checks_internal.h"

#include <stdarg.h>
#include <stdio.h>

enum { PARAMETERS_MAX = 3 };

/* The function of each member of `collection`, or else the module's own. A member may be that function, or have it as `field`. */
static const struct signature {
    const char *collection, *field;
    const char *shown;
    const char *parameters[PARAMETERS_MAX]; /* their usual names */
    bool needs_result;
} signatures[] = {
    { NULL, "before_write", "before_write(old, new)", { "old", "new" }, false },
    { "conditions", "", "a condition(old, new, args)", { "old", "new", "args" }, true },
    { "indexes", "project", "project(item)", { "item" }, true },
    { "triggers", "filter", "filter(record)", { "record" }, true },
    { "triggers", "run", "run(records, db)", { "records", "db" }, false },
    { "triggers", "deliver", "deliver(record, db, http)", { "record", "db", "http" }, false },
    { "procedures", "run", "a procedure(db, args)", { "db", "args" }, false },
    { "migrations", "run", "run(item)", { "item" }, false },
    { "jobs", "run", "run(db, http, due)", { "db", "http", "due" }, false },
};

/* Whether the rest of the scope has one of the `words`, or else the variable. */
static bool mentions(struct pl_uses u, const char *words)
{
    while (pl_source_scan_next(&u.scan) && u.scan.depth >= u.depth)
        if (words != NULL ? pl_source_is_among(u.scan.token, words)
                          : pl_bytes_equal(u.scan.token, u.variable))
            return true;
    return false;
}

static bool is_surplus(const struct signature *signature, int place)
{
    return place >= PARAMETERS_MAX || signature->parameters[place] == NULL;
}

static bool is_misplaced(const struct signature *signature, int place, const char *name)
{
    for (int i = 0; !is_surplus(signature, i); i++)
        if (strcmp(name, signature->parameters[i]) == 0)
            return i != place;
    return is_surplus(signature, place) && pl_source_is_among(pl_str(name), " old new db args http ");
}

/* Only the server calls a function that is the value of a field, if the file never uses that field. `u` is of a parameter. */
static bool has_no_other_caller(struct pl_uses u)
{
    struct pl_bytes field = pl_str(""), assigned = field;
    struct pl_source_scan s = pl_source_scan_begin(u.file->text);

    while (pl_source_scan_next(&s) && s.token.data < u.scan.token.data)
        if (pl_source_is_among(s.before, " { , ; ") && pl_source_is_among(s.after, " = "))
            assigned = s.token;
        else if (pl_source_is_among(s.token, " function "))
            field = pl_source_is_among(s.before, " = ") ? assigned : pl_str("");
        else if (!pl_source_is_among(s.token, " = "))
            assigned = pl_str("");
    for (s = pl_source_scan_begin(u.file->text); field.len > 0 && pl_source_scan_next(&s);)
        if (pl_bytes_equal(s.token, field) && pl_source_is_among(s.before, " . "))
            return false;
    return field.len > 0;
}

/* The only parameter of a hook is the stored item. To return or copy it undoes the write. */
static bool is_taken_for_new(const char *name, struct pl_uses u)
{
    static const char *const stems[] = { "old", "prev", "before", "exist", "stored", "current" };

    for (size_t i = 0; i < sizeof stems / sizeof stems[0]; i++)
        if (strcasestr(name, stems[i]) != NULL)
            return false;
    while (pl_source_scan_next(&u.scan) && u.scan.depth >= u.depth) {
        struct pl_source_scan s = u.scan;

        if ((pl_source_is_among(s.token, " return ") ||
             (pl_source_is_among(s.token, " copy ") && pl_source_take(&s, PL_TOKENS(" ( ")))) &&
            pl_source_take(&s, PL_TOKENS("")) && pl_bytes_equal(s.token, u.variable) &&
            !pl_source_is_among(s.after, " . [ == ~= and "))
            return true;
    }
    return strcmp(name, "item") == 0;
}

__attribute__((format(printf, 3, 4))) static void
report_function(struct pl_checks *c, const lua_Debug *function, const char *format, ...)
{
    char message[PL_REASON_MAX];
    va_list arguments;

    va_start(arguments, format);
    (void)vsnprintf(message, sizeof message, format, arguments);
    va_end(arguments);
    pl_findings_add(c->findings, c->hash, function->short_src, (uint32_t)function->linedefined, message);
}

/* The function is on top of the stack. A parameter that it never uses does no harm. */
static bool is_wrong_parameter(struct pl_checks *c, const struct signature *signature,
                               const lua_Debug *function, int place)
{
    const char *name = lua_getlocal(c->L, NULL, place + 1);
    bool is_lone = signature->collection == NULL && function->nparams == 1 && !function->isvararg;
    bool is_wrong = is_misplaced(signature, place, name);
    struct pl_uses u;

    if (!is_wrong && !is_lone && !is_surplus(signature, place))
        return false;
    lua_pushvalue(c->L, -1);
    if (!pl_checks_take_parameter(c, place, &u))
        return is_wrong || (is_lone && strcmp(name, "item") == 0);
    if (!mentions(u, NULL))
        return false;
    if (is_wrong || is_lone)
        return is_wrong || is_taken_for_new(name, u);
    return strcmp(lua_getlocal(c->L, NULL, 1), "self") == 0 || (has_no_other_caller(u) && pl_uses_next(&u));
}

/* The function is on top of the stack. */
static void check_parameters(struct pl_checks *c, const struct signature *signature,
                             const lua_Debug *function)
{
    const char *name;

    for (int place = 0; (name = lua_getlocal(c->L, NULL, place + 1)) != NULL; place++) {
        if (!is_wrong_parameter(c, signature, function, place))
            continue;
        report_function(c, function, "parameter %d is named %s, but the function is called as %s: %s",
                        place + 1, name, signature->shown,
                        strcmp(lua_getlocal(c->L, NULL, 1), "self") == 0
                            ? "define it with a dot instead of a colon"
                            : "give it these parameters");
        return;
    }
}

/* The function is on top of the stack. One that only raises an error needs no result. */
static void check_result(struct pl_checks *c, const struct signature *signature, const lua_Debug *function)
{
    struct pl_uses u;

    lua_pushvalue(c->L, -1);
    if (pl_checks_take_parameter(c, 0, &u) && mentions(u, NULL) &&
        !mentions(u, " return error assert refuse "))
        report_function(c, function, "%s has no return statement, so it accepts nothing: return its result",
                        signature->shown);
}

/* Pops the value. */
static void check_function(struct pl_checks *c, const struct signature *signature)
{
    lua_State *L = c->L;
    lua_Debug function;

    if (lua_isfunction(L, -1) && !lua_iscfunction(L, -1)) {
        lua_pushvalue(L, -1);
        lua_getinfo(L, ">Su", &function);
        if (!pl_bytes_has_prefix(pl_str(function.source), pl_str("@" PL_ROCKS_FOLDER "/")))
            check_parameters(c, signature, &function);
        if (signature->needs_result)
            check_result(c, signature, &function);
    }
    lua_pop(L, 1);
}

static void check_functions(struct pl_checks *c, const struct signature *signature)
{
    lua_State *L = c->L;

    lua_pushvalue(L, c->definition);
    if (signature->collection == NULL) {
        pl_checks_descend(L, pl_str(signature->field));
        check_function(c, signature);
        return;
    }
    if (pl_checks_descend(L, pl_str(signature->collection)) == LUA_TTABLE)
        for (lua_pushnil(L); lua_next(L, -2) != 0; check_function(c, signature))
            if (lua_istable(L, -1))
                pl_checks_descend(L, pl_str(signature->field));
    lua_pop(L, 1);
}

void pl_check_functions(struct pl_checks *c)
{
    for (size_t i = 0; i < sizeof signatures / sizeof signatures[0]; i++)
        check_functions(c, &signatures[i]);
}

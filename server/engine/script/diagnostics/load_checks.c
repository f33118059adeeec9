/* SPDX-License-Identifier: MIT */
#include "engine/script/diagnostics/load_checks.h"

#include "engine/script/diagnostics/diagnostics.h"
#include "engine/script/diagnostics/load_checks_internal.h"
#include "engine/script/diagnostics/spelling.h"
#include "engine/script/modules/inheritance.h"
#include "engine/script/modules/require.h"
#include "engine/script/modules/source.h"
#include "engine/script/sandbox/environment.h"

#include <lauxlib.h>
#include <stdarg.h>
#include <stdio.h>

enum { FOLLOWED_CALLS = 2 };

void pl_checks_report_token(struct pl_checks *c, const struct pl_lua_file *file, struct pl_bytes token,
                            const char *format, ...)
{
    char message[PL_REASON_MAX];
    va_list arguments;

    if (pl_findings_count(c->findings) == PL_FINDINGS_MAX)
        return;
    va_start(arguments, format);
    (void)vsnprintf(message, sizeof message, format, arguments);
    va_end(arguments);
    pl_findings_add(c->findings, c->hash, file->name,
                    pl_source_line_at(file->text, (size_t)(token.data - file->text.data)), message);
}

/* The message follows the field's path. */
__attribute__((format(printf, 3, 4))) static void report_field(struct pl_checks *c, const char *path,
                                                               const char *format, ...)
{
    char rest[PL_REASON_MAX];
    struct pl_reason message;
    va_list arguments;

    va_start(arguments, format);
    (void)vsnprintf(rest, sizeof rest, format, arguments);
    va_end(arguments);
    pl_reason_set(&message, 0, "%s%s", path, rest);
    pl_findings_add(c->findings, c->hash, c->file->name, pl_source_line_of_field(c->file->text, pl_str(path)),
                    message.text);
}

int pl_checks_descend(lua_State *L, struct pl_bytes name)
{
    lua_pushlstring(L, name.data, name.len);
    if (lua_istable(L, -2)) {
        lua_rawget(L, -2);
    } else {
        lua_pop(L, 1);
        lua_pushnil(L);
    }
    lua_remove(L, -2);
    return lua_type(L, -1);
}

/* Push definition[collection][name][field], and return its type. */
static int push_member_field(struct pl_checks *c, const char *collection, struct pl_bytes name,
                             const char *field)
{
    lua_pushvalue(c->L, c->definition);
    pl_checks_descend(c->L, pl_str(collection));
    pl_checks_descend(c->L, name);
    return pl_checks_descend(c->L, pl_str(field));
}

/* ---- the uses of a variable ------------------------------------------------------------------------- */

/* The scan stands at `function`. Advance to its first parameter, or else to the closing bracket. */
static void enter_parameters(struct pl_source_scan *s)
{
    while (!pl_source_is_among(s->before, " ( ") || pl_source_is_among(s->token, " function "))
        if (!pl_source_scan_next(s))
            return;
}

bool pl_checks_has_parameter(struct pl_source_scan s, struct pl_bytes name)
{
    for (enter_parameters(&s); !pl_source_is_among(s.token, " ) ");)
        if (pl_bytes_equal(s.token, name) || !pl_source_scan_next(&s))
            return true;
    return false;
}

bool pl_uses_next(struct pl_uses *u)
{
    struct pl_source_scan *s = &u->scan;

    while (pl_source_scan_next(s) && s->depth >= u->depth) {
        if (pl_source_is_among(s->token, " function ") && pl_checks_has_parameter(*s, u->variable))
            return false;
        if (pl_bytes_equal(s->token, u->variable) && !pl_source_is_among(s->before, " . : "))
            return !pl_source_is_among(s->before, " local for ") && !pl_source_is_among(s->after, " = in ");
    }
    return false;
}

bool pl_checks_take_parameter(struct pl_checks *c, int place, struct pl_uses *out)
{
    const struct pl_lua_files *files = pl_require_files(c->L);
    const char *parameter = lua_isfunction(c->L, -1) ? lua_getlocal(c->L, NULL, place + 1) : NULL;
    struct pl_source_scan *s = &out->scan;
    const char *counted;
    lua_Debug function;
    int line = 1;

    *out = (struct pl_uses){ 0 };
    if (parameter == NULL || files == NULL) {
        lua_pop(c->L, 1);
        return false;
    }
    lua_getinfo(c->L, ">S", &function);
    for (uint32_t i = 0; i < files->count; i++)
        if (!files->all[i].is_rock && strcmp(files->all[i].name, function.source + 1) == 0)
            out->file = &files->all[i];
    if (out->file == NULL)
        return false;
    counted = out->file->text.data;
    for (struct pl_source_scan at = pl_source_scan_begin(out->file->text);
         pl_source_scan_next(&at) && line <= function.linedefined;) {
        for (; counted < at.token.data; counted++)
            line += *counted == '\n';
        if (line != function.linedefined || !pl_source_is_among(at.token, " function ") ||
            !pl_checks_has_parameter(at, pl_str(parameter)))
            continue;
        if (out->depth != 0)
            return false; /* the line has two such functions */
        *s = at;
        out->variable = pl_str(parameter);
        for (enter_parameters(s); !pl_bytes_equal(s->token, out->variable) && pl_source_scan_next(s);)
            continue;
        out->depth = s->depth;
    }
    return out->depth != 0;
}

static bool take_function(struct pl_checks *c, struct pl_uses *out)
{
    return pl_checks_take_parameter(c, 0, out);
}

/* ---- indexes ---------------------------------------------------------------------------------------- */

/* Attribute `i` of those that the definition names, which may be empty. False after the last. */
static bool known_attribute(const struct pl_table *table, uint32_t i, struct pl_bytes *out)
{
    const struct pl_key_schema *keys = &table->keys;
    uint32_t schema, place;

    if (i <= table->attributes.count) {
        *out = i == 0 ? table->ttl_attribute : table->attributes.all[i - 1].name;
        return true;
    }
    i -= table->attributes.count + 1;
    schema = i / (2 * PL_KEY_COMPONENTS_MAX);
    place = i % PL_KEY_COMPONENTS_MAX;
    if (schema > table->index_count)
        return false;
    if (schema > 0)
        keys = &table->indexes[schema - 1].keys;
    /* The keys of a computed index are no attributes of the items. A key Tag is often computed from Tags. */
    if (schema > 0 && table->indexes[schema - 1].projection == PL_PROJECT_FUNCTION)
        *out = pl_str("");
    else if (i / PL_KEY_COMPONENTS_MAX % 2 == 0)
        *out = place < keys->partition_count ? keys->partition[place].name : pl_str("");
    else
        *out = place < keys->sort_count ? keys->sort[place].name : pl_str("");
    return true;
}

static bool is_known(const struct pl_table *table, struct pl_bytes name)
{
    struct pl_bytes known;

    for (uint32_t i = 0; known_attribute(table, i, &known); i++)
        if (pl_bytes_equal(known, name))
            return true;
    return false;
}

/* True if `name` is unknown, but one slip from the attribute `meant`. */
static bool is_misspelt(const struct pl_table *table, struct pl_bytes name, struct pl_bytes *meant)
{
    for (uint32_t i = 0; known_attribute(table, i, meant); i++)
        if (pl_spelling_is_alike(name, *meant))
            return !is_known(table, name);
    return false;
}

static bool reads_field(struct pl_uses u, struct pl_bytes name)
{
    while (pl_uses_next(&u))
        if (pl_source_take(&u.scan, PL_TOKENS(" . ", "")) && pl_bytes_equal(u.scan.token, name))
            return true;
    return false;
}

#define MISSPELT ", but the table has %.*s: correct the name, or declare it in attributes"

/* A function that reads both names means both. */
static void check_project_function(struct pl_checks *c, const struct pl_index *index)
{
    struct pl_uses all, u;
    struct pl_bytes meant;

    push_member_field(c, "indexes", index->name, "project");
    if (!take_function(c, &all))
        return;
    for (u = all; pl_uses_next(&u);)
        if (pl_source_take(&u.scan, PL_TOKENS(" . ", "")) && is_misspelt(c->table, u.scan.token, &meant) &&
            !reads_field(all, meant))
            pl_checks_report_token(c, u.file, u.scan.token, "the project of %.*s reads %.*s" MISSPELT,
                                   NAME(index->name), NAME(u.scan.token), NAME(meant));
}

static bool projects(const struct pl_index *index, struct pl_bytes name)
{
    for (uint32_t i = 0; i < index->name_count; i++)
        if (pl_bytes_equal(index->names[i], name))
            return true;
    return false;
}

static bool has_type(struct pl_bytes name)
{
    return name.len > 2 && pl_source_is_among(pl_bytes(name.data + name.len - 2, 2), " :S :N :B ");
}

static void check_projected_names(struct pl_checks *c, const struct pl_index *index)
{
    struct pl_reason path;
    struct pl_bytes meant;

    pl_reason_set(&path, 0, "indexes.%.*s.project", (int)index->name.len, index->name.data);
    for (const struct pl_bytes *name = index->names; name < index->names + index->name_count; name++)
        if (memchr(name->data, ',', name->len) != NULL && !is_known(c->table, *name))
            report_field(c, path.text,
                         " names one attribute \"%.*s\": write a list such as { \"A\", \"B\" }, or declare "
                         "that name in attributes",
                         NAME(*name));
        else if ((has_type(*name) || pl_source_is_among(*name, " all keys_only ")) &&
                 !is_known(c->table, *name))
            report_field(
                c, path.text,
                " names one attribute \"%.*s\": write \"all\", \"keys_only\" or a list such as { \"A\", "
                "\"B\" }, or declare that name in attributes",
                NAME(*name));
        else if (is_misspelt(c->table, *name, &meant) && !projects(index, meant))
            report_field(c, path.text, " names %.*s" MISSPELT, NAME(*name), NAME(meant));
}

static bool searches(const struct pl_text_fields *fields, struct pl_bytes name)
{
    for (uint32_t i = 0; i < fields->count; i++)
        if (pl_bytes_equal(fields->list[i].name, name))
            return true;
    return false;
}

static void check_searched_names(struct pl_checks *c, const struct pl_index *index)
{
    const struct pl_text_fields *fields = &index->text->fields;
    struct pl_reason path;
    struct pl_bytes meant;

    pl_reason_set(&path, 0, "indexes.%.*s.text", (int)index->name.len, index->name.data);
    for (const struct pl_text_field *field = fields->list; field < fields->list + fields->count; field++)
        if (is_misspelt(c->table, field->name, &meant) && !searches(fields, meant))
            report_field(c, path.text, " names %.*s" MISSPELT, NAME(field->name), NAME(meant));
}

static void check_indexes(struct pl_checks *c)
{
    for (uint32_t i = 0; i < c->table->text_index_count; i++)
        check_searched_names(c, &c->table->text_indexes[i]);
    for (uint32_t i = 0; i < c->table->index_count; i++)
        if (c->table->indexes[i].projection == PL_PROJECT_FUNCTION)
            check_project_function(c, &c->table->indexes[i]);
        else if (c->table->indexes[i].name_count > 0)
            check_projected_names(c, &c->table->indexes[i]);
}

/* ---- triggers --------------------------------------------------------------------------------------- */

/* The scan stands at the last token of a record. */
static void check_event(struct pl_checks *c, const struct pl_lua_file *file, struct pl_source_scan s)
{
    struct pl_bytes event;

    if (pl_source_take(&s, PL_TOKENS(" . ", " event ", " == ~= ")) && pl_source_scan_next(&s) &&
        pl_source_unquote(s.token, &event) && !pl_source_is_among(s.after, " .. ") &&
        !pl_source_is_among(event, " insert modify remove "))
        pl_checks_report_token(
            c, file, s.token,
            "a record's event is never %.*s: compare it with \"insert\", \"modify\" or \"remove\"",
            NAME(s.token));
}

/* `use` stands at a whole argument. Find the name of the function that is called, and the argument's place. */
static bool find_call(struct pl_source_scan s, const struct pl_source_scan *use, struct pl_bytes *name,
                      int *place)
{
    enum { NESTING_MAX = 32 };
    struct open_bracket {
        struct pl_bytes name; /* empty: it is no call of a plain name */
        int commas;
    } open[NESTING_MAX] = { 0 }, *inner = open;

    for (struct pl_bytes earlier = s.before; pl_source_scan_next(&s) && s.token.data < use->token.data;
         earlier = s.before) {
        if (pl_source_is_among(s.token, " ( { [ ") && ++inner == open + NESTING_MAX)
            return false;
        if (pl_source_is_among(s.token, " ( { [ "))
            *inner = (struct open_bracket){
                s.token.data[0] == '(' && !pl_source_is_among(earlier, " . : ") ? s.before : pl_str(""), 0
            };
        else if (pl_source_is_among(s.token, " ) } ] ") && inner > open)
            inner--;
        else
            inner->commas += pl_source_is_among(s.token, " , ");
    }
    *name = inner->name;
    *place = inner->commas;
    return name->len > 0;
}

/* Begin a walk over a parameter of the file's only function with this name. */
static bool find_parameter(const struct pl_lua_file *file, struct pl_bytes name, int place,
                           struct pl_uses *out)
{
    *out = (struct pl_uses){ .file = file };
    for (struct pl_source_scan s = pl_source_scan_begin(file->text); pl_source_scan_next(&s);) {
        if (!pl_bytes_equal(s.token, name) ||
            !(pl_source_is_among(s.before, " function local ") || pl_source_is_among(s.after, " = ")))
            continue;
        if (out->depth != 0 || !pl_source_is_among(s.before, " function ") ||
            !pl_source_take(&s, PL_TOKENS(" ( ", "")))
            return false;
        for (int i = 0; i < place; i++)
            if (!pl_source_take(&s, PL_TOKENS(" , ", "")))
                return false;
        *out = (struct pl_uses){ file, s, s.token, s.depth };
    }
    return out->depth != 0;
}

/* It follows the record into the functions of its file, through at most `calls_left` calls. */
static void check_record(struct pl_checks *c, struct pl_uses record, int calls_left)
{
    struct pl_source_scan scope = record.scan;
    struct pl_bytes callee;
    struct pl_uses inner;
    int place;

    while (pl_uses_next(&record)) {
        check_event(c, record.file, record.scan);
        if (calls_left == 0 || !pl_source_is_among(record.scan.before, " ( , ") ||
            !pl_source_is_among(record.scan.after, " , ) "))
            continue;
        pl_sandbox_charge(c->L, record.file->text.len);
        if (find_call(scope, &record.scan, &callee, &place) &&
            find_parameter(record.file, callee, place, &inner))
            check_record(c, inner, calls_left - 1);
    }
}

/* The scan stands at a name. True if a loop or `local name = records[i]` gives it an element of `records`, which is a token. */
static bool take_binding(struct pl_source_scan *s, struct pl_bytes records)
{
    if (pl_source_is_among(s->before, " , "))
        return pl_source_take(s, PL_TOKENS(" in ", " ipairs pairs ", " ( ", "")) &&
               s->token.data == records.data && pl_source_take(s, PL_TOKENS(" ) ", " do "));
    return pl_source_is_among(s->before, " local ") && pl_source_take(s, PL_TOKENS(" = ", "")) &&
           s->token.data == records.data && pl_source_take(s, PL_TOKENS(" [ ")) && pl_source_scan_next(s) &&
           pl_source_take(s, PL_TOKENS(" ] ")) && s->after.len > 0 && pl_source_is_word(s->after) &&
           !pl_source_is_among(s->after, " and or ");
}

static void check_records(struct pl_checks *c, struct pl_uses records)
{
    struct pl_source_scan loop = records.scan;

    while (pl_uses_next(&records)) {
        struct pl_source_scan s = records.scan;
        struct pl_uses record = { .file = records.file };

        if (pl_source_take(&s, PL_TOKENS(" [ ")) && pl_source_scan_next(&s) &&
            pl_source_take(&s, PL_TOKENS(" ] ")))
            check_event(c, records.file, s);
        for (; loop.token.data < records.scan.token.data; pl_source_scan_next(&loop)) {
            s = loop;
            record.variable = loop.token;
            if (!take_binding(&s, records.scan.token))
                continue;
            record.scan = s;
            record.depth = s.depth;
            check_record(c, record, FOLLOWED_CALLS);
        }
    }
}

static void check_trigger(struct pl_checks *c, const struct pl_trigger *trigger)
{
    struct pl_uses uses;

    push_member_field(c, "triggers", trigger->name, "filter");
    if (take_function(c, &uses))
        check_record(c, uses, FOLLOWED_CALLS);
    push_member_field(c, "triggers", trigger->name, "deliver");
    if (take_function(c, &uses))
        check_record(c, uses, FOLLOWED_CALLS);
    push_member_field(c, "triggers", trigger->name, "run");
    if (take_function(c, &uses))
        check_records(c, uses);
}

/* ---- before_write ----------------------------------------------------------------------------------- */

/* Advance to the last token of the expression that follows. A function's body is not skipped. */
static void skip_expression(struct pl_source_scan *s)
{
    for (int open = 0; pl_source_scan_next(s) && s->after.len > 0;) {
        bool ends_operand = pl_source_is_word(s->token) ? !pl_source_is_among(s->token, " and or not ")
                                                        : strchr(")]}\"'", s->token.data[0]) != NULL;

        open += pl_source_is_among(s->token, " ( [ { ") - pl_source_is_among(s->token, " ) ] } ");
        if (open <= 0 && ends_operand && !pl_source_is_among(s->after, " and or ") &&
            (pl_source_is_word(s->after) || pl_source_is_among(s->after, " ; ")))
            return;
    }
}

/* The copy's last changed field, or nothing if the scope also uses the copy as a whole. */
static struct pl_bytes find_changed_field(struct pl_uses u)
{
    struct pl_bytes field = pl_str("");

    while (pl_source_scan_next(&u.scan) && u.scan.depth >= u.depth) {
        if (!pl_bytes_equal(u.scan.token, u.variable) || pl_source_is_among(u.scan.before, " . "))
            continue;
        if (!pl_source_is_among(u.scan.after, " . [ "))
            return pl_str("");
        if (pl_source_take(&u.scan, PL_TOKENS(" . ", "", " = ")))
            field = u.scan.before;
    }
    return field;
}

/* Reads for the field's own new value do not count. */
static bool may_read_change(struct pl_uses u, struct pl_bytes field)
{
    while (pl_uses_next(&u)) {
        if (!pl_source_take(&u.scan, PL_TOKENS(" . ", "")))
            return true;
        if (!pl_bytes_equal(u.scan.token, field))
            continue;
        if (!pl_source_take(&u.scan, PL_TOKENS(" = ")))
            return true;
        skip_expression(&u.scan);
    }
    return false;
}

#define LOST_CHANGES "the changes to the copy %.*s are not stored: return the copy"

/* A hook that returns true stores `new`, and not the copy that it has changed. One that reads its changes may only test them. */
static void check_copies(struct pl_checks *c, struct pl_uses item)
{
    const struct pl_lua_file *file = item.file;
    struct pl_uses copy;
    struct pl_bytes field;
    struct pl_reason text;

    for (struct pl_source_scan s = item.scan; pl_source_scan_next(&s) && s.depth >= item.depth;) {
        bool is_local = pl_source_is_among(s.before, " local ");

        copy = (struct pl_uses){ .scan = s, .variable = s.token, .depth = is_local ? s.depth : 1 };
        if (s.depth == 0 || !(is_local || pl_bytes_equal(s.token, item.variable)) ||
            pl_source_is_among(s.before, " . { , ") ||
            !pl_source_take(&copy.scan, PL_TOKENS(" = ", " perilune ", " . ", " copy ", " ( ", "", " ) ")) ||
            !pl_bytes_equal(copy.scan.before, item.variable))
            continue;
        pl_sandbox_charge(c->L, file->text.len - s.at);
        field = find_changed_field(copy);
        if (field.len > 0 && !may_read_change(copy, field)) {
            pl_checks_report_token(c, file, s.token, LOST_CHANGES, NAME(s.token));
        } else if (field.len > 0) {
            pl_reason_set(&text, 0, "%s:%u: " LOST_CHANGES, file->name,
                          (unsigned)pl_source_line_at(file->text, (size_t)(s.token.data - s.text.data)),
                          NAME(s.token));
            pl_diagnostics_log(pl_diagnostics_find_log(c->L), text.text);
        }
    }
}

/* Any function of the module's file may be a part of the hook. */
static void check_copies_of_new(struct pl_checks *c)
{
    check_copies(c, (struct pl_uses){ c->file, pl_source_scan_begin(c->file->text), pl_str("new"), 0 });
}

/* The hook itself may have another name for `new`, or be in a required file. */
static void check_copies_in_hook(struct pl_checks *c)
{
    struct pl_uses item;

    lua_pushvalue(c->L, c->definition);
    pl_checks_descend(c->L, pl_str("before_write"));
    if (!pl_checks_take_parameter(c, 1, &item))
        return;
    if (strcmp(item.file->name, c->file->name) != 0 || !pl_source_is_among(item.variable, " new "))
        check_copies(c, item);
}

/* Advance over a name such as `rules.check`. */
static bool take_path(struct pl_source_scan *s)
{
    if (!pl_source_take(s, PL_TOKENS("")))
        return false;
    while (pl_source_take(s, PL_TOKENS(" . : ", "")))
        continue;
    return true;
}

/* The scan stands at a name. True if that is given a function or the value of a variable, over which the scan advances. */
static bool take_plain_assignment(struct pl_source_scan *s)
{
    if (!pl_source_take(s, PL_TOKENS(" = ")))
        return false;
    if (pl_source_is_among(s->after, " function "))
        return true;
    return take_path(s) && (s->after.len == 0 || pl_source_is_among(s->after, " , ; } ") ||
                            (pl_source_is_word(s->after) && !pl_source_is_among(s->after, " and or ")));
}

/* The definition has no before_write. That is a mistake if the file always defines one, and does nothing else with that name. */
static void check_missing_hook(struct pl_checks *c)
{
    struct pl_bytes defined = pl_str("");
    int blocks = 0;

    for (struct pl_source_scan s = pl_source_scan_begin(c->file->text); pl_source_scan_next(&s);) {
        blocks += pl_source_is_among(s.token, " function if do repeat ") -
                  pl_source_is_among(s.token, " end until ");
        if (pl_source_is_among(s.token, " function ") && take_path(&s) &&
            pl_source_is_among(s.token, " before_write ")) {
            defined = s.token;
            if (blocks > 1)
                return;
        } else if (pl_source_is_among(s.token, " before_write ")) {
            defined = s.token;
            if (blocks > 0 || !take_plain_assignment(&s))
                return;
        }
    }
    if (defined.len > 0)
        pl_checks_report_token(
            c, c->file, defined,
            "before_write is not in the table that the file returns: add before_write = before_write "
            "to it, or check the name of its function");
}

/* ---- other fields ----------------------------------------------------------------------------------- */

static bool is_other_key_than_number(const struct pl_key_attribute *key, struct pl_bytes name)
{
    return pl_bytes_equal(key->name, name) && key->type != PL_TYPE_N;
}

/* Declaring the attribute as a number allows any name. */
static void check_ttl(struct pl_checks *c)
{
    struct pl_bytes ttl = c->table->ttl_attribute;
    const struct pl_declared_type *declared = pl_declared_types_find(c->table->attributes, ttl);

    if (ttl.len == 0 || (declared != NULL && declared->type == PL_TYPE_N))
        return;
    if (ttl.data[0] >= '0' && ttl.data[0] <= '9')
        report_field(c, "ttl",
                     " names the attribute \"%.*s\", because it takes no duration: name the attribute that "
                     "holds the expiry time",
                     NAME(ttl));
    else if (declared != NULL || has_type(ttl) ||
             is_other_key_than_number(&c->table->keys.partition[0], ttl) ||
             is_other_key_than_number(&c->table->keys.sort[0], ttl))
        report_field(c, "ttl", " names the attribute \"%.*s\", so no item would expire: %s", NAME(ttl),
                     has_type(ttl) ? "leave out the type"
                                   : "name one of the type N, with seconds since 1970");
}

/* ---- the text --------------------------------------------------------------------------------------- */

/* Lua keeps only the last of two equal fields. The stack has the fields of each open constructor outside of functions. */
static void check_repeated_fields(struct pl_checks *c)
{
    lua_State *L = c->L;
    int top = lua_gettop(L);

    for (struct pl_source_scan s = pl_source_scan_begin(c->file->text); pl_source_scan_next(&s);) {
        bool is_inside = s.depth == 0 && lua_gettop(L) > top;

        if (s.depth == 0 && pl_source_is_among(s.token, " { ")) {
            luaL_checkstack(L, 4, NULL);
            lua_newtable(L);
        } else if (is_inside && pl_source_is_among(s.token, " } ")) {
            lua_pop(L, 1);
        } else if (is_inside && pl_source_is_name(s.token) && pl_source_is_among(s.after, " = ")) {
            lua_pushlstring(L, s.token.data, s.token.len);
            lua_pushvalue(L, -1);
            if (lua_rawget(L, -3) != LUA_TNIL)
                pl_checks_report_token(
                    c, c->file, s.token,
                    "the field %.*s is given twice, and only the last one counts: remove or rename one",
                    NAME(s.token));
            lua_pop(L, 1);
            lua_pushboolean(L, true);
            lua_rawset(L, -3);
        }
    }
    lua_settop(L, top);
}

/* False if the table on top of the stack has the name already. */
static bool add_name(lua_State *L, struct pl_bytes name)
{
    bool is_new;

    lua_pushlstring(L, name.data, name.len);
    lua_pushvalue(L, -1);
    is_new = lua_rawget(L, -3) == LUA_TNIL;
    lua_pop(L, 1);
    lua_pushboolean(L, true);
    lua_rawset(L, -3);
    return is_new;
}

/* Outside of functions, a variable whose name has not occurred before is nil. Other tables than a definition's may probe for one. */
static void check_undefined_variables(struct pl_checks *c)
{
    int open = 0, field_at = 0; /* the constructor whose present field is one of a definition; 0: none */

    pl_environment_push(c->L);
    for (struct pl_source_scan s = pl_source_scan_begin(c->file->text);
         pl_source_scan_next(&s) && !pl_source_is_among(s.token, " _G _ENV ");) {
        bool is_inside = s.depth == 0 && open > 0;

        if (is_inside && open == field_at && pl_source_is_among(s.token, " , ; } "))
            field_at = 0;
        open += pl_source_is_among(s.token, " { ") - pl_source_is_among(s.token, " } ");
        if (!pl_source_is_name(s.token))
            continue;
        if (is_inside && pl_source_is_among(s.after, " = ")) {
            if (field_at == 0 && pl_inheritance_knows_field(s.token))
                field_at = open;
        } else if (add_name(c->L, s.token) && is_inside && field_at != 0 &&
                   pl_source_is_among(s.before, " = { , ") && pl_source_is_among(s.after, " , ; } ")) {
            pl_checks_report_token(c, c->file, s.token,
                                   "the variable %.*s is nil here: define it above, or put it in quotes",
                                   NAME(s.token));
        }
    }
    lua_pop(c->L, 1);
}

#define CALL_OF_ITERATOR " db tx ", " : ", " query scan "

/* As in ipairs(db:query(...)().Tags), which walks a part of the first item. */
static bool is_iterator_called(struct pl_source_scan s)
{
    pl_source_skip_arguments(&s);
    return pl_source_is_among(s.after, " ( ");
}

static void check_loops(struct pl_checks *c)
{
    for (struct pl_source_scan s = pl_source_scan_begin(c->file->text); pl_source_scan_next(&s);)
        if ((pl_source_is_among(s.token, " for ") &&
             pl_source_take(&s, PL_TOKENS("", " , ", "", " in ", CALL_OF_ITERATOR))) ||
            (pl_source_is_among(s.token, " ipairs pairs ") &&
             pl_source_take(&s, PL_TOKENS(" ( ", CALL_OF_ITERATOR)) && !is_iterator_called(s)))
            pl_checks_report_token(
                c, c->file, s.token,
                "a %.*s is an iterator that gives only items: write for item in db:query(...) do",
                NAME(s.token));
}

void pl_load_checks_run(lua_State *L, const struct pl_lua_file *file, const struct pl_module *module,
                        struct pl_findings *findings)
{
    const struct pl_table *table = module->table;
    struct pl_checks c = { L, file, table, findings, lua_gettop(L), file->text_hash };

    luaL_checkstack(L, 10, NULL);
    check_repeated_fields(&c);
    check_loops(&c);
    pl_check_decimals(&c);
    if (pl_sandbox_of(L) != NULL)
        check_undefined_variables(&c);
    if (table != NULL && table->has_before_write)
        check_copies_of_new(&c);
    c.hash = file->code_hash; /* the definition may come from required files */
    pl_check_functions(&c);
    if (table == NULL)
        return;
    if (table->has_before_write)
        check_copies_in_hook(&c);
    else
        check_missing_hook(&c);
    check_ttl(&c);
    check_indexes(&c);
    for (uint32_t i = 0; i < table->trigger_count; i++)
        check_trigger(&c, &table->triggers[i]);
}

/* SPDX-License-Identifier: MIT */
#include "cli/local/document.h"

#include "base/text.h"
#include "cli/format/file.h"
#include "cli/format/json_scan.h"
#include "model/json/tree.h"

#include <inttypes.h>
#include <yaml.h>

/* Comparing two names costs 1, so the limit allows a million elements, and bounds the time that aliases take. */
enum { YAML_DEPTH_MAX = 100, ELEMENT_COST = 16, YAML_COST_MAX = ELEMENT_COST * 1000000 };

struct parser {
    struct pl_document *document;
    struct pl_arena *arena;
    struct pl_bytes rest; /* of the file. Only the reader of JSON advances it */
    uint32_t line;
    size_t cost;
    yaml_parser_t yaml;
    const struct pl_element *anchors; /* newest first, each under its anchor's name */
    int rc;                           /* the first failure */
    struct pl_reason *why;
};

const struct pl_element *pl_element_member(const struct pl_element *map, const char *name)
{
    const struct pl_element *member = pl_element_is(map, PL_ELEMENT_MAP) ? map->first : NULL;

    while (member != NULL && strcmp(member->name, name) != 0)
        member = member->next;
    return member;
}

char *pl_document_copy_text(struct pl_arena *arena, struct pl_bytes text)
{
    char *copy = pl_arena_zalloc(arena, text.len + 1, 1);

    if (copy != NULL && text.len > 0)
        memcpy(copy, text.data, text.len);
    return copy;
}

static const char *keep(struct parser *p, const char *text)
{
    const char *copy = pl_document_copy_text(p->arena, pl_str(text));

    if (copy == NULL)
        p->rc = PL_ENOMEM;
    return copy == NULL ? "" : copy;
}

static struct pl_element element_here(const struct parser *p, enum pl_element_kind kind)
{
    return (
        struct pl_element){ .kind = kind, .line = p->line, .name = "", .text = "", .document = p->document };
}

/* Insert a copy of `element` at `link`. Returns the link after it. */
static const struct pl_element **insert(struct parser *p, const struct pl_element **link,
                                        struct pl_element element)
{
    struct pl_element *copy = pl_arena_alloc(p->arena, sizeof *copy);

    if (copy == NULL) {
        p->rc = PL_ENOMEM;
        return link;
    }
    p->cost += ELEMENT_COST;
    *copy = element;
    copy->next = *link;
    *link = copy;
    return &copy->next;
}

static void advance(struct parser *p, size_t len)
{
    for (; len > 0 && p->rest.len > 0; len--, p->rest.len--)
        p->line += *p->rest.data++ == '\n';
}

static void fail(struct parser *p, const char *problem, const char *detail)
{
    if (p->rc == 0)
        p->rc = pl_reason_set(p->why, PL_ECONFIG, "%s:%" PRIu32 ": %s%s", p->document->path, p->line, problem,
                              detail);
}

/* ---- JSON ------------------------------------------------------------------------------------------- */

/* cJSON keeps no positions, so its tree and the text are walked together. This passes one name, scalar or opening bracket. */
static void pass_token(struct parser *p)
{
    struct pl_json_scan scan = { 0 };

    advance(p, strcspn(p->rest.data, "\"{[-0123456789tfn"));
    advance(p, strchr("{[", p->rest.data[0]) != NULL ? 1 : pl_json_scan(&scan, p->rest));
}

/* cJSON limits the depth of what it parses, and so of this recursion. */
static struct pl_element from_json(struct parser *p, const cJSON *json)
{
    struct pl_element element;
    const struct pl_element **link = &element.first;
    char number[32];

    pass_token(p);
    element = element_here(p, cJSON_IsObject(json)  ? PL_ELEMENT_MAP
                              : cJSON_IsArray(json) ? PL_ELEMENT_LIST
                              : cJSON_IsNull(json)  ? PL_ELEMENT_NULL
                                                    : PL_ELEMENT_TEXT);
    if (json->string != NULL) {
        element.name = keep(p, json->string);
        pass_token(p);
    }
    if (cJSON_IsNumber(json)) {
        snprintf(number, sizeof number, "%.15g", json->valuedouble);
        element.text = keep(p, number);
    } else if (element.kind == PL_ELEMENT_TEXT) {
        element.text = cJSON_IsString(json) ? keep(p, json->valuestring)
                       : cJSON_IsTrue(json) ? "true"
                                            : "false";
    }
    for (const cJSON *child = json->child; child != NULL && p->rc == 0; child = child->next)
        link = insert(p, link, from_json(p, child));
    return element;
}

/* ---- YAML ------------------------------------------------------------------------------------------- */

static bool may_go_on(struct parser *p)
{
    if (p->cost > YAML_COST_MAX)
        fail(p, "this YAML has too many values or aliases", "");
    return p->rc == 0;
}

/* True: the caller deletes the event. */
static bool next_event(struct parser *p, yaml_event_t *event)
{
    if (!may_go_on(p))
        return false;
    if (yaml_parser_parse(&p->yaml, event)) {
        p->line = (uint32_t)event->start_mark.line + 1;
        return true;
    }
    if (p->yaml.error == YAML_MEMORY_ERROR)
        p->rc = PL_ENOMEM;
    p->line = (uint32_t)p->yaml.problem_mark.line + 1;
    if (p->yaml.error == YAML_READER_ERROR) /* which has an offset instead of a line */
        advance(p, p->yaml.problem_offset);
    fail(p, "this is not valid YAML: ", p->yaml.problem != NULL ? p->yaml.problem : "");
    return false;
}

static const struct pl_element *find(struct parser *p, const struct pl_element *first, const char *name)
{
    for (; first != NULL && strcmp(first->name, name) != 0; first = first->next)
        p->cost++;
    return first;
}

static struct pl_element read_alias(struct parser *p, const char *name)
{
    const struct pl_element *anchor = find(p, p->anchors, name);
    struct pl_element element = anchor != NULL ? *anchor : element_here(p, PL_ELEMENT_NULL);

    if (anchor == NULL)
        fail(p, "no complete value before this line has the anchor &", name);
    element.name = "";
    return element;
}

static struct pl_element read_scalar(struct parser *p, const yaml_event_t *event)
{
    const char *text = (const char *)event->data.scalar.value;
    struct pl_element element = element_here(p, PL_ELEMENT_TEXT);

    if (strlen(text) != event->data.scalar.length)
        fail(p, "a text has a zero byte", "");
    if (event->data.scalar.plain_implicit &&
        (text[0] == '\0' || strcmp(text, "~") == 0 || strcasecmp(text, "null") == 0))
        element.kind = PL_ELEMENT_NULL;
    else
        element.text = keep(p, text);
    return element;
}

static bool read_element(struct parser *p, unsigned depth, struct pl_element *out);

static struct pl_element read_list(struct parser *p, unsigned depth)
{
    struct pl_element list = element_here(p, PL_ELEMENT_LIST), child = { 0 };

    for (const struct pl_element **link = &list.first; read_element(p, depth, &child);)
        link = insert(p, link, child);
    return list;
}

/* `<<: *anchor` adds the members that the map does not have yet. */
static void merge(struct parser *p, struct pl_element *map, const struct pl_element *source)
{
    p->cost++;
    if (source->kind != PL_ELEMENT_MAP)
        fail(p, "<< needs a map, or a list of maps", "");
    for (const struct pl_element *member = source->first; member != NULL && may_go_on(p);
         member = member->next)
        if (find(p, map->first, member->name) == NULL)
            insert(p, &map->first, *member);
}

static struct pl_element read_map(struct parser *p, unsigned depth)
{
    struct pl_element map = element_here(p, PL_ELEMENT_MAP), name = map, value = map;
    const struct pl_element **link = &map.first, *merged = NULL;

    while (read_element(p, depth, &name) && read_element(p, depth, &value)) {
        value.name = name.text;
        value.line = name.line;
        if (strcmp(name.text, "<<") == 0)
            insert(p, &merged, value);
        else
            link = insert(p, link, value);
    }
    for (; merged != NULL && may_go_on(p); merged = merged->next) {
        p->line = merged->line;
        if (merged->kind != PL_ELEMENT_LIST)
            merge(p, &map, merged);
        else
            for (const struct pl_element *source = merged->first; source != NULL; source = source->next)
                merge(p, &map, source);
    }
    return map;
}

static struct pl_element expand_tag(struct parser *p, struct pl_element argument, const char *tag)
{
    struct pl_element call = element_here(p, PL_ELEMENT_MAP);
    char name[80];

    snprintf(name, sizeof name, "%s%.64s",
             strcmp(tag, "Ref") == 0 || strcmp(tag, "Condition") == 0 ? "" : "Fn::", tag);
    argument.name = keep(p, name);
    call.line = argument.line;
    insert(p, &call.first, argument);
    return call;
}

static struct pl_element with_tag_and_anchor(struct parser *p, struct pl_element element,
                                             const yaml_char_t *tag, const yaml_char_t *anchor)
{
    if (tag != NULL && tag[0] == '!' && tag[1] != '\0')
        element = expand_tag(p, element, (const char *)tag + 1);
    if (anchor != NULL) {
        struct pl_element named = element;

        named.name = keep(p, (const char *)anchor);
        insert(p, &p->anchors, named);
    }
    return element;
}

/* False at the end of a list or map, and after a failure. */
static bool read_element(struct parser *p, unsigned depth, struct pl_element *out)
{
    yaml_event_t event;
    bool is_element = true;

    if (depth > YAML_DEPTH_MAX)
        fail(p, "this YAML is nested more than 100 levels deep", "");
    if (!next_event(p, &event))
        return false;
    if (event.type == YAML_ALIAS_EVENT)
        *out = read_alias(p, (const char *)event.data.alias.anchor);
    else if (event.type == YAML_SCALAR_EVENT)
        *out =
            with_tag_and_anchor(p, read_scalar(p, &event), event.data.scalar.tag, event.data.scalar.anchor);
    else if (event.type == YAML_SEQUENCE_START_EVENT)
        *out = with_tag_and_anchor(p, read_list(p, depth + 1), event.data.sequence_start.tag,
                                   event.data.sequence_start.anchor);
    else if (event.type == YAML_MAPPING_START_EVENT)
        *out = with_tag_and_anchor(p, read_map(p, depth + 1), event.data.mapping_start.tag,
                                   event.data.mapping_start.anchor);
    else
        is_element = false;
    yaml_event_delete(&event);
    return is_element && p->rc == 0;
}

static void read_yaml(struct parser *p)
{
    yaml_event_type_t type = YAML_NO_EVENT;
    yaml_event_t event;
    struct pl_element root = { 0 };

    if (!yaml_parser_initialize(&p->yaml)) {
        p->rc = PL_ENOMEM;
        return;
    }
    yaml_parser_set_input_string(&p->yaml, (const unsigned char *)p->rest.data, p->rest.len);
    while (type != YAML_STREAM_END_EVENT && next_event(p, &event)) {
        type = event.type;
        yaml_event_delete(&event);
        if (type != YAML_DOCUMENT_START_EVENT || !read_element(p, 0, &root) || root.kind == PL_ELEMENT_NULL)
            continue;
        p->line = root.line;
        if (p->document->root != NULL)
            fail(p, "a second YAML document begins here: put it into a file of its own", "");
        insert(p, &p->document->root, root);
    }
    yaml_parser_delete(&p->yaml);
}

/* ---- the file --------------------------------------------------------------------------------------- */

/* JSON is tried first, because libyaml refuses some of it, such as the escape of a surrogate pair. */
static void parse(struct parser *p)
{
    const char *end = p->rest.data;
    cJSON *json = cJSON_ParseWithOpts(p->rest.data, &end, true);

    p->document->is_json = json != NULL;
    if (json != NULL) {
        insert(p, &p->document->root, from_json(p, json));
    } else if (pl_path_has_extension(p->document->path, ".json")) {
        advance(p, (size_t)(end - p->rest.data));
        fail(p, "this is not valid JSON", "");
    } else {
        read_yaml(p);
    }
    cJSON_Delete(json);
}

int pl_document_read_text(const char *path, struct pl_buf *out, struct pl_reason *why)
{
    int rc = pl_file_read(path, PL_DOCUMENT_BYTES_MAX, out, why);
    bool is_gzip = pl_bytes_has_prefix(pl_buf_view(out), pl_str("\x1F\x8B")); /* it can only have items */

    if (rc == 0 && out->len > 0 && !is_gzip && memchr(out->data, '\0', out->len) != NULL)
        rc = pl_reason_set(why, PL_ECONFIG, "%s: " PL_TEXT_NOT_UTF8, path);
    pl_buf_append_byte(out, '\0');
    return rc != 0 ? rc : pl_buf_status(out);
}

int pl_document_read(const char *path, struct pl_arena *arena, struct pl_document *out, struct pl_reason *why)
{
    struct parser p = { .document = out, .arena = arena, .line = 1, .why = why };
    struct pl_buf text = { 0 };

    p.rc = pl_document_read_text(path, &text, why);
    *out = (struct pl_document){ .path = keep(&p, path) };
    if (p.rc == 0) {
        p.rest = pl_bytes(text.data, text.len - 1);
        parse(&p);
    }
    pl_buf_deinit(&text);
    return p.rc == 0 || p.rc == PL_ENOMEM ? p.rc : PL_ECONFIG;
}

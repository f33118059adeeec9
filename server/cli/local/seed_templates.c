/* SPDX-License-Identifier: MIT */
#include "cli/local/seed_templates.h"

#include "protocol/dynamo/call.h"

#include <stdlib.h>

/* The properties that make a table. The others do not change what a test sees, and often refer to other resources. */
#define SCHEMA                                                                                               \
    " AttributeDefinitions KeySchema GlobalSecondaryIndexes LocalSecondaryIndexes StreamSpecification "      \
    "TimeToLiveSpecification VectorIndexes "
/* A table works without these, so one that cannot be resolved is left out. */
#define CAPACITY " BillingMode ProvisionedThroughput OnDemandThroughput WarmThroughput "
/* A property that is neither here nor above gets a warning, because it may be a misspelled index or a source of items. */
#define OTHER_PROPERTIES                                                                                     \
    " TableName PrimaryKey Tags SSESpecification PointInTimeRecoverySpecification "                          \
    "DeletionProtectionEnabled TableClass ContributorInsightsSpecification KinesisStreamSpecification "      \
    "ResourcePolicy Replicas MultiRegionConsistency GlobalTableWitnesses "                                   \
    "WriteProvisionedThroughputSettings WriteOnDemandThroughputSettings "
#define TABLE_TYPES " AWS::DynamoDB::Table AWS::DynamoDB::GlobalTable AWS::Serverless::SimpleTable "

enum { MEMBER_STEPS = 400 }; /* what looking up a member counts towards the limit of an evaluation */

struct stack {
    struct pl_template template;
    enum pl_seed_need need; /* of its tables, unless a resource says less */
    /*
     * Version 0.1 read plain templates in JSON, and skipped their simple tables and nested stacks. Those seeds must still load,
     * so there a mistake in such a resource is only a warning.
     */
    bool is_plain_json;
    cJSON *plan;
};

/* `words` has a space before and after each word. */
static bool is_among(const char *name, const char *words)
{
    char word[80];

    snprintf(word, sizeof word, " %.64s ", name);
    return strstr(words, word) != NULL;
}

static void warn(const struct stack *s, const struct pl_element *at, const char *message)
{
    if (s->template.evaluator->rc == 0)
        pl_seed_plan_warn(s->plan, "%s: %s", pl_template_place(&s->template, at), message);
}

/* Turn the evaluator's failure into a warning if it is an unknown value, or with `is_any` whatever mistake it is. */
static bool forgive(const struct stack *s, bool is_any, const char *consequence)
{
    struct pl_template_evaluator *evaluator = s->template.evaluator;

    if (evaluator->rc != PL_ENOTFOUND && !(is_any && evaluator->rc == PL_ECONFIG))
        return false;
    pl_seed_plan_warn(s->plan, "%s (%s)", evaluator->why.text, consequence);
    evaluator->rc = 0;
    return true;
}

static bool is_ok(const struct stack *s)
{
    return s->template.evaluator->rc == 0;
}

/* ---- one table -------------------------------------------------------------------------------------- */

/* NULL: the structure has no such member. */
static const struct pl_dynamo_shape *find_shape(const struct pl_dynamo_shape *structure, const char *name)
{
    for (uint32_t i = 0; i < structure->member_count; i++)
        if (strcmp(structure->members[i].name, name) == 0)
            return structure->members[i].shape;
    /* A template has the time to live among the table's properties. */
    return structure == pl_dynamo_create_table.input ? find_shape(pl_dynamo_update_time_to_live.input, name)
                                                     : NULL;
}

static bool read_boolean(const struct stack *s, const struct pl_element *at, const char *text)
{
    static const char *const words[][2] = { { "false", "true" }, { "no", "yes" }, { "off", "on" } };

    for (size_t i = 0; i < sizeof words / sizeof words[0]; i++)
        for (int truth = 0; truth < 2; truth++)
            if (strcasecmp(text, words[i][truth]) == 0)
                return truth;
    warn(s, at,
         pl_template_format(&s->template, "\"%.64s\" is neither true nor false, and is read as false", text));
    return false;
}

/* Every scalar of a template is text. CreateTable refuses a number that stays text here. */
static cJSON *typed(const struct stack *s, const struct pl_element *value, enum pl_dynamo_kind kind)
{
    const char *text = pl_template_resolve(&s->template, value);
    char *end;
    double number = (double)strtoll(text, &end, 10);

    if ((kind == PL_DYNAMO_INTEGER || kind == PL_DYNAMO_LONG) && end != text && *end == '\0')
        return cJSON_CreateNumber(number);
    return kind == PL_DYNAMO_BOOLEAN ? cJSON_CreateBool(read_boolean(s, value, text))
                                     : cJSON_CreateString(text);
}

static void add_members(const struct stack *s, cJSON *to, const struct pl_element *map,
                        const struct pl_dynamo_shape *structure, const char *names);

static void add_value(const struct stack *s, cJSON *to, const char *name, const struct pl_element *value,
                      const struct pl_dynamo_shape *shape)
{
    if (value == NULL || !pl_template_enter(&s->template, value))
        return;
    if (value->kind == PL_ELEMENT_MAP) {
        add_members(s, pl_json_add_object(to, name), value, shape, NULL);
    } else if (value->kind == PL_ELEMENT_LIST) {
        cJSON *list = pl_json_add_array(to, name);

        for (const struct pl_element *each = value->first; each != NULL && is_ok(s); each = each->next)
            add_value(s, list, NULL, pl_template_evaluate(&s->template, each),
                      shape->element != NULL ? shape->element : shape);
        /* Fn::If can leave no index, and the API refuses an empty list. */
        if (cJSON_IsArray(list) && list->child == NULL && name != NULL &&
            (strstr(name, "Indexes") != NULL || value->first != NULL || !s->is_plain_json))
            cJSON_Delete(cJSON_DetachItemViaPointer(to, list));
    } else {
        pl_json_add(to, name, typed(s, value, shape->kind));
    }
    pl_template_leave(&s->template);
}

/* Adds the members that `structure` has, or only those among `names` if that is not NULL. A capacity that is not known becomes null. */
static void add_members(const struct stack *s, cJSON *to, const struct pl_element *map,
                        const struct pl_dynamo_shape *structure, const char *names)
{
    for (const struct pl_element *member = pl_element_first(map); member != NULL && is_ok(s);
         member = member->next) {
        const struct pl_dynamo_shape *shape = find_shape(structure, member->name);

        s->template.evaluator->steps += MEMBER_STEPS;
        if (shape == NULL || (names != NULL && !is_among(member->name, names)))
            continue;
        add_value(s, to, member->name, pl_template_get(&s->template, map, member->name), shape);
        if (is_among(member->name, CAPACITY) && forgive(s, false, "the throughput is unlimited instead")) {
            cJSON_DeleteItemFromObjectCaseSensitive(to, member->name);
            pl_json_add(to, member->name, cJSON_CreateNull());
        }
    }
}

/* A description gives a table on demand a throughput of 0. */
static bool has_void_throughput(const cJSON *table_or_index)
{
    const cJSON *throughput = pl_json_get(table_or_index, "ProvisionedThroughput");

    return cJSON_IsNull(throughput) || pl_json_get_number(throughput, "ReadCapacityUnits", 1) == 0;
}

/* A limit that was removed is -1, which CreateTable refuses. */
static void drop_removed_limits(cJSON *index)
{
    static const char *const names[] = { "MaxReadRequestUnits", "MaxWriteRequestUnits" };
    cJSON *limits = pl_json_get(index, "OnDemandThroughput");

    for (size_t i = 0; i < sizeof names / sizeof names[0]; i++)
        if (pl_json_get_number(limits, names[i], 0) == -1)
            cJSON_DeleteItemFromObjectCaseSensitive(limits, names[i]);
    if (cJSON_IsObject(limits) && limits->child == NULL)
        cJSON_DeleteItemFromObjectCaseSensitive(index, "OnDemandThroughput");
}

static void settle_billing(cJSON *request, bool is_on_demand)
{
    cJSON *indexes = pl_json_get(request, "GlobalSecondaryIndexes"), *index;

    is_on_demand |= has_void_throughput(request) || cJSON_IsNull(pl_json_get(request, "BillingMode")) ||
                    strcmp(pl_json_get_text(request, "BillingMode", ""), "PAY_PER_REQUEST") == 0;
    cJSON_ArrayForEach(index, indexes)
    {
        is_on_demand |= has_void_throughput(index);
        drop_removed_limits(index);
    }
    if (!is_on_demand)
        return;
    cJSON_DeleteItemFromObjectCaseSensitive(request, "BillingMode");
    pl_json_add_text(request, "BillingMode", "PAY_PER_REQUEST");
    cJSON_DeleteItemFromObjectCaseSensitive(request, "ProvisionedThroughput");
    cJSON_ArrayForEach(index, indexes)
    {
        cJSON_DeleteItemFromObjectCaseSensitive(index, "ProvisionedThroughput");
    }
}

/* SAM's SimpleTable has only a partition key, which by default is the string `id`. */
static void add_simple_key(const struct pl_template *t, cJSON *request, const struct pl_element *key)
{
    cJSON *definition = pl_json_add_object(pl_json_add_array(request, "AttributeDefinitions"), NULL);
    cJSON *schema = pl_json_add_object(pl_json_add_array(request, "KeySchema"), NULL);
    const char *name = key == NULL ? "id" : pl_template_text(t, pl_template_get(t, key, "Name"));
    const char *type = key == NULL ? "String" : pl_template_text(t, pl_template_get(t, key, "Type"));

    if (key != NULL && !is_among(type, " String Number Binary "))
        pl_template_fail(t, PL_ECONFIG, key, "the Type of a PrimaryKey is String, Number or Binary");
    pl_json_add_text(definition, "AttributeName", name);
    pl_json_add_bytes(definition, "AttributeType", pl_bytes(type, 1));
    pl_json_add_text(schema, "AttributeName", name);
    pl_json_add_text(schema, "KeyType", "HASH");
}

enum table_kind { TABLE, GLOBAL_TABLE, SIMPLE_TABLE };

static void add_table(const struct stack *s, const struct pl_element *at, const struct pl_element *properties,
                      enum table_kind kind)
{
    const struct pl_template *t = &s->template;
    cJSON *request = cJSON_CreateObject(), *stream, *expiry;

    pl_json_add_text(request, "TableName", pl_template_table_name(t, at->name, properties));
    if (kind == SIMPLE_TABLE)
        add_simple_key(t, request, pl_template_get(t, properties, "PrimaryKey"));
    add_members(s, request, properties, pl_dynamo_create_table.input,
                SCHEMA "BillingMode ProvisionedThroughput ");
    add_members(s, request, pl_element_member(properties, "BillingModeSummary"), pl_dynamo_create_table.input,
                " BillingMode ");
    expiry = pl_json_get(request, "TimeToLiveSpecification");
    if (expiry != NULL && pl_json_get(expiry, "Enabled") == NULL)
        warn(s, at, "its TimeToLiveSpecification is ignored, because Enabled is missing");
    stream = pl_json_get(request, "StreamSpecification");
    if (cJSON_IsObject(stream) && pl_json_get(stream, "StreamEnabled") == NULL)
        pl_json_add_bool(stream, "StreamEnabled", true);
    /* The throughput of a global table is in the settings of its replicas. */
    settle_billing(request, kind == GLOBAL_TABLE || (kind == SIMPLE_TABLE &&
                                                     pl_json_get(request, "ProvisionedThroughput") == NULL));
    if (is_ok(s))
        pl_seed_plan_add_table(s->plan, request, s->need, pl_template_place(t, at));
    else
        cJSON_Delete(request);
}

/* ---- resources -------------------------------------------------------------------------------------- */

static void add_stack(struct stack *s);

/* Wrong indentation puts a table beside Resources, or into its neighbour. A name such as x-defaults only holds an anchor. */
static void warn_of_stray_tables(const struct stack *s, const struct pl_element *map)
{
    const struct pl_template *t = &s->template;

    for (const struct pl_element *each = pl_element_first(map); each != NULL && pl_template_enter(t, each);
         each = each->next) {
        for (const struct pl_element *member = each->first; member != NULL;
             member = member->next, t->evaluator->steps++)
            if (strcmp(member->name, "Type") == 0 && is_among(member->text, TABLE_TYPES) &&
                strpbrk(each->name, "-._") == NULL)
                warn(s, each,
                     pl_template_format(
                         t, "skipped %.255s, because it is not directly in the template's Resources",
                         each->name));
        pl_template_leave(t);
    }
}

static void add_table_resource(const struct stack *s, const struct pl_element *at,
                               const struct pl_element *resource, enum table_kind kind)
{
    const struct pl_template *t = &s->template;
    const struct pl_element *properties = pl_template_get(t, resource, "Properties");

    for (const struct pl_element *each = pl_element_first(properties); each != NULL && is_ok(s);
         each = each->next)
        if (!is_among(each->name, SCHEMA CAPACITY OTHER_PROPERTIES))
            warn(s, each, pl_template_format(t, "the property %.255s is ignored", each->name));
    for (const struct pl_element *each = resource->first; each != NULL && is_ok(s); each = each->next)
        if (is_among(each->name, SCHEMA))
            warn(s, each,
                 pl_template_format(t, "%s is ignored, because it is outside Properties", each->name));
    for (const struct pl_element *part = t->parts; part != NULL && is_ok(s); part = part->next)
        if (pl_element_member(pl_template_get(t, part, "extensions"), at->name) != NULL)
            warn(s, at, "its entry in extensions is ignored");
    add_table(s, at, properties, kind);
}

/* The CDK uploads a nested template, and names its local copy in the metadata. */
static void add_nested_stack(const struct stack *s, const struct pl_element *at,
                             const struct pl_element *resource)
{
    const struct pl_template *t = &s->template;
    const struct pl_element *properties = pl_template_get(t, resource, "Properties");
    const struct pl_element *location =
        pl_template_get(t, pl_template_get(t, resource, "Metadata"), "aws:asset:path");
    struct stack nested = { .template = { .evaluator = t->evaluator, .parent = t },
                            .need = s->need == PL_SEED_REQUIRED ? PL_SEED_UNLESS_DEFINED : s->need,
                            .plan = s->plan };

    if (location == NULL)
        location = pl_template_get(
            t, properties, pl_element_member(properties, "Location") != NULL ? "Location" : "TemplateURL");
    if (pl_element_is(location, PL_ELEMENT_TEXT))
        nested.template.root = pl_template_include(t, location->text);
    if (nested.template.root == NULL)
        pl_template_fail(t, PL_ENOTFOUND, at, "the template of this nested stack is not a local file");
    nested.template.arguments = pl_template_get(t, properties, "Parameters");
    if (forgive(s, false, "any tables in it are skipped") || !pl_template_enter(t, at))
        return;
    add_stack(&nested);
    pl_template_leave(t);
}

/* A table too many harms no test, but a missing one does. So a false Condition only lets other tables go first. */
static void apply_condition(struct stack *s, const struct pl_element *condition)
{
    bool holds = condition == NULL || pl_template_holds(&s->template, condition);

    if (holds && is_ok(s))
        return;
    s->need = PL_SEED_IF_POSSIBLE;
    if (!forgive(s, s->is_plain_json, "its Condition is ignored") && condition != NULL)
        warn(s, condition, "its Condition is false, but it is created if that is possible");
}

/* `s` is a copy, so that its `need` can be that of this resource. */
static void add_resource(struct stack s, const struct pl_element *at)
{
    const struct pl_template *t = &s.template;
    const struct pl_element *resource = pl_template_evaluate(t, at),
                            *type_value = pl_template_get(t, resource, "Type");
    const char *type = type_value == NULL ? "" : type_value->text;
    bool is_simple = strcmp(type, "AWS::Serverless::SimpleTable") == 0,
         is_global = strcmp(type, "AWS::DynamoDB::GlobalTable") == 0;
    bool is_stack = is_among(type, " AWS::CloudFormation::Stack AWS::Serverless::Application ");

    if (forgive(&s, s.is_plain_json, "skipped") || resource == NULL || !is_ok(&s))
        return;
    warn_of_stray_tables(&s, resource);
    warn_of_stray_tables(&s, pl_element_member(resource, "Properties"));
    if (!is_stack && !is_among(type, TABLE_TYPES)) {
        if (type[0] == '\0')
            warn(&s, at, "skipped, because it has no Type. A seed expands no macros or loops");
        else if (strcasestr(type, "Dynamo") != NULL || strcasestr(type, "SimpleTable") != NULL ||
                 strstr(type, "::MODULE") != NULL)
            warn(&s, at, pl_template_format(t, "skipped, because a seed does not support %.255s", type));
        return;
    }
    if (s.is_plain_json && (is_simple || is_stack))
        s.need = PL_SEED_IF_POSSIBLE;
    apply_condition(&s, pl_element_member(resource, "Condition"));
    if (!is_ok(&s))
        return;
    if (is_stack)
        add_nested_stack(&s, at, resource);
    else
        add_table_resource(&s, at, resource, is_simple ? SIMPLE_TABLE : is_global ? GLOBAL_TABLE : TABLE);
    if (s.need == PL_SEED_IF_POSSIBLE)
        forgive(&s, true, "skipped");
}

static void add_resources(const struct stack *s, const struct pl_element *part)
{
    struct pl_template_evaluator *evaluator = s->template.evaluator;
    const struct pl_element *resources = pl_template_get(&s->template, part, "Resources");

    if (forgive(s, false, "any tables in it are skipped") || resources == NULL)
        return;
    if (resources->kind != PL_ELEMENT_MAP)
        pl_template_fail(&s->template, PL_ECONFIG, resources, "Resources must be a map");
    for (struct pl_included_file *file = evaluator->included; file != NULL; file = file->next)
        file->has_given_resources |= &file->document == resources->document;
    for (const struct pl_element *each = resources->first; each != NULL && is_ok(s); each = each->next) {
        evaluator->resource = each->name;
        add_resource(*s, each);
    }
    evaluator->resource = NULL;
}

/* ---- a file ----------------------------------------------------------------------------------------- */

/* The `resources` of a serverless.yml are a template, or a list of them. Returns the end of the chain. */
static const struct pl_element **chain_parts(const struct stack *s, const struct pl_element **link,
                                             const struct pl_element *value)
{
    const struct pl_template *t = &s->template;
    struct pl_element *copy;

    if (forgive(s, false, "any tables in it are skipped") || value == NULL || !pl_template_enter(t, value))
        return link;
    if (value->kind == PL_ELEMENT_LIST) {
        for (const struct pl_element *each = value->first; each != NULL && is_ok(s); each = each->next)
            link = chain_parts(s, link, pl_template_evaluate(t, each));
    } else if ((copy = pl_template_new_text(t, value, "")) != NULL) {
        *copy = *value;
        copy->next = NULL;
        *link = copy;
        link = &copy->next;
    }
    pl_template_leave(t);
    return link;
}

static void add_stack(struct stack *s)
{
    struct pl_template *t = &s->template;

    chain_parts(s, &t->parts, t->is_serverless ? pl_template_get(t, t->root, "resources") : t->root);
    for (const struct pl_element *part = t->parts; part != NULL && is_ok(s); part = part->next) {
        add_resources(s, part);
        warn_of_stray_tables(s, part);
        warn_of_stray_tables(s, pl_element_member(part, "Outputs"));
    }
    if (t->is_serverless)
        warn_of_stray_tables(s, t->root);
    else
        warn_of_stray_tables(s, pl_element_member(pl_element_member(t->root, "resources"), "Resources"));
}

static void warn_of_plugins(const struct stack *s)
{
    const struct pl_element *root = s->template.root;

    for (const struct pl_element *each = pl_element_first(pl_element_member(root, "custom")); each != NULL;
         each = each->next)
        if (strstr(each->name, "dynamodb") != NULL && pl_element_member(each, "seed") != NULL)
            warn(s, each,
                 "a plugin's seed is not read: put its items beside this file as TABLE.json, and give --seed "
                 "the folder");
    if (pl_element_member(root, "constructs") != NULL)
        warn(s, pl_element_member(root, "constructs"), "any tables of a plugin's constructs are skipped");
}

/* DescribeTable answers with Table, and CreateTable with TableDescription. */
static const struct pl_element *unwrap(const struct pl_element *answer)
{
    const struct pl_element *table = pl_element_member(answer, "Table");

    if (table == NULL)
        table = pl_element_member(answer, "TableDescription");
    return table != NULL ? table : answer;
}

static bool add_descriptions(const struct stack *s)
{
    const struct pl_template *t = &s->template;
    const struct pl_element *each = pl_element_is(t->root, PL_ELEMENT_LIST) ? t->root->first : t->root;

    if (pl_element_member(unwrap(each), "TableName") == NULL ||
        pl_element_member(unwrap(each), "KeySchema") == NULL)
        return false;
    for (; each != NULL && is_ok(s); each = each->next) {
        t->evaluator->resource = pl_template_table_name(t, "a table without TableName", unwrap(each));
        add_table(s, each, unwrap(each), TABLE);
    }
    t->evaluator->resource = NULL;
    return true;
}

bool pl_seed_templates_plan(struct pl_template_evaluator *evaluator, const struct pl_document *document,
                            const char *cdk_stack, cJSON *plan)
{
    const struct pl_element *root = document->root;
    bool has_resources = pl_element_member(root, "Resources") != NULL;
    struct stack s = { .template = { .evaluator = evaluator, .root = root, .stack_name = cdk_stack },
                       .plan = plan };

    s.template.is_serverless = !has_resources && (pl_element_member(root, "service") != NULL ||
                                                  pl_element_member(root, "resources") != NULL);
    if (!has_resources && !s.template.is_serverless)
        return cdk_stack != NULL || add_descriptions(&s);
    /* An application of the CDK often has the same stack once for each stage. */
    s.need = cdk_stack != NULL ? PL_SEED_UNLESS_DEFINED : PL_SEED_REQUIRED;
    s.is_plain_json = document->is_json && has_resources && cdk_stack == NULL;
    add_stack(&s);
    warn_of_plugins(&s);
    if (cdk_stack == NULL && cJSON_GetArraySize(plan) == 0)
        warn(&s, root, "this template has no table");
    return true;
}

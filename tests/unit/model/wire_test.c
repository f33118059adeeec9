/* SPDX-License-Identifier: MIT */
#include "model/wire.h"
#include "protocol/line/line.h"

#include "dynamo_world.h"
#include "failing_allocation.h"

/*
 * Two equal databases get the same requests. `here` runs them at its own router. For `there` the codec has only a copy of
 * the tables, and each operation goes through the wire form.
 */
static struct world here, there;
static struct pl_tables *copied_tables;
static struct pl_buf sent, replied;
static uint64_t seed, now_ns;
static bool tries_truncations;
static const char *asked = ""; /* for messages */

/* ---- the databases ---------------------------------------------------------------------------------- */

static uint64_t monotonic_ns(void *state)
{
    (void)state;
    return now_ns;
}

static int64_t wall_ms(void *state)
{
    (void)state;
    return 1700000000000;
}

static struct pl_router *router_of(struct world *w)
{
    return pl_attachment_router(w->attachment);
}

static void open_world(struct world *w)
{
    struct pl_node_options options = { .settings.path = w->path,
                                       .clock = { .monotonic_ns = monotonic_ns, .wall_ms = wall_ms },
                                       .random = pl_random_system() };
    struct pl_reason why = { 0 };

    CHECK_MSG(pl_node_open(&options, &w->node, &why) == 0, "%s", why.text);
    CHECK(pl_node_attach(w->node, NULL, NULL, &w->attachment) == 0);
}

static void reopen_world(struct world *w)
{
    pl_attachment_close(w->attachment);
    pl_node_close(w->node);
    open_world(w);
}

static void run_at(struct world *w, struct pl_operation *op)
{
    op->done = world_done;
    if (!pl_router_run(router_of(w), op))
        pl_attachment_flush(w->attachment);
}

/* What a node without a catalog does when the digests differ. */
static const struct pl_tables *sender_tables(void)
{
    const struct pl_tables *tables = pl_router_tables(router_of(&there));
    struct pl_buf bytes = { 0 };

    if (copied_tables != NULL && pl_wire_tables_digest(copied_tables) == pl_wire_tables_digest(tables))
        return copied_tables;
    pl_tables_unref(copied_tables);
    pl_wire_write_tables(tables, &bytes);
    CHECK(pl_wire_read_tables(pl_buf_view(&bytes), &copied_tables, NULL) == 0);
    CHECK(pl_wire_tables_digest(copied_tables) == pl_wire_tables_digest(tables));
    pl_buf_deinit(&bytes);
    return copied_tables;
}

/* ---- the wire --------------------------------------------------------------------------------------- */

static int send_row(struct pl_operation *op, struct pl_item item)
{
    pl_wire_write_row(op, item, &replied);
    return 0;
}

static int send_record(struct pl_operation *op, const struct pl_reply_record *record)
{
    (void)op;
    pl_wire_write_record(record, &replied);
    return 0;
}

static void serve(struct pl_operation *op)
{
    pl_buf_clear(&replied);
    op->row = send_row;
    op->record = send_record;
    run_at(&there, op);
    pl_wire_write_reply(op, &replied);
}

static int read_request(struct pl_bytes bytes)
{
    struct pl_operation op;
    int rc;

    pl_operation_init(&op, PL_OP_GET);
    rc = pl_wire_read_request(bytes, &op, NULL);
    pl_operation_deinit(&op);
    return rc;
}

/* If a refused reply gave a row to the codec, the answer would have it twice. */
static void check_truncations(struct pl_operation *op, const struct pl_tables *tables)
{
    pl_buf_append_byte(&sent, 0);
    pl_buf_append_byte(&replied, 0);
    sent.len--;
    replied.len--;
    for (size_t len = 0; len <= sent.len + 1; len++)
        CHECK_MSG(len == sent.len || read_request(pl_bytes(sent.data, len)) == PL_ESYNTAX, "%s", asked);
    for (size_t len = 0; len <= replied.len + 1; len += len + 300 < replied.len && len > 300 ? 37 : 1)
        CHECK_MSG(len == replied.len ||
                      pl_wire_read_reply(pl_bytes(replied.data, len), tables, op, NULL) == PL_ESYNTAX,
                  "%s", asked);
}

/* What these requests' answers do not show, because it takes Lua, full pages or gigabytes of data. */
static void check_hidden_fields(const struct pl_operation *op, const struct pl_operation *received)
{
    const struct pl_asked *a = &op->asked, *b = &received->asked;

    CHECK(a->actor == b->actor && a->failure_costs_old == b->failure_costs_old);
    CHECK(a->item.size_bytes == b->item.size_bytes && a->walk.page_bytes == b->walk.page_bytes);
    CHECK(a->condition_args == NULL || pl_value_equal(*a->condition_args, *b->condition_args));
    CHECK(op->name == PL_OP_RECORDS ? a->records.after == b->records.after
                                    : pl_bytes_equal(a->statements, b->statements));
    CHECK(op->reply.page_bytes == received->reply.page_bytes);
    CHECK(op->reply.has_collection == received->reply.has_collection);
    CHECK(op->reply.collection_bytes == received->reply.collection_bytes);
    CHECK(op->plan.table == NULL || (op->plan.index == NULL) == (received->plan.index == NULL));
}

static void run_through_wire(struct pl_operation *op, const struct pl_tables *tables)
{
    struct pl_buf bytes = { 0 };
    struct pl_operation received;
    struct pl_reason why = { 0 };

    pl_buf_clear(&sent);
    pl_wire_write_request(op, &sent);
    pl_buf_append_bytes(&bytes, pl_buf_view(&sent));
    pl_operation_init(&received, PL_OP_GET);
    CHECK_MSG(pl_wire_read_request(pl_buf_view(&bytes), &received, &why) == 0, "%s: %s", asked, why.text);
    pl_buf_deinit(&bytes); /* the operation must have its own copy */
    pl_wire_write_request(&received, &bytes);
    CHECK_MSG(pl_bytes_equal(pl_buf_view(&bytes), pl_buf_view(&sent)), "%s", asked);
    serve(&received);
    if (tries_truncations)
        check_truncations(op, tables);
    pl_buf_clear(&bytes);
    pl_buf_append_bytes(&bytes, pl_buf_view(&replied));
    CHECK_MSG(pl_wire_read_reply(pl_buf_view(&bytes), tables, op, &why) == 0, "%s: %s", asked, why.text);
    check_hidden_fields(op, &received);
    pl_operation_deinit(&received);
    pl_buf_deinit(&bytes);
}

static void run(struct world *w, struct pl_operation *op, const struct pl_tables *tables)
{
    if (w == &there && pl_wire_carries(op))
        run_through_wire(op, tables);
    else
        run_at(w, op);
}

/* ---- the codecs ------------------------------------------------------------------------------------- */

static int write_line_row(struct pl_operation *op, struct pl_item item)
{
    pl_line_write_row(op->owner, pl_str(""), op, item);
    return 0;
}

static void ask_line(struct world *w, const char *text, struct pl_buf *answer)
{
    struct pl_reason why = { 0 };
    struct pl_operation op;
    struct pl_line line;

    pl_operation_init(&op, PL_OP_GET);
    CHECK_MSG(pl_line_read(pl_str(text), &line, &why) == 0 && pl_line_parse(&line, &op, &why) == 0, "%s: %s",
              text, why.text);
    op.row = write_line_row;
    op.owner = answer;
    run(w, &op, NULL);
    pl_line_write_reply(answer, pl_str(""), &op);
    pl_operation_deinit(&op);
}

static struct pl_dynamo_context context_of(struct world *w)
{
    struct pl_dynamo_context context = world_context(w);

    if (w == &there)
        context.tables = sender_tables();
    return context;
}

/* `text` is the call's name, with a '~' before it for the streams API, and then the body. */
static void ask_dynamo(struct world *w, const char *text, struct pl_buf *answer)
{
    struct pl_dynamo_context context = context_of(w);
    const char *body = strchr(text, '{');
    bool streams = text[0] == '~';
    enum pl_dynamo_step step;
    char target[128];

    snprintf(target, sizeof target, "DynamoDB%s_20120810.%.*s", streams ? "Streams" : "",
             (int)(body - text - streams), text + streams);
    pl_dynamo_request_reset(&w->request);
    step = pl_dynamo_read(&w->request, pl_str(target), pl_str(body), &context);
    while (step == PL_DYNAMO_RUN) {
        run(w, &w->request.op, context.tables);
        context = context_of(w);
        step = pl_dynamo_advance(&w->request, &context);
    }
    pl_buf_append_format(answer, "%u ", w->request.status);
    pl_buf_append_bytes(answer, pl_buf_view(&w->request.body));
}

/* In the texts of this file ' stands for a double quote, and ` for a single one. */
static void set_quotes(struct pl_buf *buf, const char *text)
{
    pl_buf_clear(buf);
    for (; *text != '\0'; text++)
        pl_buf_append_byte(buf, *text == '\'' ? '"' : *text == '`' ? '\'' : (uint8_t)*text);
    pl_buf_append_byte(buf, 0);
}

static struct pl_buf request, answers[2];

/* The answer, which both databases must give. Verbs of the line protocol are in capitals. */
static const char *ask(const char *text)
{
    bool is_line = text[1] >= 'A' && text[1] <= 'Z' && text[0] != '~';

    set_quotes(&request, text);
    asked = request.data;
    for (int i = 0; i < 2; i++) {
        struct world *w = i == 0 ? &here : &there;

        pl_buf_clear(&answers[i]);
        (is_line ? ask_line : ask_dynamo)(w, asked, &answers[i]);
        pl_buf_append_byte(&answers[i], 0);
        pl_router_release_snapshot(router_of(w));
    }
    CHECK_MSG(strcmp(answers[0].data, answers[1].data) == 0, "seed %llu: %.2000s\n%s\n%s",
              (unsigned long long)test_seed(), asked, answers[0].data, answers[1].data);
    return answers[1].data;
}

static void expect(const char *text, const char *part)
{
    const char *answer = ask(text);

    CHECK_MSG(strstr(answer, part) != NULL, "%.2000s: %s", text, answer);
}

/* ---- random requests -------------------------------------------------------------------------------- */

/* $X in a text is replaced by one of the alternatives of rule X, which are separated by bars. */
static const char *const rules[128] = {
    /* Both protocols. "Wide" has indexes and a stream, "Flat" has no sort key, and "Slow" is throttled. */
    ['T'] = "Wide|Wide|Wide|Wide|Wide|Wide|Wide|Slow|Slow|$t",
    ['t'] = "Flat|Flat|None",
    ['p'] = "a|b|c",
    ['n'] = "1|2|3|4",
    ['b'] = "true|false",
    ['r'] = "TOTAL|INDEXES|INDEXES",
    ['R'] = "NONE|ALL_OLD|ALL_NEW|UPDATED_OLD|UPDATED_NEW",
    ['x'] = "Local|Global|Local|Global|Gone",
    ['a'] = "n|n|g|l|m|ss|list|s",

    /* The line protocol. */
    ['k'] = "{'p':'$p','s':$n}|{'p':'$p','s':$n}|{'p':'$p','s':$n}|{'p':'$p','s':$n}|{'p':'$p'}",
    ['i'] = "{'p':'$p','s':$n,'n':$n,'g':'$p','l':$n,'m':{'x':[$n,null]}}|{'p':'$p','s':$n,'list':[$b]}|$k",
    ['c'] = "n > $n|attribute_exists(g)|NOT n IN (1, $n)|m.x[0] = $n OR g = '$p'|size(list) < 2",
    ['g'] = "| IF $c| IF $c ELSE ALL_OLD| IF #n = :v NAMES {'#n':'n'} VALUES {':v':$n}|| IF @mine {'a':[1]}",
    ['y'] = "| CAPACITY $r",
    ['u'] = "SET n = if_not_exists(n, 0) + $n|REMOVE g, m.x[0]|SET g = $n|ADD l $n|SET m.y = [1]",
    ['w'] = "$f$d$y| LIMIT $n$d$y| LIMIT $n AFTER $k$y|$f COUNT$y| CONSISTENT$d",
    ['f'] = "| FILTER $c",
    ['d'] = "|| SELECT n, m.x[1]",
    ['e'] = "{'put':'$T','item':$i}|{'delete':'$T','key':$k,'if':'n > $n','else':'ALL_OLD'}|"
            "{'check':'$T','key':$k,'if':'n <> :v','values':{':v':$n}}|{'update':'$T','key':$k,'set':'$u'}",
    ['L'] = "PUT $T $i$g$y|PUT $T $i RETURN ALL_OLD$y|PUT $T $i COUNT|PUT $T $i RAW|GET $T $k$d$y|"
            "UPDATE $T $k $u$g RETURN $R$y|DEL $T $k$g$y|QUERY $T WHERE p = '$p'$w|"
            "QUERY $T WHERE p = '$p' AND s > $n DESC$w|QUERY $T/$x WHERE g = '$p'$w|SCAN $T$w|SCAN $T/$x$w|"
            "SCAN $T SEGMENT 1 OF 2|BATCH GET {'$T':[$k,$k],'Flat':[{'p':'$p'}],'Slow':[$k]}$d$y|"
            "BATCH WRITE {'Wide':{'put':[$i],'delete':[$k]},'Slow':{'put':[$i]}}$y|TRANSACT [$e,$e]$y|"
            "TRANSACT TOKEN '$p$n$n' [$e]$y|CALL $p|CALL $p $i TOKEN '$p'|"
            "TRANSACT [{'get':'$T','key':$k},{'get':'$T','key':$k,'project':'n'}]$y",

    /* DynamoDB's API. */
    ['N'] = "{'N':'$n'}",
    ['P'] = "{'S':'$p'}",
    ['V'] = "$N|$N|$P|{'SS':['$p','z']}|{'L':[$N]}|{'M':{'x':{'L':[$P]}}}|{'B':'AAE='}|{'NULL':true}",
    ['K'] = "{'p':$P,'s':$N}|{'p':$P,'s':$N}|{'p':$P,'s':$N}|{'p':$P,'s':$N}|{'p':$P,'s':$N}|{'p':$P}",
    ['I'] = "{'p':$P,'s':$N,'n':$N,'g':$P,'l':$N}|{'p':$P,'s':$N,'m':$V,'ss':$V,'list':$V}|$K",
    ['Y'] = "|,'ReturnConsumedCapacity':'$r'",
    ['M'] = "$Y|$Y,'ReturnItemCollectionMetrics':'SIZE'",
    ['F'] = "|,'ReturnValuesOnConditionCheckFailure':'ALL_OLD'",
    ['O'] = "EQ|NE|LT|LE|GT|GE|BEGINS_WITH|CONTAINS|NOT_CONTAINS|IN",
    ['o'] = "{'ComparisonOperator':'$O','AttributeValueList':[$N]}|{'ComparisonOperator':'NULL'}|"
            "{'ComparisonOperator':'$O','AttributeValueList':[$V]}|{'ComparisonOperator':'NOT_NULL'}|"
            "{'ComparisonOperator':'BETWEEN','AttributeValueList':[{'N':'2'},{'N':'3'}]}",
    ['l'] = "{'$a':$o}|{'$a':$o,'$a':$o,'':$o}|{'$a':$o,'$a':$o},'ConditionalOperator':'OR'",
    ['C'] = ",'ConditionExpression':'#a <> :v','ExpressionAttributeNames':{'#a':'$a'},"
            "'ExpressionAttributeValues':{':v':$V}$F|,'ConditionExpression':'attribute_exists($a)'$F",
    ['G'] = "|$C|,'Expected':$l$F",
    ['A'] = "{'Value':$V}|{'Action':'ADD','Value':$V}|{'Action':'DELETE'}|"
            "{'Action':'DELETE','Value':{'SS':['z']}}",
    ['U'] = ",'UpdateExpression':'SET $a = :v + :v','ExpressionAttributeValues':{':v':$V}|"
            ",'UpdateExpression':'ADD n :v','ExpressionAttributeValues':{':v':{'N':'9.9e125'}}|"
            ",'UpdateExpression':'REMOVE $a'",
    ['J'] =
        "|,'AttributesToGet':['n','p']|,'ProjectionExpression':'#a','ExpressionAttributeNames':{'#a':'$a'}",
    ['W'] = "$Y|,'Limit':$n$Y|,'Limit':$n,'ExclusiveStartKey':$K|,'IndexName':'$x'$Y|,'Select':'COUNT'",
    ['Q'] = "'KeyConditionExpression':'p = :p$q','ExpressionAttributeValues':{':p':$P}|"
            "'KeyConditions':{'p':{'ComparisonOperator':'EQ','AttributeValueList':[$P]},'s':$o}|"
            "'KeyConditions':{'p':{'ComparisonOperator':'EQ','AttributeValueList':[$P]}},'QueryFilter':$l",
    ['q'] = "|| AND s > :p",
    ['E'] = "{'Put':{'TableName':'$T','Item':$I$C}}|{'Delete':{'TableName':'$T','Key':$K}}|"
            "{'Update':{'TableName':'$T','Key':$K$U}}|{'ConditionCheck':{'TableName':'$T','Key':$K$C}}",
    ['Z'] = "|,'ClientRequestToken':'$p$n$n'",
    ['D'] = "PutItem{'TableName':'$T','Item':$I$G$M}|GetItem{'TableName':'$T','Key':$K$J$Y}|"
            "DeleteItem{'TableName':'$T','Key':$K$G,'ReturnValues':'$R'$M}|"
            "UpdateItem{'TableName':'$T','Key':$K$U,'ReturnValues':'$R'$M}|"
            "UpdateItem{'TableName':'$T','Key':$K,'AttributeUpdates':{'$a':$A,'$a':$A},'ReturnValues':'$R'}|"
            "Query{'TableName':'$T',$Q$W,'ScanIndexForward':$b}|Query{'TableName':'$t',$Q}|"
            "Scan{'TableName':'$T'$J$W}|Scan{'TableName':'$T','ScanFilter':$l$W}|"
            "BatchGetItem{'RequestItems':{'Slow':{'Keys':[$K]},'Wide':{'Keys':[$K,$K]$J}}$Y}|"
            "BatchWriteItem{'RequestItems':{'Slow':[{'PutRequest':{'Item':$I}}],"
            "'Wide':[{'PutRequest':{'Item':$I}},{'DeleteRequest':{'Key':$K}}]}$M}|"
            "TransactWriteItems{'TransactItems':[$E,$E]$M$Z}|"
            "TransactGetItems{'TransactItems':[{'Get':{'TableName':'$T','Key':$K}}]$Y}",

    /* PartiQL. */
    ['m'] = "=|<>|<|<=|>|>=",
    ['h'] = "n $m $n|l BETWEEN 2 AND 3|n NOT IN [1, $n]|$a IS MISSING|$a IS NOT STRING|begins_with(g, `$p`)|"
            "contains(ss, `$p`)|attribute_type($a, `N`)|size(m.x) $m $n|attribute_exists(m.x[0])",
    ['H'] = "$h|$h|$h|$h|NOT ($H)|$H AND $H|($H OR $H)",
    ['j'] = "p = `$p` AND s = $n|p = `$p` AND s = $n AND $H",
    ['v'] = "SET n = n + $n|SET n = $n - if_not_exists(l, 1) REMOVE g|SET ss = set_add(ss, <<`$p`>>)|"
            "SET ss = set_delete(ss, <<`z`>>)|SET list = list_append(list, [$n])|SET m.x[1] = {`y`: null}",
    ['z'] = "*|*|n, m.x[0]|p, s",
    ['S'] = "SELECT $z FROM $T WHERE $H|SELECT $z FROM $T WHERE p = `$p` AND s $m $n AND $H|"
            "SELECT $z FROM $T WHERE p IN [`a`, `c`] AND s > 1 AND s < 4 ORDER BY p DESC|"
            "SELECT * FROM \\'Wide\\'.\\'$x\\' WHERE g IN [`a`, `b`]|"
            "SELECT $z FROM \\'Wide\\'.\\'Local\\' WHERE p = `$p` AND $H|"
            "SELECT * FROM \\'Wide\\'.\\'Local\\' WHERE (p = `a` AND n = 1) OR p = `b`|$s|$s|"
            "UPDATE $T $v WHERE $j RETURNING ALL NEW *",
    ['s'] = "INSERT INTO $T VALUE {`p`: `$p`, `s`: $n, `m`: {`x`: [1]}}|UPDATE $T $v WHERE $j|"
            "DELETE FROM $T WHERE $j",
    ['B'] = "{'Statement':'$s'$F},{'Statement':'$s'}|"
            "{'Statement':'$s'},{'Statement':'EXISTS(SELECT * FROM $T WHERE $j)'}|"
            "{'Statement':'SELECT $z FROM $T WHERE p = `$p` AND s = $n'}",
    ['X'] = "ExecuteStatement{'Statement':'$S'$F$Y}|ExecuteStatement{'Statement':'$S','Limit':$n$Y}|"
            "BatchExecuteStatement{'Statements':[$B]$Y}|ExecuteTransaction{'TransactStatements':[$B]$Y$Z}",
};

static void expand(struct pl_buf *out, const char *choices)
{
    const char *at = choices;
    uint64_t count = 1;

    for (const char *c = choices; *c != '\0'; c++)
        if (*c == '|' && test_random(&seed) % ++count == 0)
            at = c + 1;
    for (; *at != '\0' && *at != '|'; at++)
        if (*at == '$')
            expand(out, rules[(uint8_t)*++at]);
        else
            pl_buf_append_byte(out, (uint8_t)*at);
}

static const char *ask_randomly(void)
{
    struct pl_buf text = { 0 };
    const char *answer;

    now_ns += 20000000;
    expand(&text, "$L|$D|$X");
    pl_buf_append_byte(&text, 0);
    answer = ask(text.data);
    pl_buf_deinit(&text);
    return answer;
}

/* ---- tests ------------------------------------------------------------------------------------------ */

static void two_databases_start(void)
{
    world_start(&here);
    world_start(&there);
    reopen_world(&here); /* with the test's clock */
    reopen_world(&there);
    expect("CREATE Wide {'partition_key':'p:S','sort_key':'s:N','stream':'new_and_old_images','dynamodb':{},"
           "'indexes':{'Local':{'sort_key':'l:N','project':'keys_only'},"
           "'Global':{'partition_key':'g:S','project':'all'}}}",
           "OK");
    expect("CREATE Flat {'partition_key':'p:S','dynamodb':{}}", "OK");
    expect("PUT Flat {'p':'z'}", "OK");
    expect("CREATE Slow {'partition_key':'p:S','sort_key':'s:N','throughput':{'read':1,'write':1},"
           "'indexes':{'Global':{'partition_key':'g:S','project':'all','throughput':{'read':1,'write':1}}}}",
           "OK");
    for (int i = 0; i < 300; i++) { /* use up what it has saved */
        ask("GET Slow {'p':'a','s':1} CONSISTENT");
        ask("DEL Slow {'p':'a','s':1}");
    }
}

static void the_bytes_of_plain_requests_are_few_and_stay_the_same(void)
{
    static const char put[] = "\0\7\4Flat\5\1p\1\1z", get[] = "\1\7\4Flat\5\1p\1\1z";

    expect("PUT Flat {'p':'z'}", "OK");
    CHECK(pl_bytes_equal(pl_buf_view(&sent), pl_bytes(put, sizeof put - 1)));
    CHECK(pl_bytes_equal(pl_buf_view(&replied), pl_bytes("\0\x34\2", 3)));
    expect("GET Flat {'p':'z'}", "OK {");
    CHECK(pl_bytes_equal(pl_buf_view(&sent), pl_bytes(get, sizeof get - 1)));
    CHECK(pl_bytes_equal(pl_buf_view(&replied), pl_bytes("\0\x1c\5\1p\1\1z\1", 9)));
}

static void random_requests_get_the_same_answers(void)
{
    /* Each must occur, or the test has stopped reaching it. */
    static const char *const parts[] = {
        "\"unprocessed\"",
        "\"reasons\"",
        "\"indexes\":{\"",
        "\"next\"",
        "UnprocessedKeys\":{\"",
        "ThrottlingReasons",
        "CancellationReasons",
        "LocalSecondaryIndexes",
        "ItemCollectionKey",
        "LastEvaluatedKey",
        "DuplicateItem",
        "IdempotentParameterMismatch",
        "\"x[0]\"",
        "number of query con",
        "1 validation error det",
        "Type mismatch for attribute",
    };
    uint32_t seen = 0;
    int count = test_count(1500, 20000);

    for (int i = 0; i < count || (seen + 1 != 1U << sizeof parts / sizeof parts[0] && i < 100000); i++) {
        const char *answer;

        tries_truncations = i % 16 == 0;
        answer = ask_randomly();
        for (size_t p = 0; p < sizeof parts / sizeof parts[0]; p++)
            seen |= (uint32_t)(strstr(answer, parts[p]) != NULL) << p;
    }
    tries_truncations = false;
    for (size_t p = 0; p < sizeof parts / sizeof parts[0]; p++)
        CHECK_MSG((seen >> p & 1) != 0, "%s", parts[p]);
}

/* `before`, `count` times `middle`, and `after`. */
static void expect_repeated(const char *before, const char *middle, int count, const char *after,
                            const char *part)
{
    struct pl_buf text = { 0 };

    pl_buf_append_bytes(&text, pl_str(before));
    for (int i = 0; i < count; i++)
        pl_buf_append_bytes(&text, pl_str(middle));
    pl_buf_append(&text, after, strlen(after) + 1);
    expect(text.data, part);
    pl_buf_deinit(&text);
}

static void the_largest_trees_and_values_travel(void)
{
#define LISTS_8(inside) "{'L':[{'L':[{'L':[{'L':[{'L':[{'L':[{'L':[{'L':[" inside "]}]}]}]}]}]}]}]}"
    struct pl_buf absent = { 0 };

    for (int i = 0; i < 10; i++)
        pl_buf_append_format(&absent, "'a%d':{'ComparisonOperator':'NULL'},", i);
    pl_buf_append_byte(&absent, '\0');
    expect_repeated("Scan{'TableName':'Flat','ScanFilter':{", absent.data, 300,
                    "'p':{'ComparisonOperator':'NOT_NULL'}}}", "\"z\"");
    pl_buf_deinit(&absent);
    expect_repeated("ExecuteStatement{'Statement':'SELECT * FROM Flat WHERE ", "NOT ", 600, "p = `z`'}",
                    "\"z\"");
    /* A key that is too long is cut inside a character. */
    expect_repeated("ExecuteStatement{'Statement':'SELECT * FROM Flat WHERE p = `", "\xc3\xbc", 2000, "`'}",
                    "Size of hashkey");
    /* A parameter may nest deeper than an attribute. */
    expect("ExecuteStatement{'Statement':'SELECT * FROM Flat WHERE a <> ?','Parameters':[" LISTS_8(
               LISTS_8(LISTS_8(LISTS_8("{'N':'1'}")))) "]}",
           "\"z\"");
}

static void what_the_children_of_a_batch_share_travels_once(void)
{
    expect_repeated("BatchGetItem{'RequestItems':{'Flat':{'Keys':[{'p':{'S':'x'}},{'p':{'S':'y'}},"
                    "{'p':{'S':'z'}}],'AttributesToGet':['p','",
                    "a", 1000, "']}}}", "\"z\"");
    CHECK(sent.len < 1100);
}

/* The text after `name` in the last answer, up to the next quote. */
/* `received` gets the request of `op`. Then `op` gets the reply, and all shorter forms of both are refused. */
static void exchange(struct pl_operation *op, struct pl_operation *received, struct pl_reply reply)
{
    pl_buf_clear(&sent);
    pl_buf_clear(&replied);
    pl_wire_write_request(op, &sent);
    pl_operation_reset(received, PL_OP_GET);
    CHECK(pl_wire_read_request(pl_buf_view(&sent), received, NULL) == 0);
    received->reply = reply;
    pl_wire_write_reply(received, &replied);
    check_truncations(op, NULL);
    CHECK(pl_wire_read_reply(pl_buf_view(&replied), NULL, op, NULL) == 0);
}

/* These databases have no procedures, and only daemon/ makes a read set for another node. */
static void results_and_read_sets_travel(void)
{
    struct pl_reply_reads reads = { pl_str("entries"), 1001, 4 << 20 };
    struct pl_bytes bytes = pl_str("\1\2hi");
    struct pl_operation op, received;
    struct pl_value result;

    pl_operation_init(&received, PL_OP_GET);
    pl_operation_init(&op, PL_OP_GET);
    op.asked = (struct pl_asked){ .read_seed = seed | 1, .is_free = true, .waits_for_locks = true };
    exchange(&op, &received, (struct pl_reply){ .reads = &reads });
    CHECK(received.asked.read_seed == (seed | 1) && received.asked.is_free && received.asked.waits_for_locks);
    CHECK(pl_bytes_equal(op.reply.reads->entries, reads.entries));
    CHECK(op.reply.reads->item_count == reads.item_count && op.reply.reads->size_bytes == reads.size_bytes);

    pl_operation_reset(&op, PL_OP_CALL);
    op.asked = (struct pl_asked){ .procedure = pl_str("p"), .token = pl_str("t") };
    CHECK(pl_value_take(&bytes, &result));
    exchange(&op, &received, (struct pl_reply){ .result = &result });
    CHECK(pl_bytes_equal(received.asked.procedure, pl_str("p")) &&
          pl_bytes_equal(received.asked.token, pl_str("t")));
    CHECK(pl_value_equal(*op.reply.result, result));
    pl_operation_deinit(&op);
    pl_operation_deinit(&received);
}

static void the_fields_of_a_call_travel(void)
{
    const struct pl_asked_call given = { .deadline_ms = UINT64_C(1767225600000),
                                         .wait_ms = 500,
                                         .target = 3,
                                         .seen = pl_str("version"),
                                         .is_live = true,
                                         .allows_redirect = true };
    struct pl_operation op, received;
    const struct pl_asked_call *call = &received.asked.call;

    pl_operation_init(&received, PL_OP_GET);
    pl_operation_init(&op, PL_OP_CALL);
    op.asked = (struct pl_asked){ .procedure = pl_str("p"), .token = pl_str("t"), .call = given };
    exchange(&op, &received, (struct pl_reply){ .call = { .working_ns = 7, .redirect = 9 } });
    CHECK(call->deadline_ms == given.deadline_ms && call->wait_ms == 500 && call->target == 3);
    CHECK(pl_bytes_equal(call->seen, given.seen) && call->is_live && call->allows_redirect);
    CHECK(received.asked.walk.limit == 0 && received.asked.walk.index_name.len == 0);
    CHECK(op.reply.call.working_ns == 7 && op.reply.call.redirect == 9 && op.reply.count == 0);
    pl_operation_deinit(&op);
    pl_operation_deinit(&received);
}

static const char *member(const char *name, char out[512])
{
    const char *at = strstr(answers[1].data, name);

    CHECK_MSG(at != NULL && sscanf(at + strlen(name), "\":\"%511[^\"]", out) == 1, "%s", answers[1].data);
    return out;
}

/* Returns how many shards have records. */
static int read_stream(const char *arn)
{
    char text[2048], found[512], stream_id[16];
    int count = 0;

    snprintf(text, sizeof text, "~DescribeStream{'StreamArn':'%s'}", arn);
    ask(text);
    snprintf(stream_id, sizeof stream_id, "%s", strrchr(member("\"ShardId", found), '-'));
    for (int partition = 0; partition < 64; partition++) {
        snprintf(text, sizeof text,
                 "~GetShardIterator{'StreamArn':'%s','ShardId':'shardId-%020d%s','ShardIteratorType':'%s'}",
                 arn, partition, stream_id, "TRIM_HORIZON");
        ask(text);
        snprintf(text, sizeof text, "~GetRecords{'ShardIterator':'%s','Limit':30}",
                 member("\"ShardIterator", found));
        if (strstr(ask(text), "OldImage") == NULL)
            continue;
        count++;
        snprintf(text, sizeof text, "~GetRecords{'ShardIterator':'%s','Limit':2}",
                 member("\"NextShardIterator", found));
        ask(text);
    }
    return count;
}

static void open_and_closed_streams_are_read(void)
{
    char arn[512];

    ask("~ListStreams{}");
    member("\"StreamArn", arn);
    tries_truncations = true;
    CHECK(read_stream(arn) > 0);
    tries_truncations = false;
    expect("ALTER Wide {'stream':false}", "OK");
    expect("ALTER Wide {'stream':'keys_only'}", "OK");
    CHECK(read_stream(arn) > 0);
}

static uint64_t digest_at(struct world *w)
{
    uint64_t digest = pl_wire_tables_digest(pl_router_tables(router_of(w)));

    pl_router_release_snapshot(router_of(w));
    return digest;
}

static void the_digest_follows_the_definitions(void)
{
    uint64_t before = digest_at(&there);

    reopen_world(&here);
    CHECK(before != 0 && digest_at(&here) == before);
    expect("CREATE More {'partition_key':'p:S'}", "OK");
    CHECK(digest_at(&there) != before);
    expect("DROP More", "OK");
    CHECK(digest_at(&there) == before);
    expect("ALTER Flat {'deletion_protection':true}", "OK");
    CHECK(digest_at(&there) != before && digest_at(&there) == digest_at(&here));
    reopen_world(&here); /* both, because that refills their throughput */
    reopen_world(&there);
}

static void tables_are_read_whole_or_not_at_all(void)
{
    struct pl_tables *tables = NULL;
    struct pl_buf bytes = { 0 };

    /* So many indexes that their list is an allocation of its own. */
    pl_buf_append_bytes(&bytes, pl_str("CREATE Many {'partition_key':'p:S','indexes':"));
    for (int i = 0; i < PL_GLOBAL_INDEXES_MAX; i++)
        pl_buf_append_format(&bytes, "%c'By%d':{'partition_key':'g:S'}", i == 0 ? '{' : ',', i);
    pl_buf_append(&bytes, "}}", sizeof "}}");
    expect(bytes.data, "OK");
    pl_buf_clear(&bytes);
    pl_wire_write_tables(sender_tables(), &bytes);
    for (size_t len = 0; len < bytes.len; len++)
        CHECK(pl_wire_read_tables(pl_bytes(bytes.data, len), &tables, NULL) == PL_ESYNTAX && tables == NULL);
    for (long n = 0; allocation_failing(n, false); n++) {
        int rc = pl_wire_read_tables(pl_buf_view(&bytes), &tables, NULL);
        uint64_t digest = rc == 0 ? pl_wire_tables_digest(tables) : 0;

        CHECK(allocation_failed() ? digest == 0 && (rc == 0 || rc == PL_ENOMEM) : digest != 0);
        CHECK(rc != 0 || pl_wire_tables_digest(tables) == pl_wire_tables_digest(copied_tables));
        pl_tables_unref(tables);
        tables = NULL;
    }
    pl_buf_deinit(&bytes);
}

static void a_request_without_memory_is_refused(void)
{
    expect_repeated("ExecuteStatement{'Statement':'UPDATE Flat SET a.b = 1 WHERE p = `z`", " AND a[1] = [2]",
                    300, "'}", "ConditionalCheckFailed");
    for (long n = 0; allocation_failing(n, false); n++) {
        int rc = read_request(pl_buf_view(&sent));

        CHECK(rc == (allocation_failed() ? PL_ENOMEM : 0));
    }
}

#define BYTES(text) { text, sizeof text - 1 }

struct refusal {
    struct pl_bytes bytes;
    const char *problem;
};

static void malformed_requests_are_refused(void)
{
#define CONDITION "\0\x80\x80\x80\x80\x80\4" /* a PUT with only plan.condition */
#define UPDATE    "\2\x80\x80\x80\x80\x80\x10"
    static const struct refusal refusals[] = {
        { BYTES("\x7f\0"), "out of range" },
        { BYTES("\x0c\0"), "names no partitions" },
        { BYTES("\x0a\0"), "not allowed there" },
        { BYTES("\6\0\1\0\0\0"), "not allowed there" },
        { BYTES("\7\0\x1a"), "out of range" },
        { BYTES("\0\1\1\xff"), "not UTF-8" },
        { BYTES("\0\2\4\1p\1\1"), "malformed" },
        { BYTES("\0\x80\0"), "too long" },
        { BYTES("\0\x80\x80\x80\1\x80\x80\x80\x80\x08"), "feature" },
        { BYTES("\0\x80\x80\x80\1\x80\x80\x80\x80\x80\x80\x80\x80\x40"), "feature" },
        { BYTES("\0\x80\x80\x80\x80\x80\x80\4\1t"), "does not belong" },
        { BYTES("\4\x80\x80\x80\x80\x80\2\1\1p\5\0"), "wrong values" },
        { BYTES(CONDITION "\0\1\1a"), "wrong kind" },
        { BYTES(CONDITION "\x0d\0\0"), "path is empty" },
        { BYTES(CONDITION "\2\1\x0d\0\1\1a"), "lacks an operand" },
        { BYTES(UPDATE "\0\1\1\1\0"), "cannot write" },
        { BYTES(UPDATE "\0\1\2\1\1a\1\5\0"), "wrong kind" },
        { BYTES(UPDATE "\0\1\0\1\1a\x15\1\5\0\1\5\0"), "wrong kind" },
        { BYTES(UPDATE "\0\2\1\1\1a\1\2\1a\1"), "overlap" },
    };
    struct pl_buf deep = { 0 };
    struct pl_operation op;
    struct pl_reason why;

    for (size_t i = 0; i < sizeof refusals / sizeof refusals[0]; i++) {
        pl_operation_init(&op, PL_OP_GET);
        CHECK_MSG(pl_wire_read_request(refusals[i].bytes, &op, &why) == PL_ESYNTAX, "%zu", i);
        pl_operation_deinit(&op);
        CHECK_MSG(strstr(why.text, refusals[i].problem) != NULL, "%zu: %s", i, why.text);
    }
    pl_buf_append(&deep, CONDITION, sizeof CONDITION - 1);
    for (int i = 0; i < 1000000; i++)
        pl_buf_append_byte(&deep, 4); /* NOT */
    CHECK(read_request(pl_buf_view(&deep)) == PL_ESYNTAX);
    pl_buf_deinit(&deep);
}

static int fail_row(struct pl_operation *op, struct pl_item item)
{
    (void)op;
    (void)item;
    return PL_ENOMEM;
}

static void malformed_replies_are_refused(void)
{
    static const struct refusal refusals[] = {
        { BYTES("\0\0\0"), "table is not known" },          { BYTES("\2\0\0\0\0\4"), "does not belong" },
        { BYTES("\1\0\0\1\0\0\0\0\4"), "does not belong" }, { BYTES("\1\0\1a\0\0\4"), "malformed" },
        { BYTES("\0\1\x12\4"), "unknown error" },           { BYTES("\0\3\1\1\0\4"), "error message" },
        { BYTES("\0\x80\x80\1\2\4"), "leaves out" },
    };
    static const struct pl_bytes batch = BYTES("\6\0\1\1\1\0\4Flat"), good = BYTES("\1\0\0\0\0\4");
    struct pl_operation op;
    struct pl_reason why;

    pl_operation_init(&op, PL_OP_GET);
    CHECK(pl_wire_read_request(batch, &op, NULL) == 0);
    op.row = fail_row;
    for (size_t i = 0; i < sizeof refusals / sizeof refusals[0]; i++) {
        CHECK_MSG(pl_wire_read_reply(refusals[i].bytes, sender_tables(), &op, &why) == PL_ESYNTAX, "%zu", i);
        CHECK_MSG(strstr(why.text, refusals[i].problem) != NULL, "%zu: %s", i, why.text);
        CHECK(op.reply.rc == 0 && op.children[0].plan.table == NULL);
    }
    CHECK(pl_wire_read_reply(good, sender_tables(), &op, &why) == 0 && op.reply.rc == PL_ENOMEM);
    pl_operation_deinit(&op);
}

/* The databases differ afterwards. Reading a reply checks its items, so the last scans show what was stored. */
static void damaged_requests_are_refused_or_do_no_harm(void)
{
    struct pl_buf requests[200] = { 0 }, answer = { 0 };
    size_t count = sizeof requests / sizeof requests[0];
    struct pl_operation op;

    for (size_t i = 0; i < count; i++) {
        ask_randomly();
        pl_buf_append_bytes(&requests[i], pl_buf_view(&sent));
    }
    pl_operation_init(&op, PL_OP_GET);
    for (int i = test_count(3000, 100000); i > 0; i--) {
        struct pl_buf *bytes = &requests[test_random(&seed) % count];
        char *at = &bytes->data[test_random(&seed) % bytes->len], before = *at;

        *at ^= (char)(1 << test_random(&seed) % 8);
        if (pl_wire_read_request(pl_buf_view(bytes), &op, NULL) == 0)
            serve(&op); /* and the damage stays */
        else
            *at = before;
        pl_operation_reset(&op, PL_OP_GET);
    }
    pl_operation_deinit(&op);
    ask_line(&there, "SCAN Wide", &answer);
    ask_line(&there, "SCAN Flat", &answer);
    pl_buf_deinit(&answer);
    for (size_t i = 0; i < count; i++)
        pl_buf_deinit(&requests[i]);
}

int main(void)
{
    seed = test_seed();
    now_ns = UINT64_C(1000000000000);
    RUN(two_databases_start);
    RUN(the_bytes_of_plain_requests_are_few_and_stay_the_same);
    RUN(the_largest_trees_and_values_travel);
    RUN(what_the_children_of_a_batch_share_travels_once);
    RUN(results_and_read_sets_travel);
    RUN(the_fields_of_a_call_travel);
    RUN(a_request_without_memory_is_refused);
    RUN(random_requests_get_the_same_answers);
    RUN(open_and_closed_streams_are_read);
    RUN(the_digest_follows_the_definitions);
    RUN(tables_are_read_whole_or_not_at_all);
    RUN(malformed_requests_are_refused);
    RUN(malformed_replies_are_refused);
    RUN(damaged_requests_are_refused_or_do_no_harm);
    world_end(&here);
    world_end(&there);
    pl_tables_unref(copied_tables);
    return test_summary();
}

/* SPDX-License-Identifier: MIT */
#include "cli/shell/hint.h"

#include "base/text.h"
#include "model/json/tree.h"

#define ONLY_KEYS                                                                                            \
    "WHERE takes the partition key with =, and at most one condition on the sort key. Put other attributes " \
    "into FILTER, or use SCAN"
#define INDEX_KEY                                                                                            \
    "an attribute of the item is no valid key for an index, even if this update leaves it alone: SET or "    \
    "REMOVE it"

/* The server may be of another release, so these are the released words. tests/lua/cli/hints_spec.lua provokes each. */
static const struct pl_hint hints[] = {
    { "Query condition missed key schema element", ONLY_KEYS, false },
    { "Query key condition not supported", ONLY_KEYS, false },
    { "exceeds the number of key attributes", ONLY_KEYS, false },
    { "The update expression attempted to update the secondary index key", INDEX_KEY, true },
    { "The update expression attempted to update a secondary index key", INDEX_KEY, true },
    { "cannot see the transaction's own writes", "only a query of a table or of a local index sees them",
      false },
    { "so a function cannot read this index",
      "the migration may move items within the index. With unvalidated = true the read is answered, but can "
      "miss such items",
      false },
};

const struct pl_hint *pl_hint_find(struct pl_bytes message)
{
    for (size_t i = 0; i < sizeof hints / sizeof hints[0] && message.len > 0; i++)
        if (memmem(message.data, message.len, hints[i].words, strlen(hints[i].words)) != NULL)
            return &hints[i];
    return NULL;
}

/* NULL if that fails, such as for a lack of permission. */
static cJSON *describe(struct pl_shell_client *client, const char *table)
{
    struct pl_reply_line line;
    struct pl_reason request;

    pl_reason_set(&request, 0, "DESCRIBE %s", table);
    if (pl_shell_client_send(client, pl_str(request.text), NULL) != 0 ||
        pl_shell_client_receive(client, &line, NULL) != 0) {
        pl_shell_client_close(client); /* a late reply must not be taken for the next statement's */
        return NULL;
    }
    return line.kind == PL_REPLY_OK ? cJSON_ParseWithLength(line.text.data, line.text.len) : NULL;
}

/* `key` is "Name:S", a list of such texts, or NULL. */
static void print_key(const cJSON *key, FILE *out)
{
    if (cJSON_GetStringValue(key) != NULL)
        pl_text_print(out, true, " %s", cJSON_GetStringValue(key));
    for (const cJSON *part = cJSON_GetArrayItem(key, 0); part != NULL; part = part->next)
        print_key(part, out);
}

void pl_hint_print(const struct pl_hint *hint, struct pl_shell_client *client, const char *table, FILE *out)
{
    cJSON *description = client == NULL ? NULL : describe(client, table);

    fprintf(out, "hint: %s", hint->text);
    for (const cJSON *index = cJSON_GetArrayItem(pl_json_get(description, "indexes"), 0);
         index != NULL && index->string != NULL; index = index->next) {
        pl_text_print(out, true, ". %s has the key", index->string);
        print_key(pl_json_get(index, "partition_key"), out);
        print_key(pl_json_get(index, "sort_key"), out);
    }
    fputc('\n', out);
    cJSON_Delete(description);
}

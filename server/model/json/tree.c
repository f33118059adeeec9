/* SPDX-License-Identifier: MIT */
#include "model/json/tree.h"

#include "base/error.h"

/* ---- reading ---------------------------------------------------------------------------------------- */

cJSON *pl_json_get(const cJSON *object, const char *name)
{
    return cJSON_GetObjectItemCaseSensitive(object, name);
}

cJSON *pl_json_find(const cJSON *object, struct pl_bytes name)
{
    for (cJSON *member = cJSON_GetArrayItem(object, 0); member != NULL; member = member->next)
        if (member->string != NULL && pl_bytes_equal(pl_str(member->string), name))
            return member;
    return NULL;
}

const char *pl_json_get_text(const cJSON *object, const char *name, const char *otherwise)
{
    const char *text = cJSON_GetStringValue(pl_json_get(object, name));

    return text != NULL ? text : otherwise;
}

double pl_json_get_number(const cJSON *object, const char *name, double otherwise)
{
    const cJSON *number = pl_json_get(object, name);

    return cJSON_IsNumber(number) ? number->valuedouble : otherwise;
}

bool pl_json_contains(const cJSON *array, const char *text)
{
    for (const cJSON *element = cJSON_GetArrayItem(array, 0); element != NULL; element = element->next)
        if (cJSON_IsString(element) && strcmp(element->valuestring, text) == 0)
            return true;
    return false;
}

/* ---- building --------------------------------------------------------------------------------------- */

/* An incomplete object or array loses its type. It keeps its members, and the flags that say who owns its memory. */
void pl_json_fail(cJSON *to)
{
    if (to != NULL)
        to->type &= cJSON_IsReference | cJSON_StringIsConst;
}

cJSON *pl_json_add(cJSON *to, const char *name, cJSON *value)
{
    if (name == NULL ? cJSON_AddItemToArray(to, value) : cJSON_AddItemToObject(to, name, value))
        return value;
    pl_json_fail(to);
    cJSON_Delete(value);
    return NULL;
}

cJSON *pl_json_add_array(cJSON *to, const char *name)
{
    return pl_json_add(to, name, cJSON_CreateArray());
}

cJSON *pl_json_add_object(cJSON *to, const char *name)
{
    return pl_json_add(to, name, cJSON_CreateObject());
}

/* Free the result with cJSON_free(). NULL: no memory. */
static char *copy_with_nul(struct pl_bytes text)
{
    char *copy = cJSON_malloc(text.len + 1);

    if (copy == NULL)
        return NULL;
    if (text.len > 0)
        memcpy(copy, text.data, text.len);
    copy[text.len] = '\0';
    return copy;
}

cJSON *pl_json_add_named_object(cJSON *to, struct pl_bytes name)
{
    char *copy = copy_with_nul(name);
    cJSON *object = pl_json_add(to, copy, copy != NULL ? cJSON_CreateObject() : NULL);

    cJSON_free(copy);
    return object;
}

static void add_copy(cJSON *to, const char *name, struct pl_bytes text, cJSON *(*create)(const char *text))
{
    char *copy = copy_with_nul(text);

    pl_json_add(to, name, copy != NULL ? create(copy) : NULL);
    cJSON_free(copy);
}

void pl_json_add_text(cJSON *to, const char *name, const char *text)
{
    pl_json_add(to, name, cJSON_CreateString(text));
}

void pl_json_add_bytes(cJSON *to, const char *name, struct pl_bytes text)
{
    add_copy(to, name, text, cJSON_CreateString);
}

void pl_json_add_number(cJSON *to, const char *name, double number)
{
    pl_json_add(to, name, cJSON_CreateNumber(number));
}

void pl_json_add_bool(cJSON *to, const char *name, bool value)
{
    pl_json_add(to, name, cJSON_CreateBool(value));
}

void pl_json_add_if_true(cJSON *to, const char *name, bool value)
{
    if (value)
        pl_json_add_bool(to, name, true);
}

void pl_json_add_raw(cJSON *to, const char *name, const struct pl_buf *json)
{
    if (pl_buf_status(json) == 0)
        add_copy(to, name, pl_buf_view(json), cJSON_CreateRaw);
    else
        pl_json_fail(to);
}

int pl_json_status(const cJSON *json)
{
    if (json == NULL || cJSON_IsInvalid(json))
        return PL_ENOMEM;
    for (const cJSON *child = json->child; child != NULL; child = child->next)
        if (pl_json_status(child) != 0)
            return PL_ENOMEM;
    return 0;
}

int pl_json_print(const cJSON *json, struct pl_buf *out)
{
    char *text = pl_json_status(json) == 0 ? cJSON_PrintUnformatted(json) : NULL;

    if (text != NULL)
        pl_buf_append_bytes(out, pl_str(text));
    else
        out->failed = true;
    cJSON_free(text);
    return pl_buf_status(out);
}

int pl_json_print_and_delete(cJSON *json, struct pl_buf *out)
{
    int rc = pl_json_print(json, out);

    cJSON_Delete(json);
    return rc;
}

/* SPDX-License-Identifier: MIT */
#include "protocol/http/aws_key.h"

/* Ids and tokens become fields of a request's head. */
static bool set(char *to, size_t room, struct pl_bytes text)
{
    for (size_t i = 0; i < text.len; i++)
        if ((uint8_t)text.data[i] < ' ')
            return false;
    return snprintf(to, room, "%.*s", (int)text.len, text.data) < (int)room;
}

#define SET(field, text) set(field, sizeof(field), text)

bool pl_aws_key_make(struct pl_bytes id, struct pl_bytes secret, struct pl_bytes token,
                     struct pl_sigv4_key *out)
{
    return id.len > 0 && secret.len > 0 && SET(out->id, id) && SET(out->secret, secret) &&
           SET(out->token, token);
}

/* The format is what botocore reads with Python's configparser. Of the two tokens it prefers the older name. */
enum field { ID, SECRET, SECURITY_TOKEN, SESSION_TOKEN, FIELD_TOTAL };

static const char *const field_names[FIELD_TOTAL] = { "aws_access_key_id", "aws_secret_access_key",
                                                      "aws_security_token", "aws_session_token" };

struct section {
    bool has[FIELD_TOTAL];
    char values[FIELD_TOTAL][sizeof((struct pl_sigv4_key *)NULL)->token];
};

struct reader {
    const char *profile;
    struct section own, inherited; /* the profile, and [DEFAULT] */
    struct section *current;       /* NULL: another profile */
    size_t parent_indent; /* of the last setting that is no field. Deeper lines continue it. SIZE_MAX: none */
    char line[2 * sizeof((struct pl_sigv4_key *)NULL)->token];
};

/* Anything may follow the bracket. */
static void begin_section(struct reader *r, const char *text)
{
    struct pl_bytes name = pl_bytes_trim(pl_bytes(text, strcspn(text, "]\r\n")));

    r->current = pl_bytes_equal(name, pl_str(r->profile))  ? &r->own
                 : pl_bytes_equal(name, pl_str("DEFAULT")) ? &r->inherited
                                                           : NULL;
}

/* A comment takes a whole line, so a value may have # and ;. False: a value cannot be used. */
static bool read_line(struct reader *r)
{
    size_t indent = strspn(r->line, " \t");
    const char *text = r->line + indent, *value = text + strcspn(text, "=:");

    if (strchr("#;\r\n", *text) != NULL || indent > r->parent_indent)
        return true;
    r->parent_indent = SIZE_MAX;
    if (*text == '[')
        begin_section(r, text + 1);
    if (*text == '[' || *value == '\0')
        return true;
    for (int i = 0; i < FIELD_TOTAL && r->current != NULL; i++) {
        if (!pl_http_word_equal(pl_bytes_trim(pl_bytes(text, (size_t)(value - text))),
                                pl_str(field_names[i])))
            continue;
        r->current->has[i] = true;
        return SET(r->current->values[i], pl_bytes_trim(pl_bytes(value + 1, strcspn(value + 1, "\r\n"))));
    }
    r->parent_indent = indent;
    return true;
}

static struct pl_bytes value_of(const struct reader *r, enum field field)
{
    return pl_str((r->own.has[field] ? &r->own : &r->inherited)->values[field]);
}

bool pl_aws_key_read(FILE *file, const char *profile, struct pl_sigv4_key *out)
{
    struct reader r = { .profile = profile, .parent_indent = SIZE_MAX };
    bool ok = true;

    while (ok && fgets(r.line, sizeof r.line, file) != NULL)
        ok = read_line(&r);
    ok = ok && pl_aws_key_make(
                   value_of(&r, ID), value_of(&r, SECRET),
                   value_of(&r, value_of(&r, SECURITY_TOKEN).len > 0 ? SECURITY_TOKEN : SESSION_TOKEN), out);
    explicit_bzero(&r, sizeof r);
    return ok;
}

/* SPDX-License-Identifier: MIT */
#include "cli/cluster/admin.h"

#include "model/json/tree.h"
#include "model/matched_words.h"

#include <signal.h>
#include <stdarg.h>
#include <stdlib.h>
#include <unistd.h>

enum {
    TIMEOUT_S_MAX = 1000000,
    STALL_MINUTES = 15,
    LAST_ATTEMPT_S = 2, /* after the timeout, so that the last attempt can report its own reason */
};

int pl_admin_open(struct pl_admin *admin, pl_shell_secret_fn configured, struct pl_reason *why)
{
    admin->current = admin->options.addresses;
    return pl_connector_load(&admin->connector, &admin->options, configured, why);
}

void pl_admin_close(struct pl_admin *admin)
{
    pl_connector_deinit(&admin->connector);
}

/* Send one request. The caller closes `client`, which holds the reply. */
static int exchange(struct pl_admin *admin, const char *address, const char *request,
                    struct pl_shell_client *client, struct pl_reply_line *reply, struct pl_reason *why)
{
    struct pl_address at;
    int rc = pl_address_parse(address, &at, why);

    if (rc == 0)
        rc = pl_connector_connect_to(&admin->connector, &at, PL_SHELL_PROBE_MS, client, why);
    if (rc == 0)
        rc = pl_shell_client_send(client, pl_str(request), why);
    if (rc == 0)
        rc = pl_shell_client_receive(client, reply, why);
    if (rc == 0 && reply->kind != PL_REPLY_OK)
        rc = pl_reason_set(why, PL_EINVALID, "%.*s", (int)reply->text.len, reply->text.data);
    return rc;
}

int pl_admin_ask_text(struct pl_admin *admin, const char *request, struct pl_buf *text, struct pl_reason *why)
{
    const char *first = admin->current; /* so a silent node delays only the first of many requests */
    int rc = PL_ENOMEM;

    do {
        size_t len = strcspn(admin->current, ",");
        char *address = strndup(admin->current, len);
        struct pl_shell_client client = { .fd = -1 };
        struct pl_reply_line reply;
        struct pl_reason failure = { { 0 } };
        int result =
            address == NULL ? PL_ENOMEM : exchange(admin, address, request, &client, &reply, &failure);

        pl_buf_clear(text);
        if (result == 0)
            pl_buf_append_bytes(text, reply.text);
        /* One node's refusal says more than another node's silence, and a wrong address says most. */
        if (result == 0 || result == PL_EMISMATCH || (rc != PL_EINVALID && rc != PL_EMISMATCH))
            rc = pl_reason_set(why, result, "%s", failure.text);
        pl_shell_client_close(&client);
        free(address);
        if (rc != 0)
            admin->current = admin->current[len] == ',' ? admin->current + len + 1 : admin->options.addresses;
    } while (rc != 0 && admin->current != first);
    return rc != 0 ? rc : pl_buf_status(text);
}

int pl_admin_ask(struct pl_admin *admin, const char *request, cJSON **json, struct pl_reason *why)
{
    struct pl_buf text = { 0 };
    int rc = pl_admin_ask_text(admin, request, &text, why);

    if (rc == 0 && json != NULL)
        *json = cJSON_ParseWithLength(text.data, text.len);
    pl_buf_deinit(&text);
    return rc;
}

/* ---- replies ------------------------------------------------------------------------------------------ */

bool pl_admin_has_code(const struct pl_reason *reply, int error)
{
    return strncmp(reply->text, pl_error_code(error), strlen(pl_error_code(error))) == 0;
}

/* Of several nodes, one may be about to restart with other TLS settings. */
bool pl_admin_is_refused(const struct pl_admin *admin, int rc, const struct pl_reason *why)
{
    if (rc == PL_ECONFIG || strstr(why->text, PL_WORDS_REQUIRES_TLS) != NULL)
        return strchr(admin->options.addresses, ',') == NULL;
    return rc == PL_EAUTH || rc == PL_EMISMATCH || pl_admin_has_code(why, PL_EAUTH) ||
           pl_admin_has_code(why, PL_ENEEDAUTH) || pl_admin_has_code(why, PL_EDENIED);
}

const char *pl_admin_text(const cJSON *object, const char *name)
{
    return pl_json_get_text(object, name, "");
}

double pl_admin_number(const cJSON *object, const char *name)
{
    return pl_json_get_number(object, name, 0);
}

bool pl_admin_is(const cJSON *object, const char *name, const char *text)
{
    return strcmp(pl_admin_text(object, name), text) == 0;
}

void pl_admin_append(char *text, size_t size, const char *format, ...)
{
    size_t len = strlen(text);
    va_list args;

    va_start(args, format);
    vsnprintf(text + len, size - len, format, args);
    va_end(args);
}

/* ---- waiting ------------------------------------------------------------------------------------------ */

int pl_admin_check_stall(struct pl_admin_stall *stall, const char *step, uint64_t now_ms,
                         struct pl_reason *why)
{
    if (stall->since_ms == 0 || strcmp(step, stall->step.text) != 0) {
        pl_reason_set(&stall->step, 0, "%s", step);
        stall->since_ms = now_ms;
    }
    if (now_ms - stall->since_ms < STALL_MINUTES * UINT64_C(60000))
        return 0;
    return pl_reason_set(
        why, PL_EINVALID,
        "no progress for %d min: %s. The ring continues when it can: repeat the command to wait longer",
        STALL_MINUTES, stall->step.text);
}

int pl_admin_read_seconds(const char *text, unsigned long *out, struct pl_reason *why)
{
    char *end;

    *out = strtoul(text, &end, 10);
    if (end != text && *end == '\0' && *out <= TIMEOUT_S_MAX)
        return 0;
    return pl_reason_set(why, PL_EINVALID, "expected a number of seconds after --timeout, found %s", text);
}

/* A signal handler has no other place for its state, and cannot format a message. */
static char overdue_message[96];
static const struct pl_admin *overdue_admin;

static void exit_overdue(int number)
{
    const char *address = overdue_admin->current;

    (void)number;
    (void)!write(STDERR_FILENO, overdue_message, strlen(overdue_message));
    (void)!write(STDERR_FILENO, address, strcspn(address, ","));
    (void)!write(STDERR_FILENO, "\n", 1);
    _exit(EXIT_FAILURE);
}

/* Only a signal also ends an attempt that is blocked in name resolution. */
void pl_admin_set_deadline(const struct pl_admin *admin, const char *command, unsigned long timeout_s)
{
    overdue_admin = admin;
    snprintf(overdue_message, sizeof overdue_message, "perilune %s: timed out after %lu s: no answer from ",
             command, timeout_s);
    signal(SIGALRM, exit_overdue);
    alarm((unsigned)timeout_s + LAST_ATTEMPT_S);
}

/* SPDX-License-Identifier: MIT */
#include "daemon/line/live_settings.h"

#include "model/json/writer.h"

#include <stdio.h>

/* The settings' own rows read the values, so CONFIG SET takes exactly what the flags take. */
#define ROW(field, ...) PL_SETTING_ROW(0, field, __VA_ARGS__)

static const struct pl_setting rows[] = { PL_SERVER_SETTINGS(ROW) };

union value {
    PL_SETTING_TYPE_NUMBER number;
    PL_SETTING_TYPE_CHOICE choice;
};

static void set_slow_ms(struct pl_request_log *log, union value value)
{
    log->slow_ms = value.number;
}

static void set_log_rejected(struct pl_request_log *log, union value value)
{
    log->logs_rejected = value.choice != 0;
}

static void set_log_level(struct pl_request_log *log, union value value)
{
    *log->logger->live_least = (enum pl_log_level)value.choice;
}

static const struct live_setting {
    const char *name;
    void (*set)(struct pl_request_log *log, union value value);
} live_settings[] = { { "slow-ms", set_slow_ms },
                      { "log-rejected", set_log_rejected },
                      { "log-level", set_log_level } };

static const struct live_setting *find_setting(struct pl_bytes name)
{
    for (size_t i = 0; i < sizeof live_settings / sizeof live_settings[0]; i++)
        if (pl_bytes_equal(name, pl_str(live_settings[i].name)))
            return &live_settings[i];
    return NULL;
}

static const struct pl_setting *row_of(const struct live_setting *setting)
{
    size_t i = 0;

    while (i + 1 < sizeof rows / sizeof rows[0] && strcmp(rows[i].name, setting->name) != 0)
        i++;
    return &rows[i];
}

/* The line is written at every level, because it explains why later lines are missing. */
static void log_change(const struct pl_request *request, const char *name, const char *value)
{
    struct pl_logger always = *request->loop->options.logger;
    struct pl_remote remote;

    always.least = PL_LOG_INFO;
    always.live_least = NULL;
    pl_link_remote(request->link, &remote);
    pl_log(&always, PL_LOG_INFO, "changed a setting", "%s=%s address=%s", name, value, remote.host);
}

static int change(struct pl_request *request, struct pl_request_log *log, struct pl_reason *why)
{
    const struct live_setting *setting = find_setting(request->line.word);
    struct pl_bytes given = request->line.value;
    union value value = { 0 };
    char text[32];
    int rc;

    if (setting == NULL)
        return pl_reason_set(
            why, PL_EINVALID,
            "CONFIG SET changes slow-ms, log-rejected or log-level. Other settings need a restart");
    if (given.len >= sizeof text || memchr(given.data, '\0', given.len) != NULL)
        return pl_reason_set(why, PL_EINVALID, "%s: expected %s", setting->name, row_of(setting)->argument);
    snprintf(text, sizeof text, "%.*s", (int)given.len, given.data);
    rc = pl_setting_read(row_of(setting), text, &value, why);
    if (rc != 0)
        return rc;
    setting->set(log, value);
    log_change(request, setting->name, text);
    return 0;
}

static void show(const struct pl_request_log *log, struct pl_buf *out)
{
    struct pl_json_writer w = { .out = out };

    pl_json_begin_object(&w, NULL);
    pl_json_put_uint(&w, "slow-ms", log->slow_ms);
    pl_json_put_text(&w, "log-level", pl_log_level_name(*log->logger->live_least));
    pl_json_put_text(&w, "log-rejected", log->logs_rejected ? "on" : "off");
    pl_json_end_object(&w);
}

bool pl_live_settings_run(struct pl_request *request)
{
    struct pl_request_metrics *metrics = request->loop->options.requests;
    struct pl_reason why = { .text = "" };
    int rc = metrics == NULL ? pl_reason_set(&why, PL_EINVALID, "CONFIG needs a running server") : 0;

    if (rc == 0 && request->line.word.len > 0)
        rc = change(request, pl_request_metrics_log(metrics), &why);
    if (rc != 0)
        return pl_request_end(request, pl_operation_fail(&request->op, rc, &why));
    show(pl_request_metrics_log(metrics), &request->answer);
    return true;
}

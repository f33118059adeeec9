/* SPDX-License-Identifier: MIT */
#include "engine/script/diagnostics/log.h"

#include "engine/script/diagnostics/log_recent.h"
#include "model/table.h"

#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>

#define SECOND_NS UINT64_C(1000000000)

enum form { FAILURE, SINGLE_WARNING, TRACEBACK };

/* Failures of one kind. */
struct kind {
    enum form form;
    enum pl_log_level level;
    const char *event; /* a literal */
    char table[PL_TABLE_NAME_MAX + 1], function[PL_TABLE_NAME_MAX + 32];
    char place[128]; /* "orders.lua:12:"; empty: the sentence names no place */
    uint64_t count, held_back;
    uint64_t written_ns, last_ns;
    int64_t last_ms;
    struct pl_reason last;
};

/* A module that logs. */
struct voice {
    struct voice *next;
    uint64_t allowed; /* messages, as of `asked_ns` */
    uint64_t asked_ns;
    uint64_t left_out, told_ns; /* when that was last written */
    char module[];
};

struct pl_script_log {
    struct pl_logger logger;
    struct pl_clock clock;
    struct pl_script_settings *hidden; /* may be NULL */
    pthread_mutex_t lock;              /* of everything below */
    struct kind *kinds[PL_SCRIPT_LOG_KINDS_MAX];
    uint32_t kind_count;
    struct voice *voices;
    struct pl_script_message *messages[PL_SCRIPT_LOG_RECENT_MESSAGES]; /* a circular buffer; NULL: unused */
    uint32_t oldest_message;
};

int pl_script_log_new(const struct pl_logger *logger, struct pl_clock clock, struct pl_script_log **out)
{
    struct pl_script_log *log = calloc(1, sizeof *log);

    if (log == NULL)
        return PL_ENOMEM;
    /* What scripts say is bounded here, by its kind and module: the logger's own bound would drop what was let pass. */
    log->logger = pl_logger_without_quota(logger);
    log->clock = clock;
    pthread_mutex_init(&log->lock, NULL);
    *out = log;
    return 0;
}

const struct pl_logger *pl_script_log_logger(const struct pl_script_log *log)
{
    return &log->logger;
}

/* ---- failures --------------------------------------------------------------------------------------- */

static void write_kind(struct pl_script_log *log, struct kind *kind, uint64_t now_ns)
{
    pl_log(&log->logger, kind->level, kind->event, "%s%s%s%s, times=%llu: %s",
           kind->table[0] != '\0' ? "table " : "", kind->table, kind->table[0] != '\0' ? ", " : "",
           kind->function, (unsigned long long)kind->held_back, kind->last.text);
    kind->held_back = 0;
    kind->written_ns = now_ns;
}

/* The "file:line:" at the front of the sentence. The text after it may differ each time. */
static void find_place(const char *sentence, char *place, size_t size)
{
    const char *colon = strchr(sentence, ':'), *end = colon == NULL ? NULL : colon + 1;

    while (end != NULL && *end >= '0' && *end <= '9')
        end++;
    place[0] = '\0';
    if (end != NULL && end > colon + 1 && *end == ':' && (size_t)(end - sentence) < size)
        snprintf(place, size, "%.*s", (int)(end - sentence), sentence);
}

static bool is_text(const char *text, struct pl_bytes bytes)
{
    return pl_bytes_equal(pl_str(text), bytes);
}

static struct kind *new_kind(const char *event, struct pl_bytes table, struct pl_bytes function,
                             const char *place)
{
    struct kind *kind = calloc(1, sizeof *kind);

    if (kind == NULL)
        return NULL;
    kind->event = event;
    snprintf(kind->table, sizeof kind->table, "%.*s", (int)table.len, table.data);
    snprintf(kind->function, sizeof kind->function, "%.*s", (int)function.len, function.data);
    snprintf(kind->place, sizeof kind->place, "%s", place);
    return kind;
}

/* Make room for one more: the one without failures for the longest time is removed. */
static struct kind **make_room(struct pl_script_log *log)
{
    struct kind **oldest = &log->kinds[0];

    if (log->kind_count < PL_SCRIPT_LOG_KINDS_MAX)
        return &log->kinds[log->kind_count++];
    for (uint32_t i = 1; i < log->kind_count; i++)
        if (log->kinds[i]->last_ms < (*oldest)->last_ms)
            oldest = &log->kinds[i];
    if ((*oldest)->held_back > 0)
        write_kind(log, *oldest, 0);
    free(*oldest);
    return oldest;
}

/* NULL: there is no memory to remember it. */
static struct kind *find_kind(struct pl_script_log *log, const char *event, struct pl_bytes table,
                              struct pl_bytes function, const char *sentence)
{
    char place[sizeof log->kinds[0]->place];
    struct kind *kind;

    find_place(sentence, place, sizeof place);
    for (uint32_t i = 0; i < log->kind_count; i++) {
        kind = log->kinds[i];
        if (kind->event == event && strcmp(kind->place, place) == 0 && is_text(kind->table, table) &&
            is_text(kind->function, function))
            return kind;
    }
    kind = new_kind(event, table, function, place);
    if (kind != NULL)
        *make_room(log) = kind;
    return kind;
}

static bool is_due(const struct kind *kind, uint64_t now_ns)
{
    return kind->written_ns == 0 || now_ns - kind->written_ns >= PL_SCRIPT_LOG_PAUSE_S * SECOND_NS;
}

void pl_script_log_hide(struct pl_script_log *log, struct pl_script_settings *settings)
{
    log->hidden = settings;
}

const char *pl_script_log_redact(const struct pl_script_log *log, const char *text, struct pl_reason *copy)
{
    copy->text[pl_script_settings_redact(log->hidden, pl_str(text), copy->text, sizeof copy->text - 1).len] =
        '\0';
    return copy->text;
}

static void note(struct pl_script_log *log, enum form form, enum pl_log_level level, const char *event,
                 struct pl_bytes table, struct pl_bytes function, const char *sentence)
{
    struct pl_reason redacted;
    struct kind *kind;
    uint64_t now_ns;

    if (log == NULL)
        return;
    sentence = pl_script_log_redact(log, sentence, &redacted);
    now_ns = pl_clock_monotonic_ns(&log->clock);
    pthread_mutex_lock(&log->lock);
    kind = find_kind(log, event, table, function, sentence);
    if (kind != NULL) {
        kind->last_ns = now_ns;
        kind->last_ms = pl_clock_wall_ms(&log->clock);
    }
    if (kind != NULL && (form != SINGLE_WARNING || kind->count == 0)) {
        kind->form = form;
        kind->level = level;
        kind->count++;
        kind->held_back++;
        pl_reason_set(&kind->last, 0, "%s", sentence);
        if (is_due(kind, now_ns))
            write_kind(log, kind, now_ns);
    }
    pthread_mutex_unlock(&log->lock);
}

void pl_script_log_failure(struct pl_script_log *log, enum pl_log_level level, const char *event,
                           struct pl_bytes table, struct pl_bytes function, const char *sentence)
{
    note(log, FAILURE, level, event, table, function, sentence);
}

void pl_script_log_once(struct pl_script_log *log, const char *event, struct pl_bytes function,
                        const char *sentence)
{
    note(log, SINGLE_WARNING, PL_LOG_WARN, event, pl_str(""), function, sentence);
}

void pl_script_log_traceback(struct pl_script_log *log, const char *function, const char *calls)
{
    note(log, TRACEBACK, PL_LOG_ERROR, "traceback of an error", pl_str(""), pl_str(function), calls);
}

static struct pl_script_failure failure_of(const struct kind *kind)
{
    return (struct pl_script_failure){ .function = kind->function,
                                       .event = kind->event,
                                       .level = kind->level,
                                       .count = kind->count,
                                       .last_ms = kind->last_ms,
                                       .sentence = kind->last.text };
}

void pl_script_log_failures(struct pl_script_log *log, struct pl_bytes table,
                            void (*show)(void *state, const struct pl_script_failure *failure), void *state)
{
    if (log == NULL)
        return;
    pthread_mutex_lock(&log->lock);
    for (uint32_t i = 0; i < log->kind_count; i++) {
        const struct kind *kind = log->kinds[i];
        struct pl_script_failure failure = failure_of(kind);

        if (is_text(kind->table, table))
            show(state, &failure);
    }
    pthread_mutex_unlock(&log->lock);
}

void pl_script_log_recent_failures(struct pl_script_log *log,
                                   void (*show)(void *state, const char *table, const char *place,
                                                const struct pl_script_failure *failure),
                                   void *state)
{
    uint64_t now_ns = pl_clock_monotonic_ns(&log->clock);

    pthread_mutex_lock(&log->lock);
    for (uint32_t i = 0; i < log->kind_count; i++) {
        const struct kind *kind = log->kinds[i];
        struct pl_script_failure failure = failure_of(kind);

        if (kind->last_ns + PL_SCRIPT_LOG_RECENT_S * SECOND_NS > now_ns && kind->form != TRACEBACK)
            show(state, kind->table, kind->place, &failure);
    }
    pthread_mutex_unlock(&log->lock);
}

/* ---- messages --------------------------------------------------------------------------------------- */

static struct voice *find_voice(struct pl_script_log *log, const char *text)
{
    size_t len = strcspn(text, ":");
    struct voice *voice = log->voices;

    while (voice != NULL && (strlen(voice->module) != len || memcmp(voice->module, text, len) != 0))
        voice = voice->next;
    if (voice != NULL)
        return voice;
    voice = calloc(1, sizeof *voice + len + 1);
    if (voice == NULL)
        return NULL;
    memcpy(voice->module, text, len);
    voice->allowed = PL_SCRIPT_LOG_MESSAGES_MAX;
    voice->next = log->voices;
    log->voices = voice;
    return voice;
}

static bool may_speak(struct voice *voice, uint64_t now_ns)
{
    const uint64_t each_ns = SECOND_NS / PL_SCRIPT_LOG_MESSAGES_PER_S;
    uint64_t more = voice->asked_ns == 0 ? 0 : (now_ns - voice->asked_ns) / each_ns;

    voice->asked_ns = voice->asked_ns == 0 ? now_ns : voice->asked_ns + more * each_ns;
    voice->allowed += more;
    if (voice->allowed > PL_SCRIPT_LOG_MESSAGES_MAX)
        voice->allowed = PL_SCRIPT_LOG_MESSAGES_MAX;
    return voice->allowed > 0;
}

static void tell_left_out(struct pl_script_log *log, struct voice *voice, uint64_t now_ns)
{
    if (voice->left_out == 0 || now_ns - voice->told_ns < PL_SCRIPT_LOG_LEFT_OUT_S * SECOND_NS)
        return;
    pl_log(&log->logger, PL_LOG_WARN, "a table's module logs too much", "%s: %llu messages were left out",
           voice->module, (unsigned long long)voice->left_out);
    voice->left_out = 0;
    voice->told_ns = now_ns;
}

/* Without memory, the message is only written. */
static void keep_message(struct pl_script_log *log, enum pl_log_level level, const char *text)
{
    size_t size = strlen(text) + 1;
    struct pl_script_message *message = malloc(sizeof *message + size);

    if (message == NULL)
        return;
    message->at_ms = pl_clock_wall_ms(&log->clock);
    message->level = level;
    memcpy(message->text, text, size);
    free(log->messages[log->oldest_message]);
    log->messages[log->oldest_message] = message;
    log->oldest_message = (log->oldest_message + 1) % PL_SCRIPT_LOG_RECENT_MESSAGES;
}

void pl_script_log_message(struct pl_script_log *log, enum pl_log_level level, const char *text)
{
    struct voice *voice;
    uint64_t now_ns;

    if (log == NULL || !pl_log_is_on(&log->logger, level))
        return;
    now_ns = pl_clock_monotonic_ns(&log->clock);
    pthread_mutex_lock(&log->lock);
    voice = find_voice(log, text);
    if (voice != NULL && may_speak(voice, now_ns)) {
        voice->allowed--;
        pl_log(&log->logger, level, "script", "%s", text);
        keep_message(log, level, text);
    } else if (voice != NULL) {
        voice->left_out++;
    }
    if (voice != NULL)
        tell_left_out(log, voice, now_ns);
    pthread_mutex_unlock(&log->lock);
}

void pl_script_log_recent_messages(struct pl_script_log *log,
                                   void (*show)(void *state, const struct pl_script_message *message),
                                   void *state)
{
    pthread_mutex_lock(&log->lock);
    for (uint32_t i = 0; i < PL_SCRIPT_LOG_RECENT_MESSAGES; i++) {
        const struct pl_script_message *message =
            log->messages[(log->oldest_message + i) % PL_SCRIPT_LOG_RECENT_MESSAGES];

        if (message != NULL)
            show(state, message);
    }
    pthread_mutex_unlock(&log->lock);
}

/* ---- the tick --------------------------------------------------------------------------------------- */

/* When `now_ns` is UINT64_MAX, write everything. */
static void write_held_back(struct pl_script_log *log, uint64_t now_ns)
{
    for (uint32_t i = 0; i < log->kind_count; i++)
        if (log->kinds[i]->held_back > 0 && is_due(log->kinds[i], now_ns))
            write_kind(log, log->kinds[i], now_ns);
    for (struct voice *voice = log->voices; voice != NULL; voice = voice->next)
        tell_left_out(log, voice, now_ns);
}

void pl_script_log_tick(struct pl_script_log *log)
{
    if (log == NULL)
        return;
    pthread_mutex_lock(&log->lock);
    write_held_back(log, pl_clock_monotonic_ns(&log->clock));
    pthread_mutex_unlock(&log->lock);
}

void pl_script_log_forget_failures(struct pl_script_log *log)
{
    if (log == NULL)
        return;
    pthread_mutex_lock(&log->lock);
    for (uint32_t i = 0; i < log->kind_count; i++)
        free(log->kinds[i]);
    log->kind_count = 0;
    for (struct voice *voice = log->voices; voice != NULL; voice = voice->next) {
        voice->allowed = PL_SCRIPT_LOG_MESSAGES_MAX;
        voice->left_out = voice->told_ns = 0;
    }
    pthread_mutex_unlock(&log->lock);
}

void pl_script_log_free(struct pl_script_log *log)
{
    if (log == NULL)
        return;
    write_held_back(log, UINT64_MAX);
    for (uint32_t i = 0; i < log->kind_count; i++)
        free(log->kinds[i]);
    for (uint32_t i = 0; i < PL_SCRIPT_LOG_RECENT_MESSAGES; i++)
        free(log->messages[i]);
    while (log->voices != NULL) {
        struct voice *voice = log->voices;

        log->voices = voice->next;
        free(voice);
    }
    pthread_mutex_destroy(&log->lock);
    free(log);
}

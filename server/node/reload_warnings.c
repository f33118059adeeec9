/* SPDX-License-Identifier: MIT */
#include "node/reload_warnings.h"

#include "model/json/tree.h"

#include <stdlib.h>

int pl_reload_warnings_open(struct pl_reload_warnings *warnings, struct pl_clock clock,
                            struct pl_script_settings *hidden)
{
    warnings->logger = (struct pl_logger){ .out = open_memstream(&warnings->lines, &warnings->lines_len),
                                           .least = PL_LOG_WARN,
                                           .format = PL_LOG_JSON };
    if (warnings->logger.out == NULL ||
        pl_script_log_new(&warnings->logger, clock, &warnings->script_log) != 0)
        return PL_ENOMEM;
    pl_script_log_hide(warnings->script_log, hidden);
    return 0;
}

void pl_reload_warnings_close(struct pl_reload_warnings *warnings)
{
    pl_script_log_free(warnings->script_log);
    if (warnings->logger.out != NULL)
        fclose(warnings->logger.out);
    free(warnings->lines);
}

int pl_reload_warnings_write(struct pl_reload_warnings *warnings, struct pl_buf *out)
{
    cJSON *list;

    if (fflush(warnings->logger.out) != 0)
        return PL_ENOMEM;
    if (warnings->lines_len == 0)
        return 0;
    list = cJSON_CreateArray();
    for (const char *line = warnings->lines, *end; (end = strchr(line, '\n')) != NULL; line = end + 1) {
        cJSON *warning = pl_json_add(list, NULL, cJSON_ParseWithLength(line, (size_t)(end - line)));

        cJSON_DeleteItemFromObject(warning, "time");
        cJSON_DeleteItemFromObject(warning, "level");
    }
    pl_buf_append_bytes(out, pl_str(",\"warnings\":"));
    return pl_json_print_and_delete(list, out);
}

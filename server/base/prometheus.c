/* SPDX-License-Identifier: MIT */
#include "base/prometheus.h"

#include <math.h>

void pl_prometheus_write_head(struct pl_buf *out, const char *name, const char *type, const char *help)
{
    pl_buf_append_format(out, "# HELP %s %s\n# TYPE %s %s\n", name, help, name, type);
}

void pl_prometheus_add_label(struct pl_buf *labels, const char *name, struct pl_bytes value)
{
    pl_buf_append_format(labels, "%s%s=\"", labels->len > 0 ? "," : "", name);
    for (size_t i = 0; i < value.len; i++) {
        char c = value.data[i];

        if (c == '\\' || c == '"' || c == '\n')
            pl_buf_append_byte(labels, '\\');
        pl_buf_append_byte(labels, (uint8_t)(c == '\n' ? 'n' : c));
    }
    pl_buf_append_byte(labels, '"');
}

void pl_prometheus_write_sample(struct pl_buf *out, const char *name, const struct pl_buf *labels,
                                double value)
{
    pl_buf_append_bytes(out, pl_str(name));
    if (labels != NULL && labels->failed)
        out->failed = true;
    else if (labels != NULL && labels->len > 0)
        pl_buf_append_format(out, "{%.*s}", (int)labels->len, labels->data);
    if (isinf(value))
        pl_buf_append_bytes(out, pl_str(" +Inf\n"));
    else
        pl_buf_append_format(out, " %.15g\n", value);
}

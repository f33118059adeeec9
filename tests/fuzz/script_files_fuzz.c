/* SPDX-License-Identifier: MIT */
#include "engine/script/modules/files.h"
#include "engine/script/settings.h"

#include <stdlib.h>

/* The input as a Lua file whose imports are followed, and as a settings file whose values are hidden. */
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void scan(struct pl_bytes text)
{
    struct pl_script_file from[] = { { pl_str("a.lua"), text }, { pl_str("lib/b.lua"), text } };
    struct pl_imports imports = pl_imports_scan(text, NULL, NULL);
    struct pl_lua_files files = { 0 };

    PL_ASSERT(imports.requires_files || !imports.computes_names);
    PL_ASSERT(pl_lua_files_init(&files, from, 2) == 0);
    PL_ASSERT(files.all[1].is_required == (files.all[0].code_hash != files.all[0].text_hash));
    pl_lua_files_deinit(&files);
}

static void hide(struct pl_bytes text)
{
    struct pl_script_settings *settings = NULL;
    struct pl_bytes value, shown;
    char redacted[100];

    PL_ASSERT(pl_script_settings_new(&settings) == 0);
    if (pl_script_settings_parse(settings, "file", text, NULL) != 0) {
        PL_ASSERT(!pl_script_settings_get(settings, pl_str("key"), &value));
    } else if (pl_script_settings_get(settings, pl_str("key"), &value) && value.len > 0 &&
               memmem(value.data, value.len, ".lua:", 5) == NULL) {
        PL_ASSERT(pl_bytes_equal(pl_script_settings_redact(settings, value, redacted, sizeof redacted),
                                 pl_str("***")));
    }
    shown = pl_script_settings_redact(settings, text, redacted, sizeof redacted);
    PL_ASSERT(pl_bytes_is_utf8(shown) || !pl_bytes_is_utf8(text));
    pl_script_settings_free(settings);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    scan(pl_bytes(data, size));
    hide(pl_bytes(data, size));
    return 0;
}

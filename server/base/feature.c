/* SPDX-License-Identifier: MIT */
#include "base/feature.h"

#define WORD(name, bit, word) [bit] = (word),
static const char *const words[] = { PL_FEATURE_MAP(WORD) };
#undef WORD

enum { FEATURE_COUNT = sizeof words / sizeof words[0] };

#define BIT(name, bit, word) | PL_FEATURE_##name
#define SUPPORTED            (0 PL_FEATURE_MAP(BIT))
_Static_assert((SUPPORTED & PL_FEATURES_HAS_UPPER_HALF) == 0, "bit 31 is reserved");

pl_feature_set pl_features_supported(void)
{
    return SUPPORTED;
}

const char *pl_feature_word(pl_feature_set features)
{
    for (int bit = 0; bit < FEATURE_COUNT; bit++)
        if ((features >> bit & 1) != 0 && words[bit] != NULL)
            return words[bit];
    return NULL;
}

pl_feature_set pl_feature_find(struct pl_bytes word)
{
    for (int bit = 0; bit < FEATURE_COUNT; bit++)
        if (words[bit] != NULL && pl_bytes_equal(word, pl_str(words[bit])))
            return UINT64_C(1) << bit;
    return 0;
}

void pl_features_write_json(pl_feature_set features, struct pl_buf *out)
{
    const char *separator = "";

    pl_buf_append_byte(out, '[');
    for (int bit = 0; bit < FEATURE_COUNT; bit++) {
        if ((features >> bit & 1) == 0 || words[bit] == NULL)
            continue;
        pl_buf_append_format(out, "%s\"%s\"", separator, words[bit]);
        separator = ",";
    }
    pl_buf_append_byte(out, ']');
}

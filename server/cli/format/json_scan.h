/* SPDX-License-Identifier: MIT */
#ifndef PL_CLI_FORMAT_JSON_SCAN_H
#define PL_CLI_FORMAT_JSON_SCAN_H

#include "base/bytes.h"

/**
 * Finds where JSON values end, by their quotes and brackets alone. Unlike the parser in model/json, it works on text
 * that is cut short or arrives in pieces. It validates nothing: each row is parsed after it has been found.
 */
struct pl_json_scan {
    uint64_t depth;
    bool in_string, after_backslash;
    bool is_complete;
    bool is_broken; /* a line ended inside a string, so the end of the value cannot be found */
};

/** Start with a zeroed `scan` at the first byte of a value. Returns how many bytes of `piece` belong to the value. */
size_t pl_json_scan(struct pl_json_scan *scan, struct pl_bytes piece);

struct pl_bytes pl_json_skip_space(struct pl_bytes text);

static inline bool pl_json_begins_with(struct pl_bytes text, char first)
{
    return text.len > 0 && text.data[0] == first;
}

/*
 * Iterate over an array or an object, whose text `*rest` is at first. False at the end. The results are views into
 * that text; the last value may be cut short. A name has no quotes, and its escapes are not decoded.
 */
bool pl_json_scan_element(struct pl_bytes *rest, struct pl_bytes *value);
bool pl_json_scan_member(struct pl_bytes *rest, struct pl_bytes *name, struct pl_bytes *value);

/** The value of a member. Empty if there is none, or if `object` is not an object. */
struct pl_bytes pl_json_scan_find(struct pl_bytes object, struct pl_bytes name);

/** True if `object` has exactly one member. */
bool pl_json_scan_only_member(struct pl_bytes object, struct pl_bytes *name, struct pl_bytes *value);

/** A string without its quotes. Any other value is returned unchanged. */
struct pl_bytes pl_json_unquoted(struct pl_bytes value);

#endif

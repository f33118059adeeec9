/* SPDX-License-Identifier: MIT */
#include "storage/disk/datadir_format.h"

#include "base/feature.h"

#include <ctype.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <xxhash.h>

/*
 *     perilune data directory
 *     format 2
 *     shards 1
 *     partitions 64
 *     id 00112233445566778899aabbccddeeff
 *     cluster ffeeddccbbaa99887766554433221100   these four for a cluster's member only (format 3 or 4)
 *     node 1                                 which of its nodes
 *     name n1
 *     joined                                 when it did not found the cluster
 *     feature procedures                     in format 4: a line for each enabled feature
 *     feature unfinished-flush:0:3           in format 4: see datadir_flush.h
 *     sum 0123456789abcdef                   XXH3-64 of all lines above
 *
 * A newer version may change everything below the second line, so that line is read and checked before the
 * rest.
 */
#define FORMAT_TITLE "perilune data directory\n"
#define FLUSHES_WORD "unfinished-flush"

const char *pl_datadir_id_print(const uint8_t *id, char text[PL_DATADIR_ID_TEXT_BYTES])
{
    for (int i = 0; i < PL_DATADIR_ID_BYTES; i++)
        snprintf(text + 2 * i, 3, "%02x", id[i]);
    return text;
}

uint32_t pl_datadir_format_of(const struct pl_datadir_facts *facts)
{
    if (facts->features != 0)
        return PL_DATADIR_FORMAT_FEATURES;
    return facts->node != 0 ? PL_DATADIR_FORMAT_MEMBER : PL_DATADIR_FORMAT;
}

size_t pl_datadir_format_print(const struct pl_datadir_facts *facts, const struct pl_datadir_flushes *flushes,
                               char *text, size_t size)
{
    char id[PL_DATADIR_ID_TEXT_BYTES];
    int len;

    len = snprintf(text, size,
                   FORMAT_TITLE "format %" PRIu32 "\nshards %" PRIu32 "\npartitions %" PRIu32 "\nid %s\n",
                   flushes->count > 0 ? PL_DATADIR_FORMAT_FEATURES : pl_datadir_format_of(facts),
                   facts->shard_count, facts->partition_count, pl_datadir_id_print(facts->id, id));
    if (facts->node != 0)
        len += snprintf(text + len, size - (size_t)len, "cluster %s\nnode %" PRIu16 "\nname %s\n%s",
                        pl_datadir_id_print(facts->cluster, id), facts->node, facts->name,
                        facts->joined ? "joined\n" : "");
    for (pl_feature_set rest = facts->features; rest != 0; rest &= rest - 1)
        len += snprintf(text + len, size - (size_t)len, "feature %s\n", pl_feature_word(rest));
    for (uint32_t i = 0; i < flushes->count; i++)
        len += snprintf(text + len, size - (size_t)len, "%s:%" PRIu16 "%s",
                        i == 0 ? "feature " FLUSHES_WORD : "", flushes->shards[i],
                        i + 1 == flushes->count ? "\n" : "");
    len += snprintf(text + len, size - (size_t)len, "sum %016" PRIx64 "\n",
                    (uint64_t)XXH3_64bits(text, (size_t)len));
    return (size_t)len;
}

static bool id_parse(const char *hex, uint8_t *id)
{
    for (int i = 0; i < PL_DATADIR_ID_BYTES; i++) {
        unsigned byte;

        if (sscanf(hex + 2 * i, "%2x", &byte) != 1)
            return false;
        id[i] = (uint8_t)byte;
    }
    return true;
}

static bool is_power_of_two(uint32_t n)
{
    return n != 0 && (n & (n - 1)) == 0;
}

bool pl_datadir_counts_possible(uint32_t shards, uint32_t partitions)
{
    return shards >= 1 && shards <= PL_DATADIR_SHARDS_MAX && is_power_of_two(partitions) &&
           partitions <= PL_DATADIR_PARTITIONS_MAX && shards <= partitions;
}

/* Names are shown in lists, and written on command lines. */
bool pl_datadir_name_possible(struct pl_bytes name)
{
    for (size_t i = 0; i < name.len; i++)
        if (!isalnum((unsigned char)name.data[i]) && memchr("._-", name.data[i], 3) == NULL)
            return false;
    return name.len > 0 && name.len < PL_DATADIR_NAME_MAX;
}

/* The lines that only a cluster's member has. */
static int member_parse(const char *text, const char *path, struct pl_datadir_facts *facts,
                        struct pl_reason *why)
{
    char cluster[PL_DATADIR_ID_TEXT_BYTES] = "", next[8] = "";

    if (sscanf(text,
               "format %*u shards %*u partitions %*u id %*32[0-9a-f] cluster %32[0-9a-f] node %5" SCNu16
               " name %63s %7s",
               cluster, &facts->node, facts->name, next) < 3 ||
        strlen(cluster) != sizeof cluster - 1 || !id_parse(cluster, facts->cluster) || facts->node == 0 ||
        !pl_datadir_name_possible(pl_str(facts->name)))
        return pl_reason_set(why, PL_ECORRUPT,
                             "%s is damaged: it does not say which node of which cluster this is", path);
    facts->joined = strcmp(next, "joined") == 0;
    return 0;
}

/* A malformed list is noticed later, because it is printed differently. */
static void flushes_parse(const char *text, struct pl_datadir_flushes *flushes)
{
    for (char *end; *text == ':' && flushes->count < PL_DATADIR_FLUSHES_MAX; text = end)
        flushes->shards[flushes->count++] = (uint16_t)strtoul(text + 1, &end, 10);
}

/* An unknown feature may change the other lines too, so this is read before them. */
static int features_parse(const char *text, const char *path, pl_feature_set *features,
                          struct pl_datadir_flushes *flushes, struct pl_reason *why)
{
    static const char prefix[] = "\nfeature ";

    while ((text = strstr(text, prefix)) != NULL) {
        struct pl_bytes word;

        text += sizeof prefix - 1;
        word = pl_bytes(text, strcspn(text, "\n"));
        if (pl_bytes_has_prefix(word, pl_str(FLUSHES_WORD ":")))
            flushes_parse(text + strlen(FLUSHES_WORD), flushes);
        else if (pl_feature_find(word) == 0)
            return pl_reason_set(why, PL_EFORMAT,
                                 "%s lists the feature %.*s, which this version of Perilune does not have. "
                                 "Start the newer version, or restore a backup",
                                 path, (int)word.len, word.data);
        *features |= pl_feature_find(word);
    }
    return 0;
}

int pl_datadir_format_parse(const char *text, const char *path, struct pl_datadir_facts *out,
                            struct pl_datadir_flushes *flushes, struct pl_reason *why)
{
    struct pl_datadir_facts facts = { 0 };
    char id[PL_DATADIR_ID_TEXT_BYTES] = "";
    char again[PL_DATADIR_FORMAT_BYTES_MAX];

    if (strncmp(text, FORMAT_TITLE, sizeof FORMAT_TITLE - 1) != 0)
        return pl_reason_set(why, PL_ECORRUPT, "%s is damaged: it does not begin as it should", path);
    text += sizeof FORMAT_TITLE - 1;
    if (sscanf(text, "format %9" SCNu32, &facts.format) != 1 || facts.format == 0)
        return pl_reason_set(why, PL_ECORRUPT, "%s is damaged: it holds no format number", path);
    if (facts.format > PL_DATADIR_FORMAT_FEATURES)
        return pl_reason_set(why, PL_EFORMAT,
                             "%s says format %" PRIu32
                             ", written by a newer version of Perilune; this one reads "
                             "up to format %d. Start the newer version, or restore a backup",
                             path, facts.format, PL_DATADIR_FORMAT_FEATURES);
    if (facts.format < PL_DATADIR_FORMAT)
        return pl_reason_set(why, PL_EFORMAT,
                             "%s says format %" PRIu32
                             ", which only versions before the first release wrote: this one reads format %d",
                             path, facts.format, PL_DATADIR_FORMAT);
    if (facts.format == PL_DATADIR_FORMAT_FEATURES &&
        features_parse(text, path, &facts.features, flushes, why) != 0)
        return PL_EFORMAT;
    if (sscanf(text, "format %*u shards %9" SCNu32 " partitions %9" SCNu32 " id %32[0-9a-f]",
               &facts.shard_count, &facts.partition_count, id) != 3 ||
        strlen(id) != sizeof id - 1 || !id_parse(id, facts.id))
        return pl_reason_set(why, PL_ECORRUPT, "%s is damaged: a line is missing or unreadable", path);
    if ((facts.format == PL_DATADIR_FORMAT_MEMBER || strstr(text, "\ncluster ") != NULL) &&
        member_parse(text, path, &facts, why) != 0)
        return PL_ECORRUPT;
    pl_datadir_format_print(&facts, flushes, again, sizeof again);
    if (strcmp(again + sizeof FORMAT_TITLE - 1, text) != 0)
        return pl_reason_set(why, PL_ECORRUPT, "%s is damaged: its checksum does not match", path);
    if (!pl_datadir_counts_possible(facts.shard_count, facts.partition_count))
        return pl_reason_set(why, PL_ECORRUPT, "%s names impossible numbers of shards and partitions", path);
    *out = facts;
    return 0;
}

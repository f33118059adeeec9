/* SPDX-License-Identifier: MIT */
#include "storage/disk/xxh3.h"

#include "test.h"

/*
 * Stored checksums are libxxhash's hashes, whichever code this processor chooses. The library itself is the other
 * variant.
 */

enum {
    ALIGNMENTS = 64,
    SHORT_MAX =
        2200, /* XXH3 has a case for each range of lengths up to 240, and then works in blocks of 1,024 bytes */
    LONG_MAX_BYTES = 1 << 20,
};

/* The input ends with its allocation, so the sanitizer sees a read beyond it. */
static void check_hashes(const char *source, size_t len, size_t offset, uint64_t seed)
{
    void *memory;
    struct pl_bytes bytes;
    bool agree;

    CHECK(posix_memalign(&memory, ALIGNMENTS, offset + len + (len == 0)) == 0);
    bytes = pl_bytes(memcpy((char *)memory + offset, source, len), len);
    agree = pl_xxh3(bytes) == XXH3_64bits(source, len) && pl_xxh3_seeded(bytes, 0) == pl_xxh3(bytes) &&
            pl_xxh3_seeded(bytes, seed) == XXH3_64bits_withSeed(source, len, seed);
    free(memory);
    CHECK_MSG(agree, "%zu bytes at offset %zu", len, offset);
}

static const char *random_bytes(uint64_t *random)
{
    static char bytes[LONG_MAX_BYTES];

    for (size_t at = 0; at < sizeof bytes; at += 8)
        pl_put_le64(bytes + at, test_random(random));
    return bytes;
}

static void every_length_and_alignment_has_the_hash_of_the_library(void)
{
    uint64_t random = test_seed();
    const char *source = random_bytes(&random);

    for (size_t len = 0; len <= SHORT_MAX; len++)
        for (size_t offset = 0; offset < ALIGNMENTS; offset++)
            check_hashes(source + len * offset, len, offset, test_random(&random));
}

static void long_inputs_have_the_hash_of_the_library(void)
{
    uint64_t random = test_seed();
    const char *source = random_bytes(&random);

    for (size_t offset = 0; offset < ALIGNMENTS; offset++)
        check_hashes(source, test_random(&random) % LONG_MAX_BYTES, offset, test_random(&random));
}

int main(void)
{
    RUN(every_length_and_alignment_has_the_hash_of_the_library);
    RUN(long_inputs_have_the_hash_of_the_library);
    return test_summary();
}

/* SPDX-License-Identifier: MIT */
#include "model/text/stem.h"

#include "base/error.h"

#include <errno.h>
#include <libstemmer.h>
#include <pthread.h>

/* Those of libstemmer 2.2, so that a definition is valid on every node. */
static const char *const LANGUAGES[PL_LANGUAGE_COUNT + 1] = {
    NULL,      "arabic",     "armenian", "basque",    "catalan",    "danish",    "dutch",      "english",
    "finnish", "french",     "german",   "greek",     "hindi",      "hungarian", "indonesian", "irish",
    "italian", "lithuanian", "nepali",   "norwegian", "portuguese", "romanian",  "russian",    "serbian",
    "spanish", "swedish",    "tamil",    "turkish",   "yiddish",
};

const char *pl_language_name(uint8_t language)
{
    return LANGUAGES[language];
}

uint8_t pl_language_find(struct pl_bytes name)
{
    for (int language = 1; language <= PL_LANGUAGE_COUNT; language++)
        if (pl_bytes_equal(name, pl_str(LANGUAGES[language])))
            return (uint8_t)language;
    return PL_LANGUAGE_NONE;
}

static bool is_language(uint8_t language, const char *name)
{
    return language != PL_LANGUAGE_NONE && strcmp(LANGUAGES[language], name) == 0;
}

int32_t pl_language_small_i(uint8_t language)
{
    return is_language(language, "turkish") ? U'ı' : 'i';
}

/* A stemmer holds the word that it works on, so each thread has its own. They are freed when it ends. */
static _Thread_local struct sb_stemmer *stemmers[PL_LANGUAGE_COUNT + 1];
static pthread_key_t stemmers_key;

static void free_stemmers(void *unused)
{
    (void)unused;
    for (int language = 1; language <= PL_LANGUAGE_COUNT; language++) {
        sb_stemmer_delete(stemmers[language]);
        stemmers[language] = NULL;
    }
}

__attribute__((constructor)) static void create_key(void)
{
    PL_ASSERT(pthread_key_create(&stemmers_key, free_stemmers) == 0);
}

/* A program may unload the embedded engine before its threads end. */
__attribute__((destructor)) static void delete_key(void)
{
    pthread_key_delete(stemmers_key);
    free_stemmers(NULL);
}

static struct sb_stemmer *stemmer_of(uint8_t language)
{
    if (stemmers[language] == NULL && pthread_setspecific(stemmers_key, stemmers) == 0)
        stemmers[language] = sb_stemmer_new(LANGUAGES[language], "UTF_8");
    return stemmers[language];
}

/* The letter that a stemmer expects in place of the two bytes at `at`, also in two bytes. NULL: they stay. */
static const char *replacement_at(const char *at, uint8_t language)
{
    if (memcmp(at, "æ", 2) == 0)
        return is_language(language, "danish") || is_language(language, "norwegian") ? NULL : "ae";
    if (memcmp(at, "ș", 2) == 0 || memcmp(at, "ț", 2) == 0) /* libstemmer 2.2 knows only the cedilla */
        return memcmp(at, "ș", 2) == 0 ? "ş" : "ţ";
    if (memcmp(at, "\u06A9", 2) == 0 || memcmp(at, "\u06CC", 2) == 0) /* the Persian kaf and yeh */
        return memcmp(at, "\u06A9", 2) == 0 ? "\u0643" : "\u064A";
    return NULL;
}

/* The result is a view of `out`. No stemmer knows the stress marks of Cyrillic. */
static struct pl_bytes respell(struct pl_bytes spelling, uint8_t language, char out[PL_SPELLING_BYTES_MAX])
{
    struct pl_word_form plain;
    int32_t first;

    pl_word_cut_suffix(&spelling);
    pl_unicode_decode(spelling, 0, &first);
    if (pl_unicode_is_cyrillic(first)) {
        pl_word_plain(spelling, &plain);
        spelling = pl_word_form_view(&plain);
    }
    memcpy(out, spelling.data, spelling.len);
    for (char *at = out; at + 1 < out + spelling.len; at++) {
        const char *letter = (uint8_t)*at < 0xC0 ? NULL : replacement_at(at, language);

        if (letter != NULL)
            memcpy(at, letter, 2);
    }
    return pl_bytes(out, spelling.len);
}

int pl_word_stem(struct pl_bytes spelling, uint8_t language, struct pl_word_form *out)
{
    char letters[PL_SPELLING_BYTES_MAX];
    struct sb_stemmer *stemmer;
    struct pl_bytes word, stem;

    if (language == PL_LANGUAGE_NONE) {
        pl_word_plain(spelling, out);
        return 0;
    }
    stemmer = stemmer_of(language);
    if (stemmer == NULL)
        return PL_ENOMEM;
    word = respell(spelling, language, letters);
    errno = 0;
    stem.data = (const char *)sb_stemmer_stem(stemmer, (const sb_symbol *)word.data, (int)word.len);
    if (stem.data == NULL && errno == ENOMEM)
        return PL_ENOMEM;
    /*
     * The Greek stemmer of libstemmer 2.2 fails on words such as ίσαίσα. Others leave nothing of a word that looks like an ending,
     * and all such words would match each other.
     */
    stem.len = stem.data == NULL ? 0 : (size_t)sb_stemmer_length(stemmer);
    pl_word_plain(stem.len > 0 && pl_bytes_is_utf8(stem) ? pl_bytes_shortened(stem, PL_SPELLING_BYTES_MAX)
                                                         : spelling,
                  out);
    return 0;
}

/* SPDX-License-Identifier: MIT */
#include "model/text/stem.h"

#include "base/error.h"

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

int32_t pl_language_small_i(uint8_t language)
{
    return language != PL_LANGUAGE_NONE && strcmp(LANGUAGES[language], "turkish") == 0 ? U'ı' : 'i';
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

int pl_word_stem(struct pl_bytes spelling, uint8_t language, struct pl_word_form *out)
{
    struct sb_stemmer *stemmer;
    struct pl_bytes stem;

    if (language == PL_LANGUAGE_NONE) {
        pl_word_plain(spelling, out);
        return 0;
    }
    stemmer = stemmer_of(language);
    if (stemmer == NULL)
        return PL_ENOMEM;
    stem.data = (const char *)sb_stemmer_stem(stemmer, (const sb_symbol *)spelling.data, (int)spelling.len);
    if (stem.data == NULL)
        return PL_ENOMEM;
    stem.len = (size_t)sb_stemmer_length(stemmer);
    stem = pl_bytes_shortened(stem, PL_SPELLING_BYTES_MAX);
    /* Some stemmers leave nothing of a word that looks like an ending, and all such words would match each other. */
    pl_word_plain(stem.len > 0 && pl_bytes_is_utf8(stem) ? stem : spelling, out);
    return 0;
}

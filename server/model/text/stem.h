/* SPDX-License-Identifier: MIT */
#ifndef PL_MODEL_TEXT_STEM_H
#define PL_MODEL_TEXT_STEM_H

#include "model/text/words.h"

/** Languages are numbered from 1, in the order of their names. Store the name, because a new language changes the numbers. */
enum { PL_LANGUAGE_NONE = 0, PL_LANGUAGE_COUNT = 28 };

/** Such as "english". `language` is 1 to PL_LANGUAGE_COUNT. */
const char *pl_language_name(uint8_t language);
/** PL_LANGUAGE_NONE if there is no such language. */
uint8_t pl_language_find(struct pl_bytes name);

/** The small letter of I, for pl_words_init_with_i(). */
int32_t pl_language_small_i(uint8_t language);

/** The stem of a word's spelling, without accents. Without a language it is the plain form. Any thread may call this. PL_ENOMEM. */
int pl_word_stem(struct pl_bytes spelling, uint8_t language, struct pl_word_form *out);

#endif

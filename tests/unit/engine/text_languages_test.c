/* SPDX-License-Identifier: MIT */
#include "engine/text/ranking.h"
#include "model/text/snippet.h"
#include "model/text/stem.h"

#include "test.h"

/* Generated texts of all scripts go through an index in each language. */

enum { ITEM_COUNT = 6, WORDS_MAX = 60, SYLLABLES_MAX = 4 };

/*
 * The syllables of each script. Each is written as the stages that a keyboard shows, with bars between them. The last stage is one
 * or more whole grapheme clusters.
 */
static const char *const SCRIPTS[][12] = {
    { "a", "t|ti|tio|tion", "S", "i|in|ing", "é", "ß", "æ", "ș", "I", "İ", "œ", "7" },
    { "o|o'|o'n", "s|s’|s’t", "i|i-|i-F", "1|1.|1.5", "e|e@|e@x", "l|l·|l·l", "u|u.|u.s", "ö", "ł", "ﬁ", "ǆ",
      "m" },
    { "ί|ίσ|ίσα", "α", "ε|ει", "Ο", "υ", "μ|με", "ς", "ΐ", "τ|τε", "ι|ισ", "ω", "ν" },
    { "ё", "й", "а|а\u0301", "м|ми", "Ж", "п|пʼ|пʼя", "о|ов", "ї", "ђ", "с|ст|сть", "е", "ќ" },
    { "ա", "և", "ն|նե|ներ", "Ո", "ի", "ո|ու", "թ", "յ", "ը", "ց", "ք", "մ" },
    { "ش|شَ", "أ", "ا|ال", "ب|بـ", "ة", "ی", "ک", "٣", "و|ون", "ﻻ", "ئ", "ه" },
    { "ש|שָ|שָׁ", "ל", "ו|וֹ", "ם", "װ", "א|אַ", "ה|ה\"|ה\"ל", "ג|ג׳|ג׳ו", "ע|ענ", "י", "ט", "ר|ר־|ר־ב" },
    { "क|कि", "ज|ज़", "त|त्", "ह|हा|हाँ", "९", "न|ने", "र|रू", "ओ|ओं", "म", "ल|ला", "य|यो", "ए" },
    { "க|கொ", "ள|ள்", "ம|மி", "அ", "த|தை", "வ", "ன|ன்", "ப|பா", "ர|ரு", "இ", "க|க்", "ய" },
    { "ก|กิ", "น|น้|น้ำ", "ข|ข้", "า", "เ", "ท|ที|ที่", "ກ|ກິ", "က|ကိ|ကို", "ខ|ខ្", "ว", "ม", "ร|รุ|รุ่" },
    { "ㅈ|자|장", "ㅂ|바", "ㄱ|고|과", "ㄷ|다|달|닭", "ㅇ|으|의", "ㅇ|어|업|없", "ㄴ|니", "ㅎ|하|한",
      "ㄲ|꼬|꽃", "ㅇ|우|워|원", "ㅅ|서", "ㄹ|로" },
    { "東", "京", "の", "が", "カ", "ｶ|ｶﾞ", "ー", "々", "𠮷", "都", "す", "人" },
};

static const char *const SEPARATORS[] = { " ",    " ",   " ",     ", ", "\n", "。", " 👩\u200D🚀 ",
                                          "🇩🇪🇫🇷", " — ", "\u00A0" };

struct word {
    const char *syllables[SYLLABLES_MAX];
    uint32_t count;
};

static struct row {
    char key;
    struct word words[WORDS_MAX];
    uint32_t word_count;
    struct pl_buf text, bytes;
    struct pl_buf may_cut; /* for each byte of the text, and its end: no cluster goes across it for certain */
    struct pl_item item;
} rows[ITEM_COUNT];

static struct pl_text_fields fields = { .list = { { { "Text", 4 }, 1 } }, .count = 1 };
static struct pl_inverted *inverted;
static struct pl_arena arena;
static uint64_t seed;

static uint32_t below(size_t limit)
{
    return (uint32_t)((test_random(&seed) >> 16) % limit);
}

static struct pl_bytes last_stage(const char *syllable)
{
    return pl_str(strrchr(syllable, '|') == NULL ? syllable : strrchr(syllable, '|') + 1);
}

/* Marks, joiners, the letters after a joiner, and the second halves of flags continue a cluster. */
static void append_text(struct row *row, struct pl_bytes text)
{
    int32_t last = 0, c;

    for (size_t at = 0, len; (len = pl_unicode_decode(text, at, &c)) > 0; at += len, last = c) {
        pl_buf_append_byte(&row->may_cut, !pl_unicode_is_mark(c) && c != 0x200D && last != 0x200D &&
                                              c != 0xE33 && c != 0xFF9E && c != 0x1F1EA && c != 0x1F1F7);
        pl_buf_append(&row->may_cut, "\0\0\0", len - 1);
    }
    pl_buf_append_bytes(&row->text, text);
}

static void put_random_text(struct row *row)
{
    struct pl_builder b;

    pl_buf_clear(&row->text);
    pl_buf_clear(&row->may_cut);
    pl_buf_clear(&row->bytes);
    row->key = (char)(row - rows);
    row->word_count = 1 + below(WORDS_MAX);
    for (struct word *word = row->words; word < row->words + row->word_count; word++) {
        const char *const *script = SCRIPTS[below(sizeof SCRIPTS / sizeof *SCRIPTS)];

        word->count = 1 + below(SYLLABLES_MAX);
        for (uint32_t i = 0; i < word->count; i++)
            append_text(row, last_stage(word->syllables[i] = script[below(12)]));
        append_text(row, pl_str(SEPARATORS[below(sizeof SEPARATORS / sizeof *SEPARATORS)]));
    }
    pl_buf_append_byte(&row->may_cut, true);
    pl_builder_init(&b, &row->bytes, &arena);
    pl_builder_begin_item(&b);
    pl_builder_name(&b, fields.list[0].name);
    pl_builder_string(&b, pl_buf_view(&row->text));
    pl_builder_end(&b);
    CHECK(pl_builder_finish_item(&b, &row->item, NULL) == 0);
    CHECK(pl_inverted_put(inverted, &fields,
                          &(struct pl_inverted_item){ pl_bytes(&row->key, 1), row->item }) == 0);
}

static void check_snippet(const struct pl_text_query *query, const struct row *row)
{
    struct pl_buf shown = { 0 };
    struct pl_snippet snippet;
    bool has_match = false;
    const char *start;
    size_t skipped;

    CHECK(pl_text_snippet(query, row->item, fields.list[0].name, &arena, &snippet) == 0);
    for (uint32_t i = 0; i < snippet.count; i++) {
        has_match |= snippet.parts[i].is_match;
        pl_buf_append_bytes(&shown, snippet.parts[i].text);
    }
    CHECK(has_match && shown.data != NULL);
    skipped = pl_bytes_has_prefix(pl_buf_view(&shown), pl_str("…")) ? 3 : 0;
    if (shown.len >= 3 && memcmp(shown.data + shown.len - 3, "…", 3) == 0)
        shown.len -= 3;
    start = memmem(row->text.data, row->text.len, shown.data + skipped, shown.len - skipped);
    CHECK(start != NULL && row->may_cut.data[start - row->text.data]);
    for (size_t i = 0, end = 0; i < snippet.count; i++) {
        end = end + snippet.parts[i].text.len < shown.len ? end + snippet.parts[i].text.len : shown.len;
        CHECK(row->may_cut.data[(size_t)(start - row->text.data) + end - skipped]);
    }
    pl_buf_deinit(&shown);
}

/* The index must find the item, with the score of the item alone. */
static void search(struct pl_bytes typed, const struct row *row, bool is_whole)
{
    struct pl_text_query query;
    struct pl_ranking *ranking;
    struct pl_ranked ranked;
    struct pl_bytes divided;
    double score;
    int rc;

    CHECK(pl_text_query_divide(typed, &arena, &divided, NULL) == 0);
    CHECK(pl_text_query_open(divided, &fields, true, &arena, &query) == 0);
    CHECK(pl_ranking_new(inverted, &(struct pl_ranking_request){ &query }, &ranking) == 0);
    CHECK(pl_ranking_run(ranking, UINT64_MAX) == 0);
    while ((rc = pl_ranking_next(ranking, &ranked)) == 1 && ranked.key.data[0] != row->key)
        continue;
    CHECK_MSG(rc == 1 &&
                  pl_text_check_phrases(&query, pl_ranking_statistics(ranking), row->item, &ranked.units),
              "%.*s does not find %.*s", (int)typed.len, typed.data, (int)row->text.len, row->text.data);
    if (is_whole) {
        CHECK(pl_text_score_item(&query, pl_ranking_statistics(ranking), row->item, &score) == 1);
        CHECK(score == pl_score_of_units(ranked.units) && score <= ranked.score);
        check_snippet(&query, row);
    }
    pl_ranking_free(ranking);
    pl_arena_reset(&arena);
}

static void type_word(const struct word *word, const struct row *row)
{
    char typed[SYLLABLES_MAX * 16 + 3] = "\"", *end = typed + 1;

    for (uint32_t i = 0; i < word->count; i++) {
        char *start = end;

        for (const char *stage = word->syllables[i]; *stage != '\0'; stage += *stage == '|') {
            end = mempcpy(start, stage, strcspn(stage, "|"));
            stage += end - start;
            search(pl_bytes(typed + 1, (size_t)(end - typed - 1)), row,
                   i + 1 == word->count && *stage == '\0');
        }
    }
    *end++ = '"';
    search(pl_bytes(typed, (size_t)(end - typed)), row, false);
}

static void each_word_finds_its_item_while_it_is_typed(void)
{
    seed = test_seed();
    for (int round = 0; round < test_count(1, 20) * (PL_LANGUAGE_COUNT + 1); round++) {
        fields.language = (uint8_t)(round % (PL_LANGUAGE_COUNT + 1));
        CHECK(pl_inverted_new((struct pl_text_budget){ 0 }, &inverted) == 0);
        for (struct row *row = rows; row < rows + ITEM_COUNT; row++)
            put_random_text(row);
        for (const struct row *row = rows; row < rows + ITEM_COUNT; row++)
            for (uint32_t i = 0; i < row->word_count; i++)
                type_word(&row->words[i], row);
        pl_inverted_free(inverted);
    }
}

int main(void)
{
    RUN(each_word_finds_its_item_while_it_is_typed);
    for (struct row *row = rows; row < rows + ITEM_COUNT; row++) {
        pl_buf_deinit(&row->text);
        pl_buf_deinit(&row->bytes);
        pl_buf_deinit(&row->may_cut);
    }
    pl_arena_deinit(&arena);
    return test_summary();
}

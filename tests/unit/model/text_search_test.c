/* SPDX-License-Identifier: MIT */
#include "model/text/score.h"
#include "model/text/snippet.h"
#include "model/text/stem.h"

#include "test.h"

#include <math.h>

#define CHECK_TEXT(actual, expected)                                                                         \
    do {                                                                                                     \
        const char *text_ = (actual);                                                                        \
        CHECK_MSG(strcmp(text_, (expected)) == 0, "%s", text_);                                              \
    } while (0)

static struct pl_arena arena;
static struct pl_buf shown, item_bytes;
static struct pl_text_fields fields = { .list = { { { "Title", 5 }, 3 }, { { "Body", 4 }, 1 } }, .count = 2 };

static const char *kept(void)
{
    const char *text;

    pl_buf_append_byte(&shown, 0);
    text = pl_arena_copy(&arena, pl_buf_view(&shown)).data;
    pl_buf_clear(&shown);
    return text;
}

static void show(struct pl_bytes text)
{
    if (shown.len > 0)
        pl_buf_append_byte(&shown, ' ');
    pl_buf_append_bytes(&shown, text);
}

static const char *plain_words(const char *text)
{
    struct pl_word_form form;
    struct pl_words words;
    struct pl_word word;

    for (pl_words_init(&words, pl_str(text)); pl_words_take(&words, &word);)
        if (word.kind != PL_WORD_JOINED)
            show(pl_word_plain_view(&word, &form));
    return kept();
}

static const char *spellings(const char *text)
{
    struct pl_words words;
    struct pl_word word;

    for (pl_words_init(&words, pl_str(text)); pl_words_take(&words, &word);)
        show(word.spelling);
    return kept();
}

static const char *repeated(const char *before, const char *text, int count)
{
    pl_buf_append_bytes(&shown, pl_str(before));
    for (int i = 0; i < count; i++)
        pl_buf_append_bytes(&shown, pl_str(text));
    return kept();
}

static struct pl_text_query query_of(const char *text, const char *language, bool match_all)
{
    struct pl_text_query query;
    struct pl_bytes divided;

    fields.language = pl_language_find(pl_str(language));
    CHECK(pl_text_query_divide(pl_str(text), &arena, &divided, NULL) == 0);
    CHECK(pl_text_query_open(divided, &fields, match_all, &arena, &query) == 0);
    return query;
}

/* A `|` in the body makes it a list. */
static struct pl_item item_of(const char *title, const char *body)
{
    struct pl_builder b;
    struct pl_item item;

    pl_buf_clear(&item_bytes);
    pl_builder_init(&b, &item_bytes, &arena);
    pl_builder_begin_item(&b);
    pl_builder_name(&b, pl_str("Title"));
    pl_builder_string(&b, pl_str(title));
    pl_builder_name(&b, pl_str("Body"));
    if (strchr(body, '|') == NULL) {
        pl_builder_string(&b, pl_str(body));
    } else {
        pl_builder_begin_list(&b);
        pl_builder_bool(&b, true);
        pl_builder_string(&b, pl_bytes(body, strcspn(body, "|")));
        pl_builder_string(&b, pl_str(strchr(body, '|') + 1));
        pl_builder_end(&b);
    }
    pl_builder_end(&b);
    CHECK(pl_builder_finish_item(&b, &item, NULL) == 0);
    return item;
}

static bool finds(const char *language, const char *text, const char *body)
{
    struct pl_text_query query = query_of(text, language, true);
    uint64_t matches[16] = { 0 };
    double score;

    return pl_text_score_item(&query, &(struct pl_text_statistics){ .matches = matches }, item_of("", body),
                              &score) == 1;
}

/* ---- words ------------------------------------------------------------------------------------------ */

static void words_are_folded(void)
{
    CHECK_TEXT(plain_words("Hello, WORLD_42!"), "hello world 42");
    CHECK_TEXT(plain_words("Straße Cafe\u0301 ŁÓDŹ İzmir Cœur Ærø"), "strasse cafe lodz izmir coeur aero");
    CHECK_TEXT(plain_words("ｉＰｈｏｎｅ soft\u00ADware Acme™ №5 ⒶⒷc ½"),
               "iphone software acme no 5 ab c 1 2");
    CHECK_TEXT(plain_words("ΟΔΌΣ йод abcабв"), "οδοσ йод abc абв");
    CHECK_TEXT(plain_words("a\xff"
                           "b \xe6\x9d"),
               "a b");
    CHECK_TEXT(plain_words(repeated("", "x", 100)), repeated("", "x", 60));
    CHECK_TEXT(plain_words(repeated("", "É", 100)), repeated("", "e", 60));
    CHECK_TEXT(plain_words(repeated("a", "я", 100)), repeated("a ", "я", 30));
}

static void scripts_without_spaces_give_characters_and_pairs(void)
{
    CHECK_TEXT(plain_words("東京都"), "東 京 東京 都 京都");
    CHECK_TEXT(plain_words("東 京、都a府"), "東 京 都 a 府");
    CHECK_TEXT(spellings("ｶﾞｽが"), "ガ ス ガス が スが");
    CHECK_TEXT(spellings("한국"), "한 국 한국");
    CHECK_TEXT(plain_words("กินข้าว๑๒"), "กิ น กิน ข้ นข้ า ข้า ว าว 12");
    CHECK(finds("", "좋아", "좋아ㅠㅠ"));
}

static const char *random_text(uint64_t *seed, const char *const *pieces, size_t piece_count)
{
    for (uint64_t count = test_random(seed) % 12; count > 0; count--)
        pl_buf_append_bytes(&shown, pl_str(pieces[test_random(seed) % piece_count]));
    return kept();
}

/* The first SPACED_COUNT are divided exactly as by perilune.terms. */
static const char *const PIECES[] = { "a",
                                      "Zz",
                                      "7",
                                      " ",
                                      "-",
                                      "\n",
                                      "@",
                                      "[",
                                      "`",
                                      "{",
                                      "é",
                                      "\u0301",
                                      "\u0323",
                                      "\u00AD",
                                      "ß",
                                      "Σ",
                                      "ά",
                                      "ա",
                                      "™",
                                      "Ⓐ",
                                      "㎏",
                                      "½",
                                      "ﬁ",
                                      "ˆ",
                                      "ø",
                                      "İ",
                                      "🙂",
                                      "≠",
                                      "कि",
                                      "東",
                                      "ｶ",
                                      "ﾞ",
                                      "한",
                                      "ㅠ",
                                      "œ",
                                      "ʼ",
                                      "'",
                                      ".",
                                      "+",
                                      "#",
                                      "١",
                                      "\xff",
                                      "0123456789012345678901234567890123456789" };
enum { SPACED_COUNT = 29 };

static void the_fast_path_gives_the_same_words(void)
{
    uint64_t seed = test_seed();

    for (int i = 0; i < test_count(20000, 200000); i++) {
        const char *text = random_text(&seed, PIECES, sizeof PIECES / sizeof *PIECES);
        struct pl_words fast, slow;
        struct pl_word a, b;

        pl_words_init(&fast, pl_str(text));
        pl_words_init(&slow, pl_str(text));
        slow.has_fast_path = false;
        while (pl_words_take(&fast, &a))
            CHECK_MSG(pl_words_take(&slow, &b) && pl_bytes_equal(a.spelling, b.spelling) &&
                          a.start == b.start && a.end == b.end && a.kind == b.kind,
                      "%s", text);
        CHECK_MSG(!pl_words_take(&slow, &b), "%s", text);
    }
}

static int count_word(const char *text, const char *plain, bool skips)
{
    struct pl_word_form form;
    struct pl_words words;
    struct pl_word word;

    pl_words_init(&words, pl_str(text));
    for (int count = 0;; count += word.kind != PL_WORD_JOINED &&
                                  pl_bytes_equal(pl_word_plain_view(&word, &form), pl_str(plain))) {
        if (skips)
            pl_words_skip_toward(&words, pl_str(plain));
        if (!pl_words_take(&words, &word))
            return count;
    }
}

static void skipping_misses_no_word(void)
{
    static const char *const pieces[] = { " ",  " ", "some text, ", "0123456789", " A", "e",
                                          "E ", "é", "\u00AD",      "æ",          "東" };
    static const char *const wanted[] = { "ae", "a", "aee", "東", "東東", "01234567890123456789e" };
    uint64_t seed = test_seed();

    for (int i = 0; i < test_count(20000, 200000); i++) {
        const char *text = random_text(&seed, pieces, sizeof pieces / sizeof *pieces);
        const char *plain = wanted[test_random(&seed) % (sizeof wanted / sizeof *wanted)];

        CHECK_MSG(count_word(text, plain, true) == count_word(text, plain, false), "%s in %s", plain, text);
    }
}

static const char *terms_of(const char *text)
{
    static int32_t points[PL_SLICE_POINTS_MAX + 1];
    struct pl_text_slice slice = { .text = pl_str(text) };
    struct pl_bytes folded = pl_unicode_fold_slice(&slice, points);

    for (size_t start = 0, end, len; start < folded.len; start = end) {
        int32_t first, c;

        end = start + pl_unicode_decode(folded, start, &first);
        if (!pl_unicode_is_letter_or_digit(first))
            continue;
        while ((len = pl_unicode_decode(folded, end, &c)) > 0 && pl_unicode_continues_term(first, c))
            end += len;
        show(pl_bytes_shortened(pl_bytes(folded.data + start, end - start), PL_WORD_BYTES_MAX));
    }
    return kept();
}

static void words_are_those_of_perilune_terms(void)
{
    uint64_t seed = test_seed();

    for (int i = 0; i < test_count(20000, 200000); i++) {
        const char *text = random_text(&seed, PIECES, SPACED_COUNT);

        CHECK_MSG(strcmp(plain_words(text), terms_of(text)) == 0, "%s: %s, not %s", text, plain_words(text),
                  terms_of(text));
    }
}

static void every_character_can_be_a_query(void)
{
    for (int32_t c = 1; c < 0x32000; c += c == 0xD7FF ? 0x801 : 1) {
        int32_t points[] = { c, c, 0 };

        pl_arena_reset(&arena);
        pl_buf_append_bytes(&shown, pl_unicode_compose(points, 2));
        CHECK(query_of(kept(), "", false).word_count <= 2 * PL_CHARACTER_POINTS_MAX);
    }
}

static void every_language_has_a_stemmer(void)
{
    for (int language = 1; language <= PL_LANGUAGE_COUNT; language++) {
        struct pl_word_form stem;

        CHECK(pl_language_find(pl_str(pl_language_name((uint8_t)language))) == language);
        CHECK(pl_word_stem(pl_str("word"), (uint8_t)language, &stem) == 0 && stem.len > 0);
    }
    CHECK(pl_language_find(pl_str("English")) == PL_LANGUAGE_NONE);
}

static void words_match_by_plain_form_or_stem(void)
{
    CHECK(finds("english", "connections runs ", "Connecting and running"));
    CHECK(!finds("", "connections ", "Connecting"));
    CHECK(finds("spanish", "informaciones ", "Información") &&
          finds("spanish", "informacion ", "Información"));
    CHECK(finds("french", "coeurs ", "cœur") && finds("russian", "книгами ", "Книга"));
    CHECK(finds("english", "runni", "running") && !finds("english", "runni ", "running"));
}

static void a_capital_i_is_dotless_only_in_turkish(void)
{
    CHECK(finds("turkish", "kitap ", "KİTAPLARI") && finds("turkish", "KİTAPLARI ", "kitap"));
    CHECK(finds("turkish", "ışık ", "IŞIKLARI") && finds("turkish", "YOLLARI ", "yol"));
    CHECK(finds("turkish", "ev ", "EVLERİ") && finds("turkish", "EVLERI\u0307 ", "ev"));
    CHECK(finds("turkish", "\"istanbul ili\"", "ISTANBUL ILI") && finds("turkish", "IST", "istanbul"));
    CHECK(finds("english", "RUNNING ", "runs") && finds("english", "runs ", "RUNNING"));
    CHECK(query_of("It it ", "english", false).word_count == 1);
    CHECK(finds("turkish", repeated("", "I", 100), repeated("", "ı", 100)));
}

static void a_zero_width_space_separates_only_words_that_have_spaces(void)
{
    CHECK_TEXT(plain_words("green\u200Btea é\u200B\u200Bé"), "green tea e e");
    CHECK_TEXT(terms_of("green\u200Btea"), "greentea");
    CHECK(finds("", "กินข้าว", "กิน\u200Bข้าว") && finds("", "กิน\u200Bข้าว", "กินข้าว"));
}

static void a_stemmer_gets_the_letters_that_it_knows(void)
{
    CHECK(finds("greek", "ισαισα ", "#ίσαίσα") && !finds("greek", "αθήνα ", "#ίσαίσα"));
    CHECK(finds("romanian", "activitate ", "Activități") && finds("romanian", "localității ", "localităţi"));
    CHECK(finds("danish", "juletræ ", "juletræer") && finds("danish", "juletraeer ", "juletræer"));
    CHECK(finds("english", "encyclopædias ", "encyclopaedia"));
    CHECK(finds("russian", "замками ", "за\u0301мок за\u0301мки") &&
          finds("russian", "руками ", "руко\u0301й"));
}

static void what_people_leave_out_makes_no_difference(void)
{
    static const char *const pairs[][2] = {
        { "كتاب", "كِتَاب" },         { "احمد", "أحمد" },   { "مرحبا", "مرحـــبا" }, { "مدرسه", "مدرسة" },
        { "كيف", "کیف" },           { "שלום", "שָׁלוֹם" },   { "וואס", "װאָס" },       { "федор", "Фёдор" },
        { "замок", "за\u0301мок" }, { "जरूर", "ज़रूर" },     { "2027", "٢٠٢٧" },      { "a19", "a۱۹" },
        { "905", "९०५" },           { "п'ять", "пʼять" },
    };

    for (size_t i = 0; i < sizeof pairs / sizeof *pairs; i++)
        CHECK_TEXT(plain_words(pairs[i][1]), plain_words(pairs[i][0]));
    CHECK(!finds("", "мои ", "мой") && !finds("", "іжа ", "їжа") && !finds("", "кука ", "куќа"));
    CHECK(!finds("", "कल ", "काल") && finds("", "ـــ", "ـــ"));
}

static void hyphens_and_apostrophes_also_give_joined_forms(void)
{
    CHECK_TEXT(spellings("O'Neill’s Wi-Fi, a - b--c"), "o neill oneill- s oneills- wi fi wifi- a b c");
    CHECK_TEXT(spellings("U.S.A. end.Next 1.5 10-20 555-1234"),
               "u s us- a usa- end next 1 5 10 20 555 1234 5551234-");
    CHECK_TEXT(spellings("C++17 c# A+ a+b issue#7 18+ Ｃ＋＋"), "c++ 17 c# a+ a b issue 7 18 c++");
    CHECK(finds("", "oneill ", "O'Neill's") && finds("", "dont know", "don´t know") &&
          finds("", "mt1023 ", "MT-1023"));
    CHECK(finds("", "e-mail set", "set up email") && finds("", "wi-f", "WiFi") &&
          finds("", "wi-fi ", "wi fi"));
    CHECK(finds("english", "women's boots", "Womens boots") && finds("french", "l'hôtel ", "un hôtel"));
    CHECK(finds("", "צהל ", "צה\"ל") && finds("", "צה״ל", "צה\"ל") && finds("", "colleccio ", "col·lecció"));
    CHECK(!finds("", "15 ", "1-5 1.5") && !finds("", "\"wifi\"", "Wi-Fi") && finds("", "c++", "C"));
}

static void the_last_character_may_be_unfinished(void)
{
    static const char *const stages[] = { "ㄷ",   "다",   "달",   "닭",     "닭ㄱ",
                                          "닭고", "닭과", "닭광", "닭과오", "닭과옷" };

    for (size_t i = 0; i < sizeof stages / sizeof *stages; i++)
        CHECK_MSG(finds("", stages[i], "닭과옷"), "%s", stages[i]);
    CHECK(finds("", "달거", "달걀 달거리") && finds("", "닭", "달걀") && !finds("", "닭 ", "달걀"));
    CHECK(finds("", "กินข", "กินข้าว") && !finds("", "กินข ", "กินข้าว") && !finds("", "장보", "장바구니"));
}

/* ---- queries ---------------------------------------------------------------------------------------- */

static const char *described(const char *text)
{
    struct pl_text_query query = query_of(text, "english", false);

    for (uint32_t i = 0; i < query.word_count; i++) {
        show(query.words[i].spelling);
        pl_buf_append_format(&shown, "%s%s", query.words[i].is_prefix ? "*" : "",
                             query.words[i].is_required ? "!" : "");
        if (query.words[i].repeats > 1)
            pl_buf_append_format(&shown, "×%u", query.words[i].repeats);
    }
    for (uint32_t i = 0; i < query.phrases.count; i++)
        pl_buf_append_format(&shown, i < query.required_count ? " (%u)" : " ~%u",
                             query.phrases.list[i].count);
    return kept();
}

static void only_pairs_of_quotation_marks_are_syntax(void)
{
    struct pl_bytes divided;
    struct pl_reason why;

    CHECK_TEXT(described("tea -Tea OR (milk"), "tea×2 or milk*");
    CHECK_TEXT(described("tea tea"), "tea tea*");
    CHECK_TEXT(described("\"green tea\" „a“ «b c d» \"open"), "green! tea! a! b! c! d! open* (2) (3)");
    CHECK_TEXT(described("\"\" tea\""), "tea");
    CHECK_TEXT(described("東京都 京 x東"), "東京 京都 京 x 東");
    CHECK_TEXT(described("\"東京都\""), "東京! 京都! (3)");
    CHECK_TEXT(described("?! 🙂"), "");
    CHECK_TEXT(described(repeated("", "a ", 2048)), "a×2048");
    CHECK(pl_text_query_divide(pl_str(repeated("a", "a ", 2048)), &arena, &divided, &why) == PL_EINVALID);
    CHECK(strstr(why.text, "4096") != NULL);
}

static void a_mark_after_a_letter_or_digit_opens_no_phrase(void)
{
    CHECK_TEXT(described("frame 8\" x 10” "), "frame 8 x 10");
    CHECK_TEXT(described("8\" \"oak frame\""), "8 oak! frame! (2)");
    CHECK_TEXT(described("找\"東京\""), "找 東京! (2)");
    CHECK(finds("", "\"דובר צה\"ל\"", "דובר צה״ל") && !finds("", "\"דובר צה\"ל\"", "דובר צה, לא ל"));
}

static void parts_of_one_word_make_a_run(void)
{
    CHECK_TEXT(described("10.0.1.2 a—b"), "10 0 1 2 a b* ~4");
    CHECK_TEXT(described("women's"), "women ~2");
    CHECK_TEXT(described("l'hôt"), "hôt* ~2");
    CHECK_TEXT(described("c++"), "c");
}

static void a_damaged_query_is_refused(void)
{
    static const char *const damaged[] = { "\2", "\2\2a", "\5\1a", "\4\1a", "\2\1\xff", "\1\1a\1\1b" };
    struct pl_text_query query;

    for (size_t i = 0; i < sizeof damaged / sizeof *damaged; i++)
        CHECK_MSG(pl_text_query_open(pl_str(damaged[i]), &fields, false, &arena, &query) == PL_ECORRUPT,
                  "%zu", i);
}

static void a_phrase_is_adjacent_in_one_string_and_not_stemmed(void)
{
    CHECK(finds("english", "\"green tea\"", "x|Green, TÉA"));
    CHECK(!finds("english", "\"green tea\"", "green|tea") && !finds("english", "\"green tea\"", "tea green"));
    CHECK(!finds("english", "\"green tea\"", "green teas, tea") && !finds("english", "\"tea\"", "teas"));
    CHECK(finds("", "\"a a b a a c\"", "a a a b a a b a a c") && !finds("", "\"a a b\"", "a b a b"));
    CHECK(finds("", "\"東京都\"", "新東京都庁") && !finds("", "\"東京都\"", "東京と京都"));
    CHECK(!finds("", "\"a b\" \"c d\"", "a b d c"));
}

static void all_phrases_are_found_in_one_pass(void)
{
    static const char *const letters[] = { " a", " b", " c" };
    uint64_t seed = test_seed();

    for (int round = 0; round < test_count(3000, 30000); round++) {
        const char *text =
            repeated(repeated(random_text(&seed, letters, 3), random_text(&seed, letters, 2), 2), " ", 1);
        const char *typed = "";
        bool has_all = true;

        for (uint64_t count = 1 + test_random(&seed) % 4; count > 0; count--) {
            const char *phrase = "";

            for (uint64_t length = 2 + test_random(&seed) % 3; length > 0; length--)
                phrase = repeated(phrase, letters[test_random(&seed) % 2], 1);
            has_all &= strstr(text, phrase) != NULL;
            typed = repeated(repeated(repeated(typed, "\"", 1), phrase, 1), "\"", 1);
        }
        CHECK_MSG(finds("", typed, text) == has_all, "%s in%s", typed, text);
        pl_arena_reset(&arena);
    }
}

/* ---- scores ----------------------------------------------------------------------------------------- */

static double bm25(double n, double frequency, double length)
{
    return log(1 + (100 - n + 0.5) / (n + 0.5)) * frequency * 3 /
           (frequency + 2 * (0.25 + 0.75 * length / 12));
}

static void the_score_is_bm25(void)
{
    struct pl_text_query query = query_of("toner toner print", "english", false);
    struct pl_text_statistics statistics = { 100, 1200, (uint64_t[]){ 5, 40 } };
    double score, bonus = 3 * (2 * log(1 + 95.5 / 5.5) + log(1 + 60.5 / 40.5));

    CHECK(pl_text_score_item(&query, &statistics, item_of("Toner", "no toners here"), &score) == 1);
    CHECK(fabs(score - 2 * bm25(5, 4, 6)) < 1e-9);
    CHECK(pl_text_score_item(&query, &statistics, item_of("Printer", "prints toner"), &score) == 1);
    CHECK(fabs(score - (2 * bm25(5, 1, 5) + bm25(40, 2.5, 5) + bonus)) < 1e-9);
    CHECK(pl_text_score_item(&query, &statistics, item_of("Paper", ""), &score) == 0);

    statistics = (struct pl_text_statistics){ UINT64_MAX, 0, (uint64_t[]){ 0, UINT64_MAX } };
    CHECK(pl_text_score_item(&query, &statistics, item_of("toner", "print"), &score) == 1 && score > 0 &&
          score < 1000);
}

static double score_of(const char *text, const char *body)
{
    struct pl_text_query query = query_of(text, "english", false);
    struct pl_text_statistics statistics = { 100, 1200, (uint64_t[]){ 5, 5, 5, 5 } };
    double score = 0;

    CHECK(pl_text_score_item(&query, &statistics, item_of("", body), &score) == 1);
    return score;
}

static void what_was_typed_comes_first(void)
{
    double idf = log(1 + 95.5 / 5.5),
           gap = score_of("universe", "universe") - score_of("universe", "university");

    CHECK(gap > 0 && gap < score_of("universe", "a universe") - score_of("universe", "a very big universe"));
    CHECK(score_of("wifi ", "WiFi router") > score_of("wifi ", "Wi-Fi"));
    CHECK(fabs(score_of("O'Neill ", "O'Neill") - score_of("O'Neill ", "Neill o") - idf / 2) < 1e-9);
    CHECK(score_of("women ", "women's") == score_of("women ", "women s"));
    CHECK(score_of("c++", "a long text about C++") > score_of("c++", "C") &&
          score_of("c ", "in C") > score_of("c ", "C#"));
    CHECK(fabs(score_of("1.5 ", "1.5") - score_of("1.5 ", "5.1") - idf) < 1e-9);
    CHECK(fabs(score_of("well-known ", "well known") - score_of("well-known ", "known well") - idf / 4) <
          1e-9);
}

/* ---- snippets --------------------------------------------------------------------------------------- */

static const char *snippet_of(const char *text, const char *name, const char *body)
{
    struct pl_text_query query = query_of(text, "english", false);
    struct pl_snippet snippet;

    CHECK(pl_text_snippet(&query, item_of("", body), pl_str(name), &arena, &snippet) == 0);
    for (uint32_t i = 0; i < snippet.count; i++) {
        struct pl_snippet_part part = snippet.parts[i];

        CHECK(part.text.len > 0 && pl_bytes_is_utf8(part.text));
        pl_buf_append_format(&shown, part.is_match ? "[%.*s]" : "%.*s", (int)part.text.len, part.text.data);
    }
    return kept();
}

static void a_snippet_marks_whole_words_of_the_original(void)
{
    CHECK_TEXT(snippet_of("cafes pri", "Body", "🙂 <b>Cafe\u0301</b> PRINTERS."),
               "🙂 <b>[Cafe\u0301]</b> [PRINTERS].");
    CHECK_TEXT(snippet_of("東京都", "Body", "新東京都庁の京"), "新[東京都]庁の京");
    CHECK_TEXT(snippet_of("a b ", "Body", "a a a|b, a"), "[b], [a]");
    CHECK_TEXT(snippet_of("z", "Body", "first|second"), "first");
    CHECK_TEXT(snippet_of("z", "Title", "z"), "");
    CHECK_TEXT(snippet_of("z", "Absent", "z"), "");
}

static void a_long_text_is_cut_around_the_most_words(void)
{
    const char *text =
        repeated(repeated(repeated("tea tea tea ", "word ", 100), "tea milk", 1), " word", 100);

    CHECK_TEXT(
        snippet_of("milk tea ", "Body", text),
        repeated(repeated(repeated(repeated("…", "word ", 19), "[tea] [milk]", 1), " word", 19), "…", 1));
    CHECK_TEXT(snippet_of("z", "Body", repeated("", "word ", 100)),
               repeated(repeated("word", " word", 39), "…", 1));
    CHECK_TEXT(snippet_of("京", "Body", repeated(repeated("", "東", 300), "京", 1)),
               repeated(repeated("…", "東", 199), "[京]", 1));
    CHECK_TEXT(snippet_of("é", "Body", repeated("", "é", 300)), repeated(repeated("[", "é", 200), "]…", 1));
}

static void a_snippet_prefers_a_phrase_and_keeps_characters_whole(void)
{
    const char *text = repeated(repeated("order of out 2.1 ", "word ", 100), "out of order 1.2", 1);

    CHECK(strstr(snippet_of("\"out of order\"", "Body", text), "[out] [of] [order]") != NULL);
    CHECK(strstr(snippet_of("1.2", "Body", text), "[1].[2]") != NULL);
    CHECK_TEXT(snippet_of("wifi well", "Body", "well-known Wi-Fi"), "[well]-known [Wi-Fi]");
    CHECK_TEXT(snippet_of("京", "Body", repeated(repeated("", "🇩🇪", 200), "京", 1)),
               repeated(repeated("…", "🇩🇪", 99), "[京]", 1));
    CHECK_TEXT(snippet_of("京", "Body", repeated("京", "👩\u200D🚀", 100)),
               repeated(repeated("[京]", "👩\u200D🚀", 66), "…", 1));
}

int main(void)
{
    RUN(words_are_folded);
    RUN(scripts_without_spaces_give_characters_and_pairs);
    RUN(the_fast_path_gives_the_same_words);
    RUN(skipping_misses_no_word);
    RUN(words_are_those_of_perilune_terms);
    RUN(every_character_can_be_a_query);
    RUN(every_language_has_a_stemmer);
    RUN(words_match_by_plain_form_or_stem);
    RUN(a_capital_i_is_dotless_only_in_turkish);
    RUN(a_zero_width_space_separates_only_words_that_have_spaces);
    RUN(a_stemmer_gets_the_letters_that_it_knows);
    RUN(what_people_leave_out_makes_no_difference);
    RUN(hyphens_and_apostrophes_also_give_joined_forms);
    RUN(the_last_character_may_be_unfinished);
    RUN(a_mark_after_a_letter_or_digit_opens_no_phrase);
    RUN(parts_of_one_word_make_a_run);
    RUN(only_pairs_of_quotation_marks_are_syntax);
    RUN(a_damaged_query_is_refused);
    RUN(a_phrase_is_adjacent_in_one_string_and_not_stemmed);
    RUN(all_phrases_are_found_in_one_pass);
    RUN(the_score_is_bm25);
    RUN(what_was_typed_comes_first);
    RUN(a_snippet_marks_whole_words_of_the_original);
    RUN(a_long_text_is_cut_around_the_most_words);
    RUN(a_snippet_prefers_a_phrase_and_keeps_characters_whole);
    pl_arena_deinit(&arena);
    pl_buf_deinit(&shown);
    pl_buf_deinit(&item_bytes);
    return test_summary();
}

/* Text as people type it, in documents and in queries; and synonyms. */
#include <criterion/criterion.h>
#include <stdio.h>

#include "core/text.h"
#include "modules/index/synonyms.h"
#include "modules/index/tokens.h"
#include "protocol/reply.h"
#include "support/query_fixture.h"

static struct query_fixture fixture;
static struct gf_synonyms *synonyms;
static struct gf_buf line;

static void setup(void)
{
    query_fixture_init(&fixture, 2,
                       "i,LANGUAGE,chinese,STOPWORDS,3,the,fu\u0308r,的,SCHEMA,t,TEXT,"
                       "t,AS,g,TAG,t,AS,c,TAG,CASESENSITIVE");
}

static void teardown(void)
{
    query_fixture_deinit(&fixture);
    gf_synonyms_release(synonyms);
    gf_buf_deinit(&line);
}

TestSuite(query_words, .init = setup, .fini = teardown);

static const char *search(const char *text, const char *query, const char *options)
{
    line.size = 0;
    gf_text_format(&line, "k,t,%s%c", text, 0);
    query_put(&fixture, line.data);
    line.size = 0;
    gf_text_format(&line, "%s,%s", query, options);
    return query_run(&fixture, &gf_search_engine, gf_buf_bytes(&line));
}

static void expect_found(const char *text, const char *query, bool is_found)
{
    const char *reply = is_found ? "*2\r\n:1\r\n$1\r\nk\r\n" : "*1\r\n:0\r\n";

    cr_expect_str_eq(search(text, query, "NOCONTENT"), reply, "%s in %s", query, text);
    cr_expect_str_eq(search(text, query, "NOCONTENT,DIALECT,2"), reply, "%s in %s", query, text);
}

static void expect_marked(const char *text, const char *query, const char *marked)
{
    cr_expect(strstr(search(text, query, "HIGHLIGHT,TAGS,[,],DIALECT,2"), marked), "%s: %s", query,
              fixture.reply.data);
}

Test(query_words, each_spelling_finds_the_other)
{
    static const char *const cases[][2] = {
        {"“hello”", "hello"},
        {"Maria’s", "maria's"},
        {"cheap—really…", "cheap really"},
        {"100\u00a0euros", "100 euros"},
        {"¿Qué?", "«que\u0301»"},
        {"Vie\u0302\u0323t", "việt"},
        {"Straße", "STRASSE"},
        {"ΟΔΟΣ", "οδος"},
        {"İzmir", "izmir"},
        {"ＦＩＮＥ１", "ﬁne1"},
        {"\ufeffco\u00adop\u200e", "coop"},
        {"x\u200by", "x y"},
        {"한", "\u1112\u1161\u11ab"},
        {"ｶﾞｲﾄﾞ", "ガイト\u3099"},
        {"Acme™", "acme"},
        {"ok👍🏽", "👍 ok"},
        {"भारत।", "भारत"},
        {"مـرحبا،", "مرحبا"},
        {"ภาษา\u200bไทย", "ภาษาไทย"},
        {"كَتَبَ", "كتب"},
        {"שָׁלוֹם", "שלום"},
        {"🇪🇸🇩🇪", "🇩🇪 🇪🇸"},
        {"FÜR dich", "dich"},
        {"ทำงาน", "ท\u0e4d\u0e32งาน"},
        {"น้ำตก", "น\u0e4d\u0e49\u0e32ตก"},
        {"น\u0e33\u0e49ตก", "น\u0e49\u0e4d\u0e32ตก"},
        {"ນ້ຳຕົກ", "ນ\u0ecd\u0ec9\u0eb2ຕົກ"},
        {"แมว", "\u0e40\u0e40มว"},
        {"ที่", "ท\u0e48\u0e35"},
        {"ໝາກ", "\u0eab\u0ea1າກ"},
        {"Işık", "ışık IŞIK"},
        {"Hoà thủy uỷ", "hòa thuỷ ủy"},
        {"ΑΘΗΝΑ", "Αθήνα"},
        {"București", "Bucureşti"},
        {"Пётр Москва\u0301", "петр москва"},
        {"أحمد", "احمد"},
        {"محمد\ufdfa", "\ufdfa محمد"},
        {"\u06a9\u06ccف", "\u0643\u064aف"},
        {"۱۴۰۳ २५", "1403 ٢٥"},
        {"അവ\u0d7b", "അവ\u0d28\u0d4d\u200d"},
        {"Oʻzbek", "o'zbek"},
        {"ինչո՞ւ", "ինչու"},
        {"𝐁old", "bold"},
        {"x≠y", "x=\u0338y"},
        {"\xff\xc3—x", "x \xff\xc3"},
    };

    for (size_t i = 0; i < GF_COUNT(cases); i++) {
        expect_found(cases[i][0], cases[i][1], true);
        expect_found(cases[i][1], cases[i][0], true);
    }
    expect_found("cafe\u0301s", "“CAFÉ*", true);
    expect_found("cafe\u0301", "cafe*", false);
    expect_found("l’école", "l’éc*", true);
    expect_found("Paris", "-Paris–Rome", true);
    expect_found("x", "(— | x)\u3000", true);
    expect_found("x", "—*", false);
    expect_found("🇪🇸🇩🇪", "🇸🇪 | 🇸🇩", false);
}

Test(query_words, tags_fold_less_than_words)
{
    expect_found("x^\u00a0Cafe\u0301\u3000", "@g:{CAFÉ} @c:{Café} @c:{Café\u00a0}", true);
    expect_found("Café", "@c:{Cafe\u0301*} -@c:{café} -@g:{cafe}", true);
    expect_found("O’Neil", "@g:{o\\’neil} @c:{O\\’Neil}", true);
    expect_found("น\u0e4d\u0e49\u0e32", "น้*", true);
    expect_found("Maße^m²^東京都", "@g:{masse|m2|東京}", false);
}

Test(query_words, a_tag_is_found_in_each_canonical_form)
{
    static const char *const forms[][2] = {
        {"É", "E\u0301"}, {"ệ", "e\u0302\u0323"}, {"한", "\u1112\u1161\u11ab"}, {"ガ", "カ\u3099"},
        {"Å", "\u212b"},  {"İ", "I\u0307"},       {"\u095b", "ज\u093c"},        {"≠", "=\u0338"},
    };
    static const char *const patterns[] = {"x%sy", "x%s*", "*%sy", "*%s*", "w'?%s*'", "\"x%sy\""};
    char text[32], query[32], pattern[32];

    for (size_t i = 0; i < 2 * GF_COUNT(forms); i++) {
        (void)snprintf(text, sizeof(text), "x%sy", forms[i / 2][i % 2]);
        for (size_t j = 0; j < 2 * GF_COUNT(patterns); j++) {
            (void)snprintf(pattern, sizeof(pattern), "@%c:{%s}", "gc"[j % 2], patterns[j / 2]);
            (void)snprintf(query, sizeof(query), pattern, forms[i / 2][1 - i % 2]);
            cr_expect(strstr(search(text, query, "NOCONTENT,DIALECT,2"), ":1"), "%s", query);
        }
    }
    query_put(&fixture, "k,t,Cafe\u0301^Café");
    cr_expect_str_eq(query_run(&fixture, &gf_tagvals_engine, GF_BYTES("c")),
                     "*1\r\n$5\r\nCafé\r\n");
}

Test(query_words, a_tag_differs_from_its_look_alikes)
{
    static const char *const cases[][2] = {
        {"o’neil", "o'neil"},
        {"a–b", "a-b"},
        {"a\u00a0b", "a b"},
        {"ａ", "a"},
        {"a…", "a..."},
        {"a\u00adb", "ab"},
        {"\ufeffa", "a"},
        {"a\u200b", "a"},
        {"a\u200e", "a"},
        {"ё", "е"},
        {"ı", "i"},
        {"٣", "3"},
        {"ｶ", "カ"},
        {"แ", "เเ"},
        {"ที่", "ท\u0e48\u0e35"},
        {"ทำ", "ท\u0e4d\u0e32"},
    };
    char query[64];

    for (size_t i = 0; i < 2 * GF_COUNT(cases); i++) {
        const char *own = cases[i / 2][i % 2], *other = cases[i / 2][1 - i % 2];

        (void)snprintf(query, sizeof(query), "@g:{\"%s\"} @c:{\"%s\"}", own, own);
        expect_found(own, query, true);
        (void)snprintf(query, sizeof(query), "@g:{\"%s\"} | @c:{\"%s\"}", own, own);
        expect_found(other, query, false);
    }
}

Test(query_words, each_part_of_a_run_is_found)
{
    const char *text = "我的東京タワーへ";
    char part[32];

    for (size_t first = 0; text[first]; first += 3) {
        for (size_t size = 3; first + size <= strlen(text); size += 3) {
            memcpy(part, text + first, size);
            part[size] = 0;
            expect_found(text, part, strcmp(part, "的") != 0);
        }
    }
    expect_found("東京。京都", "東京都", false);
    expect_found("東。京", "東京", false);
    expect_found("新iPhones手机壳", "iphone手机", true);
    expect_found("北京大学 2024年", "\"京大学 2024\"", true);
    expect_found("北京大学 2024年", "\"北京大 2024\"", false);
    expect_found("ไปกรุงเทพ", "กรุง กร*", true);
}

Test(query_words, a_korean_word_is_found_by_its_parts_and_stays_one_word)
{
    const char *text = "서울에서 iPhones를 부산대학교의 집으로";

    expect_found(text, "서울 iphone 대학교 부산대학교 집 \u1109\u1165\u110b\u116e\u11af", true);
    expect_found(text, "\"대학교 집\" 서울,VERBATIM", true);
    expect_found(text, "서울에서 서* 서울에* *에서 *산대* %서울애서%", true);
    expect_found(text, "서울에서 집으로,SLOP,2,INORDER", true);
    expect_found(text, "서울 집,SLOP,1", false);
    expect_found(text, "서울역 | 울산 | phone | 의 | \"집 대학교\"", false);
    expect_found("하하하하", "하하", true);
    expect_marked(text, "서울 iphone w'집?로'", "[서울에서] [iPhones를] 부산대학교의 [집으로]");
}

Test(query_words, the_characters_of_a_run_are_no_slop)
{
    expect_found("北京 大学", "北京 大学,SLOP,0", true);
    expect_found("北京 大学", "(上海|北京) 大学,SLOP,0,INORDER", true);
    expect_found("x 東京都庁 y", "x 東京都庁 y,SLOP,0,INORDER", true);
    expect_found("x 東京都庁 y", "y x 東京都庁,SLOP,0", true);
    expect_found("x 東京都庁 y", "x 東京都 y,SLOP,0,INORDER", false);
    expect_found("x 東京都庁 y", "x 京都庁,SLOP,0", false);
    expect_found("北京市大学", "大学 北京,SLOP,0", false);
    expect_found("北京市大学", "大学 北京,SLOP,1", true);
}

Test(query_words, marks_go_around_what_was_typed)
{
    expect_marked("“Cafe\u0301”—co\u00adop…", "café coop", "“[Cafe\u0301]”—[co\u00adop]…\r");
    expect_marked("在北京大学和大学。", "北京大学", "在[北京大学]和大学。");
    expect_marked("東京都庁", "京", "東[京]都庁");
    expect_marked("東京都庁", "東京 京都", "[東京都]庁");
    expect_marked("東京都庁", "w'*京都庁*'", "東[京都庁]");
    expect_marked("在北京大学和", "北京大学,SUMMARIZE,LEN,2", "\n在[北京大学]... ");
}

Test(query_words, characters_that_vanish_still_cost_steps)
{
    struct gf_budget words = {.steps_left = 100}, tags = words;
    char room[GF_TAG_ROOM_SIZE];

    for (int i = 0; i < 1000; i++)
        gf_buf_add_text(&line, "\u00ad");
    gf_next_word(&(struct gf_word_reader){.rest = gf_buf_bytes(&line), .budget = &words}, room);
    gf_tag_term(gf_buf_bytes(&line), false, &tags, room);
    cr_expect(words.end == GF_BUDGET_NO_STEPS && tags.end == GF_BUDGET_NO_STEPS);
}

static const char *update(const char *text)
{
    struct gf_bytes words[8], rest = gf_bytes_of(text);
    struct gf_synonyms_update it = {.words = words};

    while (rest.size > 0)
        words[it.count++] = gf_text_cut(&rest, ',');
    while (gf_synonyms_update_step(&it))
        continue;
    if (!synonyms)
        fixture.synonyms = synonyms = gf_synonyms_create(256, 4096);
    for (uint32_t at = 0; !it.error && at < it.group->words_count; at++)
        gf_synonyms_add(synonyms, it.group->words[at]);
    gf_synonyms_release(it.group);
    return it.error;
}

Test(query_words, a_word_finds_the_terms_of_its_groups)
{
    cr_assert_null(update("one,SKIPINITIALSCAN,Boy,child,lad,BOY"));
    cr_assert_null(update("two,child,baby,little one,赤ちゃん"));
    expect_found("lad", "boy CHILD,EXPANDER,SYNONYM", true);
    expect_found("baby", "child 赤ちゃん little\\ one", true);
    expect_found("baby", "boy | two | \"child\" | child*", false);
    expect_found("baby", "child,VERBATIM", false);
    expect_found("one little", "baby", false);
    expect_marked("little one の赤ちゃんだ", "baby", "[little] [one] の[赤ちゃん]だ");
}

Test(query_words, a_synonym_is_split_as_a_document_is)
{
    static const char *const cases[][2] = {
        {"Acme™", "acme"},
        {"zeta", "Zeta™"},
        {"“Big®  Co”", "big®co"},
        {"o'neil", "O’Neil"},
        {"Wi‑Fi", "wi–fi"},
        {"น้ำ\u200bดื่ม", "น้ำดื่ม"},
        {"½", "½"},
        {"№5", "№5"},
        {"20℃", "20℃"},
        {"ｶﾞｲﾄﾞ", "ガイド"},
        {"\ufdfa", "\ufdfa"},
        {"x⑴", "X⑴"},
        {"l\\’eau", "l’eau"},
        {"up–down", "up\\–down"},
        {"ışık", "IŞIK"},
    };

    for (size_t i = 0; i < GF_COUNT(cases); i++) {
        line.size = 0;
        gf_text_format(&line, "g,other,→,%s%c", cases[i][0], 0);
        cr_assert_null(update(line.data));
        expect_found(cases[i][1], "other", true);
        expect_found("other", cases[i][1], true);
    }
}

static struct gf_chain dumped;
static size_t size_at_pause;

static void slice_check(struct gf_pace *pace)
{
    cr_assert_leq(gf_chain_size(&dumped) - size_at_pause, 200);
    size_at_pause = gf_chain_size(&dumped);
    pace->left = 10;
}

Test(query_words, a_dump_pauses_even_within_the_groups_of_one_term)
{
    struct gf_pace pace = {.left = 10, .pause = slice_check};
    struct gf_reply reply;

    synonyms = gf_synonyms_create(900, 900);
    for (uint32_t i = 0; i < synonyms->words_max; i++)
        gf_synonyms_add(synonyms, gf_bytes_of(i % 3 == 2 ? "" : "x"));
    gf_reply_init(&reply, &dumped, 2);
    gf_synonyms_dump(synonyms, &reply, &pace);
    cr_expect_gt(size_at_pause, 2000);
    gf_chain_clear(&dumped);
}

Test(query_words, a_synonym_is_scored_once)
{
    const char *text = "walk stroll on foot 散歩道";
    char once[256];

    cr_assert_null(update("one,walking,stroll,on foot,散歩道"));
    (void)snprintf(once, sizeof(once), "%s",
                   search(text, "walking", "WITHSCORES,LANGUAGE,english"));
    cr_assert(strstr(once, text));
    cr_assert_null(update("two,散歩道,stroll,walking,on-foot,the stroll,walk"));
    cr_expect_str_eq(search(text, "walking", "WITHSCORES,LANGUAGE,english"), once);
}

Test(query_words, a_run_or_a_synonym_is_one_wide_word)
{
    cr_assert_null(update("one,baby,little one,赤ちゃん"));
    expect_found("x 赤ちゃん y", "x baby y,SLOP,0,INORDER", true);
    expect_found("x little one y", "y 赤ちゃん x,SLOP,0", true);
    expect_found("x little y little one", "x baby y,SLOP,0,INORDER", false);
    expect_found("x 赤ち z z y 赤ちゃん", "x 赤ちゃん y,SLOP,0,INORDER", false);
    expect_found("x 北京 大学 y", "x \"北京 大学\" y,SLOP,0,INORDER", true);
    expect_found("東京。京都", "(東京都)=>{$slop:-1;$inorder:false}", false);
}

/* Of three children, no two of which share a character. */
static const char *const choices[3][3] = {
    {"一", "一二", "二二一"}, {"三四", "四", "四三三四"}, {"五六五", "六六", "五六"}};

/* Tries every place for every choice. Positions are bytes, of which a character has three. */
static int least_slop(const char *text, bool in_order, int child, int low, int high)
{
    int least = 1000;

    if (child == 3)
        return (high - low) / 3;
    for (int i = 0; i < 3; i++) {
        const char *word = choices[child][i];

        for (const char *at = text + (in_order ? high : 0); (at = strstr(at, word)); at++) {
            int start = (int)(at - text), end = start + (int)strlen(word);
            int slop = least_slop(text, in_order, child + 1, start < low ? start : low,
                                  end > high ? end : high) -
                       (end - start) / 3;

            least = slop < least ? slop : least;
        }
    }
    return least;
}

Test(query_words, alternatives_of_any_width_need_the_least_slop)
{
    uint32_t random = 1;

    for (int round = 0; round < 300; round++) {
        char text[256], query[256], *end = text;
        int least;

        for (int i = 0; i < 12; i++) {
            random = random * 1664525 + 1013904223;
            end = stpcpy(end, random >> 30 ? choices[(random >> 8) % 3][(random >> 16) % 3] : "七");
        }
        least = least_slop(text, round % 2, 0, 1000, 0);
        for (int slop = least > 0 ? least - 1 : 0; slop <= least; slop++) {
            (void)snprintf(query, sizeof(query),
                           "(一|一二|二二一) (三四|四|四三三四) (五六五|六六|五六),SLOP,%d%s", slop,
                           round % 2 ? ",INORDER" : "");
            expect_found(text, query, slop == least && least < 100);
        }
    }
}

Test(query_words, synonyms_are_not_empty)
{
    cr_expect(update("g,SKIPINITIALSCAN") && update(",x") && update("g,,x") && update("g,\u00ad"));
}

Test(query_words, a_synonym_may_pass_the_limit_in_one_of_its_forms)
{
    static const char *const pieces[] = {"x\u095b", "Ａ\u1112\u1161\u11ab"};

    for (size_t i = 0; i < GF_COUNT(pieces); i++) {
        char words[512], *term = stpcpy(words, "g,other,"), *end = term;

        for (int count = 0; count < 30; count++)
            end = stpcpy(end, pieces[i]);
        cr_assert_null(update(words));
        expect_found(term, "other", true);
        expect_found("other", term, true);
    }
}

Test(query_words, many_synonyms_are_folded_in_slices)
{
    struct gf_bytes words[1 + GF_SYNONYMS_GROUP_MAX];
    struct gf_synonyms_update it = {.words = words, .count = GF_COUNT(words)};
    uint32_t slices_count = 1;

    for (size_t i = 0; i < GF_COUNT(words); i++)
        words[i] = GF_BYTES("достопримечательность");
    while (gf_synonyms_update_step(&it))
        slices_count++;
    synonyms = it.group;
    cr_expect(!it.error && synonyms->terms_count == 1);
    cr_expect_geq(slices_count, 32);
}

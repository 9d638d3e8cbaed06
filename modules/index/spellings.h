/* The further terms by which a folded word is found. They all have the position of the word, so
 * phrases, SLOP and fuzzy words still see it as one.
 *
 *   its blurred form   without the differences that keyboards and capitals lose: ışık, işik
 *   its other tone     where Vietnamese has two places for it: hòa, hoà
 *   its parts          if it is Korean, which joins particles and nouns: 서울에서, 서울
 */
#pragma once

#include "modules/index/tokens.h"

/* gf_term_blur - writes at most `term.size` bytes to `room`, where the term itself may be. Each
 * character stays one character, so what fits a pattern also fits the blurred pattern. */
struct gf_bytes gf_term_blur(struct gf_bytes term, char *room);

/* gf_term_fold_blurred - gf_term_fold, and then gf_term_blur. */
struct gf_bytes gf_term_fold_blurred(struct gf_bytes text, char room[GF_TERM_SIZE_MAX]);

typedef void gf_spelling_visit(void *context, struct gf_bytes term);

/* gf_spellings_visit - leaves out the word itself. It ends with the budget. */
void gf_spellings_visit(struct gf_bytes word, struct gf_budget *budget, gf_spelling_visit *visit,
                        void *context);

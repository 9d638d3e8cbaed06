/* --help and --version, which every tool answers under the name that it was called by. */
#pragma once

/* about_answer - if argv[index] is one of these, prints the answer and ends the program.
 *
 * --version counts only as the sole argument: rdb-export has an option of that name.
 * usage   the help, from behind the program's name
 */
void about_answer(char **argv, int index, const char *usage);

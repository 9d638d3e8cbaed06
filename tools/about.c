/* --help and --version of the tools. */
#include "tools/about.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

void about_answer(char **argv, int index, const char *usage)
{
    if (strcmp(argv[index], "--help") == 0 || strcmp(argv[index], "-h") == 0)
        printf("usage: %s %s\n  --help, --version  on its own: print the help, or the version\n",
               program_invocation_short_name, usage);
    else if (strcmp(argv[1], "--version") == 0 && !argv[2])
        printf("%s " GOFISH_VERSION "\n", program_invocation_short_name);
    else
        return;
    exit(EXIT_SUCCESS);
}

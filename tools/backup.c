/* gofish-backup: the command line. docs/backup.md is the manual. */
#include <signal.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "tools/about.h"
#include "tools/backup_actions.h"
#include "tools/backup_text.h"

#define SYNC_EVERY_MAX_MS 3600000 /* retention must not take a running archive for a dead one */

static const char usage[] =
    "ACTION PLACE [DIR] [OPTION]...\n\n"
    "Takes consistent backups of a running go-fish node or cluster, and restores them.\n"
    "PLACE is a folder, s3://BUCKET/PREFIX, or - for standard output or input.\n\n"
    "  take PLACE         take one full backup, and print its name\n"
    "  archive PLACE      take a full backup, and then store all changes until it is stopped\n"
    "  restore PLACE      fill the empty node or cluster that --host or --port names;\n"
    "                     after an interruption, the same command goes on\n"
    "  restore PLACE DIR  make a data directory; DIR must be new or empty\n"
    "  list PLACE         show the backups, and the times that each can restore\n"
    "  verify PLACE       check that the backups are whole, and replay each in TMPDIR\n"
    "  prune PLACE        remove the backups that neither --keep nor --keep-for keeps\n\n"
    "  --time TIME        restore the last moment up to then (the latest): 2026-01-31T23:59:59,\n"
    "                     in UTC unless an offset follows; or Unix seconds\n"
    "  --backup NAME      restore, list or verify only this backup\n"
    "  --without-settings  restore without what CONFIG SET and ACL have stored\n"
    "  --load-module PATHS  verify, restore without DIR: the server's modules, with spaces\n"
    "  --slice MB         restore without DIR: replay about so much at once (256, or less)\n"
    "  --without-replay   verify only the checksums and the format\n"
    "  --accept-partial   verify, restore without DIR: allow a backup of an unfinished restore\n"
    "  --keep N           take, archive, prune: keep the newest N backups (all)\n"
    "  --keep-for SPAN    and what is needed to go back so far: 30s, 15m, 12h, 7d\n"
    "  --full-every SPAN  archive: begin a new full backup so often (1d)\n"
    "  --sync-every SPAN  archive: store the changes so often (5s)\n"
    "  --rate MB          take, archive: read at most so much a second for a full backup (any)\n"
    "  --quiet            no progress, and no summary\n\n"
    "  --host HOST        of any node (127.0.0.1)\n"
    "  --port PORT        (6379)\n"
    "  --user NAME        (default)\n"
    "  --password TEXT    (REDISCLI_AUTH)\n" CLIENT_TLS_USAGE "\n"
    "The exit status is 0 for success, 1 for a failure, and 2 for wrong arguments.\n"
    "S3 takes its keys from AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY and AWS_SESSION_TOKEN,\n"
    "or gets them for AWS_WEB_IDENTITY_TOKEN_FILE and AWS_ROLE_ARN.\n\n"
    "  --s3-endpoint URL  (AWS_ENDPOINT_URL, or else Amazon's)\n"
    "  --s3-region NAME   (AWS_REGION, or else us-east-1)\n"
    "  --s3-cacert FILE   the CA of the endpoint (AWS_CA_BUNDLE, or else the system's)";

enum { TAKE = 1, ARCHIVE = 2, INTO_DIR = 4, INTO_SERVER = 8, LIST = 16, VERIFY = 32, PRUNE = 64 };
enum { RESTORE = INTO_DIR | INTO_SERVER, ANY = 127 };

static const struct action {
    const char *name;
    unsigned bit;
    int (*run)(const struct backup_request *request);
} actions[] = {
    {"take", TAKE, backup_take},
    {"archive", ARCHIVE, backup_archive},
    {"restore", INTO_DIR, backup_restore_dir},
    {"restore", INTO_SERVER, backup_restore_running},
    {"list", LIST, backup_list},
    {"verify", VERIFY, backup_verify},
    {"prune", PRUNE, backup_prune},
};

/* It has a flag, a text, or a number with its parser. */
struct option {
    const char *name;
    unsigned actions;
    bool *flag;
    const char **text;
    uint64_t *number;
    bool (*parse)(const char *text, uint64_t *ret_number);
    bool needs_store;
    bool is_given;
};

static bool count_parse(const char *text, uint64_t *ret_count)
{
    return gf_bytes_parse_u64(gf_bytes_of(text), ret_count) && *ret_count > 0;
}

/* Like client_option. */
static bool option_take(struct option *option, char **argv, int *place)
{
    while (option->name && strcmp(option->name, argv[*place]) != 0)
        option++;
    if (!option->name)
        return false;
    option->is_given = true;
    if (option->flag)
        *option->flag = true;
    else if (!argv[++*place])
        client_fail(CLIENT_USAGE, "%s needs a value", option->name);
    else if (option->text)
        *option->text = argv[*place];
    else if (!option->parse(argv[*place], option->number))
        client_fail(CLIENT_USAGE, "%s cannot be '%s'; see --help", option->name, argv[*place]);
    return true;
}

static const struct action *action_find(const char *name, bool has_dir)
{
    for (size_t i = 0; name && i < GF_COUNT(actions); i++) {
        if (strcmp(name, actions[i].name) == 0 && (has_dir || actions[i].bit != INTO_DIR))
            return &actions[i];
    }
    client_fail(CLIENT_USAGE, "say take, archive, restore, list, verify or prune; see --help");
}

static const struct action *request_parse(struct backup_request *request, struct option *options,
                                          char **argv)
{
    const char *words[3] = {0};
    size_t count = 0;

    for (int i = 1; argv[i]; i++) {
        about_answer(argv, i, usage);
        request->names_server |= strcmp(argv[i], "--host") == 0 || strcmp(argv[i], "--port") == 0;
        if (client_option(&request->server, argv, &i) || option_take(options, argv, &i))
            continue;
        if (!argv[i][0] || (argv[i][0] == '-' && argv[i][1]) || count == GF_COUNT(words))
            client_fail(CLIENT_USAGE, "'%s' is not understood; see --help", argv[i]);
        words[count++] = argv[i];
    }
    request->location.text = words[1];
    request->dir = words[2];
    return action_find(words[0], request->dir != NULL);
}

static void request_check(const struct backup_request *request, const struct option *option,
                          const struct action *action)
{
    bool is_pipe;

    if (!request->location.text || (request->dir && action->bit != INTO_DIR) ||
        (action->bit == INTO_SERVER && !request->names_server))
        client_fail(CLIENT_USAGE, "%s takes PLACE%s; see --help", action->name,
                    action->bit & RESTORE ? ", and DIR or --host or --port" : "");
    is_pipe = backup_location_is_pipe(&request->location);
    for (; option->name; option++) {
        if (option->is_given && !(option->actions & action->bit))
            client_fail(CLIENT_USAGE, "%s does not go with %s%s", option->name, action->name,
                        action->bit == INTO_DIR ? " into DIR" : "");
        if (option->is_given && option->needs_store && is_pipe)
            client_fail(CLIENT_USAGE, "%s does not go with a pipe", option->name);
    }
    if (is_pipe && (action->bit & (LIST | PRUNE)))
        client_fail(CLIENT_USAGE, "%s does not go with a pipe", action->name);
    if (is_pipe && isatty(action->bit & (TAKE | ARCHIVE) ? STDOUT_FILENO : STDIN_FILENO))
        client_fail(CLIENT_USAGE, "- needs a pipe or a file, not a terminal");
    if (request->sync_every_ms > SYNC_EVERY_MAX_MS)
        client_fail(CLIENT_USAGE, "--sync-every can be at most 1h");
    if (action->bit == PRUNE && request->keep_count == 0 && request->keep_ms == 0)
        client_fail(CLIENT_USAGE, "prune needs --keep or --keep-for");
}

int main(int argc, char **argv)
{
    struct backup_request request = {
        .server = CLIENT_OPTIONS_DEFAULT,
        .time_ms = BACKUP_LATEST,
        .full_every_ms = 86400000,
        .sync_every_ms = 5000,
    };
    struct option options[] = {
        {"--time", RESTORE, .number = &request.time_ms, .parse = backup_time_parse},
        {"--backup", RESTORE | LIST | VERIFY, .text = &request.name, .needs_store = true},
        {"--without-settings", RESTORE, .flag = &request.without_settings},
        {"--load-module", VERIFY | INTO_SERVER, .text = &request.modules},
        {"--slice", INTO_SERVER, .number = &request.slice_size, .parse = count_parse},
        {"--without-replay", VERIFY, .flag = &request.without_replay},
        {"--accept-partial", VERIFY | INTO_SERVER, .flag = &request.accepts_partial},
        {"--keep", TAKE | ARCHIVE | PRUNE, .number = &request.keep_count, .parse = count_parse,
         .needs_store = true},
        {"--keep-for", TAKE | ARCHIVE | PRUNE, .number = &request.keep_ms,
         .parse = backup_duration_parse, .needs_store = true},
        {"--full-every", ARCHIVE, .number = &request.full_every_ms, .parse = backup_duration_parse,
         .needs_store = true},
        {"--sync-every", ARCHIVE, .number = &request.sync_every_ms, .parse = backup_duration_parse},
        {"--rate", TAKE | ARCHIVE, .number = &request.rate, .parse = count_parse},
        {"--quiet", ANY, .flag = &request.is_quiet},
        {"--s3-endpoint", ANY, .text = &request.location.s3_endpoint},
        {"--s3-region", ANY, .text = &request.location.s3_region},
        {"--s3-cacert", ANY, .text = &request.location.s3_cacert},
        {0},
    };
    const struct action *action = request_parse(&request, options, argv);

    (void)argc;
    request_check(&request, options, action);
    umask(077); /* a backup has all data, and the passwords */
    signal(SIGPIPE, SIG_IGN);
    return action->run(&request);
}

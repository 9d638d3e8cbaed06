/* Holds the current context, and replaces it. See tls.h.
 *
 * Files are read by their paths, and compared by their contents. So a swap of symbolic links counts
 * like any other change.
 */
#include "core/tls.h"

#include <limits.h>
#include <openssl/ssl.h>
#include <pthread.h>
#include <stdio.h>
#include <string.h>

#include "core/core.h"
#include "core/hash.h"
#include "core/log.h"

/* One attempt to make a context. */
struct load {
    struct gf_tls_options options; /* owns its texts */
    struct gf_driver *driver;
    const struct gf_driver_ops *ops; /* a visit replaces those of the driver */
    uint64_t digest;                 /* of the files; until they are read, of those in use, or 0 */
    SSL_CTX *context;                /* owned; NULL: the files are the same, or see `why` */
    struct gf_tls_certificates certificates;
    char why[GF_TLS_WHY_MAX];
};

struct gf_tls {
    pthread_mutex_t lock; /* for the next two */
    struct load current;
    uint64_t version;

    /* Of the core that reloads. */
    bool is_reloading;
    struct gf_task_op task;
    struct load next;
    uint64_t next_version;   /* that `next` may replace */
    uint64_t refused_digest; /* of the files that it has last warned of */
};

static void load_init(struct load *load, const struct gf_tls_options *options,
                      struct gf_driver *driver)
{
    *load = (struct load){.options = *options, .driver = driver, .ops = driver->ops};
    for (int i = 0; i < GF_TLS_TEXTS_COUNT; i++) {
        const char *text = options->texts[i] ? options->texts[i] : "";
        size_t size = strlen(text) + 1;

        load->options.texts[i] = memcpy(gf_alloc(GF_MEMORY_OTHER, size), text, size);
    }
}

static void load_deinit(struct load *load)
{
    for (int i = 0; i < GF_TLS_TEXTS_COUNT; i++)
        gf_free(GF_MEMORY_OTHER, load->options.texts[i]);
    if (load->context)
        SSL_CTX_free(load->context);
}

/* OpenSSL looks only at names like 1a2b3c4d.0. */
static void ca_digest(void *context, const char *name)
{
    struct load *load = context;
    char path[PATH_MAX];
    char *data;
    size_t size;

    if (strspn(name, "0123456789abcdef") != 8 || name[8] != '.')
        return;
    snprintf(path, sizeof(path), "%s/%s", load->options.texts[GF_TLS_CA_DIR], name);
    if (load->ops->file_read(load->driver, path, &data, &size) != GF_OK)
        return;
    load->digest = gf_hash64(data, size, gf_hash64(name, strlen(name), load->digest));
    gf_free(GF_MEMORY_OTHER, data);
}

static void load_run(struct load *load)
{
    struct gf_tls_files files = {0};
    char *blocks[GF_TLS_FILES_COUNT] = {0};
    const char *dir = load->options.texts[GF_TLS_CA_DIR];
    uint64_t known_digest = load->digest;

    load->digest = 0;
    if (dir[0])
        files.errors[GF_TLS_CA_DIR] = load->ops->dir_list(load->driver, dir, ca_digest, load);
    for (int i = 0; i < GF_TLS_FILES_COUNT; i++) {
        const char *path = load->options.texts[i];
        size_t size = 0;

        if (path[0])
            files.errors[i] = load->ops->file_read(load->driver, path, &blocks[i], &size);
        files.contents[i] = (struct gf_bytes){.data = size > 0 ? blocks[i] : "", .size = size};
        load->digest = gf_hash64(files.contents[i].data, size, load->digest) | 1;
    }
    if (load->digest != known_digest)
        load->context =
            gf_tls_context_create(&load->options, &files, &load->certificates, load->why);
    for (int i = 0; i < GF_TLS_FILES_COUNT; i++) {
        if (blocks[i])
            OPENSSL_cleanse(blocks[i], files.contents[i].size);
        gf_free(GF_MEMORY_OTHER, blocks[i]);
    }
}

/* Swaps it with the current one, unless that is newer than `version_max`. */
static bool load_install(struct gf_tls *tls, struct load *load, uint64_t version_max)
{
    bool is_due;

    pthread_mutex_lock(&tls->lock);
    is_due = tls->version <= version_max;
    if (is_due) {
        struct load old = tls->current;

        tls->current = *load;
        tls->version++;
        *load = old;
    }
    pthread_mutex_unlock(&tls->lock);
    return is_due;
}

int gf_tls_configure(struct gf_tls *tls, const struct gf_tls_options *options,
                     struct gf_driver *driver, char ret_why[GF_TLS_WHY_MAX])
{
    struct load load;
    bool is_installed;

    load_init(&load, options, driver);
    load_run(&load);
    memcpy(ret_why, load.why, GF_TLS_WHY_MAX);
    is_installed = load.context && load_install(tls, &load, UINT64_MAX);
    load_deinit(&load);
    return is_installed ? GF_OK : GF_EINVAL;
}

/* ---- reloading ------------------------------------------------------------------------------- */

static void reload_run(struct gf_task_op *task)
{
    load_run(&gf_container(task, struct gf_tls, task)->next);
}

static void reload_done(struct gf_op *op, int result)
{
    struct gf_tls *tls = gf_container(op, struct gf_tls, task.op);
    struct load *next = &tls->next;
    struct gf_tls_certificate own = next->certificates.own;
    int64_t now_s = (int64_t)(next->ops->wall_us(next->driver) / 1000000);

    (void)result; /* without a thread nothing was read, and the next reload tries again */
    if (next->context && (now_s < own.begin_s || now_s > own.end_s))
        snprintf(next->why, sizeof(next->why), "the new certificate %s",
                 now_s < own.begin_s ? "is not valid yet" : "has expired");
    if (next->why[0] && next->digest != tls->refused_digest)
        gf_log_line(GF_LOG_WARNING, "TLS: the old files stay in use: %s", next->why);
    tls->refused_digest = next->why[0] ? next->digest : 0;
    if (next->context && !next->why[0] && load_install(tls, next, tls->next_version))
        gf_log_line(GF_LOG_NOTICE, "TLS: new files are in use, with certificate %s", own.serial);
    load_deinit(next);
    tls->is_reloading = false;
}

void gf_tls_reload_start(struct gf_tls *tls)
{
    struct gf_driver *driver = gf_core_here()->driver;

    GF_ASSERT(!tls->is_reloading);
    pthread_mutex_lock(&tls->lock);
    load_init(&tls->next, &tls->current.options, driver);
    tls->next.digest = tls->current.digest;
    tls->next_version = tls->version;
    pthread_mutex_unlock(&tls->lock);
    tls->is_reloading = true;
    tls->task = (struct gf_task_op){.op.done = reload_done, .run = reload_run};
    driver->ops->task_start(driver, &tls->task);
}

bool gf_tls_is_reloading(const struct gf_tls *tls)
{
    return tls->is_reloading;
}

/* ---- for its users --------------------------------------------------------------------------- */

struct gf_tls_certificates gf_tls_certificates(struct gf_tls *tls)
{
    struct gf_tls_certificates certificates;

    pthread_mutex_lock(&tls->lock);
    certificates = tls->current.certificates;
    pthread_mutex_unlock(&tls->lock);
    return certificates;
}

/* An address is not sent as a name (RFC 6066, section 3). */
SSL *gf_tls_make_client_ssl(struct gf_tls *tls)
{
    char *host = tls->current.options.texts[GF_TLS_SERVER_NAME];
    SSL *ssl;

    load_run(&tls->current);
    ssl = tls->current.context ? SSL_new(tls->current.context) : NULL;
    if (ssl && !strchr(host, ':') && host[strspn(host, ".0123456789")])
        (void)SSL_set_tlsext_host_name(ssl, host); /* a server that needs it refuses then */
    return ssl;
}

const char *gf_tls_client_failure(const struct gf_tls *tls, const char *otherwise)
{
    return tls->current.why[0] ? tls->current.why : otherwise;
}

/* A core may wait for the lock, so SSL_new runs without it. */
SSL *gf_tls_make_ssl(struct gf_tls *tls)
{
    SSL_CTX *context;
    SSL *ssl;

    pthread_mutex_lock(&tls->lock);
    context = tls->current.context;
    SSL_CTX_up_ref(context);
    pthread_mutex_unlock(&tls->lock);
    ssl = SSL_new(context);
    SSL_CTX_free(context);
    return ssl;
}

struct gf_tls *gf_tls_create(void)
{
    struct gf_tls *tls = gf_alloc_zero(GF_MEMORY_OTHER, sizeof(*tls));

    pthread_mutex_init(&tls->lock, NULL);
    return tls;
}

struct gf_tls *gf_tls_create_client(const struct gf_tls_options *options, struct gf_driver *driver)
{
    struct gf_tls *tls = gf_tls_create();

    load_init(&tls->current, options, driver);
    return tls;
}

void gf_tls_destroy(struct gf_tls *tls)
{
    if (!tls)
        return;
    GF_ASSERT(!tls->is_reloading);
    load_deinit(&tls->current);
    pthread_mutex_destroy(&tls->lock);
    gf_free(GF_MEMORY_OTHER, tls);
}

/* See head.h. */
#include "modules/series/head.h"

#include "core/alloc.h"
#include "modules/series/wire.h"

static const char *const policy_names[GF_SERIES_POLICIES] = {"block", "first", "last",
                                                             "min",   "max",   "sum"};

enum gf_series_policy gf_series_policy_parse(struct gf_bytes name)
{
    uint32_t index = 0;

    while (index < GF_SERIES_POLICIES && !gf_bytes_is(name, policy_names[index]))
        index++;
    return (enum gf_series_policy)index;
}

const char *gf_series_policy_name(enum gf_series_policy policy)
{
    return policy_names[policy];
}

static bool text_copy(struct gf_bytes text, struct gf_bytes *ret_copy)
{
    char *data = text.size > 0 ? gf_alloc_try(GF_MEMORY_DATA, text.size) : NULL;

    if (!data && text.size > 0)
        return false;
    *ret_copy = (struct gf_bytes){data ? memcpy(data, text.data, text.size) : NULL, text.size};
    return true;
}

static void text_free(struct gf_bytes text)
{
    gf_free(GF_MEMORY_DATA, (void *)(uintptr_t)text.data);
}

/* ---- labels ---------------------------------------------------------------------------------- */

bool gf_series_set_labels(struct gf_series_head *head, struct gf_bytes labels)
{
    struct gf_bytes old = head->labels;

    if (!text_copy(labels, &head->labels))
        return false;
    text_free(old);
    return true;
}

bool gf_series_label_next(struct gf_bytes *rest, struct gf_series_label *ret_label)
{
    struct gf_loader loader = gf_series_loader(*rest);

    ret_label->name = gf_load_bytes(&loader);
    ret_label->value = gf_load_bytes(&loader);
    if (ret_label->name.size == 0 || ret_label->value.size == 0)
        return false;
    *rest = (struct gf_bytes){loader.at, gf_loader_left(&loader)};
    return true;
}

struct gf_bytes gf_series_label_find(struct gf_bytes labels, struct gf_bytes name)
{
    for (struct gf_series_label label; gf_series_label_next(&labels, &label);) {
        if (gf_bytes_equal(label.name, name))
            return label.value;
    }
    return GF_BYTES("");
}

static bool labels_are_whole(struct gf_bytes labels)
{
    for (struct gf_series_label label; gf_series_label_next(&labels, &label);)
        continue;
    return labels.size == 0;
}

/* ---- links ----------------------------------------------------------------------------------- */

struct gf_series_rule *gf_series_link_find(const struct gf_series_head *head, bool is_target,
                                           struct gf_bytes key)
{
    struct gf_series_links *links = head->links;

    for (uint32_t i = 0; links && links->is_target == is_target && i < links->count; i++) {
        if (gf_bytes_equal(links->rules[i].key, key))
            return &links->rules[i];
    }
    return NULL;
}

struct gf_series_rule *gf_series_link_add(struct gf_series_head *head, bool is_target,
                                          struct gf_bytes key)
{
    uint32_t count = head->links ? head->links->count : 0;
    struct gf_series_rule rule = {0};
    struct gf_series_links *links;

    if ((count > 0 && (is_target || head->links->is_target)) || count == GF_SERIES_RULES_MAX ||
        !text_copy(key, &rule.key))
        return NULL;
    links =
        gf_realloc_try(GF_MEMORY_DATA, head->links, sizeof(*links) + (count + 1) * sizeof(rule));
    if (!links) {
        text_free(rule.key);
        return NULL;
    }
    head->links = links;
    links->is_target = is_target;
    links->count = count + 1;
    links->rules[count] = rule;
    return &links->rules[count];
}

void gf_series_link_remove(struct gf_series_head *head, struct gf_series_rule *rule)
{
    struct gf_series_links *links = head->links;

    text_free(rule->key);
    gf_free(GF_MEMORY_DATA, rule->dues);
    links->count--;
    memmove(rule, rule + 1, (size_t)(links->rules + links->count - rule) * sizeof(*rule));
    if (links->count > 0)
        return;
    gf_free(GF_MEMORY_DATA, links);
    head->links = NULL;
}

/* ---- as a whole ------------------------------------------------------------------------------ */

void gf_series_head_deinit(struct gf_series_head *head)
{
    while (head->links)
        gf_series_link_remove(head, &head->links->rules[head->links->count - 1]);
    text_free(head->labels);
    *head = (struct gf_series_head){0};
}

size_t gf_series_head_memory(const struct gf_series_head *head)
{
    size_t size = head->labels.size;

    for (uint32_t i = 0; head->links && i < head->links->count; i++)
        size += sizeof(struct gf_series_rule) + head->links->rules[i].key.size;
    return size;
}

static void rule_save(const struct gf_series_rule *rule, struct gf_saver *saver)
{
    gf_save_u64(saver, (uint64_t)rule->buckets.duration_ms);
    gf_save_u64(saver, (uint64_t)rule->buckets.align_ms);
    gf_save_u64(saver, rule->aggregator);
    gf_save_u64(saver, (uint64_t)rule->since_ms);
    gf_save_i64(saver, rule->open_ms);
    gf_save_u64(saver, rule->dues_count);
    for (uint32_t i = 0; i < rule->dues_count; i++) {
        gf_save_u64(saver, (uint64_t)rule->dues[i].from);
        gf_save_u64(saver, (uint64_t)rule->dues[i].to);
    }
}

static bool rule_load(struct gf_series_rule *rule, struct gf_loader *loader)
{
    uint64_t count;

    rule->buckets.duration_ms = gf_series_load_time(loader);
    rule->buckets.align_ms = gf_series_load_time(loader);
    rule->aggregator = (uint8_t)gf_series_load_up_to(loader, GF_AGGREGATORS - 1);
    rule->since_ms = gf_series_load_time(loader);
    rule->open_ms = gf_load_i64(loader);
    count = gf_load_count(loader, 2);
    if (count > 0)
        rule->dues = gf_alloc_try(GF_MEMORY_DATA, count * sizeof(*rule->dues));
    for (; rule->dues && rule->dues_count < count; rule->dues_count++) {
        rule->dues[rule->dues_count].from = gf_series_load_time(loader);
        rule->dues[rule->dues_count].to = gf_series_load_time(loader);
    }
    return rule->buckets.duration_ms > 0 && rule->open_ms >= -1 && rule->dues_count == count;
}

void gf_series_head_save(const struct gf_series_head *head, struct gf_saver *saver)
{
    const struct gf_series_settings *settings = &head->settings;
    uint32_t count = head->links ? head->links->count : 0;

    gf_save_u64(saver, (uint64_t)settings->retention_ms);
    gf_save_u64(saver, (uint64_t)settings->ignore_ms);
    gf_save_double(saver, settings->ignore_value);
    gf_save_u64(saver, settings->chunk_size);
    gf_save_u64(saver, settings->policy);
    gf_save_u64(saver, settings->is_raw);
    gf_save_bytes(saver, head->labels);
    gf_save_u64(saver, gf_series_is_target(head));
    gf_save_u64(saver, count);
    for (uint32_t i = 0; i < count; i++) {
        gf_save_bytes(saver, head->links->rules[i].key);
        if (!head->links->is_target)
            rule_save(&head->links->rules[i], saver);
    }
}

static bool links_load(struct gf_series_head *head, struct gf_loader *loader)
{
    bool is_target = gf_series_load_up_to(loader, 1);

    for (uint64_t left = gf_load_count(loader, 1); left > 0; left--) {
        struct gf_bytes key = gf_load_bytes(loader);
        struct gf_series_rule *rule = gf_series_link_find(head, is_target, key)
                                          ? NULL
                                          : gf_series_link_add(head, is_target, key);

        if (!rule || !(is_target || rule_load(rule, loader)))
            return false;
    }
    return true;
}

bool gf_series_head_load(struct gf_series_head *head, struct gf_loader *loader)
{
    struct gf_series_settings *settings = &head->settings;
    struct gf_bytes labels;

    settings->retention_ms = gf_series_load_time(loader);
    settings->ignore_ms = gf_series_load_time(loader);
    settings->ignore_value = gf_load_double(loader);
    settings->chunk_size = (uint32_t)gf_series_load_up_to(loader, UINT32_MAX);
    settings->policy = (uint8_t)gf_series_load_up_to(loader, GF_SERIES_POLICIES);
    settings->is_raw = gf_series_load_up_to(loader, 1);
    labels = gf_load_bytes(loader);
    return settings->ignore_value >= 0 && labels_are_whole(labels) &&
           gf_series_set_labels(head, labels) && links_load(head, loader) && gf_loader_ok(loader);
}

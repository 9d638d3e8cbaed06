/* Files, folders, and what a crash makes of them. */
#include "sim/disk.h"

#include <stdlib.h>
#include <string.h>

#include "core/alloc.h"
#include "core/hash.h"

struct sim_disk_file {
    char *path; /* owned */
    bool is_dir;
    bool locked;
    bool removed;        /* but still open */
    uint32_t opened;     /* handles */
    uint64_t size;       /* bytes */
    uint64_t capacity;   /* bytes there is memory for */
    char *data;          /* as it is read; owned */
    char *safe;          /* as it is on the platter; owned */
    unsigned char *risk; /* one for each sector: they differ, perhaps; owned */
};

/* One operation in flight. */
struct flight {
    struct sim_event event;
    struct gf_link link;
    struct sim_disk *disk;
    struct sim_disk_handle *handle;
    struct gf_file_op *op;
    struct sim_disk_ready ready;
    uint64_t hash; /* of what is written */
    bool write;
};

/* One file that is about to go. */
struct removal {
    struct sim_event event;
    struct gf_link link;
    struct sim_disk *disk;
    struct gf_remove_op *op;
    struct sim_disk_ready ready;
};

/* ---- Memory: booked to no core, whoever calls ---- */

static void *memory_take(uint64_t size)
{
    struct gf_memory_account *account = gf_memory_account_use(NULL);
    void *block = gf_alloc_zero(GF_MEMORY_OTHER, size);

    gf_memory_account_use(account);
    return block;
}

static void memory_give(void *block)
{
    struct gf_memory_account *account = gf_memory_account_use(NULL);

    gf_free(GF_MEMORY_OTHER, block);
    gf_memory_account_use(account);
}

/* A larger block with the same content. */
static void *memory_grow(void *old, uint64_t old_size, uint64_t size)
{
    void *block = memory_take(size);

    if (old_size > 0)
        memcpy(block, old, old_size);
    memory_give(old);
    return block;
}

/* ---- Files ---- */

static uint32_t file_place(const struct sim_disk *disk, const char *path)
{
    uint32_t place = 0;

    while (place < disk->files_count && strcmp(disk->files[place]->path, path) < 0)
        place++;
    return place;
}

static struct sim_disk_file *file_find(const struct sim_disk *disk, const char *path)
{
    uint32_t place = file_place(disk, path);

    return place < disk->files_count && strcmp(disk->files[place]->path, path) == 0
               ? disk->files[place]
               : NULL;
}

static void file_name(struct sim_disk_file *file, const char *path)
{
    size_t size = strlen(path) + 1;

    memory_give(file->path);
    file->path = memory_take(size);
    memcpy(file->path, path, size);
}

static void file_insert(struct sim_disk *disk, struct sim_disk_file *file)
{
    uint32_t place = file_place(disk, file->path);

    if (disk->files_count == disk->files_capacity) {
        disk->files_capacity = 2 * disk->files_capacity + 16;
        disk->files = memory_grow(disk->files, disk->files_count * sizeof(disk->files[0]),
                                  disk->files_capacity * sizeof(disk->files[0]));
    }
    memmove(disk->files + place + 1, disk->files + place,
            (disk->files_count - place) * sizeof(disk->files[0]));
    disk->files[place] = file;
    disk->files_count++;
}

static struct sim_disk_file *file_create(struct sim_disk *disk, const char *path, bool is_dir)
{
    struct sim_disk_file *file = memory_take(sizeof(*file));

    file->is_dir = is_dir;
    file_name(file, path);
    file_insert(disk, file);
    return file;
}

static void file_destroy(struct sim_disk_file *file)
{
    if (!file)
        return;
    memory_give(file->path);
    memory_give(file->data);
    memory_give(file->safe);
    memory_give(file->risk);
    memory_give(file);
}

static void file_discard(struct sim_disk *disk, struct sim_disk_file *file)
{
    file_destroy(disk->trash);
    disk->trash = file;
}

static void file_unlink(struct sim_disk *disk, struct sim_disk_file *file)
{
    uint32_t place = file_place(disk, file->path);

    SIM_CHECK(disk->world, disk->files[place] == file);
    disk->files_count--;
    memmove(disk->files + place, disk->files + place + 1,
            (disk->files_count - place) * sizeof(disk->files[0]));
    disk->size -= file->size;
    file->removed = true;
    if (file->opened == 0)
        file_discard(disk, file);
}

static bool disk_has_room(struct sim_disk *disk, uint64_t size)
{
    if (disk->size + size <= disk->size_max)
        return true;
    disk->world->full_ns = disk->world->now_ns;
    return false;
}

static int file_grow(struct sim_disk *disk, struct sim_disk_file *file, uint64_t size)
{
    if (size <= file->size)
        return GF_OK;
    if (!disk_has_room(disk, size - file->size))
        return GF_ENOSPACE;
    if (size > file->capacity) {
        uint64_t capacity = (size + SIM_DISK_SECTOR - 1) / SIM_DISK_SECTOR * SIM_DISK_SECTOR;

        file->data = memory_grow(file->data, file->size, capacity);
        file->safe = memory_grow(file->safe, file->size, capacity);
        file->risk =
            memory_grow(file->risk, file->capacity / SIM_DISK_SECTOR, capacity / SIM_DISK_SECTOR);
        file->capacity = capacity;
    }
    disk->size += size - file->size;
    file->size = size;
    return GF_OK;
}

/* Puts bytes into the file, sectors of which only some may arrive. */
static void file_put(struct sim_disk_file *file, const struct gf_file_op *op, uint64_t at,
                     uint64_t size, bool sync)
{
    uint64_t first = at / SIM_DISK_SECTOR;
    uint64_t last = (at + size - 1) / SIM_DISK_SECTOR;

    memcpy(file->data + at, op->data + (at - op->offset), size);
    if (sync)
        memcpy(file->safe + at, file->data + at, size);
    /* A sector that is safe only in part is not. */
    for (uint64_t sector = first; sector <= last; sector++) {
        if (!sync)
            file->risk[sector] = 1;
    }
    if (sync && size >= SIM_DISK_SECTOR && at % SIM_DISK_SECTOR == 0)
        memset(file->risk + first, 0, size / SIM_DISK_SECTOR);
}

/* ---- Crashes ---- */

/* Of a hundred sectors so many are lost: all, none, or some. */
static uint64_t loss_draw(struct sim_world *world)
{
    static const uint64_t losses[] = {0, 10, 50, 90, 100};

    return losses[sim_below(world, GF_COUNT(losses))];
}

/* What arrives may be in the system's cache only, whatever the write wanted. */
static void flight_tear(struct flight *flight, uint64_t loss)
{
    struct sim_disk_file *file = flight->handle->file;
    const struct gf_file_op *op = flight->op;
    uint64_t end = op->offset + op->size;

    if (end > file->size)
        end = file->size;
    for (uint64_t at = op->offset; at < end;) {
        uint64_t next = (at / SIM_DISK_SECTOR + 1) * SIM_DISK_SECTOR;

        if (next > end)
            next = end;
        if (sim_below(flight->disk->world, 100) >= loss)
            file_put(file, op, at, next - at, false);
        at = next;
    }
}

static void file_lose(struct sim_disk *disk, struct sim_disk_file *file, uint64_t loss)
{
    for (uint64_t sector = 0; sector < file->capacity / SIM_DISK_SECTOR; sector++) {
        uint64_t at = sector * SIM_DISK_SECTOR;

        if (!file->risk[sector])
            continue;
        if (sim_below(disk->world, 100) < loss)
            memcpy(file->data + at, file->safe + at, SIM_DISK_SECTOR);
        else
            memcpy(file->safe + at, file->data + at, SIM_DISK_SECTOR);
        file->risk[sector] = 0;
    }
}

void sim_disk_crash(struct sim_disk *disk, bool power)
{
    uint64_t loss = loss_draw(disk->world);

    SIM_CHECK(disk->world, !disk->dead);
    sim_note(disk->world, "disk crash", power, (int64_t)loss);
    for (struct gf_link *link = gf_list_peek_front(&disk->in_flight); link;
         link = gf_list_next(&disk->in_flight, link)) {
        struct flight *flight = gf_container(link, struct flight, link);

        if (flight->write)
            flight_tear(flight, loss);
    }
    loss = loss_draw(disk->world);
    for (uint32_t i = 0; power && i < disk->files_count; i++)
        file_lose(disk, disk->files[i], loss);
    disk->dead = true;
    disk->crash_at = 0;
}

void sim_disk_drop(struct sim_disk *disk)
{
    struct gf_link *link;

    SIM_CHECK(disk->world, disk->dead);
    while ((link = gf_list_pop_front(&disk->in_flight))) {
        struct flight *flight = gf_container(link, struct flight, link);

        sim_cancel(disk->world, &flight->event);
        flight->handle->in_flight--;
        memory_give(flight);
    }
    while ((link = gf_list_pop_front(&disk->removals))) {
        struct removal *removal = gf_container(link, struct removal, link);

        sim_cancel(disk->world, &removal->event);
        memory_give(removal);
    }
    for (int i = 0; i < SIM_DISK_HANDLES_MAX; i++) {
        if (disk->handles[i].file)
            sim_disk_close(disk, disk->handle_first + i);
    }
}

void sim_disk_boot(struct sim_disk *disk)
{
    SIM_CHECK(disk->world, gf_list_empty(&disk->in_flight));
    SIM_CHECK(disk->world, gf_list_empty(&disk->removals));
    for (int i = 0; i < SIM_DISK_HANDLES_MAX; i++)
        SIM_CHECK(disk->world, disk->handles[i].file == NULL);
    for (uint32_t i = 0; i < disk->files_count; i++)
        disk->files[i]->locked = false;
    disk->dead = false;
    disk->refused = false;
}

/* Something is about to change; false: it cannot any more. A crash that is due comes now, or before
 * the next change. */
static bool disk_step(struct sim_disk *disk)
{
    if (disk->dead)
        return false;
    if (++disk->steps != disk->crash_at)
        return true;
    if (sim_one_in(disk->world, 2)) {
        sim_disk_crash(disk, disk->crash_is_power);
        return false;
    }
    disk->crash_at++;
    return true;
}

/* ---- Reading and writing ---- */

static struct sim_disk_handle *handle_find(struct sim_disk *disk, int handle)
{
    struct sim_disk_handle *found = &disk->handles[handle - disk->handle_first];

    SIM_CHECK(disk->world, handle >= disk->handle_first);
    SIM_CHECK(disk->world, handle < disk->handle_first + SIM_DISK_HANDLES_MAX);
    SIM_CHECK(disk->world, found->file != NULL);
    return found;
}

static int flight_write(struct flight *flight)
{
    struct sim_disk *disk = flight->disk;
    struct sim_disk_file *file = flight->handle->file;
    struct gf_file_op *op = flight->op;
    int error;

    SIM_CHECK(disk->world, gf_hash64(op->data, op->size, 0) == flight->hash);
    if (!disk_step(disk))
        return GF_EIO;
    error = file_grow(disk, file, op->offset + op->size);
    if (error != GF_OK)
        return error;
    if (disk->copies && !disk_has_room(disk, op->size)) {
        flight_tear(flight, loss_draw(disk->world)); /* all of it arrives when the sync fails */
        return GF_ENOSPACE;
    }
    if (disk->error_at != 0 && disk->steps >= disk->error_at) {
        disk->error_at = 0;
        disk->refused = true;
        flight_tear(flight, loss_draw(disk->world));
        return GF_EIO;
    }
    file_put(file, op, op->offset, op->size, op->sync);
    return GF_OK;
}

int sim_disk_read(struct sim_disk *disk, int handle, struct gf_file_op *op)
{
    const struct sim_disk_file *file = handle_find(disk, handle)->file;

    if (disk->dead)
        return GF_EIO;
    op->read = op->offset >= file->size ? 0 : file->size - op->offset;
    if (op->read > op->size)
        op->read = op->size;
    if (op->read > 0)
        memcpy(op->data, file->data + op->offset, op->read);
    return GF_OK;
}

static void flight_fire(struct sim_event *event)
{
    struct flight *flight = gf_container(event, struct flight, event);
    struct sim_disk *disk = flight->disk;
    struct gf_op *op = &flight->op->op;
    struct sim_disk_ready ready = flight->ready;

    op->result = flight->write ? flight_write(flight) : sim_disk_read(disk, op->handle, flight->op);
    gf_list_remove(&flight->link); /* not before: a crash in there tears it */
    sim_note(disk->world, flight->write ? "disk write" : "disk read", (int64_t)flight->op->offset,
             op->result);
    flight->handle->in_flight--;
    memory_give(flight);
    ready.call(ready.context, op);
}

static void flight_check(const struct flight *flight)
{
    struct sim_disk *disk = flight->disk;
    const struct gf_file_op *op = flight->op;

    SIM_CHECK(disk->world, op->size > 0);
    SIM_CHECK(disk->world, !flight->write || (flight->handle->flags & GF_FILE_WRITE));
    if (flight->handle->flags & GF_FILE_DIRECT) {
        SIM_CHECK(disk->world, (uintptr_t)op->data % GF_FILE_BLOCK == 0);
        SIM_CHECK(disk->world, op->size % GF_FILE_BLOCK == 0);
        SIM_CHECK(disk->world, op->offset % GF_FILE_BLOCK == 0);
    }
    for (struct gf_link *link = gf_list_peek_front(&disk->in_flight); link;
         link = gf_list_next(&disk->in_flight, link)) {
        const struct flight *other = gf_container(link, struct flight, link);

        SIM_CHECK(disk->world, other->op != op);
        if (other->handle->file == flight->handle->file && other->write && flight->write)
            SIM_CHECK(disk->world, other->op->offset + other->op->size <= op->offset ||
                                       op->offset + op->size <= other->op->offset);
    }
}

void sim_disk_start(struct sim_disk *disk, struct gf_file_op *op, bool write,
                    struct sim_disk_ready ready)
{
    struct flight *flight = memory_take(sizeof(*flight));
    uint64_t slow_ns = disk->delay_max_ns > 0 ? sim_size(disk->world, disk->delay_max_ns) : 0;

    flight->event.fire = flight_fire;
    flight->disk = disk;
    flight->handle = handle_find(disk, op->op.handle);
    flight->op = op;
    flight->ready = ready;
    flight->write = write;
    flight->hash = write ? gf_hash64(op->data, op->size, 0) : 0;
    flight_check(flight);
    flight->handle->in_flight++;
    gf_list_push_back(&disk->in_flight, &flight->link);
    sim_schedule(disk->world, &flight->event,
                 sim_delay(disk->world) + disk->delay_min_ns + slow_ns);
}

/* ---- Names ---- */

static bool path_has_dir(const struct sim_disk *disk, const char *path)
{
    char dir[512];
    const char *slash = strrchr(path, '/');
    const struct sim_disk_file *found;

    if (!slash || slash == path)
        return true;
    SIM_CHECK(disk->world, (size_t)(slash - path) < sizeof(dir));
    memcpy(dir, path, (size_t)(slash - path));
    dir[slash - path] = '\0';
    found = file_find(disk, dir);
    return found && found->is_dir;
}

static int handle_open(struct sim_disk *disk, struct sim_disk_file *file, uint32_t flags)
{
    for (int i = 0; i < SIM_DISK_HANDLES_MAX; i++) {
        if (disk->handles[i].file)
            continue;
        disk->handles[i] = (struct sim_disk_handle){.file = file, .flags = flags};
        file->opened++;
        return disk->handle_first + i;
    }
    return GF_EMFILE;
}

int sim_disk_open(struct sim_disk *disk, const char *path, uint32_t flags)
{
    struct sim_disk_file *file = file_find(disk, path);

    if (disk->dead)
        return GF_EIO;
    if (file && (flags & GF_FILE_SYNC))
        file_lose(disk, file, 0);
    if (!(flags & GF_FILE_CREATE))
        return file && !file->is_dir ? handle_open(disk, file, flags) : GF_ENOENT;
    if (file)
        return GF_EEXIST;
    if (!path_has_dir(disk, path))
        return GF_ENOENT;
    if (!disk_step(disk))
        return GF_EIO;
    return handle_open(disk, file_create(disk, path, false), flags);
}

int sim_disk_size(struct sim_disk *disk, int handle, uint64_t *ret_size)
{
    if (disk->dead)
        return GF_EIO;
    *ret_size = handle_find(disk, handle)->file->size;
    return GF_OK;
}

/* Contents are not promised: what another file held is the worst that can be there. */
int sim_disk_allocate(struct sim_disk *disk, int handle, uint64_t size)
{
    struct sim_disk_file *file = handle_find(disk, handle)->file;
    uint64_t old_size = file->size;
    int error;

    if (!disk_step(disk))
        return GF_EIO;
    error = file_grow(disk, file, size);
    if (error == GF_OK && disk->trash && disk->trash->size > old_size &&
        sim_one_in(disk->world, 2)) {
        uint64_t end = disk->trash->size < file->size ? disk->trash->size : file->size;

        if (end > old_size) {
            memcpy(file->data + old_size, disk->trash->data + old_size, end - old_size);
            memcpy(file->safe + old_size, disk->trash->data + old_size, end - old_size);
        }
    }
    return error;
}

void sim_disk_close(struct sim_disk *disk, int handle)
{
    struct sim_disk_handle *found = handle_find(disk, handle);
    struct sim_disk_file *file = found->file;

    SIM_CHECK(disk->world, found->in_flight == 0);
    found->file = NULL;
    if (--file->opened == 0 && file->removed)
        file_discard(disk, file);
}

int sim_disk_rename(struct sim_disk *disk, const char *from, const char *to)
{
    struct sim_disk_file *file = file_find(disk, from);
    struct sim_disk_file *old = file_find(disk, to);

    if (!disk_step(disk))
        return GF_EIO;
    if (!file)
        return GF_ENOENT;
    if (old)
        file_unlink(disk, old);
    disk->files_count--;
    for (uint32_t place = 0, kept = 0; place <= disk->files_count; place++) {
        if (disk->files[place] != file)
            disk->files[kept++] = disk->files[place];
    }
    file_name(file, to);
    file_insert(disk, file);
    return GF_OK;
}

static bool dir_is_empty(const struct sim_disk *disk, const char *path)
{
    size_t size = strlen(path);

    for (uint32_t i = 0; i < disk->files_count; i++) {
        if (strncmp(disk->files[i]->path, path, size) == 0 && disk->files[i]->path[size] == '/')
            return false;
    }
    return true;
}

int sim_disk_remove(struct sim_disk *disk, const char *path)
{
    struct sim_disk_file *file = file_find(disk, path);

    if (!disk_step(disk))
        return GF_EIO;
    if (!file)
        return GF_ENOENT;
    if (file->is_dir && !dir_is_empty(disk, path))
        return GF_EEXIST;
    file_unlink(disk, file);
    return GF_OK;
}

static void removal_fire(struct sim_event *event)
{
    struct removal *removal = gf_container(event, struct removal, event);
    struct sim_disk_ready ready = removal->ready;
    struct gf_op *op = &removal->op->op;

    op->result = sim_disk_remove(removal->disk, removal->op->path);
    sim_note(removal->disk->world, "disk remove", 0, op->result);
    gf_list_remove(&removal->link);
    memory_give(removal);
    ready.call(ready.context, op);
}

void sim_disk_remove_start(struct sim_disk *disk, struct gf_remove_op *op,
                           struct sim_disk_ready ready)
{
    struct removal *removal = memory_take(sizeof(*removal));

    removal->event.fire = removal_fire;
    removal->disk = disk;
    removal->op = op;
    removal->ready = ready;
    gf_list_push_back(&disk->removals, &removal->link);
    sim_schedule(disk->world, &removal->event, sim_delay(disk->world));
}

int sim_disk_dir_make(struct sim_disk *disk, const char *path)
{
    char dir[512];
    size_t size = strlen(path);

    SIM_CHECK(disk->world, size < sizeof(dir));
    if (!disk_step(disk))
        return GF_EIO;
    for (size_t end = 1; end <= size; end++) {
        if (path[end] != '/' && path[end] != '\0')
            continue;
        memcpy(dir, path, end);
        dir[end] = '\0';
        if (!file_find(disk, dir))
            file_create(disk, dir, true);
        else if (!file_find(disk, dir)->is_dir)
            return GF_EEXIST;
    }
    return GF_OK;
}

static int name_compare(const void *a, const void *b)
{
    return strcmp(*(char *const *)a, *(char *const *)b);
}

int sim_disk_dir_list(struct sim_disk *disk, const char *path,
                      void (*each)(void *context, const char *name), void *context)
{
    size_t size = strlen(path);
    const char **names;
    uint32_t count = 0;

    if (disk->dead)
        return GF_EIO;
    if (!file_find(disk, path))
        return GF_ENOENT;
    names = memory_take((disk->files_count + 1) * sizeof(names[0]));
    for (uint32_t i = 0; i < disk->files_count; i++) {
        const char *other = disk->files[i]->path;

        if (strncmp(other, path, size) == 0 && other[size] == '/' && !strchr(other + size + 1, '/'))
            names[count++] = other + size + 1;
    }
    qsort(names, count, sizeof(names[0]), name_compare);
    for (uint32_t i = 0; i < count; i++)
        each(context, names[i]);
    memory_give(names);
    return GF_OK;
}

int sim_disk_dir_lock(struct sim_disk *disk, const char *path)
{
    struct sim_disk_file *dir = file_find(disk, path);

    if (disk->dead)
        return GF_EIO;
    if (!dir)
        return GF_ENOENT;
    if (dir->locked)
        return GF_EBUSY;
    dir->locked = true;
    return GF_OK;
}

int sim_disk_replace(struct sim_disk *disk, const char *path, struct gf_bytes content)
{
    struct sim_disk_file *file = file_find(disk, path);
    int error;

    if (!disk_step(disk))
        return GF_EIO;
    if (!disk_has_room(disk, content.size)) /* beside the old one */
        return GF_ENOSPACE;
    if (file)
        file_unlink(disk, file);
    file = file_create(disk, path, false);
    error = file_grow(disk, file, content.size);
    if (error == GF_OK && content.size > 0) {
        memcpy(file->data, content.data, content.size);
        memcpy(file->safe, content.data, content.size);
    }
    return error;
}

char *sim_disk_bytes(struct sim_disk *disk, const char *path, uint64_t *ret_size)
{
    struct sim_disk_file *file = file_find(disk, path);

    if (!file || file->is_dir)
        return NULL;
    *ret_size = file->size;
    return file->data ? file->data : file->path; /* an empty file has no bytes of its own */
}

void sim_disk_copy(struct sim_disk *to, const struct sim_disk *from)
{
    for (uint32_t i = 0; i < from->files_count; i++) {
        const struct sim_disk_file *file = from->files[i];
        struct gf_bytes content = {.data = file->data, .size = file->size};

        if (file->is_dir)
            file_create(to, file->path, true);
        else
            SIM_CHECK(to->world, sim_disk_replace(to, file->path, content) == GF_OK);
    }
}

void sim_disk_init(struct sim_disk *disk, struct sim_world *world)
{
    *disk = (struct sim_disk){
        .world = world, .handle_first = SIM_DISK_HANDLE_FIRST, .size_max = UINT64_MAX};
    gf_list_init(&disk->in_flight);
    gf_list_init(&disk->removals);
}

void sim_disk_deinit(struct sim_disk *disk)
{
    SIM_CHECK(disk->world, gf_list_empty(&disk->in_flight));
    SIM_CHECK(disk->world, gf_list_empty(&disk->removals));
    for (uint32_t i = 0; i < disk->files_count; i++)
        file_destroy(disk->files[i]);
    memory_give(disk->files);
    file_destroy(disk->trash);
    disk->trash = NULL;
    disk->files = NULL;
    disk->files_count = 0;
}

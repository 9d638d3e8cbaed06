/* Fibers. On x86-64 a switch is a dozen instructions. Elsewhere it is swapcontext, whose system
 * call for the signal mask costs about half a microsecond. */
#include "core/fiber.h"

#include <sys/mman.h>
#include <ucontext.h>

#include "core/alloc.h"
#include "core/assert.h"
#include "core/core.h"
#include "core/pages.h"

#define STACK_SIZE (512u * 1024u) /* the deepest JSON path takes half, or more under a sanitizer */
#define FREE_MAX 4u               /* stacks kept */

/* Only the C library knows how to switch a shadow stack. */
#if defined(__x86_64__) && !(defined(__CET__) && (__CET__ & 2))
#define SWITCH_BY_HAND
#endif

#ifdef __SANITIZE_ADDRESS__
#include <sanitizer/common_interface_defs.h>
#endif
#ifdef __SANITIZE_THREAD__
#include <sanitizer/tsan_interface.h>
#endif

/* Where a stack goes on. */
struct place {
#ifdef SWITCH_BY_HAND
    void *stack_pointer; /* to the address of the next instruction */
#else
    ucontext_t context;
#endif
};

struct gf_fiber {
    struct gf_link link;
    void (*main)(void *context);
    void *main_context;
    bool ended;
    struct gf_stack_local local;
    char *stack; /* the lowest page is the guard; owned */
    size_t stack_size;
    struct place here;
    struct place back;
    /* What the sanitizers want to know of both sides of a switch. */
    void *fake;
    const void *back_stack;
    size_t back_stack_size;
    void *tsan;
    void *back_tsan;
};

/* Switches are told to the sanitizers in two halves: before, on the old stack, and after, on the
 * new one. */

static void switch_begin(void **fake, const void *stack, size_t size, void *tsan)
{
#ifdef __SANITIZE_ADDRESS__
    __sanitizer_start_switch_fiber(fake, stack, size);
#endif
#ifdef __SANITIZE_THREAD__
    __tsan_switch_to_fiber(tsan, 0);
#endif
    (void)fake;
    (void)stack;
    (void)size;
    (void)tsan;
}

static void switch_end(void *fake, const void **ret_stack, size_t *ret_size)
{
#ifdef __SANITIZE_ADDRESS__
    __sanitizer_finish_switch_fiber(fake, ret_stack, ret_size);
#endif
    (void)fake;
    (void)ret_stack;
    (void)ret_size;
}

static void fiber_register(struct gf_fiber *fiber)
{
#ifdef __SANITIZE_THREAD__
    fiber->tsan = __tsan_create_fiber(0);
#endif
    (void)fiber;
}

static void fiber_unregister(struct gf_fiber *fiber)
{
#ifdef __SANITIZE_THREAD__
    __tsan_destroy_fiber(fiber->tsan);
#endif
    (void)fiber;
}

static void note_back(struct gf_fiber *fiber)
{
#ifdef __SANITIZE_THREAD__
    fiber->back_tsan = __tsan_get_current_fiber();
#endif
    (void)fiber;
}

/* A fiber that is used again goes on in this loop. */
static void fiber_main(struct gf_fiber *fiber)
{
    switch_end(NULL, &fiber->back_stack, &fiber->back_stack_size);
    for (;;) {
        fiber->main(fiber->main_context);
        if (fiber->local.end)
            fiber->local.end(&fiber->local);
        fiber->local.end = NULL;
        fiber->ended = true;
        gf_fiber_leave(fiber);
    }
}

#ifdef SWITCH_BY_HAND

/* The compiler saves what the list of clobbers names. Callers must take this for any function,
 * which preserves no vector register either. `fiber` is the argument of a new fiber_main. */
#if __has_attribute(noipa)
#define OPAQUE __attribute__((noipa))
#else
#define OPAQUE __attribute__((noinline))
#endif
OPAQUE static void place_switch(struct gf_fiber *fiber, struct place *from, struct place *to)
{
    __asm__ volatile("subq $128, %%rsp\n" /* the red zone */
                     "pushq %%rbp\n"
                     "leaq 1f(%%rip), %%rax\n"
                     "pushq %%rax\n"
                     "movq %%rsp, (%%rsi)\n"
                     "movq (%%rdx), %%rsp\n"
                     "popq %%rax\n"
                     "xorl %%ebp, %%ebp\n"
                     "jmpq *%%rax\n"
                     "1: popq %%rbp\n"
                     "addq $128, %%rsp"
                     : "+D"(fiber), "+S"(from), "+d"(to)
                     :
                     : "rax", "rbx", "rcx", "r8", "r9", "r10", "r11", "r12", "r13", "r14", "r15",
                       "cc", "memory");
}

static void fiber_prepare(struct gf_fiber *fiber)
{
    uintptr_t *top = (uintptr_t *)(void *)(fiber->stack + fiber->stack_size);

    top[-1] = 0; /* the return address of fiber_main */
    top[-2] = (uintptr_t)fiber_main;
    fiber->here.stack_pointer = &top[-2];
}

#else

static void place_switch(struct gf_fiber *fiber, struct place *from, struct place *to)
{
    (void)fiber;
    swapcontext(&from->context, &to->context);
}

/* makecontext passes ints only. */
static void fiber_begin(unsigned high, unsigned low)
{
    fiber_main((struct gf_fiber *)(((uintptr_t)high << 32) | low));
}

/* Not inlined: getcontext returns twice as far as the compiler knows. */
__attribute__((noinline)) static void fiber_prepare(struct gf_fiber *fiber)
{
    ucontext_t *context = &fiber->here.context;
    uintptr_t address = (uintptr_t)fiber;
    int error = getcontext(context);

    GF_ASSERT(error == 0);
    context->uc_stack.ss_sp = fiber->stack;
    context->uc_stack.ss_size = fiber->stack_size;
    context->uc_link = NULL;
    makecontext(context, (void (*)(void))fiber_begin, 2, (unsigned)(address >> 32),
                (unsigned)address);
}

#endif

void gf_fibers_init(struct gf_fibers *fibers)
{
    *fibers = (struct gf_fibers){.stack_size = STACK_SIZE, .free_max = FREE_MAX};
    gf_list_init(&fibers->free);
}

static void fiber_destroy(struct gf_fiber *fiber)
{
    fiber_unregister(fiber);
    munmap(fiber->stack, fiber->stack_size);
    gf_free(GF_MEMORY_OTHER, fiber);
}

void gf_fibers_deinit(struct gf_fibers *fibers)
{
    struct gf_link *link;

    GF_ASSERT(fibers->busy_count == 0);
    while ((link = gf_list_pop_front(&fibers->free)))
        fiber_destroy(gf_container(link, struct gf_fiber, link));
    *fibers = (struct gf_fibers){0};
}

/* From the system: it ends with a guard page. */
static char *stack_create(size_t size)
{
    char *stack = mmap(NULL, size, PROT_READ | PROT_WRITE,
                       MAP_PRIVATE | MAP_ANONYMOUS | MAP_STACK | MAP_NORESERVE, -1, 0);

    if (stack == MAP_FAILED)
        return NULL;
    if (mprotect(stack, gf_system_page_size(), PROT_NONE) != 0) {
        munmap(stack, size);
        return NULL;
    }
    (void)madvise(stack, size, MADV_NOHUGEPAGE); /* most of it is never touched */
    return stack;
}

static struct gf_fiber *fiber_acquire(struct gf_fibers *fibers)
{
    struct gf_link *link = gf_list_pop_front(&fibers->free);
    struct gf_fiber *fiber;
    char *stack;

    if (link) {
        fibers->free_count--;
        return gf_container(link, struct gf_fiber, link);
    }
    stack = stack_create(fibers->stack_size);
    if (!stack)
        return NULL;
    fiber = gf_alloc_zero(GF_MEMORY_OTHER, sizeof(*fiber));
    fiber->stack = stack;
    fiber->stack_size = fibers->stack_size;
    fiber_register(fiber);
    fiber_prepare(fiber);
    return fiber;
}

static void fiber_release(struct gf_fibers *fibers, struct gf_fiber *fiber)
{
    fibers->busy_count--;
    if (fibers->free_count >= fibers->free_max) {
        fiber_destroy(fiber);
        return;
    }
    gf_list_push_front(&fibers->free, &fiber->link);
    fibers->free_count++;
}

bool gf_fiber_enter(struct gf_fibers *fibers, struct gf_fiber *fiber)
{
    struct gf_core *core = gf_core_here();
    struct gf_fiber *outer = core ? core->fiber : NULL;
    void *fake = NULL;

    GF_ASSERT(!fiber->ended);
    if (core)
        core->fiber = fiber;
    note_back(fiber);
    switch_begin(&fake, fiber->stack, fiber->stack_size, fiber->tsan);
    place_switch(fiber, &fiber->back, &fiber->here);
    switch_end(fake, NULL, NULL);
    if (core)
        core->fiber = outer;
    if (!fiber->ended)
        return false;
    fiber_release(fibers, fiber);
    return true;
}

bool gf_fiber_start(struct gf_fibers *fibers, void (*main)(void *context), void *context,
                    struct gf_fiber **ret_fiber)
{
    struct gf_fiber *fiber = fiber_acquire(fibers);

    if (!fiber)
        return false;
    fibers->busy_count++;
    fiber->main = main;
    fiber->main_context = context;
    fiber->ended = false;
    *ret_fiber = fiber;
    if (gf_fiber_enter(fibers, fiber))
        *ret_fiber = NULL;
    return true;
}

void gf_fiber_leave(struct gf_fiber *fiber)
{
    switch_begin(&fiber->fake, fiber->back_stack, fiber->back_stack_size, fiber->back_tsan);
    place_switch(fiber, &fiber->here, &fiber->back);
    switch_end(fiber->fake, &fiber->back_stack, &fiber->back_stack_size);
}

struct gf_stack_local *gf_fiber_local(struct gf_fiber *fiber)
{
    return &fiber->local;
}

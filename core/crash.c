/* The handler of fatal signals. See crash.h. */
#include "core/crash.h"

#include <limits.h>
#include <sched.h>
#include <signal.h>
#include <stdbool.h>
#include <unistd.h>

#include "core/assert.h"
#include "core/program.h"

static const int fatal_signals[] = {SIGSEGV, SIGBUS, SIGILL, SIGFPE, SIGABRT};

struct watch {
    void (*report)(int signal_number);
    struct sigaction before[NSIG];
    char **argv;
    /* As at the start. A new program would inherit those of the thread that has crashed. */
    sigset_t mask;
    cpu_set_t cpus;
};

/* tidy: allow mutable - a handler gets no argument; written before any thread starts */
static struct watch watch;

/* A fault of the CPU happens again on return, so a core dump or a sanitizer sees the real one. */
static void signal_handle(int number, siginfo_t *info, void *context)
{
    bool is_fault = info->si_code > 0;

    (void)context;
    if (is_fault || info->si_pid == getpid())
        watch.report(number);
    sigaction(number, &watch.before[number], NULL);
    if (!is_fault)
        (void)raise(number);
}

void gf_crash_watch(void (*report)(int signal_number), char **argv)
{
    const struct sigaction action = {.sa_sigaction = signal_handle,
                                     .sa_flags = SA_SIGINFO | SA_ONSTACK};

    watch.report = report;
    watch.argv = argv;
    pthread_sigmask(SIG_BLOCK, NULL, &watch.mask);
    (void)sched_getaffinity(0, sizeof(watch.cpus), &watch.cpus);
    for (size_t i = 0; i < GF_COUNT(fatal_signals); i++)
        sigaction(fatal_signals[i], &action, &watch.before[fatal_signals[i]]);
}

void gf_crash_use_stack(void *stack)
{
    stack_t now;

    if (sigaltstack(NULL, &now) == 0 && (now.ss_flags & SS_DISABLE))
        sigaltstack(&(stack_t){.ss_sp = stack, .ss_size = GF_CRASH_STACK_SIZE}, NULL);
}

void gf_crash_leave_stack(const void *stack)
{
    stack_t now;

    if (sigaltstack(NULL, &now) == 0 && now.ss_sp == stack)
        sigaltstack(&(stack_t){.ss_flags = SS_DISABLE}, NULL);
}

void gf_crash_restart(void)
{
    char path[PATH_MAX];
    cpu_set_t cpus;

    if (gf_program_path(path, sizeof(path))[0] == '\0')
        return;
    /* Only if it was pinned: a filter of system calls may forbid the call. */
    if (sched_getaffinity(0, sizeof(cpus), &cpus) == 0 && !CPU_EQUAL(&cpus, &watch.cpus))
        (void)sched_setaffinity(0, sizeof(watch.cpus), &watch.cpus);
    pthread_sigmask(SIG_SETMASK, &watch.mask, NULL);
    execv(path, watch.argv);
}

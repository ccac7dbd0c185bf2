/* Delivers Trial's signal at the start of a turn. One from outside would reach any thread, at any time. */
#include "turns.h"

enum { BLOCK = 0, UNBLOCK = 1, SET = 2, RESTARTS = 0x10000000 };

/* The kernel's `struct sigaction`. */
typedef struct { void *handler; unsigned long flags; uint64_t rest[2]; } Action;

/* The last signal that a thread has handled. Its address is the key of the threads that wait for a signal. */
static int latest;

static uint64_t bit_of(int signal) { return 1UL << (signal - 1); }

static void raise_here(int signal) {
  uint64_t only = bit_of(signal), before = 0;
  KERNEL(SYS_rt_sigprocmask, UNBLOCK, &only, &before, sizeof only);
  KERNEL(SYS_tkill, KERNEL(SYS_gettid), signal);
  KERNEL(SYS_rt_sigprocmask, SET, &before, 0L, sizeof before);
}

/* Linux prefers the first thread, and Python runs its handlers only there. */
void deliver(int signal) {
  if (!is_application || !threads[0].is_used) {
    raise_here(signal);
    return;
  }
  threads[0].signal = signal;
  interrupt(threads);
}

void handle_signal(void) {
  latest = me->signal;
  me->signal = 0;

  uint64_t blocked = 0;
  KERNEL(SYS_rt_sigprocmask, BLOCK, 0L, &blocked, sizeof blocked);
  if (!(blocked & bit_of(latest))) {
    raise_here(latest);
    return;
  }

  /* The program takes it with `sigwait` or a `signalfd`. */
  me->is_interrupted = false;
  KERNEL(SYS_kill, KERNEL(SYS_getpid), latest);
  wake(&latest, EVERYONE);
}

bool must_break_off(void) {
  Action action = {0};
  return me->is_interrupted && !KERNEL(SYS_rt_sigaction, latest, 0L, &action, sizeof(uint64_t)) && !(action.flags & RESTARTS);
}

EXPORT int sigtimedwait(const void *set, void *info, const Timespec *length) {
  if (!me) return REAL(sigtimedwait)(set, info, length);
  int64_t deadline = length ? deadline_after(length) : NEVER;
  int signal;
  do signal = REAL(sigtimedwait)(set, info, &(Timespec){0, 0});
  while (signal < 0 && errno == EAGAIN && block((Wait){.key = &latest, .deadline = deadline}));
  return signal;
}

EXPORT int sigwaitinfo(const void *set, void *info) { return me ? sigtimedwait(set, info, 0) : REAL(sigwaitinfo)(set, info); }

EXPORT int sigwait(const void *set, int *signal) {
  if (!me) return REAL(sigwait)(set, signal);
  *signal = sigtimedwait(set, 0, 0);
  return *signal < 0 ? errno : 0;
}

EXPORT int pause(void) {
  if (!me) return REAL(pause)();
  do block((Wait){.deadline = NEVER});
  while (!me->is_interrupted);
  return fail(EINTR);
}

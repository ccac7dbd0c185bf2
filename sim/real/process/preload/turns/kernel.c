/* The calls that programs make through `syscall`, and what they learn of the machine. */
#include <stdarg.h>

#include "turns.h"

/* Pools of threads take their size from this. One core would leave them nothing to race with. */
enum { CORES = 4 };

static int await_futex(const int *word, int expected, int64_t deadline) {
  if (*word != expected) return fail(EAGAIN);
  return block((Wait){.key = word, .deadline = deadline}) ? 0 : fail(ETIMEDOUT);
}

/* The JVM's safepoints, C++'s static variables and Rust's locks use futexes directly. */
static long futex(const long *words) {
  enum { WAIT = 0, WAKE = 1, WAIT_UNTIL = 9, WAKE_MASKED = 10, OPERATION = 127 };
  const int *word = (int *)words[0];
  const Timespec *time = (Timespec *)words[3];

  switch (words[1] & OPERATION) {
    case WAKE: case WAKE_MASKED: return wake(word, words[2]);
    case WAIT: return await_futex(word, words[2], time ? deadline_after(time) : NEVER);
    case WAIT_UNTIL: return await_futex(word, words[2], time ? deadline_at(time) : NEVER);
    default: return KERNEL(SYS_futex, words[0], words[1], words[2], words[3], words[4], words[5]);
  }
}

EXPORT long syscall(long number, ...) {
  long words[6];
  va_list list;
  va_start(list, number);
  for (size_t index = 0; index < COUNT(words); index++) words[index] = va_arg(list, long);
  va_end(list);

  if (number == SYS_close) untrack(words[0]);
  if (me) {
    switch (number) {
      case SYS_futex: return futex(words);
      case SYS_getrandom: return fill_randomly((void *)words[0], words[1]);
      case SYS_nanosleep: return nanosleep((Timespec *)words[0], (Timespec *)words[1]);
      /* The kernel's workers would finish libuv's work on files at any time. */
      case SYS_io_uring_setup: return fail(ENOSYS);
    }
  }
  return KERNEL(number, words[0], words[1], words[2], words[3], words[4], words[5]);
}

EXPORT long sysconf(int name) {
  enum { CONFIGURED_CORES = 83, ONLINE_CORES = 84 };
  return me && is_application && (name == CONFIGURED_CORES || name == ONLINE_CORES) ? CORES : REAL(sysconf)(name);
}

/* Trial moves the process between cores as it goes. */
EXPORT int sched_getaffinity(int id, size_t size, uint8_t *cores) {
  if (!me || !is_application) return REAL(sched_getaffinity)(id, size, cores);
  for (size_t index = 0; index < size; index++) cores[index] = index ? 0 : (1 << CORES) - 1;
  return 0;
}

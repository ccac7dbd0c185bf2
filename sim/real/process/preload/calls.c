/* Replaces the functions of libc that read a clock or wait with a timeout. */
#include <stdarg.h>

#include "clock.h"

enum { TIMER_ABSTIME = 1, THRD_TIMEDOUT = 4 };

typedef struct { uint64_t bits[16]; } SignalSet;
typedef struct { int fd; short events, revents; } PollFd;
typedef struct { Timespec interval, value; } TimerSpec;
typedef struct { Timeval interval, value; } TimerVal;

extern int pthread_sigmask(int how, const SignalSet *set, SignalSet *old);
EXPORT int ppoll(PollFd *fds, unsigned long count, const Timespec *timeout, const SignalSet *mask);

/* Timeouts that are absent, invalid or over a century away go to libc as they are. */
static bool is_finite(const Timespec *time) {
  return time && time->seconds >= 0 && time->seconds < 5 * SECOND && time->nanos >= 0 && time->nanos < SECOND;
}

static bool is_positive(const Timespec *time) { return is_finite(time) && to_nanos(time) > 0; }

/* Clocks */

EXPORT int clock_gettime(int clock, Timespec *time) {
  int result = read_real_clock(clock, time);
  if (result == 0 && is_shifted(clock)) *time = from_nanos(to_nanos(time) + skipped());
  return result;
}

static Timespec wall_clock(void) {
  Timespec now = {0, 0};
  read_real_clock(REALTIME, &now);
  return from_nanos(to_nanos(&now) + skipped());
}

EXPORT int gettimeofday(Timeval *time, void *zone) {
  if (zone) raw_syscall(SYS_gettimeofday, 0, (long)zone, 0, 0, 0, 0);
  Timespec now = wall_clock();
  if (time) *time = (Timeval){now.seconds, now.nanos / MICROSECOND};
  return 0;
}

EXPORT long time(long *seconds) {
  Timespec now = wall_clock();
  if (seconds) *seconds = now.seconds;
  return now.seconds;
}

/* C11 numbers its clocks from 1. */
EXPORT int timespec_get(Timespec *time, int base) { return base > 0 && clock_gettime(base - 1, time) == 0 ? base : 0; }

/* The kernel's timers, which are not sped up */

EXPORT int timerfd_settime(int fd, int flags, const TimerSpec *timer, TimerSpec *old) {
  if (!timer || !is_positive(&timer->value)) return REAL(timerfd_settime)(fd, flags, timer, old);

  /* A deadline must not be late by all that was skipped before. */
  int64_t value = to_nanos(&timer->value) - (flags & TIMER_ABSTIME ? skipped() : 0);
  TimerSpec real = {timer->interval, from_nanos(value > 0 ? value : 1)};
  int result = REAL(timerfd_settime)(fd, flags, &real, old);

  if (raw_syscall(SYS_timerfd_gettime, fd, (long)&real, 0, 0, 0, 0) == 0) audit_kernel_timer(to_nanos(&real.value));
  return result;
}

EXPORT unsigned alarm(unsigned seconds) {
  audit_kernel_timer(seconds * SECOND);
  return REAL(alarm)(seconds);
}

EXPORT int setitimer(int which, const TimerVal *timer, TimerVal *old) {
  enum { ITIMER_REAL = 0 };
  Timespec span = {0, 0};
  if (which == ITIMER_REAL && timer) span = (Timespec){timer->value.seconds, timer->value.micros * MICROSECOND};
  if (is_finite(&span)) audit_kernel_timer(to_nanos(&span));
  return REAL(setitimer)(which, timer, old);
}

/* Waits for descriptors
 *
 * Signals are blocked between slices. A handler that ran there would not interrupt the wait. */

static SignalSet block_signals(void) {
  enum { SIG_BLOCK = 0 };
  SignalSet all = {{~(3ULL << 31)}}; /* libc needs signals 32 and 33 */
  SignalSet old = {{0}};
  REAL(pthread_sigmask)(SIG_BLOCK, &all, &old);
  return old;
}

static void restore_signals(const SignalSet *old) {
  enum { SIG_SETMASK = 2 };
  int error = errno;
  REAL(pthread_sigmask)(SIG_SETMASK, old, NULL);
  errno = error;
}

#define SIGNALS __attribute__((cleanup(restore_signals))) SignalSet

static int poll_slices(Wait *wait, PollFd *fds, unsigned long count, const SignalSet *mask) {
  SIGNALS old = block_signals();
  int ready = 0;
  while (ready == 0 && next_slice(wait)) ready = REAL(ppoll)(fds, count, &wait->slice, mask ? mask : &old);
  return ready;
}

EXPORT int ppoll(PollFd *fds, unsigned long count, const Timespec *timeout, const SignalSet *mask) {
  if (!is_positive(timeout)) return REAL(ppoll)(fds, count, timeout, mask);
  WAIT wait = wait_for(to_nanos(timeout));
  return poll_slices(&wait, fds, count, mask);
}

EXPORT int poll(PollFd *fds, unsigned long count, int millis) {
  if (millis <= 0) return REAL(poll)(fds, count, millis);
  WAIT wait = wait_for(millis * MILLISECOND);
  return poll_slices(&wait, fds, count, NULL);
}

/* _FORTIFY_SOURCE calls these two instead. */
EXPORT int __poll_chk(PollFd *fds, unsigned long count, int millis, size_t size) {
  if (size / sizeof *fds < count) __builtin_trap();
  return poll(fds, count, millis);
}

EXPORT int __ppoll_chk(PollFd *fds, unsigned long count, const Timespec *timeout, const SignalSet *mask, size_t size) {
  if (size / sizeof *fds < count) __builtin_trap();
  return ppoll(fds, count, timeout, mask);
}

EXPORT int epoll_pwait(int epoll, void *events, int capacity, int millis, const SignalSet *mask);

/* Polls the epoll descriptor itself, because epoll_pwait cannot wait for less than a millisecond. */
static int epoll_slices(int epoll, void *events, int capacity, int64_t nanos, const SignalSet *mask) {
  enum { POLLIN = 1 };
  WAIT wait = wait_for(nanos);
  for (;;) {
    int ready = REAL(epoll_pwait)(epoll, events, capacity, 0, mask);
    if (ready != 0) return ready;

    ready = poll_slices(&wait, &(PollFd){epoll, POLLIN, 0}, 1, mask);
    if (ready <= 0) return ready;
  }
}

EXPORT int epoll_pwait(int epoll, void *events, int capacity, int millis, const SignalSet *mask) {
  if (millis <= 0) return REAL(epoll_pwait)(epoll, events, capacity, millis, mask);
  return epoll_slices(epoll, events, capacity, millis * MILLISECOND, mask);
}

EXPORT int epoll_wait(int epoll, void *events, int capacity, int millis) {
  return epoll_pwait(epoll, events, capacity, millis, NULL);
}

EXPORT int epoll_pwait2(int epoll, void *events, int capacity, const Timespec *timeout, const SignalSet *mask) {
  if (is_positive(timeout)) return epoll_slices(epoll, events, capacity, to_nanos(timeout), mask);
  return epoll_pwait(epoll, events, capacity, is_finite(timeout) ? 0 : -1, mask);
}

EXPORT int pselect(int count, uint64_t *in, uint64_t *out, uint64_t *other, const Timespec *timeout, const SignalSet *mask);

enum { SELECT_COUNT_MAX = 1 << 16 };

static int select_slices(Wait *wait, int count, uint64_t *sets[3], const SignalSet *mask) {
  /* A slice that times out empties the sets. */
  int words = (count + 63) / 64;
  uint64_t wanted[3][words + 1];
  for (int set = 0; set < 3; set++)
    for (int word = 0; sets[set] && word < words; word++) wanted[set][word] = sets[set][word];

  SIGNALS old = block_signals();
  int ready = 0;
  while (ready == 0 && next_slice(wait)) {
    for (int set = 0; set < 3; set++)
      for (int word = 0; sets[set] && word < words; word++) sets[set][word] = wanted[set][word];
    ready = REAL(pselect)(count, sets[0], sets[1], sets[2], &wait->slice, mask ? mask : &old);
  }
  return ready;
}

EXPORT int pselect(int count, uint64_t *in, uint64_t *out, uint64_t *other, const Timespec *timeout, const SignalSet *mask) {
  if (!is_positive(timeout) || (unsigned)count > SELECT_COUNT_MAX) return REAL(pselect)(count, in, out, other, timeout, mask);
  WAIT wait = wait_for(to_nanos(timeout));
  return select_slices(&wait, count, (uint64_t *[]){in, out, other}, mask);
}

EXPORT int select(int count, uint64_t *in, uint64_t *out, uint64_t *other, Timeval *timeout) {
  Timespec span = {0, 0};
  if (timeout) span = (Timespec){timeout->seconds + timeout->micros / 1000000, timeout->micros % 1000000 * MICROSECOND};
  if (!is_positive(&span) || (unsigned)count > SELECT_COUNT_MAX) return REAL(select)(count, in, out, other, timeout);

  WAIT wait = wait_for(to_nanos(&span));
  int ready = select_slices(&wait, count, (uint64_t *[]){in, out, other}, NULL);

  Timespec left = from_nanos(time_left(&wait));
  *timeout = (Timeval){left.seconds, left.nanos / MICROSECOND};
  return ready;
}

/* Sleeps */

EXPORT int nanosleep(const Timespec *span, Timespec *left) {
  if (!is_positive(span)) return REAL(nanosleep)(span, left);

  WAIT wait = wait_for(to_nanos(span));
  int result = poll_slices(&wait, NULL, 0, NULL);
  if (result != 0 && left) *left = from_nanos(time_left(&wait));
  return result;
}

EXPORT int clock_nanosleep(int clock, int flags, const Timespec *time, Timespec *left) {
  if (!is_shifted(clock) || !is_positive(time)) return REAL(clock_nanosleep)(clock, flags, time, left);
  if (!(flags & TIMER_ABSTIME)) return nanosleep(time, left) == 0 ? 0 : errno;

  WAIT wait = wait_until(clock, time);
  return poll_slices(&wait, NULL, 0, NULL) == 0 ? 0 : errno;
}

EXPORT int thrd_sleep(const Timespec *span, Timespec *left) { return nanosleep(span, left) == 0 ? 0 : errno == EINTR ? -1 : -2; }

EXPORT int usleep(unsigned micros) {
  Timespec span = from_nanos(micros * MICROSECOND);
  return nanosleep(&span, NULL);
}

EXPORT unsigned sleep(unsigned seconds) {
  Timespec left = {0, 0};
  nanosleep(&(Timespec){seconds, 0}, &left);
  return left.seconds;
}

EXPORT int sigtimedwait(const SignalSet *set, void *info, const Timespec *timeout) {
  if (!is_positive(timeout)) return REAL(sigtimedwait)(set, info, timeout);

  WAIT wait = wait_for(to_nanos(timeout));
  while (next_slice(&wait)) {
    int result = REAL(sigtimedwait)(set, info, &wait.slice);
    if (result >= 0 || errno != EAGAIN) return result;
  }
  return -1;
}

/* Waits until a deadline */

/* The body of a wrapper. Repeats `call`, which waits until `end`, for as long as `goes_on` holds for its `result`. */
#define IN_SLICES(clock, deadline, call, goes_on) \
  const Timespec *end = deadline; \
  if (!is_finite(deadline)) return call; \
  WAIT wait = wait_until(clock, deadline); \
  int result = 0; \
  while (next_slice(&wait)) { \
    Timespec slice = slice_end(&wait, clock); \
    end = &slice; \
    result = call; \
    if (!(goes_on)) break; \
  } \
  return result

#define TIMED(name, goes_on) \
  EXPORT int name(void *lock, const Timespec *deadline) { IN_SLICES(REALTIME, deadline, REAL(name)(lock, end), goes_on); }
#define CLOCKED(name, goes_on) \
  EXPORT int name(void *lock, int clock, const Timespec *deadline) { \
    IN_SLICES(clock, deadline, REAL(name)(lock, clock, end), goes_on); \
  }

TIMED(sem_timedwait, result != 0 && errno == ETIMEDOUT)
CLOCKED(sem_clockwait, result != 0 && errno == ETIMEDOUT)
TIMED(mtx_timedlock, result == THRD_TIMEDOUT)
TIMED(pthread_mutex_timedlock, result == ETIMEDOUT)
CLOCKED(pthread_mutex_clocklock, result == ETIMEDOUT)
TIMED(pthread_rwlock_timedrdlock, result == ETIMEDOUT)
TIMED(pthread_rwlock_timedwrlock, result == ETIMEDOUT)
CLOCKED(pthread_rwlock_clockrdlock, result == ETIMEDOUT)
CLOCKED(pthread_rwlock_clockwrlock, result == ETIMEDOUT)

/* Conditions
 *
 * A signal between two slices finds no waiter. Ending the wait after every slice would be allowed, but code that
 * starts its timeout anew after a wake-up would then never time out. So signals are counted, and a wait ends if its
 * count has changed. Conditions that share a counter cause a spurious wake-up at worst. */

static unsigned *counter_of(const void *condition) {
  static unsigned counters[1 << 12];
  return &counters[(uintptr_t)condition * 0x9E3779B97F4A7C15 >> (64 - 12)];
}

static unsigned signal_count(const void *condition) { return __atomic_load_n(counter_of(condition), __ATOMIC_SEQ_CST); }

#define COUNTED(name) \
  EXPORT int name(void *condition) { \
    __atomic_fetch_add(counter_of(condition), 1, __ATOMIC_SEQ_CST); \
    return REAL(name)(condition); \
  }

COUNTED(pthread_cond_signal)
COUNTED(pthread_cond_broadcast)
COUNTED(cnd_signal)
COUNTED(cnd_broadcast)

#define UNTIL_SIGNALED(clock, call, timed_out) \
  unsigned count = signal_count(condition); \
  IN_SLICES(clock, deadline, call, result == timed_out && (signal_count(condition) == count || (result = 0)))

EXPORT int pthread_cond_timedwait(void *condition, void *mutex, const Timespec *deadline) {
  /* A condition does not tell its clock, but no machine has been up for 31 years. */
  int clock = deadline && deadline->seconds < SECOND ? MONOTONIC : REALTIME;
  UNTIL_SIGNALED(clock, REAL(pthread_cond_timedwait)(condition, mutex, end), ETIMEDOUT);
}

EXPORT int pthread_cond_clockwait(void *condition, void *mutex, int clock, const Timespec *deadline) {
  UNTIL_SIGNALED(clock, REAL(pthread_cond_clockwait)(condition, mutex, clock, end), ETIMEDOUT);
}

EXPORT int cnd_timedwait(void *condition, void *mutex, const Timespec *deadline) {
  UNTIL_SIGNALED(REALTIME, REAL(cnd_timedwait)(condition, mutex, end), THRD_TIMEDOUT);
}

/* Futexes, which Rust, C++ and Abseil reach through syscall() */

static long futex(long word, long operation, long value, const Timespec *timeout, long other, long bits) {
  enum { WAIT_FOR = 0, WAIT_UNTIL = 9, PRIVATE = 128, ON_REALTIME = 256 };
  int command = operation & ~(PRIVATE | ON_REALTIME);
  bool is_timed = (command == WAIT_FOR || command == WAIT_UNTIL) && is_positive(timeout);
  if (!is_timed) return raw_syscall(SYS_futex, word, operation, value, (long)timeout, other, bits);

  int clock = operation & ON_REALTIME ? REALTIME : MONOTONIC;
  WAIT wait = command == WAIT_FOR ? wait_for(to_nanos(timeout)) : wait_until(clock, timeout);
  long result = -ETIMEDOUT;
  while (result == -ETIMEDOUT && next_slice(&wait)) {
    Timespec slice = command == WAIT_FOR ? wait.slice : slice_end(&wait, clock);
    result = raw_syscall(SYS_futex, word, operation, value, (long)&slice, other, bits);
  }
  return result;
}

EXPORT long syscall(long number, ...) {
  long args[6];
  va_list list;
  va_start(list, number);
  for (int index = 0; index < 6; index++) args[index] = va_arg(list, long);
  va_end(list);

  if (number == SYS_clock_gettime) return clock_gettime(args[0], (Timespec *)args[1]);
  long result = number == SYS_futex ? futex(args[0], args[1], args[2], (const Timespec *)args[3], args[4], args[5])
                                    : raw_syscall(number, args[0], args[1], args[2], args[3], args[4], args[5]);
  if (result >= 0 || result < -4095) return result;

  errno = -result;
  return -1;
}

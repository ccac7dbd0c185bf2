/* Waits in every way that the shared clock covers, each in a thread of its own, for longer than a test may take.
 * Prints a line for each that ends early or with the wrong result. */
#define _GNU_SOURCE
#include <errno.h>
#include <linux/futex.h>
#include <poll.h>
#include <pthread.h>
#include <semaphore.h>
#include <signal.h>
#include <stdbool.h>
#include <stdio.h>
#include <sys/epoll.h>
#include <sys/select.h>
#include <sys/syscall.h>
#include <sys/time.h>
#include <threads.h>
#include <time.h>
#include <unistd.h>

enum { SECONDS = 100 };
#define SPAN (&(struct timespec){SECONDS, 0})

static struct timespec *later(clockid_t clock, struct timespec *time) {
  clock_gettime(clock, time);
  time->tv_sec += SECONDS;
  return time;
}
#define LATER(clock) later(clock, &(struct timespec){0, 0})

static double now(clockid_t clock) {
  struct timespec time;
  clock_gettime(clock, &time);
  return time.tv_sec + time.tv_nsec / 1e9;
}

static pthread_mutex_t held = PTHREAD_MUTEX_INITIALIZER;
static pthread_rwlock_t written = PTHREAD_RWLOCK_INITIALIZER;
static sem_t empty;
static int word;
static int pipe_ends[2];

/* Starts its timeout anew after every wake-up, so it ends only if slices do not show. */
static bool condition(clockid_t clock) {
  pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;
  pthread_condattr_t attributes;
  pthread_cond_t condition;
  pthread_condattr_init(&attributes);
  pthread_condattr_setclock(&attributes, clock);
  pthread_cond_init(&condition, &attributes);

  pthread_mutex_lock(&mutex);
  while (pthread_cond_timedwait(&condition, &mutex, LATER(clock)) != ETIMEDOUT) {}
  return true;
}

static bool c11_condition(void) {
  mtx_t mutex;
  cnd_t condition;
  mtx_init(&mutex, mtx_plain);
  cnd_init(&condition);

  mtx_lock(&mutex);
  while (cnd_timedwait(&condition, &mutex, LATER(CLOCK_REALTIME)) != thrd_timedout) {}
  return true;
}

/* The signal comes while the waiter is between two slices, because this thread holds the mutex until then. */
static pthread_mutex_t gate = PTHREAD_MUTEX_INITIALIZER;
static pthread_cond_t opened = PTHREAD_COND_INITIALIZER;

static void *signal_late(void *unused) {
  pthread_mutex_lock(&gate);
  sleep(SECONDS);
  pthread_cond_signal(&opened);
  pthread_mutex_unlock(&gate);
  return unused;
}

static bool signaled_condition(void) {
  pthread_t thread;
  pthread_mutex_lock(&gate);
  pthread_create(&thread, NULL, signal_late, NULL);
  return pthread_cond_timedwait(&opened, &gate, &(struct timespec){time(NULL) + 1000000, 0}) == 0;
}

static bool write_late(void) { return sleep(SECONDS) == 0 && write(pipe_ends[1], "", 1) == 1; }

static bool select_data(void) {
  fd_set set;
  FD_ZERO(&set);
  FD_SET(pipe_ends[0], &set);
  return select(pipe_ends[0] + 1, &set, NULL, NULL, &(struct timeval){1000000, 0}) == 1;
}

static bool epoll_data(void) {
  int epoll = epoll_create1(0);
  struct epoll_event event = {.events = EPOLLIN};
  epoll_ctl(epoll, EPOLL_CTL_ADD, pipe_ends[0], &event);
  return epoll_wait(epoll, &event, 1, 1000000000) == 1;
}

static void ignore(int number) { (void)number; }

static void *interrupt_late(void *thread) {
  sleep(SECONDS);
  pthread_kill(*(pthread_t *)thread, SIGUSR1);
  return NULL;
}

static bool interrupted_sleep(void) {
  static pthread_t self, thread;
  self = pthread_self();
  signal(SIGUSR1, ignore);
  pthread_create(&thread, NULL, interrupt_late, &self);
  return sleep(1000000) > 0;
}

#define WAITS(X) \
  X(sleep, sleep(SECONDS) == 0) \
  X(usleep, usleep(SECONDS * 1000000) == 0) \
  X(nanosleep, nanosleep(SPAN, NULL) == 0) \
  X(sleep_until, clock_nanosleep(CLOCK_REALTIME, TIMER_ABSTIME, LATER(CLOCK_REALTIME), NULL) == 0) \
  X(poll, poll(NULL, 0, SECONDS * 1000) == 0) \
  X(ppoll, ppoll(NULL, 0, SPAN, NULL) == 0) \
  X(pselect, pselect(0, NULL, NULL, NULL, SPAN, NULL) == 0) \
  X(epoll, epoll_wait(epoll_create1(0), &(struct epoll_event){0}, 1, SECONDS * 1000) == 0) \
  X(semaphore, sem_timedwait(&empty, LATER(CLOCK_REALTIME)) == -1 && errno == ETIMEDOUT) \
  X(mutex, pthread_mutex_timedlock(&held, LATER(CLOCK_REALTIME)) == ETIMEDOUT) \
  X(rwlock, pthread_rwlock_timedrdlock(&written, LATER(CLOCK_REALTIME)) == ETIMEDOUT) \
  X(futex_for, syscall(SYS_futex, &word, FUTEX_WAIT_PRIVATE, 0, SPAN) == -1 && errno == ETIMEDOUT) \
  X(futex_until, syscall(SYS_futex, &word, FUTEX_WAIT_BITSET, 0, LATER(CLOCK_MONOTONIC), NULL, ~0) == -1) \
  X(realtime_condition, condition(CLOCK_REALTIME)) \
  X(monotonic_condition, condition(CLOCK_MONOTONIC)) \
  X(c11_condition, c11_condition()) \
  X(signaled_condition, signaled_condition()) \
  X(write_late, write_late()) \
  X(select_data, select_data()) \
  X(epoll_data, epoll_data()) \
  X(interrupted_sleep, interrupted_sleep())

#define AS_FUNCTION(name, is_right) \
  static void *test_##name(void *start) { \
    if (!(is_right)) puts(#name " has the wrong result"); \
    if (now(CLOCK_MONOTONIC) - *(double *)start < SECONDS) puts(#name " ended early"); \
    return NULL; \
  }
WAITS(AS_FUNCTION)

int main(void) {
#define AS_ENTRY(name, is_right) test_##name,
  void *(*tests[])(void *) = {WAITS(AS_ENTRY)};
  enum { COUNT = sizeof tests / sizeof *tests };
  pthread_mutex_lock(&held);
  pthread_rwlock_wrlock(&written);
  if (sem_init(&empty, 0, 0) || pipe(pipe_ends)) return 1;

  double start = now(CLOCK_MONOTONIC);
  double coarse = now(CLOCK_MONOTONIC_COARSE);
  double boot = now(CLOCK_BOOTTIME);
  time_t wall = time(NULL);

  pthread_t threads[COUNT];
  for (int index = 0; index < COUNT; index++) pthread_create(&threads[index], NULL, tests[index], &start);
  for (int index = 0; index < COUNT; index++) pthread_join(threads[index], NULL);

  struct timeval day;
  gettimeofday(&day, NULL);
  if (now(CLOCK_MONOTONIC_COARSE) - coarse < SECONDS - 1) puts("the coarse clock lags");
  if (now(CLOCK_BOOTTIME) - boot < SECONDS - 1) puts("the boot clock lags");
  if (time(NULL) - wall < SECONDS - 1 || day.tv_sec - wall < SECONDS - 1) puts("the wall clock lags");
  if (now(CLOCK_PROCESS_CPUTIME_ID) > SECONDS) puts("the CPU clock skips");
  puts("done");
}

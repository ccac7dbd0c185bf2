/* Mutexes, conditions, semaphores and futexes. Libc keeps their state, and the scheduler does the waiting. */
#include <stdarg.h>

#include "turns.h"

extern int pthread_mutex_trylock(void *), sem_trywait(void *);

/* Almost always zero, which saves each unlock a search. */
static int mutex_waiters;

static bool await(const void *key, int64_t deadline) { return block((Wait){.key = key, .deadline = deadline}); }

EXPORT int pthread_mutex_lock(void *mutex) {
  if (!me) return REAL(pthread_mutex_lock)(mutex);
  int error;
  while ((error = pthread_mutex_trylock(mutex)) == EBUSY) {
    mutex_waiters++;
    await(mutex, NEVER);
    mutex_waiters--;
  }
  return error;
}

EXPORT int pthread_mutex_unlock(void *mutex) {
  if (me && mutex_waiters) wake(mutex, 1);
  return REAL(pthread_mutex_unlock)(mutex);
}

static int await_condition(const void *condition, void *mutex, int64_t deadline) {
  pthread_mutex_unlock(mutex);
  bool is_signaled = await(condition, deadline);
  pthread_mutex_lock(mutex);
  return is_signaled ? 0 : ETIMEDOUT;
}

EXPORT int pthread_cond_wait(void *condition, void *mutex) {
  return me ? await_condition(condition, mutex, NEVER) : REAL(pthread_cond_wait)(condition, mutex);
}

EXPORT int pthread_cond_timedwait(void *condition, void *mutex, const Timespec *time) {
  return me ? await_condition(condition, mutex, deadline_at(time)) : REAL(pthread_cond_timedwait)(condition, mutex, time);
}

EXPORT int pthread_cond_signal(void *condition) {
  if (me) wake(condition, 1);
  return REAL(pthread_cond_signal)(condition);
}

EXPORT int pthread_cond_broadcast(void *condition) {
  if (me) wake(condition, EVERYONE);
  return REAL(pthread_cond_broadcast)(condition);
}

static int await_semaphore(void *semaphore, int64_t deadline) {
  while (sem_trywait(semaphore)) {
    if (!await(semaphore, deadline)) return fail(ETIMEDOUT);
  }
  return 0;
}

EXPORT int sem_wait(void *semaphore) { return me ? await_semaphore(semaphore, NEVER) : REAL(sem_wait)(semaphore); }

EXPORT int sem_timedwait(void *semaphore, const Timespec *time) {
  return me ? await_semaphore(semaphore, deadline_at(time)) : REAL(sem_timedwait)(semaphore, time);
}

EXPORT int sem_post(void *semaphore) {
  if (me) wake(semaphore, 1);
  return REAL(sem_post)(semaphore);
}

static int await_futex(const int *word, int expected, const Timespec *length) {
  if (*word != expected) return fail(EAGAIN);
  return await(word, length ? deadline_after(length) : NEVER) ? 0 : fail(ETIMEDOUT);
}

/* The JVM's safepoints and C++'s static variables use futexes directly. */
EXPORT long syscall(long number, ...) {
  enum { WAIT = 0, WAKE = 1, OPERATION = 127 };
  long words[6];
  va_list list;
  va_start(list, number);
  for (size_t index = 0; index < COUNT(words); index++) words[index] = va_arg(list, long);
  va_end(list);

  if (me && number == SYS_futex) {
    if ((words[1] & OPERATION) == WAKE) return wake((int *)words[0], words[2]);
    if ((words[1] & OPERATION) == WAIT) return await_futex((int *)words[0], words[2], (Timespec *)words[3]);
  }
  return KERNEL(number, words[0], words[1], words[2], words[3], words[4], words[5]);
}

/* Mutexes, conditions, semaphores and their like. Libc keeps their state, and the scheduler does the waiting. */
#include "turns.h"

extern int sem_trywait(void *), pthread_rwlock_tryrdlock(void *), pthread_rwlock_trywrlock(void *);

/* Almost always zero, which saves each unlock a search. */
static int lock_waiters;

static bool await(const void *key, int64_t deadline) { return block((Wait){.key = key, .deadline = deadline}); }

static int await_lock(void *lock, int (*try)(void *), int64_t deadline) {
  int error;
  while ((error = try(lock)) == EBUSY) {
    lock_waiters++;
    bool is_free = await(lock, deadline);
    lock_waiters--;
    if (!is_free) return ETIMEDOUT;
  }
  return error;
}

EXPORT int pthread_mutex_trylock(void *mutex) {
  int error = REAL(pthread_mutex_trylock)(mutex);
  if (me && !error) me->locks++;
  return error;
}

int await_mutex(void *mutex, int64_t deadline) { return await_lock(mutex, pthread_mutex_trylock, deadline); }

EXPORT int pthread_mutex_lock(void *mutex) { return me ? await_mutex(mutex, NEVER) : REAL(pthread_mutex_lock)(mutex); }

EXPORT int pthread_mutex_timedlock(void *mutex, const Timespec *time) {
  return me ? await_mutex(mutex, deadline_at(time)) : REAL(pthread_mutex_timedlock)(mutex, time);
}

EXPORT int pthread_mutex_clocklock(void *mutex, int clock, const Timespec *time) {
  return me ? await_mutex(mutex, deadline_at(time)) : REAL(pthread_mutex_clocklock)(mutex, clock, time);
}

static int unlock(void *mutex) {
  if (lock_waiters) wake(mutex, 1);
  if (me->locks) me->locks--;
  return REAL(pthread_mutex_unlock)(mutex);
}

/* CPython passes through here whenever a thread lets go of the interpreter. */
EXPORT int pthread_mutex_unlock(void *mutex) {
  if (!me) return REAL(pthread_mutex_unlock)(mutex);
  int error = unlock(mutex);
  may_stall(false);
  return error;
}

int await_condition(const void *condition, void *mutex, int64_t deadline) {
  unlock(mutex);
  bool is_signaled = await(condition, deadline);
  await_mutex(mutex, NEVER);
  return is_signaled ? 0 : ETIMEDOUT;
}

EXPORT int pthread_cond_wait(void *condition, void *mutex) {
  return me ? await_condition(condition, mutex, NEVER) : REAL(pthread_cond_wait)(condition, mutex);
}

EXPORT int pthread_cond_timedwait(void *condition, void *mutex, const Timespec *time) {
  return me ? await_condition(condition, mutex, deadline_at(time)) : REAL(pthread_cond_timedwait)(condition, mutex, time);
}

EXPORT int pthread_cond_clockwait(void *condition, void *mutex, int clock, const Timespec *time) {
  return me ? await_condition(condition, mutex, deadline_at(time)) : REAL(pthread_cond_clockwait)(condition, mutex, clock, time);
}

EXPORT int pthread_cond_signal(void *condition) {
  if (me) wake(condition, 1);
  return REAL(pthread_cond_signal)(condition);
}

EXPORT int pthread_cond_broadcast(void *condition) {
  if (me) wake(condition, EVERYONE);
  return REAL(pthread_cond_broadcast)(condition);
}

EXPORT int pthread_rwlock_rdlock(void *lock) {
  return me ? await_lock(lock, pthread_rwlock_tryrdlock, NEVER) : REAL(pthread_rwlock_rdlock)(lock);
}

EXPORT int pthread_rwlock_wrlock(void *lock) {
  return me ? await_lock(lock, pthread_rwlock_trywrlock, NEVER) : REAL(pthread_rwlock_wrlock)(lock);
}

EXPORT int pthread_rwlock_unlock(void *lock) {
  if (me && lock_waiters) wake(lock, EVERYONE);
  return REAL(pthread_rwlock_unlock)(lock);
}

/* This is glibc's layout. */
typedef struct { unsigned arrived, round, count; } Barrier;

EXPORT int pthread_barrier_wait(Barrier *barrier) {
  enum { IS_LAST = -1 };
  if (!me) return REAL(pthread_barrier_wait)(barrier);

  if (++barrier->arrived < barrier->count) {
    do await(barrier, NEVER);
    while (me->is_interrupted);
    return 0;
  }
  barrier->arrived = 0;
  wake(barrier, EVERYONE);
  return IS_LAST;
}

static int await_semaphore(void *semaphore, int64_t deadline) {
  while (sem_trywait(semaphore)) {
    if (!await(semaphore, deadline)) return fail(ETIMEDOUT);
    if (must_break_off()) return fail(EINTR);
  }
  return 0;
}

EXPORT int sem_wait(void *semaphore) { return me ? await_semaphore(semaphore, NEVER) : REAL(sem_wait)(semaphore); }

EXPORT int sem_timedwait(void *semaphore, const Timespec *time) {
  return me ? await_semaphore(semaphore, deadline_at(time)) : REAL(sem_timedwait)(semaphore, time);
}

EXPORT int sem_clockwait(void *semaphore, int clock, const Timespec *time) {
  return me ? await_semaphore(semaphore, deadline_at(time)) : REAL(sem_clockwait)(semaphore, clock, time);
}

EXPORT int sem_post(void *semaphore) {
  if (me) wake(semaphore, 1);
  return REAL(sem_post)(semaphore);
}

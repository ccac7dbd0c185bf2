/* C11's threads, which librdkafka uses. Inside glibc they call pthread's functions directly, so ours would not see them. */
#include "turns.h"

static int as_c11(int error) {
  enum { SUCCESS, BUSY, FAILURE, TIMED_OUT = 4 };
  if (error == ETIMEDOUT) return TIMED_OUT;
  if (error == EBUSY) return BUSY;
  return error ? FAILURE : SUCCESS;
}

EXPORT int thrd_create(Handle *handle, void *run, void *argument) {
  return me ? as_c11(pthread_create(handle, 0, run, argument)) : REAL(thrd_create)(handle, run, argument);
}

EXPORT int thrd_join(Handle handle, int *result) {
  if (!me) return REAL(thrd_join)(handle, result);
  void *value = 0;
  int error = pthread_join(handle, &value);
  if (result) *result = (long)value;
  return as_c11(error);
}

EXPORT int thrd_sleep(const Timespec *length, Timespec *left) { return me ? nanosleep(length, left) : REAL(thrd_sleep)(length, left); }

EXPORT int mtx_lock(void *mutex) { return me ? as_c11(await_mutex(mutex, NEVER)) : REAL(mtx_lock)(mutex); }

EXPORT int mtx_timedlock(void *mutex, const Timespec *time) {
  return me ? as_c11(await_mutex(mutex, deadline_at(time))) : REAL(mtx_timedlock)(mutex, time);
}

EXPORT int mtx_trylock(void *mutex) { return me ? as_c11(pthread_mutex_trylock(mutex)) : REAL(mtx_trylock)(mutex); }

EXPORT int mtx_unlock(void *mutex) { return me ? as_c11(pthread_mutex_unlock(mutex)) : REAL(mtx_unlock)(mutex); }

EXPORT int cnd_wait(void *condition, void *mutex) {
  return me ? as_c11(await_condition(condition, mutex, NEVER)) : REAL(cnd_wait)(condition, mutex);
}

EXPORT int cnd_timedwait(void *condition, void *mutex, const Timespec *time) {
  return me ? as_c11(await_condition(condition, mutex, deadline_at(time))) : REAL(cnd_timedwait)(condition, mutex, time);
}

EXPORT int cnd_signal(void *condition) { return me ? as_c11(pthread_cond_signal(condition)) : REAL(cnd_signal)(condition); }

EXPORT int cnd_broadcast(void *condition) { return me ? as_c11(pthread_cond_broadcast(condition)) : REAL(cnd_broadcast)(condition); }

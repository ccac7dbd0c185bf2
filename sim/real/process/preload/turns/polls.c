/* Waits for files. The kernel is only asked whether they are ready. */
#include "turns.h"

enum { SPECIAL = 2, SELECT_MAX = 1024 };

typedef struct { uint64_t words[SELECT_MAX / 64]; } Set;

static int64_t after_millis(int millis) { return millis < 0 ? NEVER : turn.now + millis * MILLISECOND; }

/* Returns 1 if a file may be ready, 0 after the deadline, and -1 after a signal. */
static int await_files(const Poll *files, size_t count, int64_t deadline) {
  if (outwait_children()) return 1;
  if (deadline <= turn.now || !block((Wait){.deadline = deadline, .files = files, .file_count = count})) return 0;
  return me->is_interrupted ? fail(EINTR) : 1;
}

static int64_t timeout_of(int socket, short wanted) {
  enum { SOCKET_LEVEL = 1, RECEIVE_TIMEOUT = 20, SEND_TIMEOUT = 21 };
  Timespec micros = {0, 0};
  KERNEL(SYS_getsockopt, socket, SOCKET_LEVEL, wanted == READABLE ? RECEIVE_TIMEOUT : SEND_TIMEOUT, &micros, &(int){sizeof micros});
  return micros.seconds || micros.nanos ? deadline_after(&(Timespec){micros.seconds, micros.nanos * 1000}) : NEVER;
}

int await_file(int file, short wanted) {
  Poll poll = {file, wanted, 0};
  int64_t deadline = 0;
  while (file >= 0 && !KERNEL(SYS_ppoll, &poll, 1L, &(Timespec){0, 0}, 0L, 0L) && is_blocking(file)) {
    if (!deadline) deadline = file_of(file, SOCKET) ? timeout_of(file, wanted) : NEVER;
    int result = await_files(&poll, 1, deadline);
    if (!result) return fail(EAGAIN);
    if (result < 0 && must_break_off()) return fail(EINTR);
  }
  return 0;
}

/* Makes a call with other signals blocked, if there is a mask. One that has been waiting ends the call at once. */
#define WITH_MASK(mask, call) ({ \
  enum { SET_MASK = 2 }; \
  uint64_t pending = 0, before = 0; \
  if (mask) KERNEL(SYS_rt_sigpending, &pending, sizeof pending); \
  if (mask) KERNEL(SYS_rt_sigprocmask, SET_MASK, mask, &before, sizeof before); \
  int result = mask && pending & ~*mask ? fail(EINTR) : call; \
  if (mask) KERNEL(SYS_rt_sigprocmask, SET_MASK, &before, 0L, sizeof before); \
  result; \
})

static int poll_until(Poll *files, size_t count, int64_t deadline) {
  charge(POLL_EFFORT);
  for (;;) {
    int found = KERNEL(SYS_ppoll, files, count, &(Timespec){0, 0}, 0L, 0L);
    if (found || (found = await_files(files, count, deadline)) <= 0) return found;
  }
}

EXPORT int poll(Poll *files, size_t count, int millis) {
  return me ? poll_until(files, count, after_millis(millis)) : REAL(poll)(files, count, millis);
}

EXPORT int __poll_chk(Poll *files, size_t count, int millis, size_t size) {
  return me ? poll(files, count, millis) : REAL(__poll_chk)(files, count, millis, size);
}

EXPORT int ppoll(Poll *files, size_t count, const Timespec *length, const uint64_t *mask) {
  if (!me) return REAL(ppoll)(files, count, length, mask);
  return WITH_MASK(mask, poll_until(files, count, length ? deadline_after(length) : NEVER));
}

EXPORT int sigsuspend(const uint64_t *mask) { return me ? ppoll(0, 0, 0, mask) : REAL(sigsuspend)(mask); }

static int epoll_until(int set, void *events, int most, int64_t deadline) {
  charge(POLL_EFFORT);
  for (;;) {
    int found = KERNEL(SYS_epoll_pwait, set, events, most, 0, 0L, 0L);
    if (found || (found = await_files(&(Poll){set, READABLE, 0}, 1, deadline)) <= 0) return found;
  }
}

EXPORT int epoll_wait(int set, void *events, int most, int millis) {
  return me ? epoll_until(set, events, most, after_millis(millis)) : REAL(epoll_wait)(set, events, most, millis);
}

EXPORT int epoll_pwait(int set, void *events, int most, int millis, const uint64_t *mask) {
  if (!me) return REAL(epoll_pwait)(set, events, most, millis, mask);
  return WITH_MASK(mask, epoll_until(set, events, most, after_millis(millis)));
}

EXPORT int epoll_pwait2(int set, void *events, int most, const Timespec *length, const uint64_t *mask) {
  if (!me) return REAL(epoll_pwait2)(set, events, most, length, mask);
  return WITH_MASK(mask, epoll_until(set, events, most, length ? deadline_after(length) : NEVER));
}

static bool has(const Set *set, int file) { return set && set->words[file / 64] >> file % 64 & 1; }

EXPORT int pselect(int count, Set *readable, Set *writable, Set *special, const Timespec *length, const uint64_t *mask) {
  if (!me) return REAL(pselect)(count, readable, writable, special, length, mask);

  Poll files[SELECT_MAX];
  size_t used = 0;
  for (int file = 0; file < count && file < SELECT_MAX; file++) {
    short wanted = has(readable, file) * READABLE | has(writable, file) * WRITABLE | has(special, file) * SPECIAL;
    if (wanted) files[used++] = (Poll){file, wanted, 0};
  }

  if (ppoll(files, used, length, mask) < 0) return -1;
  return REAL(pselect)(count, readable, writable, special, &(Timespec){0, 0}, 0);
}

/* Its second field counts microseconds. Linux leaves the rest of the time there. */
EXPORT int select(int count, Set *readable, Set *writable, Set *special, Timespec *length) {
  if (!me) return REAL(select)(count, readable, writable, special, length);
  if (!length) return pselect(count, readable, writable, special, 0, 0);

  Timespec whole = {length->seconds, length->nanos * 1000};
  int64_t deadline = deadline_after(&whole);
  int found = pselect(count, readable, writable, special, &whole, 0);
  int64_t left = deadline > turn.now ? deadline - turn.now : 0;
  *length = (Timespec){left / SECOND, left % SECOND / 1000};
  return found;
}

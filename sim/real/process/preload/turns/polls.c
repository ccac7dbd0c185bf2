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

bool await_file(int file, short wanted) {
  Poll poll = {file, wanted, 0};
  while (file >= 0 && !KERNEL(SYS_ppoll, &poll, 1L, &(Timespec){0, 0}, 0L, 0L) && is_blocking(file)) {
    if (await_files(&poll, 1, NEVER) < 0 && must_break_off()) return false;
  }
  return true;
}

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

EXPORT int ppoll(Poll *files, size_t count, const Timespec *length, const void *mask) {
  return me ? poll_until(files, count, length ? deadline_after(length) : NEVER) : REAL(ppoll)(files, count, length, mask);
}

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

EXPORT int epoll_pwait(int set, void *events, int most, int millis, const void *mask) {
  return me ? epoll_until(set, events, most, after_millis(millis)) : REAL(epoll_pwait)(set, events, most, millis, mask);
}

EXPORT int epoll_pwait2(int set, void *events, int most, const Timespec *length, const void *mask) {
  if (!me) return REAL(epoll_pwait2)(set, events, most, length, mask);
  return epoll_until(set, events, most, length ? deadline_after(length) : NEVER);
}

static bool has(const Set *set, int file) { return set && set->words[file / 64] >> file % 64 & 1; }

EXPORT int pselect(int count, Set *readable, Set *writable, Set *special, const Timespec *length, const void *mask) {
  if (!me) return REAL(pselect)(count, readable, writable, special, length, mask);

  Poll files[SELECT_MAX];
  size_t used = 0;
  for (int file = 0; file < count && file < SELECT_MAX; file++) {
    short wanted = has(readable, file) * READABLE | has(writable, file) * WRITABLE | has(special, file) * SPECIAL;
    if (wanted) files[used++] = (Poll){file, wanted, 0};
  }

  if (ppoll(files, used, length, 0) < 0) return -1;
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

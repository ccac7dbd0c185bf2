/* Clocks, sleeps and polls. The clock stands still during a turn, so a thread that spins until it moves is made to rest. */
#include "turns.h"

enum { REALTIME = 0, REALTIME_COARSE = 5 };
/* A thread that needs more than the first allowance gets only the second, until that is enough for it. */
enum { CLOCK_EFFORT = 1, POLL_EFFORT = 200, ALLOWANCE = 20000, SPINNER_ALLOWANCE = 400 };

/* A wait does not say which clock it is on, but the monotonic one never gets this far. That includes HotSpot's longest
 * wait, of 100,000,000 s. */
#define WALL_MIN (200000000 * SECOND)

static __thread struct { int64_t at, rested_until; uint64_t ticket; int left; } budget __attribute__((tls_model("initial-exec")));

/* Counts a call that a spinning thread may repeat. */
static void charge(int effort) {
  /* The amount of compiling must not move the clock, so a helper gets a new allowance after each wait. */
  if (budget.at != turn.now || (me->is_helper && budget.ticket != me->ticket)) {
    budget.ticket = me->ticket;
    budget.at = turn.now;
    budget.left = turn.now == budget.rested_until ? SPINNER_ALLOWANCE : ALLOWANCE;
  }
  if ((budget.left -= effort) > 0) return;

  /* Kafka's timers count whole milliseconds. */
  budget.rested_until = (turn.now / MILLISECOND + 1) * MILLISECOND;
  block((Wait){.deadline = budget.rested_until});
}

static bool is_endless(const Timespec *time) { return time->seconds > NEVER / SECOND / 2; }

int64_t deadline_after(const Timespec *length) {
  return is_endless(length) ? NEVER : turn.now + length->seconds * SECOND + length->nanos;
}

int64_t deadline_at(const Timespec *time) {
  if (is_endless(time)) return NEVER;
  int64_t nanos = time->seconds * SECOND + time->nanos;
  return nanos > WALL_MIN ? nanos - turn.wall_offset : nanos;
}

static int sleep_until(int64_t deadline) {
  block((Wait){.deadline = deadline});
  return 0;
}

/* The clocks of CPU time would differ between runs, so they follow the monotonic one. */
EXPORT int clock_gettime(int clock, Timespec *time) {
  if (!turn.now) return REAL(clock_gettime)(clock, time);
  if (me) charge(CLOCK_EFFORT);

  int64_t nanos = turn.now + (clock == REALTIME || clock == REALTIME_COARSE ? turn.wall_offset : 0);
  *time = (Timespec){nanos / SECOND, nanos % SECOND};
  return 0;
}

EXPORT int gettimeofday(Timespec *time, [[maybe_unused]] void *zone) {
  if (time && !clock_gettime(REALTIME, time)) time->nanos /= 1000;
  return 0;
}

EXPORT long time(long *seconds) {
  if (!me || !is_application) return REAL(time)(seconds);
  long now = (turn.now + turn.wall_offset) / SECOND;
  return seconds ? *seconds = now : now;
}

/* Netty's native transport has such timers, which are on the real clock. */
EXPORT int timerfd_create(int clock, int flags) {
  if (me) give_up("it uses timers of the kernel\n");
  return REAL(timerfd_create)(clock, flags);
}

EXPORT int nanosleep(const Timespec *length, Timespec *left) {
  return me ? sleep_until(deadline_after(length)) : REAL(nanosleep)(length, left);
}

EXPORT int usleep(unsigned micros) { return me ? sleep_until(turn.now + micros * 1000L) : REAL(usleep)(micros); }

/* The caller may be waiting for a thread that rests, so it stays away until the next turn. */
EXPORT int sched_yield(void) { return me ? sleep_until(turn.now) : REAL(sched_yield)(); }

/* Returns the deadline of a poll. */
static int64_t begin_poll(int millis) {
  int64_t deadline = millis < 0 ? NEVER : turn.now + millis * MILLISECOND;
  charge(POLL_EFFORT);
  return deadline;
}

static bool await_files(const Poll *files, size_t count, int64_t deadline) {
  return deadline > turn.now && block((Wait){.deadline = deadline, .files = files, .file_count = count});
}

void await_file(int file, short wanted) {
  Poll poll = {file, wanted, 0};
  while (is_blocking(file) && !KERNEL(SYS_ppoll, &poll, 1L, &(Timespec){0, 0}, 0L, 0L)) await_files(&poll, 1, NEVER);
}

EXPORT int poll(Poll *files, size_t count, int millis) {
  if (!me) return REAL(poll)(files, count, millis);
  int64_t deadline = begin_poll(millis);
  int found;
  do found = REAL(poll)(files, count, 0);
  while (!found && await_files(files, count, deadline));
  return found;
}

EXPORT int epoll_wait(int set, void *events, int most, int millis) {
  if (!me) return REAL(epoll_wait)(set, events, most, millis);
  int64_t deadline = begin_poll(millis);
  int found;
  do found = REAL(epoll_wait)(set, events, most, 0);
  while (!found && await_files(&(Poll){set, READABLE, 0}, 1, deadline));
  return found;
}

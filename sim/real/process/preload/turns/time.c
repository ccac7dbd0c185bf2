/* Clocks and sleeps. The clock stands still during a turn, so a thread that spins until it moves is made to rest. */
#include "turns.h"

enum { REALTIME = 0, REALTIME_COARSE = 5 };
/* A thread that needs more than the first allowance gets only the second, until that is enough for it. */
enum { ALLOWANCE = 20000, SPINNER_ALLOWANCE = 400 };

/* A wait does not say which clock it is on, but the monotonic one never gets this far. That includes HotSpot's longest
 * wait, of 100,000,000 s. */
#define WALL_MIN (200000000 * SECOND)

static __thread struct { int64_t at, resumed_at; uint64_t ticket; int left; } budget __attribute__((tls_model("initial-exec")));

void charge(int effort) {
  /* The amount of compiling must not move the clock, so a helper gets a new allowance after each wait. */
  if (budget.at != turn.now || (me->is_helper && budget.ticket != me->ticket)) {
    budget.ticket = me->ticket;
    budget.at = turn.now;
    budget.left = turn.now == budget.resumed_at ? SPINNER_ALLOWANCE : ALLOWANCE;
  }
  if ((budget.left -= effort) > 0) return;

  /* Kafka's timers count whole milliseconds. An application's next turn may come much later. */
  int64_t rested_until = (turn.now / MILLISECOND + 1) * MILLISECOND;
  block((Wait){.deadline = rested_until});
  budget.resumed_at = is_application ? turn.now : rested_until;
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

static int sleep_until(int64_t deadline, Timespec *left) {
  do block((Wait){.deadline = deadline});
  while (turn.now < deadline && !me->is_interrupted);
  if (turn.now >= deadline) return 0;

  if (left) *left = (Timespec){(deadline - turn.now) / SECOND, (deadline - turn.now) % SECOND};
  return fail(EINTR);
}

/* The clocks of CPU time would differ between runs, so they follow the monotonic one. */
EXPORT int clock_gettime(int clock, Timespec *time) {
  if (!turn.now) return REAL(clock_gettime)(clock, time);
  if (me) {
    charge(CLOCK_EFFORT);
    may_stall(clock == REALTIME);
  }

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

EXPORT int timespec_get(Timespec *time, int base) {
  enum { UTC = 1 };
  return base == UTC && !clock_gettime(REALTIME, time) ? base : REAL(timespec_get)(time, base);
}

/* These are on the real clock. Netty's native transport has such timers. */
static void refuse_timer(void) {
  if (me) give_up("it uses timers of the kernel\n");
}

EXPORT int timerfd_create(int clock, int flags) {
  refuse_timer();
  return REAL(timerfd_create)(clock, flags);
}

EXPORT unsigned alarm(unsigned seconds) {
  if (seconds) refuse_timer();
  return REAL(alarm)(seconds);
}

EXPORT int setitimer(int clock, const Timespec *times, Timespec *before) {
  if (times && (times[1].seconds || times[1].nanos)) refuse_timer();
  return REAL(setitimer)(clock, times, before);
}

EXPORT int timer_settime(void *timer, int flags, const Timespec *times, Timespec *before) {
  refuse_timer();
  return REAL(timer_settime)(timer, flags, times, before);
}

EXPORT int nanosleep(const Timespec *length, Timespec *left) {
  return me ? sleep_until(deadline_after(length), left) : REAL(nanosleep)(length, left);
}

EXPORT int clock_nanosleep(int clock, int is_absolute, const Timespec *time, Timespec *left) {
  if (!me) return REAL(clock_nanosleep)(clock, is_absolute, time, left);
  int result = is_absolute ? sleep_until(deadline_at(time), 0) : sleep_until(deadline_after(time), left);
  return result ? EINTR : 0;
}

EXPORT int usleep(unsigned micros) { return me ? sleep_until(turn.now + micros * 1000L, 0) : REAL(usleep)(micros); }

EXPORT unsigned sleep(unsigned seconds) {
  if (!me) return REAL(sleep)(seconds);
  Timespec left = {0, 0};
  sleep_until(turn.now + seconds * SECOND, &left);
  return left.seconds;
}

/* The caller may be waiting for a thread that rests, so it stays away until the next turn. An application's turns are
 * further apart, so that one first tries again for a while. */
EXPORT int sched_yield(void) {
  if (!me) return REAL(sched_yield)();
  if (is_application && !me->is_helper) {
    charge(POLL_EFFORT);
    give_way();
  } else {
    sleep_until(turn.now, 0);
  }
  return 0;
}

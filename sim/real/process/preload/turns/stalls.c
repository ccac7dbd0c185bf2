/* Lets threads fall behind, as they do on a real machine. Otherwise computing would take no time, and each race would end
 * the same way.
 *
 * Each choice depends only on the thread and the time. So a few more calls in one run, as for one more variable of the
 * environment, do not shift all later choices. */
#include "turns.h"

/* A stall comes before this many calls of `may_stall`, and more often early than late. */
enum { POINTS_BITS = 7 };
/* Code that passes more of its own places in one turn is computing, and would be too slow with them. */
enum { PLACES_PER_TURN_MAX = 200000 };

static struct { int64_t at; int count; } places;

/* Trial picks other slow threads for each round of a chain. */
static bool is_slow(const Thread *thread) { return turn.stall_max && mix(thread->rank, turn.starvation) % 2; }

/* In two rounds of three, a thread that runs the application's own code stalls only there. A stall elsewhere uses up its time. */
static bool stalls_in_own_code(const Thread *thread) { return thread->has_own_code && mix(turn.starvation, 0) % 3; }

/* While Trial says so, one pool of a broker's threads in three is short of CPU. The others then get ahead of it by whole
 * round trips. */
static int64_t starvation_of(const Thread *thread) {
  const int64_t delay_max = 40 * MILLISECOND;
  if (!turn.starvation || mix(thread->pool, turn.starvation) % 3) return 0;
  return mix(thread->rank, turn.now) % delay_max;
}

/* The thread is then spared for as long again, so that a series of requests does not add up to a timeout. */
static int64_t begin_stall(Thread *thread) {
  int64_t length = thread->stall.length;
  thread->stall.length = 0;
  thread->stall.spared_until = turn.now + 2 * length;
  return length;
}

/* Half of an application's threads are slow. Each of those stalls after every second wait, at once or a little later. */
int64_t delay_of(Thread *thread) {
  if (thread->is_helper) return 0;
  if (!is_application) return starvation_of(thread);

  uint64_t drawn = mix(turn.now, mix(thread->rank, 0));
  thread->stall.length = 0;
  if (!is_slow(thread) || stalls_in_own_code(thread) || turn.now < thread->stall.spared_until || drawn % 2) return 0;

  thread->stall.length = 1 + mix(drawn, 1) % turn.stall_max;
  thread->stall.points_left = mix(drawn, 2) % (1 << mix(drawn, 3) % POINTS_BITS);
  return thread->stall.points_left ? 0 : begin_stall(thread);
}

/* A thread that holds a mutex would only hold up the others too. */
void may_stall(bool is_programs_own) {
  if (is_jvm && !is_programs_own) return;
  if (me->stall.length && !me->locks && !--me->stall.points_left) block((Wait){.deadline = turn.now + begin_stall(me)});
}

bool is_computing(void) { return places.at == turn.now && places.count >= PLACES_PER_TURN_MAX; }

/* Only a few places are slow, and each span of the longest stall has others. So a place that is seldom passed gets the same
 * chance as one in a loop. */
int64_t pass_own_code(uint64_t place) {
  /* A finalizer runs when the garbage collector likes. */
  if (me->is_helper) return 0;
  if (places.at != turn.now) places.count = 0;
  places.at = turn.now;
  places.count++;

  me->has_own_code = true;
  if (!stalls_in_own_code(me) || !is_slow(me) || turn.now < me->stall.spared_until) return 0;

  uint64_t span = mix(turn.starvation, turn.now / turn.stall_max), one_in = 4 << span % 4;
  uint64_t drawn = mix(turn.now, mix(me->rank, place));
  if (mix(place, span) % one_in || drawn % 2) return 0;
  me->stall.length = 1 + mix(drawn, 1) % turn.stall_max;
  return begin_stall(me);
}

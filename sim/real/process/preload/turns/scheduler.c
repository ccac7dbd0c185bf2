/* Picks the thread that runs next, and ends the turn when none can. The thread that stops does this work itself. */
#include "turns.h"

enum { FUTEX_WAIT_PRIVATE = 128, FUTEX_WAKE_PRIVATE = 129, POLLS_MAX = 4096 };
/* Threads that keep waking each other may be waiting for time to pass. */
enum { PICKS_PER_TURN_MAX = 2000 };

__thread Thread *me;
Thread threads[THREADS_MAX];
static Thread *end = threads;
#define EACH(thread) for (Thread *thread = threads; thread < end; thread++)

static uint64_t schedule;
static int picks_in_turn;
/* The last thread that the seed has picked, as long as only helpers have run since. */
static Thread *interrupted;
/* The id of a thread that has left, and may still be running libc's clean-up. */
static int departed;
/* Its address is the key of the threads that give way. */
static char yielders;

static void release(Thread *thread, bool has_timed_out) {
  thread->wait = (Wait){.deadline = NEVER};
  thread->is_ready = true;
  thread->has_timed_out = has_timed_out;
}

static void make_ready(Thread *thread, bool has_timed_out) {
  thread->held_until = turn.now + delay_of(thread);
  release(thread, has_timed_out);
}

void interrupt(Thread *thread) {
  if (!thread->is_ready) {
    make_ready(thread, false);
    thread->is_interrupted = true;
  }
  thread->held_until = turn.now;
}

static uint64_t next_rank(void) {
  static uint64_t count;
  return mix(mix(0, turn.seed), count++);
}

void reseed(void) {
  EACH(thread) thread->rank = next_rank();
  schedule = 0;
  picks_in_turn = 0;
}

Thread *add_thread(void) {
  bool is_first = end == threads;
  Thread *thread = threads;
  while (thread < end && thread->is_used) thread++;
  if (thread == threads + THREADS_MAX) return 0;
  if (thread == end) end++;

  /* A runtime adds threads of its own as it sees fit. That must not change the ranks of the application's. */
  uint64_t rank = is_application && me ? mix(me->rank, ++me->started) : next_rank();
  *thread = (Thread){.is_used = true, .rank = rank, .may_run = is_first};
  if (!is_first) make_ready(thread, false);
  return thread;
}

int wake(const void *key, int most) {
  /* A garbage collection comes at another place in each environment, so a stall must not begin there. */
  bool is_prompt = is_application && (me->is_helper || key == &yielders);
  for (int count = 0; count < most; count++) {
    Thread *first = 0;
    EACH(thread) {
      if (thread->wait.key == key && (!first || thread->ticket < first->ticket)) first = thread;
    }
    if (!first) return count;
    if (is_prompt) release(first, false);
    else make_ready(first, false);
  }
  return most;
}

/* Returns true if some thread's file is ready. */
static bool wake_pollers(void) {
  static Poll polls[POLLS_MAX];
  static Thread *pollers[POLLS_MAX];
  size_t count = 0;
  EACH(thread) {
    for (size_t index = 0; index < thread->wait.file_count; index++) {
      if (count == POLLS_MAX) give_up("the threads poll too many files for Trial's scheduler\n");
      pollers[count] = thread;
      polls[count++] = thread->wait.files[index];
    }
  }

  if (!count || KERNEL(SYS_ppoll, polls, count, &(Timespec){0, 0}, 0L, 0L) <= 0) return false;
  for (size_t index = 0; index < count; index++) {
    if (polls[index].found && !pollers[index]->is_ready) make_ready(pollers[index], false);
  }
  return true;
}

static void pass_time(int64_t wake_at) {
  EACH(thread) {
    if (thread->wait.deadline < wake_at) wake_at = thread->wait.deadline;
    if (thread->is_ready && thread->held_until > turn.now && thread->held_until < wake_at) wake_at = thread->held_until;
  }
  end_turn(wake_at, schedule);

  picks_in_turn = 0;
  wake_pollers();
  EACH(thread) {
    if (thread->wait.deadline <= turn.now) make_ready(thread, true);
  }
}

static bool may_be_picked(const Thread *thread) { return thread->is_ready && thread->held_until <= turn.now; }

/* The JVM's helpers go first, and then the thread that has waited for them. So a compilation or a garbage collection that
 * comes a little earlier in one run does not change the order of the other threads. */
static Thread *pick(void) {
  /* Other runtimes do not name their helpers. So among an application's threads, the order does not depend on earlier picks. */
  uint64_t round = is_application ? (uint64_t)turn.now : schedule;
  Thread *best = 0;
  EACH(thread) {
    if (!may_be_picked(thread)) continue;
    if (thread->is_helper) return thread;
    if (!best || mix(thread->rank, round) > mix(best->rank, round)) best = thread;
  }
  if (interrupted && may_be_picked(interrupted)) return interrupted;

  interrupted = best;
  if (best) {
    schedule = mix(mix(schedule, best->rank), turn.now);
    picks_in_turn++;
  }
  return best;
}

static Thread *find_next(void) {
  if (picks_in_turn >= PICKS_PER_TURN_MAX) pass_time(turn.now + MILLISECOND);

  Thread *next;
  while (!(next = pick())) {
    if (!wake_pollers() && !wake(&yielders, EVERYONE) && !await_children()) pass_time(NEVER);
  }
  next->is_ready = false;
  return next;
}

void hand_over(Thread *next) {
  __atomic_store_n(&next->may_run, 1, __ATOMIC_RELEASE);
  KERNEL(SYS_futex, &next->may_run, FUTEX_WAKE_PRIVATE, 1);
}

void await_hand_over(void) {
  while (!__atomic_exchange_n(&me->may_run, 0, __ATOMIC_ACQUIRE)) KERNEL(SYS_futex, &me->may_run, FUTEX_WAIT_PRIVATE, 0, 0L);
}

static void take_over(void) {
  await_hand_over();
  if (freezer) freeze();
  show_holder(me->id);

  /* That clean-up frees memory and a stack, and so decides which addresses are used next. */
  while (departed && !KERNEL(SYS_tgkill, threads[0].id, departed, 0)) KERNEL(SYS_nanosleep, &(Timespec){0, 20000}, 0L);
  departed = 0;
}

void enter(Thread *thread) {
  me = thread;
  me->id = KERNEL(SYS_gettid);
  take_over();
}

void leave(void) {
  me->is_used = false;
  Thread *next = find_next();
  departed = me->id;
  me = 0;
  hand_over(next);
}

/* A real machine ends a long wait a little late. Without that, all followers would miss their leader in the same instant,
 * and each election would begin with a split vote. */
static int64_t with_slack(int64_t deadline) {
  const int64_t length_min = 500 * MILLISECOND, slack_max = 5 * MILLISECOND;
  if (deadline == NEVER || deadline < turn.now + length_min) return deadline;
  return deadline + mix(me->rank, deadline) % slack_max;
}

bool block(Wait wait) {
  static uint64_t tickets;
  int error = errno;
  me->wait = wait;
  me->wait.deadline = with_slack(wait.deadline);
  me->ticket = tickets++;
  me->is_interrupted = false;

  Thread *next = find_next();
  if (next != me) {
    hand_over(next);
    take_over();
  }
  bool has_timed_out = me->has_timed_out;
  if (me->signal) handle_signal();
  errno = error;
  return !has_timed_out;
}

void give_way(void) { block((Wait){.key = &yielders, .deadline = NEVER}); }

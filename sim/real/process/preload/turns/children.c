/* Lets an application run a short command, such as `uname`. The clock stands still until that has ended.
 *
 * At first no other thread runs either, since the command's real pace would otherwise decide their order. A command that
 * takes longer may need those threads to feed it. */
#include "turns.h"

enum { ANY = 0, DONT_WAIT = 1, ENDED = 4, LEAVE = 0x1000000, NO_CHILD = -1, REAL_MONOTONIC = 1 };
/* Each nap takes at least a real millisecond. */
enum { NAPS_ALONE = 1000 };
/* In real time, since naps are longer on a busy machine, and Trial takes ten seconds of them for a hang. */
#define PATIENCE (5 * SECOND)

typedef struct { int unused[4], id, rest[27]; } Info;

static int naps;
static int64_t first_nap_at;
/* The last child that was seen to have ended. Its address is the key of the threads that wait for a child. */
static int last_ended;
static int64_t ended_at;

/* Returns the id of a child that has ended, 0 if all run, or NO_CHILD. */
static int look(void) {
  Info info = {0};
  int error = errno;
  if (!is_application || KERNEL(SYS_waitid, ANY, 0, &info, ENDED | DONT_WAIT | LEAVE, 0L)) {
    naps = last_ended = 0;
    info.id = NO_CHILD;
  }
  errno = error;
  return info.id;
}

static int64_t real_now(void) {
  Timespec time = {0};
  KERNEL(SYS_clock_gettime, REAL_MONOTONIC, &time);
  return time.seconds * SECOND + time.nanos;
}

/* Returns false if there is nothing to wait for. A child's end gets one more nap, in which the handler of SIGCHLD can run. */
static bool nap(void) {
  int ended = look();
  if (ended == NO_CHILD || (ended && ended == last_ended)) return false;

  if (!naps) first_nap_at = real_now();
  naps = ended ? 0 : naps + 1;
  last_ended = ended;
  ended_at = turn.now;
  KERNEL(SYS_nanosleep, &(Timespec){0, MILLISECOND}, 0L);
  return true;
}

bool outwait_children(void) {
  bool has_waited = false;
  while (naps < NAPS_ALONE && nap()) has_waited = true;
  return has_waited;
}

bool await_children(void) {
  if (naps > NAPS_ALONE && real_now() - first_nap_at > PATIENCE && !look()) give_up("it starts another process, which keeps running\n");
  /* The kernel would tell of that one again and again, and so hide all later ones. */
  if (last_ended && look() == last_ended && turn.now > ended_at + SECOND) give_up("it starts another process, and never waits for it\n");
  return nap() || (last_ended && wake(&last_ended, EVERYONE));
}

static bool await_end(int options) { return !(options & DONT_WAIT) && block((Wait){.key = &last_ended, .deadline = NEVER}); }

EXPORT int waitpid(int id, int *status, int options) {
  if (!me || !is_application) return REAL(waitpid)(id, status, options);
  outwait_children();

  int ended;
  do ended = REAL(waitpid)(id, status, options | DONT_WAIT);
  while (!ended && await_end(options));
  return ended;
}

EXPORT int waitid(int kind, unsigned id, Info *info, int options) {
  if (!me || !is_application || !info) return REAL(waitid)(kind, id, info, options);
  outwait_children();

  int result;
  do result = REAL(waitid)(kind, id, info, options | DONT_WAIT);
  while (!result && !info->id && await_end(options));
  return result;
}

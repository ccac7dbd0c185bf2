/* Lets an application run a short command, such as `uname`. The clock stands still until that has ended. */
#include "turns.h"

enum { ANY = 0, DONT_WAIT = 1, ENDED = 4, LEAVE = 0x1000000, NAPS_MAX = 5000 };

typedef struct { int unused[4], id, rest[27]; } Info;

/* The last child that was seen to have ended. Its address is the key of the threads that wait for a child. */
static int last_ended;

bool await_children(void) {
  static int naps;
  Info info = {0};
  if (!is_application || KERNEL(SYS_waitid, ANY, 0, &info, ENDED | DONT_WAIT | LEAVE, 0L)) {
    naps = 0;
    return false;
  }
  if (info.id && info.id == last_ended) return wake(&last_ended, EVERYONE);
  if (++naps > NAPS_MAX) give_up("it starts another process, which keeps running\n");

  /* After a child's end, this gives the handler of SIGCHLD time to run. */
  last_ended = info.id;
  KERNEL(SYS_nanosleep, &(Timespec){0, MILLISECOND}, 0L);
  return true;
}

static bool may_wait(int options) { return me && is_application && !(options & DONT_WAIT); }

static bool await_end(void) { return block((Wait){.key = &last_ended, .deadline = NEVER}); }

EXPORT int waitpid(int id, int *status, int options) {
  if (!may_wait(options)) return REAL(waitpid)(id, status, options);
  int ended;
  do ended = REAL(waitpid)(id, status, options | DONT_WAIT);
  while (!ended && await_end());
  return ended;
}

EXPORT int waitid(int kind, unsigned id, Info *info, int options) {
  if (!may_wait(options) || !info) return REAL(waitid)(kind, id, info, options);
  int result;
  do result = REAL(waitid)(kind, id, info, options | DONT_WAIT);
  while (!result && !info->id && await_end());
  return result;
}

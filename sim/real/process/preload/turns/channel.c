/* Talks with Trial, through the folder `turns`. */
#include "turns.h"

[[noreturn]] extern void _exit(int);

enum { READ_WRITE = 2, APPEND = 02000, STDOUT = 1, STDERR = 2, GAVE_UP = 125 };

Turn turn;
char meeting[32] = "turns";
bool is_application;
static long channel;
static volatile int *holder;

void give_up(const char *why) {
  KERNEL(SYS_write, STDERR, why, strlen(why));
  _exit(GAVE_UP);
}

void show_holder(int id) { *holder = id; }

/* The handler runs here and now. A signal from outside would reach any thread, at any time. */
static void raise_here(int signal) {
  enum { UNBLOCK = 1, SET = 2 };
  uint64_t only = 1UL << (signal - 1), before = 0;

  KERNEL(SYS_rt_sigprocmask, UNBLOCK, &only, &before, sizeof only);
  KERNEL(SYS_tkill, KERNEL(SYS_gettid), signal);
  KERNEL(SYS_rt_sigprocmask, SET, &before, 0L, sizeof before);
}

void receive(void *bytes, size_t count) {
  /* A sleep in `read` would also be interrupted when Trial takes our answer. */
  KERNEL(SYS_ppoll, &(Poll){channel, READABLE, 0}, 1L, 0L, 0L, 0L);

  for (size_t done = 0; done < count;) {
    long length = KERNEL(SYS_read, channel, (char *)bytes + done, count - done);
    if (length > 0) done += length;
    else if (!length || errno != EINTR) give_up("Trial has ended\n");
  }
}

void answer(int64_t first, uint64_t second) {
  uint64_t words[] = {first, second};
  KERNEL(SYS_write, channel, words, sizeof words);
}

static void await_turn(void) {
  receive(&turn, sizeof turn);
  if (turn.signal) raise_here(turn.signal);
}

void end_turn(int64_t wake_at, uint64_t schedule) {
  answer(wake_at > 0 ? wake_at : 0, schedule);
  await_turn();
}

static long open_in_folder(const char *name, int flags) {
  char path[64];
  snprintf(path, sizeof path, "%s/%s", meeting, name);
  return KERNEL(SYS_openat, HERE, path, flags);
}

void open_channel(const char *folder) {
  /* Its own path may be too long for a socket's address. */
  is_application = folder;
  if (folder) snprintf(meeting, sizeof meeting, "/proc/self/fd/%ld", KERNEL(SYS_openat, HERE, folder, CLOSE_ON_EXEC));

  /* Trial would read a pipe at its own pace, and so see a line at another time in each run. */
  long output = open_in_folder("output", READ_WRITE | APPEND);
  KERNEL(SYS_dup3, output, STDOUT, 0);
  KERNEL(SYS_dup3, output, STDERR, 0);
  KERNEL(SYS_close, output);

  const long may_read_and_write = 3, shared = 1;
  long page = open_in_folder("holder", READ_WRITE);
  long address = KERNEL(SYS_mmap, 0L, sizeof *holder, may_read_and_write, shared, page, 0L);
  KERNEL(SYS_close, page);
  holder = (int *)address;

  /* A fork has its template's. */
  if (channel) KERNEL(SYS_close, channel);
  UnixAddress trial = {.family = UNIX};
  snprintf(trial.path, sizeof trial.path, "%s/channel", meeting);
  channel = KERNEL(SYS_socket, UNIX, STREAM | CLOSE_ON_EXEC, 0);
  if (output < 0 || address == -1 || KERNEL(SYS_connect, channel, &trial, sizeof trial)) give_up("cannot reach Trial\n");
  await_turn();
}

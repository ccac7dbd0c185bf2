/* Talks with Trial, through the folder `turns`. */
#include "turns.h"

[[noreturn]] extern void _exit(int);
extern char *getenv(const char *);

enum { READ_WRITE = 2, CREATE = 0100, APPEND = 02000, STDOUT = 1, STDERR = 2, GAVE_UP = 125 };

Turn turn;
char meeting[32] = "turns";
bool is_application;
static long channel;
static volatile int *holder;

/* A script may hide the exit code and the output, so the reason goes into a file. */
[[noreturn]] static void give_up_in(const char *folder, const char *why) {
  static char path[PATH_BYTES];
  snprintf(path, sizeof path, "%s/limit", folder);
  KERNEL(SYS_write, KERNEL(SYS_openat, HERE, path, READ_WRITE | CREATE | APPEND, 0600), why, strlen(why));
  _exit(GAVE_UP);
}

void give_up(const char *why) { give_up_in(meeting, why); }

void give_up_outside(const char *why) {
  const char *folder = getenv("TRIAL_TURNS_FOLDER");
  if (folder) give_up_in(folder, why);
}

void show_holder(int id) { *holder = id; }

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
  if (turn.signal) deliver(turn.signal);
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

/* The keeper leads the session, and has passed its own pipes on. A script may have led the output elsewhere. */
static bool leads_to_trial(int file) {
  enum { INODE = 1 };
  uint64_t own[32] = {0}, keepers[32] = {0};
  char path[64];
  KERNEL(SYS_fstat, file, own);
  for (int other = STDOUT; other <= STDERR; other++) {
    snprintf(path, sizeof path, "/proc/%ld/fd/%d", KERNEL(SYS_getsid, 0), other);
    if (KERNEL(SYS_newfstatat, HERE, path, keepers, 0) || own[INODE] == keepers[INODE]) return true;
  }
  return false;
}

void open_channel(const char *folder) {
  /* Its own path may be too long for a socket's address. */
  is_application = folder;
  if (folder) snprintf(meeting, sizeof meeting, "/proc/self/fd/%ld", KERNEL(SYS_openat, HERE, folder, CLOSE_ON_EXEC));

  /* Trial would read a pipe at its own pace, and so see a line at another time in each run. */
  long output = open_in_folder("output", READ_WRITE | APPEND);
  for (int file = STDOUT; file <= STDERR; file++) {
    if (!is_application || leads_to_trial(file)) KERNEL(SYS_dup3, output, file, 0);
  }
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

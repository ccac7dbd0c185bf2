/* Hides what differs between two runs in files: random bytes, the name of the working directory, times and free space. */
#include "turns.h"

extern char *strdup(const char *);

#define HOME "/proc/self/cwd"

static File files[FILES_MAX];

File *file_of(int number, unsigned kind) {
  return me && (size_t)number < COUNT(files) && files[number].kind == kind ? &files[number] : 0;
}

int track(int number, File file) {
  if (number >= (int)COUNT(files)) give_up("the process has too many open files for Trial's scheduler\n");
  if (number >= 0) files[number] = file;
  return number;
}

/* A child of `vfork` shares these notes, but has files of its own. */
static bool is_own_file(int number) {
  return (size_t)number < COUNT(files) && files[number].kind != ORDINARY && KERNEL(SYS_getpid) == threads[0].id;
}

void untrack(int number) {
  if (is_own_file(number)) files[number].kind = ORDINARY;
}

EXPORT int close(int number) {
  untrack(number);
  return REAL(close)(number);
}

/* Libc closes the file without a call that we see. */
EXPORT int fclose(void *stream) {
  extern int fileno(void *);
  if (me) untrack(fileno(stream));
  return REAL(fclose)(stream);
}

static int track_copy(int number, int copy) {
  if (copy < 0 || copy == number) return copy;
  untrack(copy);
  return is_own_file(number) ? track(copy, files[number]) : copy;
}

EXPORT int dup(int number) { return track_copy(number, REAL(dup)(number)); }

EXPORT int dup2(int number, int copy) { return track_copy(number, REAL(dup2)(number, copy)); }

EXPORT int fcntl(int number, int command, long argument) {
  enum { COPY = 0, COPY_UNTIL_EXEC = 1030 };
  int result = REAL(fcntl)(number, command, argument);
  return command == COPY || command == COPY_UNTIL_EXEC ? track_copy(number, result) : result;
}
ALSO(fcntl64, fcntl)

EXPORT int open(const char *path, int flags, int mode) {
  if (me && !is_application && !strcmp(path, "turns/fork")) {
    freezer = me;
    freeze();
    show_holder(me->id);
    path = "/dev/null";
  }

  int number = REAL(open)(path, flags, mode);
  bool is_random = me && number >= 0 && (!strcmp(path, "/dev/urandom") || !strcmp(path, "/dev/random"));
  return is_random ? track(number, (File){.kind = RANDOM}) : number;
}
ALSO(open64, open)

EXPORT long read(int number, void *bytes, size_t count) {
  enum { STDIN = 0 };
  if (file_of(number, SOCKET)) return recv(number, bytes, count, 0);
  if (file_of(number, RANDOM)) return fill_randomly(bytes, count);

  /* An application may wait for a pipe. A broker reads only files, and those very often. */
  if (me && (is_application || number == STDIN) && await_file(number, READABLE)) return -1;
  return REAL(read)(number, bytes, count);
}

EXPORT long __read_chk(int number, void *bytes, size_t count, size_t size) {
  return me && count <= size ? read(number, bytes, count) : REAL(__read_chk)(number, bytes, count, size);
}

/* An application's working directory is the user's, so its name and its files stay as they are. */
static bool owns_home(void) { return me && !is_application; }

/* Kafka keeps paths in hash maps, so a temporary folder's name would decide the order of its work. */
EXPORT char *getcwd(char *path, size_t size) {
  if (!owns_home() || !path || size < sizeof HOME) return REAL(getcwd)(path, size);
  snprintf(path, size, HOME);
  return path;
}

EXPORT char *realpath(const char *path, char *resolved) {
  char found[PATH_BYTES], home[PATH_BYTES], shown[PATH_BYTES] = "";
  if (!REAL(realpath)(path, found)) return 0;

  size_t length = owns_home() && REAL(getcwd)(home, sizeof home) && starts_with(found, home) ? strlen(home) : 0;
  bool is_inside = length && (found[length] == '/' || !found[length]);
  snprintf(resolved ? resolved : shown, PATH_BYTES, "%s%s", is_inside ? HOME : "", is_inside ? found + length : found);
  return resolved ? resolved : strdup(shown);
}

EXPORT char *__realpath_chk(const char *path, char *resolved, [[maybe_unused]] size_t size) {
  return realpath(path, resolved);
}

typedef struct { uint64_t unused[9]; Timespec accessed, modified, changed; uint64_t rest[3]; } Status;

/* The kernel stamps files with the real time. To keep writes cheap, a stamp is only put right when it is first seen. */
EXPORT int stat(const char *path, Status *status) {
  enum { RECENT_SECONDS = 86400 };
  if (KERNEL(SYS_newfstatat, HERE, path, status, 0)) return -1;
  if (!owns_home() || (*path == '/' && !starts_with(path, HOME))) return 0;
  if (__builtin_labs(status->changed.seconds - status->modified.seconds) > RECENT_SECONDS) return 0;

  int64_t wall = turn.now + turn.wall_offset;
  status->modified = (Timespec){wall / SECOND, wall % SECOND};
  KERNEL(SYS_utimensat, HERE, path, (Timespec[]){status->modified, status->modified}, 0);
  return 0;
}
ALSO(stat64, stat)

/* A JDK that was built for glibc before 2.33 calls this instead. */
EXPORT int __xstat64([[maybe_unused]] int version, const char *path, Status *status) { return stat(path, status); }
ALSO(__xstat, __xstat64)

typedef struct { uint64_t transfer_bytes, block_bytes, blocks, free, available; } Space;

/* Brokers tell their free space in DescribeLogDirs. */
EXPORT int statvfs(const char *path, Space *space) {
  if (REAL(statvfs)(path, space)) return -1;
  if (me) *space = (Space){4096, 4096, 1 << 28, 1 << 27, 1 << 27};
  return 0;
}
ALSO(statvfs64, statvfs)

/* Preloaded into a real broker. It gives the process a wall clock that can be wrong, notes what happens to its files, and
 * fails disk operations on demand. `src/server.rs` is the other side, and has the limits. */
#undef _FORTIFY_SOURCE
#include <errno.h>
#include <stdint.h>
#include <sys/syscall.h>

#define EXPORT __attribute__((visibility("default")))
#define LOAD(place) __atomic_load_n(&(place), __ATOMIC_ACQUIRE)
#define NEXT ((void *)-1)

/* The functions that this library replaces have other prototypes in each libc, so it includes no header of theirs. */
extern long syscall(long, ...);
extern char *getenv(const char *), *strstr(const char *, const char *);
extern int snprintf(char *, unsigned long, const char *, ...), strncmp(const char *, const char *, unsigned long);
extern unsigned long strlen(const char *);
extern void *dlsym(void *, const char *), *dlvsym(void *, const char *, const char *) __attribute__((weak));

enum { HERE = -100, READ_WRITE = 2, CREATE = 0100, APPEND = 02000, CLOSE_ON_EXEC = 02000000, PATH_BYTES = 4096 };
enum { REALTIME = 0, MONOTONIC = 1, SECOND = 1000000000, STALL_STEP = 10000000 };
enum { FAIL_READ = 1, FAIL_WRITE = 2, FAIL_SYNC = 4, NO_SPACE = 8, STALL_SYNC = 16, LOSE_SYNC = 32, RULES = 16 };
enum { SYNCED, SHORTENED, SYNC_LOST, WRITTEN, MOVED };

typedef struct { int64_t seconds, fraction; } Instant;
typedef struct { uint64_t device, inode, unused[4], size, rest[11]; } FileStatus;
typedef struct { uint64_t effects, hits; char folder[288]; } Rule;

extern int nanosleep(const Instant *, Instant *);

static struct { uint64_t is_loaded; int64_t skew; Rule rules[RULES]; } *host;
static const char *disk;
static long journal;
static char is_segment[1 << 16];

static void *map(const char *variable, unsigned long bytes) {
    long file = syscall(SYS_openat, HERE, getenv(variable), READ_WRITE);
    long address = syscall(SYS_mmap, 0L, bytes, 3L, 1L, file, 0L);
    syscall(SYS_close, file);
    return address == -1 ? 0 : (void *)address;
}

/* A fork of a template calls this again, with the variables of its own host. */
EXPORT __attribute__((constructor)) void trial_attach_to_host(void) {
    host = 0;
    if (!(disk = getenv("TRIAL_SERVER_DISK"))) return;
    journal = syscall(SYS_openat, HERE, getenv("TRIAL_SERVER_JOURNAL"), READ_WRITE | APPEND | CLOSE_ON_EXEC);
    if (!(host = map("TRIAL_SERVER_PAGE", sizeof *host))) return;
    host->is_loaded = journal >= 0;
}

/* The real clock. Under the seeded scheduler, these calls do not get here. */

static int real_clock(int clock, Instant *now) {
    static int (*original)(int, Instant *);
    if (!original) original = dlsym(NEXT, "clock_gettime");
    return original(clock, now);
}

static int64_t real_nanos(int clock) {
    Instant now;
    real_clock(clock, &now);
    return now.seconds * SECOND + now.fraction;
}

static int64_t skew(void) { return host ? LOAD(host->skew) : 0; }

EXPORT int clock_gettime(int clock, Instant *now) {
    if (clock != REALTIME) return real_clock(clock, now);
    int64_t nanos = real_nanos(REALTIME) + skew();
    *now = (Instant){nanos / SECOND, nanos % SECOND};
    return 0;
}

EXPORT int gettimeofday(Instant *now, [[maybe_unused]] void *zone) {
    if (now && !clock_gettime(REALTIME, now)) now->fraction /= 1000;
    return 0;
}

/* Puts a deadline on the real clock. Returns false if it has passed. A wait does not say which clock it is on, so the
 * nearer one is taken. */
static int translate(const Instant *deadline, Instant *real) {
    *real = *deadline;
    if (deadline->seconds >= INT64_MAX / SECOND / 2) return 0;

    int64_t nanos = deadline->seconds * SECOND + deadline->fraction;
    int64_t on_wall = nanos - real_nanos(REALTIME) - skew(), on_monotonic = nanos - real_nanos(MONOTONIC);
    int clock = __builtin_llabs(on_wall) < __builtin_llabs(on_monotonic) ? REALTIME : MONOTONIC;
    int64_t left = clock == REALTIME ? on_wall : on_monotonic;

    nanos = real_nanos(clock) + (left > 0 ? left : 0);
    *real = (Instant){nanos / SECOND, nanos % SECOND};
    return left > 0;
}

EXPORT int pthread_cond_timedwait(void *condition, void *mutex, const Instant *deadline) {
    static int (*original)(void *, void *, const Instant *);
    if (!original && dlvsym) original = dlvsym(NEXT, "pthread_cond_timedwait", "GLIBC_2.3.2");
    if (!original) original = dlsym(NEXT, "pthread_cond_timedwait");

    Instant real;
    translate(deadline, &real);
    int result = original(condition, mutex, &real);
    /* POSIX allows a spurious wake-up, but no early timeout. */
    return result == ETIMEDOUT && translate(deadline, &real) ? 0 : result;
}

EXPORT int sem_timedwait(void *semaphore, const Instant *deadline) {
    static int (*original)(void *, const Instant *);
    if (!original) original = dlsym(NEXT, "sem_timedwait");

    Instant real;
    translate(deadline, &real);
    return original(semaphore, &real);
}

/* The disk. */

/* Under the seeded scheduler, a process knows its working directory by another name. */
static long resolve(const char *path, char *name) {
    static const char home[] = "/proc/self/cwd/";
    long length = strncmp(path, home, strlen(home)) ? 0 : syscall(SYS_getcwd, name, (long)PATH_BYTES) - 1;
    if (length <= 0) return snprintf(name, PATH_BYTES, "%s", path);
    return length + snprintf(name + length, PATH_BYTES - length, "/%s", path + strlen(home));
}

/* Returns those of the `wanted` effects that rules have on the path, or else on the open file. */
static uint64_t effects_on(const char *path, int file, uint64_t wanted) {
    uint64_t active = 0, found = 0;
    for (int index = 0; host && index < RULES; index++) active |= LOAD(host->rules[index].effects);
    if (!(active & wanted)) return 0;

    char link[32], name[PATH_BYTES];
    snprintf(link, sizeof link, "/proc/self/fd/%d", file);
    long length = path ? resolve(path, name) : syscall(SYS_readlinkat, HERE, link, name, sizeof name);
    if (length < 0 || length > PATH_BYTES - 2) return 0;
    name[length] = '/';
    name[length + 1] = 0;
    if (strncmp(name, disk, strlen(disk))) return 0;

    for (Rule *rule = host->rules; rule < host->rules + RULES; rule++) {
        uint64_t effects = LOAD(rule->effects) & wanted;
        if (!effects || !strstr(name + strlen(disk), rule->folder)) continue;
        rule->hits = 1;
        found |= effects;
    }
    return found;
}

static int fails(const char *path, int file, uint64_t wanted) {
    uint64_t effects = effects_on(path, file, wanted);
    if (effects) errno = effects == NO_SPACE ? ENOSPC : EIO;
    return effects != 0;
}

static int ends_with(const char *path, const char *end) {
    return strlen(path) >= strlen(end) && !strncmp(path + strlen(path) - strlen(end), end, strlen(end));
}

static void note(int file, uint64_t event) {
    FileStatus status;
    if (!host || syscall(SYS_fstat, file, &status)) return;
    /* Closing is not seen, so the number may be a socket's by now. */
    if (event == WRITTEN && !status.size) is_segment[file] = 0;
    uint64_t entry[] = {event, status.inode, status.size};
    syscall(SYS_write, journal, entry, sizeof entry);
}

static long written(int file, long result) {
    if (result > 0 && (unsigned)file < sizeof is_segment && is_segment[file]) note(file, WRITTEN);
    return result;
}

/* Checkpoints are replaced every few seconds, and Trial reads none. */
static int moved(const char *path, int result) {
    if (result >= 0 && !ends_with(path, "-checkpoint.tmp")) note(journal, MOVED);
    return result;
}

/* The real machine keeps its power, so a sync only has to be noted. */
EXPORT int fsync(int file) {
    while (effects_on(0, file, STALL_SYNC)) nanosleep(&(Instant){0, STALL_STEP}, 0);
    if (fails(0, file, FAIL_SYNC)) return -1;
    note(file, effects_on(0, file, LOSE_SYNC) ? SYNC_LOST : SYNCED);
    return 0;
}

EXPORT int open(const char *path, int flags, int mode) {
    if (fails(path, -1, flags & CREATE ? FAIL_READ | FAIL_WRITE : FAIL_READ)) return -1;
    int file = syscall(SYS_openat, HERE, path, flags, mode);
    /* A new file may have the inode of one that was synced and deleted. */
    if (file >= 0 && flags & CREATE) note(file, SHORTENED);
    if ((unsigned)file >= sizeof is_segment) return file;

    is_segment[file] = ends_with(path, ".log");
    return is_segment[file] ? moved(path, file) : file;
}

EXPORT int ftruncate(int file, long size) {
    if (fails(0, file, FAIL_WRITE) || syscall(SYS_ftruncate, file, size)) return -1;
    note(file, SHORTENED);
    return 0;
}

#define ON_FILE(name, call, file, effects) \
    EXPORT long name(int first, long second, long third, long fourth) { \
        long result = fails(0, file, effects) ? -1 : syscall(call, first, second, third, fourth); \
        return (effects) & FAIL_WRITE ? written(file, result) : result; \
    }
ON_FILE(read, SYS_read, first, FAIL_READ)
ON_FILE(pread, SYS_pread64, first, FAIL_READ)
ON_FILE(sendfile, SYS_sendfile, second, FAIL_READ)
ON_FILE(write, SYS_write, first, FAIL_WRITE | NO_SPACE)
ON_FILE(writev, SYS_writev, first, FAIL_WRITE | NO_SPACE)
ON_FILE(pwrite, SYS_pwrite64, first, FAIL_WRITE | NO_SPACE)

EXPORT int mkdir(const char *path, int mode) { return fails(path, -1, FAIL_WRITE) ? -1 : syscall(SYS_mkdirat, HERE, path, mode); }
EXPORT int unlink(const char *path) { return fails(path, -1, FAIL_WRITE) ? -1 : moved(path, syscall(SYS_unlinkat, HERE, path, 0)); }
EXPORT int rename(const char *from, const char *to) {
    return fails(from, -1, FAIL_WRITE) ? -1 : moved(from, syscall(SYS_renameat, HERE, from, HERE, to));
}

#define ALSO(other, name) EXPORT typeof(name) other __attribute__((alias(#name)));
ALSO(fdatasync, fsync)
ALSO(open64, open)
ALSO(ftruncate64, ftruncate)
ALSO(pread64, pread)
ALSO(pwrite64, pwrite)
ALSO(sendfile64, sendfile)

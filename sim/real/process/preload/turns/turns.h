/* The seeded scheduler, which is preloaded into a broker or an application. `src/turns` is the other side, and has the design and the limits.
 *
 * Only the thread that has the turn runs, so nothing here needs a lock. Types and prototypes are our own, because this
 * may be compiled with musl's headers, and always runs with glibc. */
#include <errno.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/syscall.h>

#define EXPORT __attribute__((visibility("default")))
#define ALSO(other, name) EXPORT typeof(name) other __attribute__((alias(#name)));
#define COUNT(array) (sizeof(array) / sizeof *(array))

/* The function that one of ours replaces. */
#define REAL(name) ({ static typeof(&name) original; original ? original : (original = look_up(#name)); })
#define KERNEL REAL(syscall)
void *look_up(const char *name);

EXPORT long syscall(long number, ...);
extern int strcmp(const char *, const char *), strncmp(const char *, const char *, size_t);
extern int snprintf(char *, size_t, const char *, ...);
extern size_t strlen(const char *);

#define MILLISECOND 1000000L
#define SECOND 1000000000L
#define NEVER INT64_MAX
enum { HERE = -100, PATH_BYTES = 4096, CLOSE_ON_EXEC = 02000000, UNIX = 1, STREAM = 1, READABLE = 1, WRITABLE = 4 };

typedef struct { long seconds, nanos; } Timespec;
typedef struct { int file; short wanted, found; } Poll;
typedef struct { uint16_t family; char path[108]; } UnixAddress;
typedef unsigned long Handle;

static inline int fail(int error) {
  errno = error;
  return -1;
}

static inline bool is_blocking(int file) {
  enum { GET_FLAGS = 3, NONBLOCKING = 04000 };
  return !(KERNEL(SYS_fcntl, file, GET_FLAGS) & NONBLOCKING);
}

static inline bool starts_with(const char *text, const char *start) { return !strncmp(text, start, strlen(start)); }

/* SplitMix64's finalizer. */
static inline uint64_t mix(uint64_t hash, uint64_t value) {
  hash = (hash ^ value) + 0x9e3779b97f4a7c15;
  hash = (hash ^ hash >> 30) * 0xbf58476d1ce4e5b9;
  hash = (hash ^ hash >> 27) * 0x94d049bb133111eb;
  return hash ^ hash >> 31;
}

/* channel.c */

/* Trial's message at the start of the present turn. It is all zero in a process that has not joined. */
typedef struct { int64_t now, wall_offset, seed, signal, starvation, stall_max; } Turn;
extern Turn turn;

/* The path of the folder in which it meets Trial. */
extern char meeting[];
/* An application keeps its working directory and its variables, and gives up when it needs the world outside. */
extern bool is_application;

/* Only an application is told a folder. */
void open_channel(const char *folder);
/* Tells Trial when the process needs its next turn at the latest, and waits for that turn. */
void end_turn(int64_t wake_at, uint64_t schedule);
/* The two ends of an exchange with Trial. A template gives this time for its next turn. */
enum { IS_TEMPLATE = -1 };
void answer(int64_t first, uint64_t second);
void receive(void *bytes, size_t count);
/* Tells the watchdog which thread runs. */
void show_holder(int id);
[[noreturn]] void give_up(const char *why);
/* The same for any process of an application's command. It returns in other programs. */
void give_up_outside(const char *why);

/* scheduler.c */

/* The events that end a wait. Only the deadline is required. */
typedef struct { const void *key; int64_t deadline; const Poll *files; size_t file_count; } Wait;

typedef struct {
  Wait wait;
  uint64_t ticket; /* orders the waiters of one key */
  uint64_t rank;   /* drawn from the seed; with the schedule so far, it decides who is picked */
  uint64_t pool;   /* a hash of its name without the digits */
  uint64_t started; /* the number of threads that it has started */
  int64_t held_until;
  struct { int64_t length, spared_until; int points_left; } stall;
  int locks;       /* the number of mutexes that it holds */
  int signal;      /* one that it has yet to handle */
  int id;          /* the kernel's */
  int may_run;     /* the futex that it sleeps on */
  bool is_used, is_ready, has_timed_out, is_interrupted, is_helper, has_own_code;
} Thread;

/* Null in a thread that is outside the schedule. Its calls go to libc. */
extern __thread Thread *me __attribute__((tls_model("initial-exec")));
enum { THREADS_MAX = 2048, EVERYONE = THREADS_MAX };
extern Thread threads[THREADS_MAX];

/* Returns a thread that is ready to run, or null if there are too many. */
Thread *add_thread(void);
/* Makes the caller that thread, and returns when it may run. */
void enter(Thread *thread);
void leave(void);
/* Lets a thread run. The caller must not touch anything until it is handed the turn again. */
void hand_over(Thread *next);
void await_hand_over(void);
/* Begins a new schedule, with the seed of the present turn. */
void reseed(void);
/* Lets other threads run. Returns false after a timeout. A signal may end the wait early, and sets `is_interrupted`. */
bool block(Wait wait);
/* Lets the other threads run as far as they can without time passing. */
void give_way(void);
/* Ends a thread's wait, for the sake of a signal. */
void interrupt(Thread *thread);
/* Returns the number of threads that it has woken, those that have waited longest first. */
int wake(const void *key, int most);

/* stalls.c */

/* Returns the time for which a thread that becomes ready must still wait. */
int64_t delay_of(Thread *thread);
/* Marks a place at which the system might take the CPU from the caller. A JVM passes most of these for its own work too, whose
 * amount differs between runs. */
void may_stall(bool is_programs_own);
/* Marks a place in the application's own code. Returns the time for which the caller must stall there. */
int64_t pass_own_code(uint64_t place);
/* Returns true if this turn has passed so many of them that the caller should stop reporting the present one. */
bool is_computing(void);

/* python.c */

/* Has CPython report such places from now on, if Trial asks for that. */
void watch_python(void);

/* signals.c */

void deliver(int signal);
void handle_signal(void);
/* Returns true if the caller's last wait was interrupted, and the handler does not ask for calls to be restarted. */
bool must_break_off(void);

/* children.c */

/* Keeps the turn while a new child of an application runs. Returns false if it has none. */
bool outwait_children(void);
/* Waits a moment for such a child, when no thread can run. Returns false if time may pass. */
bool await_children(void);

/* random.c */

long fill_randomly(void *bytes, size_t count);

/* forks.c */

/* The thread that has asked for the process to become a template. Each thread that is handed the turn then calls `freeze`. */
extern Thread *freezer;
/* Returns in each fork, when the caller may run there. */
void freeze(void);

/* threads.c */

/* True once a thread has the name of HotSpot's main helper. */
extern bool is_jvm;
void adopt_main_thread(void);
EXPORT int pthread_create(Handle *handle, const void *attributes, void *(*run)(void *), void *argument);
EXPORT int pthread_join(Handle handle, void **result);

/* locks.c */

EXPORT int pthread_mutex_trylock(void *mutex);
EXPORT int pthread_mutex_unlock(void *mutex);
EXPORT int pthread_cond_signal(void *condition);
EXPORT int pthread_cond_broadcast(void *condition);
/* These return 0 or the number of an error. */
int await_mutex(void *mutex, int64_t deadline);
int await_condition(const void *condition, void *mutex, int64_t deadline);

/* time.c */

int64_t deadline_after(const Timespec *length);
int64_t deadline_at(const Timespec *time);
/* Counts a call that a spinning thread may repeat. */
enum { CLOCK_EFFORT = 1, POLL_EFFORT = 200 };
void charge(int effort);
EXPORT int nanosleep(const Timespec *length, Timespec *left);

/* polls.c */

/* Lets other threads run until the file is READABLE or WRITABLE, unless it never blocks. It fails
 * after a signal or a timeout of the socket. */
int await_file(int file, short wanted);

/* sockets.c */

/* Trial then runs an application without the scheduler. Any other program has no way out. */
void reach_out(const char *kind, const char *name);
/* The same for a socket that is not TCP. An address begins with its family. */
void reach_out_to(const void *address);

/* blocking.c */

EXPORT long recv(int number, void *bytes, size_t count, int flags);

/* files.c */

enum { FILES_MAX = 1 << 16 };
typedef struct { enum { ORDINARY, RANDOM, SOCKET } kind; uint16_t port, peer_port; } File;
/* Returns the notes on an open file, if it is of this kind. */
File *file_of(int number, unsigned kind);
/* Keeps notes on a file that has just been opened, and returns what the call that opened it should return. */
int track(int number, File file);
/* Drops the notes on a file that is being closed. */
void untrack(int number);

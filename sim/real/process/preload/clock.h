/* The shifted clock, and waits that follow it. For 64-bit Linux, with glibc or musl.
 * Types and prototypes are our own, because those of the two libcs differ in ways that the ABI does not. */
#include <errno.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/syscall.h>

#define EXPORT __attribute__((visibility("default")))

#define LOAD(place) __atomic_load_n(&(place), __ATOMIC_ACQUIRE)
#define STORE(place, value) __atomic_store_n(&(place), value, __ATOMIC_RELEASE)
#define SWAP(place, old, new) __sync_bool_compare_and_swap(&(place), old, new)

#define MICROSECOND 1000L
#define MILLISECOND 1000000L
#define SECOND 1000000000L

enum { REALTIME = 0, MONOTONIC = 1 };

typedef struct { long seconds, nanos; } Timespec;
typedef struct { long seconds, micros; } Timeval;

/* The functions of libc that wrappers call. */
#define REAL_FUNCTIONS(X) \
  X(clock_gettime) X(clock_nanosleep) X(nanosleep) X(pthread_sigmask) X(sigtimedwait) X(timerfd_settime) \
  X(poll) X(ppoll) X(select) X(pselect) X(epoll_pwait) X(alarm) X(setitimer) X(dlopen) \
  X(pthread_cond_signal) X(pthread_cond_broadcast) X(pthread_cond_timedwait) X(pthread_cond_clockwait) \
  X(cnd_signal) X(cnd_broadcast) X(cnd_timedwait) X(mtx_timedlock) X(sem_timedwait) X(sem_clockwait) \
  X(pthread_mutex_timedlock) X(pthread_mutex_clocklock) \
  X(pthread_rwlock_timedrdlock) X(pthread_rwlock_timedwrlock) \
  X(pthread_rwlock_clockrdlock) X(pthread_rwlock_clockwrlock)
#define AS_INDEX(name) REAL_##name,
enum { REAL_FUNCTIONS(AS_INDEX) REAL_COUNT };

#define RTLD_NEXT ((void *)-1)
extern void *dlsym(void *, const char *);
extern char *dlerror(void);

extern const char *const real_names[REAL_COUNT];
void *real_function(int index);
#define REAL(name) ((typeof(&name))real_function(REAL_##name))

/* Returns the negated error number on failure. */
long raw_syscall(long number, long a, long b, long c, long d, long e, long f);

const char *read_variable(const char *name);
/* Maps Trial's files. False if one is missing. */
bool load_clock(void);

/* False for clocks that measure CPU time. */
bool is_shifted(int clock);
int read_real_clock(int clock, Timespec *time);
int64_t skipped(void);

static inline int64_t to_nanos(const Timespec *time) { return time->seconds * SECOND + time->nanos; }
static inline Timespec from_nanos(int64_t nanos) { return (Timespec){nanos / SECOND, nanos % SECOND}; }

/* A timed wait, cut into slices of real time so that it notices skips. */
typedef struct {
  int64_t deadline; /* on the shifted monotonic clock */
  int64_t wake_by;  /* the end of the slice, on the real monotonic clock */
  int64_t began;    /* on the real monotonic clock */
  int64_t length;   /* the time that was left then */
  Timespec slice;
  bool has_begun;
  struct Slot *slot;
} Wait;

Wait wait_for(int64_t nanos);
Wait wait_until(int clock, const Timespec *deadline);
/* False once the deadline has passed. Every wait has at least one slice, which may be empty. */
bool next_slice(Wait *wait);
/* The end of the current slice on a real clock. */
Timespec slice_end(const Wait *wait, int clock);
int64_t time_left(const Wait *wait);
void end_wait(Wait *wait);

/* Tells Trial that skips do not shorten some wait of this command. */
void report_real_wait(void);
/* These call it if they find such a wait. */
void audit_start(const Wait *wait);
void audit_timeout(const Wait *wait);
void audit_kernel_timer(int64_t nanos);

/* Tells Trial why a Go program stays on the real clock. */
void report_ptrace_denied(void);

/* Declares a wait that ends with its scope. */
#define WAIT __attribute__((cleanup(end_wait))) Wait

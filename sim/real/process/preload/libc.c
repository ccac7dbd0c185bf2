/* Connects the clock to the libc of the program that loads it. */
#include "clock.h"

extern void *dlvsym(void *, const char *, const char *) __attribute__((weak));
extern char *getenv(const char *);

static void *functions[REAL_COUNT];

#define AS_NAME(name) #name,
const char *const real_names[REAL_COUNT] = {REAL_FUNCTIONS(AS_NAME)};

void *real_function(int index) {
  void *function = LOAD(functions[index]);
  if (function) return function;

  /* Before glibc 2.36, dlsym finds the conditions of 2002, which have another layout. */
  bool has_old_version = index >= REAL_pthread_cond_signal && index <= REAL_pthread_cond_timedwait;
  if (has_old_version && dlvsym) function = dlvsym(RTLD_NEXT, real_names[index], "GLIBC_2.3.2");
  if (!function) function = dlsym(RTLD_NEXT, real_names[index]);

  STORE(functions[index], function);
  return function;
}

__attribute__((constructor)) static void load(void) {
  int error = errno;
  load_clock();

  /* A signal handler must not be the first to look a function up. */
  for (int index = 0; index < REAL_COUNT; index++) real_function(index);
  dlerror();
  errno = error;
}

const char *read_variable(const char *name) { return getenv(name); }

int read_real_clock(int clock, Timespec *time) {
  int (*function)(int, Timespec *) = LOAD(functions[REAL_clock_gettime]);
  if (function) return function(clock, time);

  /* No lookup here: dlsym may allocate, and allocators read the clock. */
  long result = raw_syscall(SYS_clock_gettime, clock, (long)time, 0, 0, 0, 0);
  if (result < 0) errno = -result;
  return result < 0 ? -1 : 0;
}

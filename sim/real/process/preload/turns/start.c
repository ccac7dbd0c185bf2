/* Puts the process on the schedule before its `main` runs, with the same addresses and variables in each run. */
#include "turns.h"

extern void *dlsym(void *, const char *), *dlvsym(void *, const char *, const char *) __attribute__((weak));
extern char *getenv(const char *), *strchr(const char *, int), *strrchr(const char *, int), **environ;
extern int unsetenv(const char *);
extern void *gnu_get_libc_version(void) __attribute__((weak));

#define NEXT ((void *)-1)

void *look_up(const char *name) {
  /* Before glibc 2.36, dlsym finds the conditions of 2002, which have another layout. */
  void *function = dlvsym && starts_with(name, "pthread_cond_") ? dlvsym(NEXT, name, "GLIBC_2.3.2") : 0;
  return function ? function : dlsym(NEXT, name);
}

/* Each word of the pattern ends in a separator. An empty one matches any argument. */
static bool matches(const char *pattern, char **arguments) {
  enum { SEPARATOR = 0x1f };
  for (const char *end; (end = strchr(pattern, SEPARATOR)); pattern = end + 1, arguments++) {
    size_t length = end - pattern;
    if (!*arguments || (length && (strncmp(*arguments, pattern, length) || (*arguments)[length]))) return false;
  }
  return !*arguments;
}

/* A version manager's `java` is a script, whose shell and tools must run as usual. So must the Node that runs `npm`. */
static bool is_wanted(const char *path, char **arguments) {
  const char *wanted = getenv("TRIAL_TURNS_PROGRAM"), *pattern = getenv("TRIAL_TURNS_ARGUMENTS"), *name = strrchr(path, '/');
  if (!gnu_get_libc_version || !wanted || !name || strcmp(name + 1, wanted) || !arguments[0]) return false;
  if (pattern) return matches(pattern, arguments + 1);

  /* A start script may ask for the version before it runs the broker. */
  return !arguments[1] || arguments[2] || (strcmp(arguments[1], "-version") && strcmp(arguments[1], "--version"));
}

/* The JVM orders methods by the addresses of their names. A container may forbid this, and the run then goes on. */
static void fix_addresses(const char *path, char **arguments) {
  enum { NO_RANDOM_ADDRESSES = 0x40000 };
  const long ask = 0xffffffff;

  long flags = KERNEL(SYS_personality, ask);
  if (flags < 0 || flags & NO_RANDOM_ADDRESSES) return;
  KERNEL(SYS_personality, flags | NO_RANDOM_ADDRESSES);
  if (KERNEL(SYS_personality, ask) != flags) KERNEL(SYS_execve, path, arguments, environ);
}

/* Java copies all variables to its heap. This also keeps the library out of child processes. */
static void fix_variables(void) {
  static const char *const passed[] = {"CLASSPATH", "JAVA_TOOL_OPTIONS", "JDK_JAVA_OPTIONS", "_JAVA_OPTIONS"};
  static char *variables[COUNT(passed) + 3] = {"LC_ALL=C.UTF-8", "TZ=UTC"};

  char **next = variables + 2;
  for (size_t index = 0; index < COUNT(passed); index++) {
    char *value = getenv(passed[index]);
    if (value) *next++ = value - 1 - strlen(passed[index]);
  }
  environ = variables;
}

/* A thread that is woken would otherwise push aside the one that woke it, which is just about to sleep. */
static void forgo_preemption(void) {
  enum { NORMAL = 0, BATCH = 3 };
  if (KERNEL(SYS_sched_getscheduler, 0) == NORMAL) KERNEL(SYS_sched_setscheduler, 0, BATCH, &(int){0});
}

/* Unlike a constructor, this runs after all other libraries have read their variables. */
EXPORT int __libc_start_main(void *main, int count, char **arguments, void *init, void *fini, void *unload, void *stack) {
  static char path[PATH_BYTES];
  if (KERNEL(SYS_readlinkat, HERE, "/proc/self/exe", path, sizeof path - 1) > 0 && is_wanted(path, arguments)) {
    fix_addresses(path, arguments);
    forgo_preemption();
    open_channel(getenv("TRIAL_TURNS_FOLDER"));
    if (is_application) unsetenv("TRIAL_TURNS_PROGRAM");
    else fix_variables();
    adopt_main_thread();
  }
  return REAL(__libc_start_main)(main, count, arguments, init, fini, unload, stack);
}

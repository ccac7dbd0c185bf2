/* Follows the start, the name and the end of each thread. */
#include "turns.h"

extern int pthread_key_create(unsigned *, void (*)(void *)), pthread_setspecific(unsigned, const void *);
extern int __register_atfork(void *, void *, void (*)(void), void *) __attribute__((weak));

/* Has the same order as `threads`. */
static struct Start { void *(*run)(void *), *argument; Handle handle; } starts[THREADS_MAX];
static unsigned exit_key;
bool is_jvm;

/* A key's destructor also sees `pthread_exit`. It asks for a second round, so that the other destructors run before it. */
static void finish(void *value) {
  if (!me) return;
  if (value == me) {
    pthread_setspecific(exit_key, &exit_key);
    return;
  }

  struct Start *start = &starts[me - threads];
  start->handle = 0;
  wake(start, EVERYONE);
  leave();
}

static void release_child(void) { me = 0; }

void adopt_main_thread(void) {
  pthread_key_create(&exit_key, finish);
  if (__register_atfork) __register_atfork(0, 0, release_child, 0);
  enter(add_thread());
}

static void *run_thread(void *thread) {
  enter(thread);
  pthread_setspecific(exit_key, me);
  const struct Start *start = &starts[me - threads];
  return start->run(start->argument);
}

EXPORT int pthread_create(Handle *handle, const void *attributes, void *(*run)(void *), void *argument) {
  if (!me) return REAL(pthread_create)(handle, attributes, run, argument);
  watch_python();

  Thread *thread = add_thread();
  if (!thread) give_up("the process has too many threads for Trial's scheduler\n");

  int error = REAL(pthread_create)(handle, attributes, run_thread, thread);
  if (error) thread->is_used = thread->is_ready = false;
  else starts[thread - threads] = (struct Start){run, argument, *handle};
  return error;
}

EXPORT int pthread_join(Handle handle, void **result) {
  for (struct Start *start = starts; me && handle && start < starts + THREADS_MAX; start++) {
    while (start->handle == handle && start != &starts[me - threads]) block((Wait){.key = start, .deadline = NEVER});
  }
  return REAL(pthread_join)(handle, result);
}

/* Each thread of a JVM names itself. */
EXPORT int pthread_setname_np(Handle handle, const char *name) {
  static const char *const helpers[] = {
      "C1 Comp", "C2 Comp", "VM ", "Sweeper", "Service Thread", "Monitor", "Referen", "Finalizer", "Common-Cleaner"};
  if (me && starts[me - threads].handle == handle) {
    for (size_t index = 0; index < COUNT(helpers); index++) me->is_helper |= starts_with(name, helpers[index]);
    is_jvm |= !strcmp(name, "VM Thread");
    for (const char *letter = name; *letter; letter++) {
      if (*letter < '0' || *letter > '9') me->pool = mix(me->pool, *letter);
    }
  }
  return REAL(pthread_setname_np)(handle, name);
}

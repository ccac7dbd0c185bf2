/* Turns the process into a template, and forks it on demand. `src/turns/template.rs` is the other side.
 *
 * A fork has only the thread that made it. But here all others stand at one known place, and their stacks and variables
 * are copied with the rest. So the fork gives each a new thread of the kernel, which goes on from that place. */
#include "turns.h"

extern int _setjmp(void *) __attribute__((returns_twice));
[[noreturn]] extern void _longjmp(void *, int);
extern int clone(int (*)(void *), void *, int, void *, ...);
extern void *dlsym(void *, const char *);
extern char **environ;

enum { SET_MASK = 2, SET_DEATH_SIGNAL = 1, SET_NAME = 15, GET_NAME = 16, GET_ID_ADDRESS = 40, KILL = 9, CHILD_ENDED = 17 };
enum { VARIABLES_MAX = 8, INHERITED_FILES_MAX = 1024, STACK_GAP = 8192 };

/* The state of a thread that the kernel has. It has the same order as `threads`. */
static struct Frozen {
  long place[64];
  char *stack, name[16];
  void *variables;
  int *id; /* libc's copy, which the kernel clears when the thread ends */
  uint64_t blocked_signals;
} frozen[THREADS_MAX];

Thread *freezer;

static void *thread_variables(void) {
#if defined(__x86_64__)
  extern void *pthread_self(void);
  return pthread_self();
#else
  return __builtin_thread_pointer();
#endif
}

static void save(struct Frozen *own) {
  own->variables = thread_variables();
  KERNEL(SYS_rt_sigprocmask, SET_MASK, 0L, &own->blocked_signals, sizeof own->blocked_signals);
  KERNEL(SYS_prctl, GET_NAME, own->name);
  if (KERNEL(SYS_prctl, GET_ID_ADDRESS, &own->id) || !own->id) give_up("this kernel cannot fork a process with threads\n");
  /* All forks would share that file. */
  if (me->wait.file_count) give_up("a thread of the template waits for a file\n");
}

static int thaw(void *state) {
  struct Frozen *own = state;
  KERNEL(SYS_rt_sigprocmask, SET_MASK, &own->blocked_signals, 0L, sizeof own->blocked_signals);
  KERNEL(SYS_prctl, SET_NAME, own->name);
  _longjmp(own->place, 1);
}

static void restore_threads(void) {
  /* These are the flags of `pthread_create`. */
  const int as_thread = 0x3d0f00;
  me->id = *frozen[0].id = KERNEL(SYS_set_tid_address, frozen[0].id);

  for (size_t index = 1; index < THREADS_MAX; index++) {
    struct Frozen *state = &frozen[index];
    if (!threads[index].is_used) continue;
    threads[index].id = clone(thaw, state->stack, as_thread, state, state->id, state->variables, state->id);
    if (threads[index].id < 0) give_up("there is no room for the threads of a fork\n");
  }
}

/* Forks would share the position in each jar, and they run at the same time. */
static void reopen_files(void) {
  enum { GET_FLAGS = 3, FROM_START = 0, FROM_HERE = 1 };
  for (int number = 3; number < INHERITED_FILES_MAX; number++) {
    long position = KERNEL(SYS_lseek, number, 0L, FROM_HERE);
    if (position < 0) continue;

    char path[32];
    snprintf(path, sizeof path, "/proc/self/fd/%d", number);
    long own = KERNEL(SYS_openat, HERE, path, KERNEL(SYS_fcntl, number, GET_FLAGS));
    if (own < 0) continue;
    KERNEL(SYS_lseek, own, position, FROM_START);
    KERNEL(SYS_dup3, own, number, CLOSE_ON_EXEC);
    KERNEL(SYS_close, own);
  }
}

/* The text has the new working directory, and then the variables of `server.c`. An empty string ends it. */
static void move_to_host(char *text) {
  if (KERNEL(SYS_chdir, text)) give_up("a fork cannot enter its folder\n");

  char *variables[VARIABLES_MAX + 1] = {0}, **own = environ;
  for (int count = 0; count < VARIABLES_MAX && *(text += strlen(text) + 1); count++) variables[count] = text;

  void (*attach)(void) = dlsym(0, "trial_attach_to_host");
  environ = variables;
  if (attach) attach();
  environ = own;
}

/* Answers a request with the id of a new fork, or with the exit status of an old one. Returns only in a fork. */
static void serve(void) {
  static struct { int64_t ended; char text[4 * PATH_BYTES]; } request;
  long template = KERNEL(SYS_getpid);
  answer(IS_TEMPLATE, 0);

  for (;;) {
    receive(&request, sizeof request);
    int status = 0;
    /* Libc's own `fork` would take the stacks of the other threads for free. */
    long id = request.ended ? KERNEL(SYS_wait4, request.ended, &status, 0, 0L) : KERNEL(SYS_clone, CHILD_ENDED, 0L, 0L, 0L, 0L);
    if (!id) break;
    answer(id < 0 ? -errno : id, status);
  }

  KERNEL(SYS_prctl, SET_DEATH_SIGNAL, KILL);
  if (KERNEL(SYS_getppid) != template) give_up("the template has ended\n");
  reopen_files();
  move_to_host(request.text);
}

/* The first thread comes last, because it makes the forks. */
static Thread *next_to_freeze(void) {
  for (size_t index = 1; index < THREADS_MAX; index++) {
    if (threads[index].is_used && !frozen[index].variables) return &threads[index];
  }
  return threads;
}

void freeze(void) {
  struct Frozen *own = &frozen[me - threads];
  save(own);
  if (me != threads) {
    own->stack = (char *)((uintptr_t)__builtin_frame_address(0) & -16) - STACK_GAP;
    if (!_setjmp(own->place)) hand_over(next_to_freeze());
    await_hand_over();
    return;
  }

  if (next_to_freeze() != me) {
    hand_over(next_to_freeze());
    await_hand_over();
  }
  serve();
  open_channel(0);
  restore_threads();
  reseed();

  Thread *asker = freezer;
  freezer = 0;
  hand_over(asker);
  await_hand_over();
}

/* Part of the preloaded library. Notices that its own process is a Go program, or is about to start one. */
#include "go.h"

enum { PATH_BYTES = 4096 };

typedef char *const Words[];
typedef int Spawn(int *pid, const char *file, const void *actions, const void *attributes, Words args, Words variables);

extern char **environ;
extern int clock_gettime(int, Timespec *);

static int (*real_execve)(const char *, Words, Words), (*real_execvp)(const char *, Words);
static Spawn *real_spawn, *real_spawnp;

/* Also runs on first use, because the constructor of another library may start a program. */
static void find_functions(void) {
  if (real_spawnp) return;
  real_execve = dlsym(RTLD_NEXT, "execve");
  real_execvp = dlsym(RTLD_NEXT, "execvp");
  real_spawn = dlsym(RTLD_NEXT, "posix_spawn");
  real_spawnp = dlsym(RTLD_NEXT, "posix_spawnp");
}

__attribute__((constructor)) static void adopt_own_process(void) {
  find_functions();

  /* After a setenv, the list is on the heap and no longer leads to the auxiliary vector. */
  const char *path = find_variable(environ, IMAGE_VARIABLE);
  if (!path || (void *)environ < __builtin_frame_address(0) || !is_go("/proc/self/exe")) return;

  /* musl looks for the vDSO on first use, and must find the kernel's. */
  REAL(clock_gettime)(MONOTONIC, &(Timespec){0, 0});

  /* dlopen would relocate the image's dynamic section, and Go expects that of a vDSO. */
  Program image = open_program(path);
  typeof(&trial_adopt_go) adopt = find_function(image.bytes, "trial_adopt_go");
  if (adopt && SYSCALL(mprotect, image.bytes, image.size, READ | WRITE | EXECUTE) == 0) adopt(environ);
  else close_program(&image);
}

static bool is_executable(const char *path) {
  enum { X_OK = 1 };
  return SYSCALL(access, path, X_OK) == 0;
}

/* Finds a command as execvp would. */
static const char *search(const char *file, char found[PATH_BYTES]) {
  for (const char *letter = file; *letter; letter++) if (*letter == '/') return file;

  for (const char *rest = find_variable(environ, "PATH"); rest; rest = *rest ? rest + 1 : NULL) {
    int length = 0;
    while (*rest && *rest != ':' && length < PATH_BYTES - 1) found[length++] = *rest++;
    if (length) found[length++] = '/';
    for (const char *letter = file; *letter && length < PATH_BYTES;) found[length++] = *letter++;
    if (length == PATH_BYTES) break;

    found[length] = 0;
    if (is_executable(found)) return found;
  }
  return NULL;
}

/* The arguments that posix_spawn has and execve lacks. */
typedef struct { int *pid; const void *actions, *attributes; } Child;

/* Starts a Go program through the image. On false, the caller starts the program as it would without us. */
static bool start_go(const char *path, Words args, Words variables, const Child *child) {
  find_functions();
  const char *image = find_variable(variables, IMAGE_VARIABLE);
  if (!image || !path || !args || !args[0] || !is_executable(path) || !is_go(path)) return false;

  int count = 0;
  while (args[count]) count++;
  char *words[count + 2];
  words[0] = args[0], words[1] = (char *)path;
  for (int at = 1; at <= count; at++) words[at + 1] = args[at];

  if (!child) return real_execve(image, words, variables) == 0;
  return real_spawn(child->pid, image, child->actions, child->attributes, words, variables) == 0;
}

EXPORT int execve(const char *path, Words args, Words variables) {
  start_go(path, args, variables, NULL);
  return real_execve(path, args, variables);
}

EXPORT int execv(const char *path, Words args) { return execve(path, args, environ); }

EXPORT int execvp(const char *file, Words args) {
  char found[PATH_BYTES];
  start_go(search(file, found), args, environ, NULL);
  return real_execvp(file, args);
}

EXPORT int posix_spawn(int *pid, const char *path, const void *actions, const void *attributes, Words args, Words variables) {
  if (start_go(path, args, variables, &(Child){pid, actions, attributes})) return 0;
  return real_spawn(pid, path, actions, attributes, args, variables);
}

EXPORT int posix_spawnp(int *pid, const char *file, const void *actions, const void *attributes, Words args, Words variables) {
  char found[PATH_BYTES];
  if (start_go(search(file, found), args, variables, &(Child){pid, actions, attributes})) return 0;
  return real_spawnp(pid, file, actions, attributes, args, variables);
}

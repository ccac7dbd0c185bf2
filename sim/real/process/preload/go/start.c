/* The image as a program: `IMAGE PROGRAM ARGS...` becomes the Go program, with the image inside if that is static.
 *
 * A child traces this process only across the exec, and makes it map and enter the image. So the program keeps its
 * process id, its parent and /proc/self/exe, and no tracer stands between it and its signals. */
#include <sys/user.h>

#include "go.h"

enum { POKE = 4, CONTINUE = 7, GET_REGISTERS = 12, SET_REGISTERS = 13, DETACH = 17, SEIZE = 0x4206, LISTEN = 0x4208 };
enum { TRACE_EXEC = 0x10, EXEC_EVENT = 4, STOP_EVENT = 128, SIGTRAP = 5, SIGTERM = 15, SIGCHLD = 17, SET_PTRACER = 0x59616d61 };

/* Stands at the program's entry for a moment: mov $SYS_mmap, %eax; syscall; add %rbx, %rax; jmp *%rax */
static const union { char code[16]; long words[2]; } STUB = {"\xb8\x09\0\0\0\x0f\x05\x48\x01\xd8\xff\xe0"};

extern const char stub_target[] __attribute__((visibility("hidden")));

__asm__(".pushsection .text\n"
        ".globl image_entry; .hidden image_entry\n"
        "image_entry:\n"
        "  mov (%rsp), %rdi; lea 8(%rsp), %rsi\n"
        "  call start\n"
        "stub_target:\n"
        "  mov %rsp, %rdi; mov %r12, %rsi; mov %r13, %rdx; mov %r8, %rcx\n"
        "  call enter\n"
        "  xor %edx, %edx; jmp *%r12\n"
        ".popsection");

static void end_tracing(long tracer, long image) {
  if (tracer > 0) SYSCALL(wait4, tracer);
  SYSCALL(prctl, SET_PTRACER, 0);
  SYSCALL(close, image);
}

/* Runs in the program, before its first instruction. */
__attribute__((used)) static void enter(long *stack, long entry, long tracer, long image) {
  /* Dropping the changed page brings the file's code back. */
  enum { MADV_DONTNEED = 4 };
  SYSCALL(madvise, entry & -PAGE, entry % PAGE + sizeof STUB, MADV_DONTNEED);

  end_tracing(tracer, image);
  trial_adopt_go((char **)stack + stack[0] + 2);
}

/* Passes signals and pauses on meanwhile. False if the process ends first. */
static bool wait_for_exec(long pid) {
  for (int status; SYSCALL(wait4, pid, &status) == pid && (status & 0xff) == 0x7f;) {
    int event = status >> 16, signal = status >> 8 & 0xff;
    if (event == EXEC_EVENT) return true;
    SYSCALL(ptrace, event == STOP_EVENT && signal != SIGTRAP ? LISTEN : CONTINUE, pid, 0, event ? 0 : signal);
  }
  return false;
}

static void plant_stub(long pid, long image) {
  struct user_regs_struct cpu;
  if (SYSCALL(ptrace, GET_REGISTERS, pid, 0, &cpu) < 0) return;

  cpu.rdi = 0, cpu.rsi = image_end - image_start, cpu.rdx = READ | WRITE | EXECUTE, cpu.r10 = MAP_PRIVATE, cpu.r8 = image, cpu.r9 = 0;
  cpu.rbx = stub_target - image_start, cpu.r12 = cpu.rip, cpu.r13 = SYSCALL(getpid, 0);
  if (SYSCALL(ptrace, SET_REGISTERS, pid, 0, &cpu) < 0) return;

  for (int word = 0; word < 2; word++) SYSCALL(ptrace, POKE, pid, cpu.rip + 8 * word, STUB.words[word]);
}

/* The tracer's whole life. It writes a byte to `ready` once it traces. */
static void trace(long pid, long image, int ready) {
  /* A tracer that dies while it holds a signal of the program would swallow it. */
  enum { SIG_SETMASK = 2 };
  SYSCALL(rt_sigprocmask, SIG_SETMASK, &(long){-1}, 0, sizeof(long));

  if (SYSCALL(ptrace, SEIZE, pid, 0, TRACE_EXEC) == 0 && SYSCALL(write, ready, "", 1) == 1 && wait_for_exec(pid)) {
    plant_stub(pid, image);
    SYSCALL(ptrace, DETACH, pid);
  }

  /* If SIGTERM ends the program now, the keeper would take our exit code for that of a program under a wrapper. */
  SYSCALL(kill, SYSCALL(getpid, 0), SIGTERM);
  SYSCALL(rt_sigprocmask, SIG_SETMASK, &(long){0}, 0, sizeof(long));
  SYSCALL(exit, 0);
}

static void start_tracer(void) {
  /* The stub cannot handle a failure, so its call is tried here first. */
  int ready[2];
  long image = SYSCALL(open, "/proc/self/exe", 0);
  if (SYSCALL(mmap, 0, image_end - image_start, READ | WRITE | EXECUTE, MAP_PRIVATE, image) < 0 || SYSCALL(pipe, ready) < 0) {
    SYSCALL(close, image);
    return;
  }

  /* Under Yama, as on Ubuntu, a child needs its parent's permission. */
  long pid = SYSCALL(getpid, 0);
  SYSCALL(prctl, SET_PTRACER, pid);
  long tracer = SYSCALL(clone, SIGCHLD);
  if (tracer == 0) trace(pid, image, ready[1]);

  char byte;
  SYSCALL(close, ready[1]);
  if (SYSCALL(read, ready[0], &byte, 1) != 1) {
    end_tracing(tracer, image);
    if (tracer > 0) report_ptrace_denied();
  }
  SYSCALL(close, ready[0]);
}

/* A traced exec would not grant what `setcap` or the set-id bits give. */
static bool has_privileges(const char *path) {
  enum { SET_IDS = 06000 };
  struct { long before[3]; unsigned mode, rest[29]; } status;
  return SYSCALL(getxattr, path, "security.capability") > 0 || (SYSCALL(stat, path, &status) == 0 && status.mode & SET_IDS);
}

/* A static libc would read the shifted time from the image, and then wait for it on the kernel's clock. */
static bool is_pure_static_go(const char *path) {
  PROGRAM program = open_program(path);
  return find_section(program, ".go.buildinfo") && !find_section(program, ".interp") && !find_section(program, ".fini");
}

/* Returns the number of words before the flags of `go run`, or 0 for any other command. `-C` must be the first flag. */
static long go_run_length(long count, char **args, const char *path) {
  const char *name = path;
  for (; *path; path++) if (*path == '/') name = path + 1;

  bool is_run = false;
  long at = 1;
  for (; at < count; at++) {
    if (is_same(args[at], "-C")) at++;
    else if (!is_run && is_same(args[at], "run")) is_run = true;
    else if (!after(args[at], "-C=")) break;
  }
  return is_run && at < count && is_same(name, "go") ? at : 0;
}

__attribute__((used)) static void start(long count, char **args) {
  environment = args + count + 1;
  const char *image = read_variable(IMAGE_VARIABLE), *path = args[1];
  if (count < 2 || !image) SYSCALL(exit, 126);

  /* `notice.c` passes on the name that its caller chose for the program. */
  if (!is_same(args[0], image)) args[1] = args[0];
  args++, count--;

  /* `go run` starts what it has built without libc, but it takes a wrapper. A later `-exec` of the user's wins. */
  long flags_at = go_run_length(count, args, path);
  const char *words[count + 3], **next = words;
  for (long at = 0; at <= count; at++) {
    if (flags_at && at == flags_at) *next++ = "-exec", *next++ = image;
    *next++ = args[at];
  }

  if (!flags_at && is_pure_static_go(path) && !has_privileges(path) && load_clock()) start_tracer();
  SYSCALL(execve, path, words, environment);

  static const char FAILURE[] = "cannot start the Go program; run it without Trial to see why\n";
  SYSCALL(write, 2, FAILURE, sizeof FAILURE - 1);
  SYSCALL(exit, 126);
}

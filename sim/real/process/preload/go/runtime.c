/* Lives in a Go program: gives it the shifted time, and cuts the wait of its poller into slices. */
#include "go.h"

char **environment;
static int (*kernel_clock)(int, Timespec *);
static bool has_read_clock;

const char *read_variable(const char *name) { return find_variable(environment, name); }

int read_real_clock(int clock, Timespec *time) { return kernel_clock ? kernel_clock(clock, time) : SYSCALL(clock_gettime, clock, time); }

/* `audit.c` needs libc's threads. Go has one source of time, so it is enough to know that it uses ours. */
void audit_start(const Wait *) {
  if (!LOAD(has_read_clock)) report_real_wait();
}

void audit_timeout(const Wait *) {}

EXPORT int __vdso_clock_gettime(int clock, Timespec *time) {
  if (!LOAD(has_read_clock)) STORE(has_read_clock, true);

  int result = read_real_clock(clock, time);
  if (result == 0 && is_shifted(clock)) *time = from_nanos(to_nanos(time) + skipped());
  return result;
}

/* Waits */

/* Polls the epoll descriptor itself, because epoll_pwait cannot wait for less than a millisecond. */
static long epoll_slices(int epoll, long events, long capacity, int64_t nanos) {
  enum { POLLIN = 1 };
  struct { int fd; short events, revents; } source = {epoll, POLLIN, 0};

  WAIT wait = wait_for(nanos);
  long ready = 0;
  while (ready == 0 && next_slice(&wait)) {
    ready = SYSCALL(ppoll, &source, 1, &wait.slice);
    if (ready > 0) ready = SYSCALL(epoll_pwait, epoll, events, capacity, 0);
  }
  return ready;
}

/* Go 1.20 to 1.27 wait only in epoll_pwait. A release that turns to another of these calls must not pass unnoticed. */
__attribute__((used)) static long timed_call(long a, long b, long c, long d, long e, long f, long number) {
  if (number != SYS_epoll_pwait || e) report_real_wait();
  else if ((int)d > 0) return epoll_slices(a, b, c, (int)d * MILLISECOND);
  return raw_syscall(number, a, b, c, d, e, f);
}

/* The start of the runtime's Syscall6, which is written in assembly: four moves, the call, and a check of its result.
 * It has no zero byte. A jump to `divert` replaces the moves and the call. */
static const char SYSCALL6[] = "\x49\x89\xf2\x48\x89\xfa\x48\x89\xce\x48\x89\xdf\x0f\x05\x48\x3d\x01\xf0\xff\xff";
typedef struct __attribute__((packed)) { uint16_t opcode; uint32_t distance; void (*target)(void); } Jump;

__attribute__((used)) static Jump *resume_at;
__attribute__((visibility("hidden"))) void divert(void);

/* A goroutine's stack may have no room for C. Its limit is at (%r14). The poller runs on a thread's stack, which has. */
__asm__(".pushsection .text\n"
        "divert:\n"
        "  mov %rsi, %r10; mov %rdi, %rdx; mov %rcx, %rsi; mov %rbx, %rdi\n"
        "  cmp $281, %rax; je 2f\n" /* epoll_pwait */
        "  cmp $441, %rax; je 2f\n" /* epoll_pwait2 */
        "  cmp $286, %rax; je 2f\n" /* timerfd_settime */
        "1:syscall\n"
        "  jmp *resume_at(%rip)\n"
        "2:lea -1024(%rsp), %rcx; cmp (%r14), %rcx; jb 1b\n"
        "  mov %rsp, %rbx; and $-16, %rsp; push %rax; push %rax; mov %r10, %rcx\n"
        "  call timed_call\n"
        "  mov %rbx, %rsp\n"
        "  jmp *resume_at(%rip)\n"
        ".popsection");

/* Adoption */

/* Finds a value in the auxiliary vector, which follows the variables. */
static uintptr_t *find_auxiliary(uintptr_t key) {
  char **end = environment;
  while (*end) end++;
  for (uintptr_t *pair = (uintptr_t *)(end + 1); *pair != AT_NULL; pair += 2) if (*pair == key) return pair + 1;
  return NULL;
}

/* Searches the code, since a stripped program has no symbols. The runtime comes early in it. */
static Jump *find_syscall6(uintptr_t entry) {
  enum { VERSION_OFFSET = 33 };
  PROGRAM program = open_program("/proc/self/exe");
  const Elf64_Shdr *text = find_section(program, ".text"), *build = find_section(program, ".go.buildinfo");
  if (!text || !build || build->sh_size < VERSION_OFFSET + sizeof "go1.19") return NULL;

  /* These may have the function, but their poller does not use it. */
  const char *version = program.bytes + build->sh_offset + VERSION_OFFSET;
  if (after(version, "go1.18") || after(version, "go1.19")) return NULL;

  char *code = (char *)(entry - ((const Elf64_Ehdr *)program.bytes)->e_entry + text->sh_addr);
  for (size_t at = 0; at + sizeof SYSCALL6 <= text->sh_size; at++) if (after(code + at, SYSCALL6)) return (Jump *)(code + at);
  return NULL;
}

EXPORT void trial_adopt_go(char **variables) {
  environment = variables;
  uintptr_t *vdso = find_auxiliary(AT_SYSINFO_EHDR), *entry = find_auxiliary(AT_ENTRY);
  Jump *site = vdso && entry ? find_syscall6(*entry) : NULL;
  if (!site || !load_clock()) return;

  resume_at = site + 1;
  uintptr_t page = (uintptr_t)site & -PAGE, length = (uintptr_t)resume_at - page;
  if (SYSCALL(mprotect, page, length, READ | WRITE | EXECUTE) < 0) return;
  *site = (Jump){0x25ff, 0, divert};
  SYSCALL(mprotect, page, length, READ | EXECUTE);

  kernel_clock = find_function((const char *)*vdso, "__vdso_clock_gettime");
  *vdso = (uintptr_t)image_start;

  /* Trial takes this page in the memory maps as the sign of success. */
  SYSCALL(mprotect, image_start, PAGE, READ);
}

/* Stands in for Go where that is not installed: it finds the vDSO and waits as Go's runtime does.
 * It says "ready", waits for five minutes, and exits with 40 plus the count of its words. Link it with -nostartfiles. */
#include <elf.h>
#include <sys/syscall.h>
#include <time.h>

#ifndef VERSION
#define VERSION "go1.24.0"
#endif
__attribute__((used, section(".go.buildinfo"))) static const struct { char head[33], version[16]; } build = {"", VERSION};

__asm__(".text; .globl _start\n"
        "_start: mov %rsp, %rdi; call run\n"
        "syscall6: mov %rsi, %r10; mov %rdi, %rdx; mov %rcx, %rsi; mov %rbx, %rdi; syscall; cmp $-4095, %rax; ret\n"
        "go_call: push %rbx; push %r14; push $0; mov %rsp, %r14\n"
        "  mov %rdi, %rax; mov %rsi, %rbx; mov %rcx, %rdi; mov %rdx, %rcx; mov %r8, %rsi; xor %r8, %r8\n"
        "  call syscall6; pop %r14; pop %r14; pop %rbx; ret");
long go_call(long number, long a, const void *b, long c, long d);

typedef int Clock(clockid_t, struct timespec *);

static Clock *find_clock(long *stack) {
  for (stack += stack[0] + 2; *stack++;) {}
  while (*stack != AT_SYSINFO_EHDR) stack += 2;
  char *vdso = (char *)stack[1], *names = 0;

  Elf64_Sym *symbol = 0;
  Elf64_Phdr *segment = (void *)(vdso + ((Elf64_Ehdr *)vdso)->e_phoff);
  while (segment->p_type != PT_DYNAMIC) segment++;
  for (Elf64_Dyn *entry = (void *)(vdso + segment->p_offset); entry->d_tag; entry++) {
    if (entry->d_tag == DT_STRTAB) names = vdso + entry->d_un.d_ptr;
    if (entry->d_tag == DT_SYMTAB) symbol = (void *)(vdso + entry->d_un.d_ptr);
  }

  for (;; symbol++)
    for (const char *name = names + symbol->st_name, *wanted = "__vdso_clock_gettime"; *name == *wanted; name++, wanted++)
      if (!*name) return (Clock *)(vdso + symbol->st_value);
}

static long read_ms(Clock *clock) {
  struct timespec now;
  clock(CLOCK_MONOTONIC, &now);
  return now.tv_sec * 1000 + now.tv_nsec / 1000000;
}

void run(long *stack) {
  Clock *clock = find_clock(stack);
  long epoll = go_call(SYS_epoll_create1, 0, 0, 0, 0), event[2], end = read_ms(clock) + 300000;
  go_call(SYS_write, 1, "ready\n", 6, 0);

#ifdef OTHER_WAIT
  go_call(SYS_timerfd_settime, -1, 0, 0, 0);
#endif
  for (long now; (now = read_ms(clock)) < end;) go_call(SYS_epoll_pwait, epoll, event, 1, end - now);

#ifdef CGO
  long in_c = read_ms(clock_gettime);
  if (in_c < end || in_c > read_ms(clock)) go_call(SYS_exit, 1, 0, 0, 0);
#endif
  go_call(SYS_exit, 40 + stack[0], 0, 0, 0);
}

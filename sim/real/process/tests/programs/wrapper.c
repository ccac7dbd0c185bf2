/* `wrapper HOW COMMAND...` runs a command with posix_spawnp. If HOW is `deny` or `kill`, a call of ptrace gets that
 * answer, as in a strict container. */
#include <errno.h>
#include <linux/filter.h>
#include <linux/seccomp.h>
#include <spawn.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <sys/wait.h>

int main(int count, char **words, char **variables) {
  if (count < 3) return 2;
  unsigned answer = SECCOMP_RET_ALLOW;
  if (!strcmp(words[1], "deny")) answer = SECCOMP_RET_ERRNO | EPERM;
  if (!strcmp(words[1], "kill")) answer = SECCOMP_RET_KILL;

  struct sock_filter rules[] = {
      BPF_STMT(BPF_LD | BPF_W | BPF_ABS, 0),
      BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, SYS_ptrace, 0, 1),
      BPF_STMT(BPF_RET | BPF_K, answer),
      BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ALLOW),
  };
  if (prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) || prctl(PR_SET_SECCOMP, SECCOMP_MODE_FILTER, &(struct sock_fprog){4, rules})) return 3;

  int child, status;
  if (posix_spawnp(&child, words[2], NULL, NULL, words + 2, variables) || wait(&status) != child) return 4;
  return WEXITSTATUS(status);
}

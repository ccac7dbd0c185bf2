/* Waits for five minutes. The first argument names the source of its time, and the second its way to wait. */
#include <dlfcn.h>
#include <poll.h>
#include <string.h>
#include <sys/timerfd.h>
#include <time.h>
#include <unistd.h>

enum { SECONDS = 300 };

static int (*read_clock)(clockid_t, struct timespec *);

static long now_ms(void) {
  struct timespec now;
  read_clock(CLOCK_MONOTONIC, &now);
  return now.tv_sec * 1000 + now.tv_nsec / 1000000;
}

static void sleep_until(long ms) {
  clock_nanosleep(CLOCK_MONOTONIC, TIMER_ABSTIME, &(struct timespec){ms / 1000, ms % 1000 * 1000000}, NULL);
}

int main(int count, char **words) {
  if (count != 3) return 2;
  const char *how = words[2];
  /* Only the program's RUNPATH leads to this one. */
  if (!dlopen("libbeside.so", RTLD_LAZY)) return 3;

  void *library = strcmp(words[1], "real") ? dlopen(words[1], RTLD_LAZY) : dlopen("libc.so.6", RTLD_LAZY | RTLD_NOLOAD);
  read_clock = dlsym(library, "clock_gettime");
  if (!dlsym(library, "clock_getres")) return 4;

  if (!strcmp(how, "alarm")) alarm(SECONDS);
  if (!strcmp(how, "timerfd")) timerfd_settime(timerfd_create(CLOCK_MONOTONIC, 0), 0, &(struct itimerspec){{0}, {SECONDS}}, NULL);

  long next = now_ms();
  for (long now, end = next + SECONDS * 1000; (now = now_ms()) < end;) {
    if (!strcmp(how, "deadline")) sleep_until(end);
    else if (!strcmp(how, "schedule")) sleep_until(next += 5);
    else if (!strcmp(how, "ticks")) poll(NULL, 0, 1000);
    else poll(NULL, 0, end - now);
  }
}

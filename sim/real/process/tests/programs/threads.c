/* Small threaded programs for the seeded scheduler. The argument names one. */
#define _GNU_SOURCE
#include <arpa/inet.h>
#include <assert.h>
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/futex.h>
#include <netdb.h>
#include <poll.h>
#include <pthread.h>
#include <semaphore.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/random.h>
#include <sys/select.h>
#include <sys/sendfile.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <sys/wait.h>
#include <threads.h>
#include <unistd.h>

static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;
static sem_t ping, pong;

static long seconds(clockid_t clock) {
  struct timespec now;
  clock_gettime(clock, &now);
  return now.tv_sec;
}

static pthread_t spawn(void *(*run)(void *), void *argument) {
  pthread_t thread;
  assert(!pthread_create(&thread, 0, run, argument));
  return thread;
}

static void *print_letter(void *letter) {
  for (int round = 0; round < 10; round++) {
    pthread_mutex_lock(&mutex);
    putchar(*(char *)letter);
    sched_yield();
    pthread_mutex_unlock(&mutex);
    usleep(50);
  }
  pthread_exit(0);
}

static void race(void) {
  pthread_t threads[6];
  for (int index = 0; index < 6; index++) threads[index] = spawn(print_letter, &"abcdef"[index]);
  for (int index = 0; index < 6; index++) pthread_join(threads[index], 0);

  long random;
  assert(read(open("/dev/urandom", O_RDONLY), &random, sizeof random) == sizeof random);
  struct stat status;
  assert(!close(creat("file", 0600)) && !stat("file", &status));
  printf("\n%lx\n%s %ld %d\n", random, realpath("file", 0), status.st_mtime, !!getenv("PATH"));
}

static void waits(void) {
  enum { HOUR = 3600 };
  pthread_cond_t condition = PTHREAD_COND_INITIALIZER;
  struct epoll_event event;
  int word = 0;
  long began = seconds(CLOCK_MONOTONIC);

  pthread_mutex_lock(&mutex);
  assert(pthread_cond_timedwait(&condition, &mutex, &(struct timespec){seconds(CLOCK_REALTIME) + HOUR, 0}) == ETIMEDOUT);
  assert(sem_timedwait(&ping, &(struct timespec){seconds(CLOCK_REALTIME) + HOUR, 0}) && errno == ETIMEDOUT);
  assert(syscall(SYS_futex, &word, FUTEX_WAIT_PRIVATE, 0, &(struct timespec){HOUR, 0}) && errno == ETIMEDOUT);
  assert(!nanosleep(&(struct timespec){HOUR, 0}, 0));
  assert(!poll(0, 0, HOUR * 1000));
  assert(!epoll_wait(epoll_create1(0), &event, 1, HOUR * 1000));
  printf("%ld\n", seconds(CLOCK_MONOTONIC) - began);
}

static void *watch_clock(void *name) {
  pthread_setname_np(pthread_self(), name);
  for (long began = seconds(CLOCK_MONOTONIC); seconds(CLOCK_MONOTONIC) == began;) {}
  return 0;
}

static void *poll_forever(void *unused) {
  while (!poll(0, 0, 0)) {}
  return unused;
}

static void *bounce(void *own) {
  while (!sem_post(own == &ping ? &pong : &ping)) sem_wait(own);
  return 0;
}

static void impatient(void) {
  spawn(poll_forever, 0);
  pthread_join(spawn(watch_clock, "worker"), 0);
  pthread_join(spawn(watch_clock, "VM Thread"), 0);
  spawn(bounce, &ping);
  spawn(bounce, &pong);
  usleep(2000);
}

static void on_signal(int signal) { assert(signal == SIGTERM && !sem_post(&ping)); }

static void shut_down(void) {
  signal(SIGTERM, on_signal);
  sem_wait(&ping);
  printf("%ld\n", seconds(CLOCK_MONOTONIC));
}

/* Greets one client on port 20000, and stays. */
static void serve(void) {
  struct sockaddr_in address = {AF_INET, htons(20000), {htonl(INADDR_LOOPBACK)}, {0}};
  socklen_t length = sizeof address;
  int listener = socket(AF_INET, SOCK_STREAM, 0);
  assert(!bind(listener, (void *)&address, length) && !listen(listener, 1));

  int client = accept(listener, (void *)&address, &length);
  dprintf(client, "%s:%d", inet_ntoa(address.sin_addr), ntohs(address.sin_port));
  sem_wait(&ping);
}

/* Prints the answer of port 9092 on a host, and what it sees of its surroundings. */
static void call(const char *host) {
  struct addrinfo *found;
  int server = socket(AF_INET, SOCK_STREAM, 0);
  char answer[8] = "nothing";
  if (!getaddrinfo(host, "9092", 0, &found) && !connect(server, found->ai_addr, found->ai_addrlen)) {
    answer[read(server, answer, sizeof answer - 1)] = 0;
  }

  struct stat status;
  assert(!stat("threads", &status));
  printf("%s %d %d\n", answer, !!getenv("PATH"), status.st_mtime != seconds(CLOCK_REALTIME));
}

enum { FLOOD = 1 << 20, WRITES = 4 };

static void *drain(void *listener) {
  static char bytes[WRITES * FLOOD];
  int client = accept(*(int *)listener, 0, 0);
  long first = readv(client, &(struct iovec){bytes, 1}, 1);
  printf("%ld\n", first + recv(client, bytes + 1, sizeof bytes - 1, MSG_WAITALL));
  for (long index = 0; index < 3 * FLOOD; index++) assert(bytes[index] == (char)(index % FLOOD % 251));
  return 0;
}

/* Writes more than a socket holds in each of the usual ways, while another thread reads. */
static void flood(void) {
  static char bytes[FLOOD];
  for (long index = 0; index < FLOOD; index++) bytes[index] = index % 251;
  struct sockaddr_in address = {AF_INET, htons(20000), {htonl(INADDR_LOOPBACK)}, {0}};
  int listener = socket(AF_INET, SOCK_STREAM, 0), server = socket(AF_INET, SOCK_STREAM, 0);
  assert(!bind(listener, (void *)&address, sizeof address) && !listen(listener, 1));
  assert(!connect(server, (void *)&address, sizeof address));
  pthread_t reader = spawn(drain, &listener);
  usleep(1000);

  assert(write(server, bytes, FLOOD) == FLOOD && send(server, bytes, FLOOD, 0) == FLOOD);
  assert(writev(server, (struct iovec[]){{bytes, 7}, {bytes + 7, FLOOD / 2}, {bytes + 7 + FLOOD / 2, FLOOD / 2 - 7}}, 3) == FLOOD);
  int file = open("file", O_RDWR | O_CREAT, 0600);
  assert(!ftruncate(file, FLOOD));
  for (off_t offset = 0; offset < FLOOD;) assert(sendfile(server, file, &offset, FLOOD - offset) > 0);
  pthread_join(reader, 0);
}

static int memory, inherited;

static void *answer_ping(void *unused) {
  static __thread int own = 1;
  own++;
  sem_wait(&ping);
  memory += own;
  return unused;
}

/* Each fork changes its memory, moves on in an old file, and joins an old thread. Then it races, and waits to be ended. */
static void *fork_here(void *unused) {
  pthread_t old = spawn(answer_ping, 0);
  usleep(1000);
  assert(!close(open("turns/fork", O_RDONLY)));

  char first[2] = "";
  assert(!sem_post(&ping) && !pthread_join(old, 0) && read(inherited, first, 1) == 1);
  printf("%d %d\n", memory, first[0]);
  race();
  fflush(stdout);
  shut_down();
  return unused;
}

static void *print_delay(void *name) {
  pthread_setname_np(pthread_self(), name);
  struct timespec before, after;
  clock_gettime(CLOCK_MONOTONIC, &before);
  for (int round = 0; round < 10; round++) usleep(1000);
  clock_gettime(CLOCK_MONOTONIC, &after);
  if ((after.tv_sec - before.tv_sec) * 1000 + (after.tv_nsec - before.tv_nsec) / 1000000 > 11) printf("%s\n", (char *)name);
  return 0;
}

/* Prints the names of the threads that wake late. */
static void pools(void) {
  char *names[] = {"a-1", "a-2", "b-1", "b-2", "c-1", "c-2", "d-1", "d-2", "VM Thread"};
  for (size_t index = 0; index < sizeof names / sizeof *names; index++) pthread_join(spawn(print_delay, names[index]), 0);
}

enum { FILES = 64 };

static void *poll_many(void *files) {
  poll(files, FILES, -1);
  return 0;
}

static void crowd(void) {
  static struct pollfd files[FILES];
  for (int index = 0; index < FILES; index++) files[index].fd = -1;
  for (int index = 0; index < 100; index++) spawn(poll_many, files);
  sem_wait(&ping);
}

static void wait_longest(void) { sem_timedwait(&ping, &(struct timespec){seconds(CLOCK_MONOTONIC) + 100000000, 0}); }

static void list(void) {
  assert(!mkdir("folder", 0700) && !chdir("folder"));
  for (const char *name = "dbfaec"; *name; name++) assert(!close(creat((char[]){*name, 0}, 0600)));

  /* The second listing has the same file number. */
  for (int round = 0; round < 2; round++) {
    DIR *folder = opendir(".");
    for (struct dirent *entry; (entry = readdir(folder));) printf("%s", entry->d_name);
    puts("");
    closedir(folder);
    unlink("c");
  }
}

static int hold_c11(void *lock) {
  mtx_lock(lock);
  thrd_sleep(&(struct timespec){3600, 0}, 0);
  mtx_unlock(lock);
  return 7;
}

/* The waits and the random numbers of CPython, Node.js, Rust and librdkafka. */
static void runtimes(void) {
  enum { HOUR = 3600 };
  long began = seconds(CLOCK_MONOTONIC);
  struct epoll_event event;
  int word = 0, result;
  mtx_t lock;
  cnd_t condition;
  thrd_t holder;

  assert(mtx_init(&lock, mtx_plain) == thrd_success && cnd_init(&condition) == thrd_success);
  assert(thrd_create(&holder, hold_c11, &lock) == thrd_success);
  usleep(1);
  assert(mtx_lock(&lock) == thrd_success && thrd_join(holder, &result) == thrd_success && result == 7);
  assert(cnd_timedwait(&condition, &lock, &(struct timespec){seconds(CLOCK_REALTIME) + HOUR, 0}) == thrd_timedout);
  assert(sem_clockwait(&ping, CLOCK_MONOTONIC, &(struct timespec){seconds(CLOCK_MONOTONIC) + HOUR, 0}) && errno == ETIMEDOUT);
  assert(!clock_nanosleep(CLOCK_MONOTONIC, TIMER_ABSTIME, &(struct timespec){seconds(CLOCK_MONOTONIC) + HOUR, 0}, 0));
  struct timespec until = {seconds(CLOCK_MONOTONIC) + HOUR, 0};
  assert(syscall(SYS_futex, &word, FUTEX_WAIT_BITSET_PRIVATE, 0, &until, 0, -1) && errno == ETIMEDOUT);
  assert(!select(0, 0, 0, 0, &(struct timeval){HOUR, 0}));
  assert(!epoll_pwait(epoll_create1(0), &event, 1, HOUR * 1000, 0));

  int server = socket(AF_INET, SOCK_STREAM, 0);
  struct sockaddr_in address = {AF_INET, htons(20000), {htonl(INADDR_LOOPBACK)}, {0}};
  assert(!bind(server, (void *)&address, sizeof address) && !listen(server, 1));
  assert(!setsockopt(server, SOL_SOCKET, SO_RCVTIMEO, &(struct timeval){HOUR, 0}, sizeof(struct timeval)));
  assert(accept(server, 0, 0) < 0 && errno == EAGAIN);

  unsigned random;
  assert(rand_r(&(unsigned){1}) == rand_r(&(unsigned){1}));
  assert(getrandom(&random, sizeof random, 0) == sizeof random);
  printf("%ld %ld\n%x\n", seconds(CLOCK_MONOTONIC) - began, sysconf(_SC_NPROCESSORS_ONLN), random);
}

static void *tick(void *unused) {
  while (!usleep(1000)) {}
  return unused;
}

static void note_signal(int) { printf("%d\n", gettid() == getpid()); }

/* Another thread is the last to run in each turn, as in Python, whose handlers need the first. */
static void interrupted(void) {
  assert(!sigaction(SIGTERM, &(struct sigaction){.sa_handler = note_signal}, 0));
  spawn(tick, 0);

  sigset_t all, none;
  assert(!sigfillset(&all) && !sigemptyset(&none) && !pthread_sigmask(SIG_BLOCK, &all, 0));
  assert(ppoll(0, 0, 0, &none) < 0 && errno == EINTR);
}

/* Prints the simulated time that a command of a real twentieth of a second takes. */
static void run_child(void) {
  long began = seconds(CLOCK_MONOTONIC);
  int child = fork(), status;
  if (!child) _exit(usleep(50000) + 3);
  sleep(1);
  assert(waitpid(child, &status, WNOHANG) == child);
  printf("%ld %d\n", seconds(CLOCK_MONOTONIC) - began, WEXITSTATUS(status));
}

/* Prints the longest time in milliseconds by which this thread has fallen behind. */
static void *print_stall(void *unused) {
  long longest = 0;
  for (int round = 0; round < 50; round++) {
    struct timespec before, after;
    clock_gettime(CLOCK_MONOTONIC, &before);
    usleep(1);
    clock_gettime(CLOCK_MONOTONIC, &after);
    long millis = ((after.tv_sec - before.tv_sec) * 1000000000 + after.tv_nsec - before.tv_nsec) / 1000000;
    if (millis > longest) longest = millis;
  }
  printf("%ld\n", longest);
  return unused;
}

static void stalls(void) {
  for (int index = 0; index < 16; index++) pthread_join(spawn(print_stall, 0), 0);
}

static void *hang(void *name) {
  pthread_setname_np(pthread_self(), name);
  if (!strcmp(name, "sleeper")) syscall(SYS_ppoll, 0, 0, 0, 0);
  for (;;) {}
}

int main(int count, char **words) {
  assert(count == 2 && !sem_init(&ping, 0, 0) && !sem_init(&pong, 0, 0));
  if (!strcmp(words[1], "race")) race();
  else if (!strcmp(words[1], "waits")) waits();
  else if (!strcmp(words[1], "impatient")) impatient();
  else if (!strcmp(words[1], "shut-down")) shut_down();
  else if (!strcmp(words[1], "serve")) serve();
  else if (!strcmp(words[1], "flood")) flood();
  else if (!strcmp(words[1], "pools")) pools();
  else if (!strcmp(words[1], "template")) inherited = open("threads", O_RDONLY), pthread_join(spawn(fork_here, 0), 0);
  else if (!strcmp(words[1], "runtimes")) runtimes();
  else if (!strcmp(words[1], "interrupted")) interrupted();
  else if (!strcmp(words[1], "child")) run_child();
  else if (!strcmp(words[1], "stalls")) stalls();
  else if (!strcmp(words[1], "crowd")) crowd();
  else if (!strcmp(words[1], "list")) list();
  else if (!strcmp(words[1], "longest")) wait_longest();
  else if (strstr(words[1], "host")) call(words[1]);
  else pthread_join(spawn(hang, words[1]), 0);
}

/* Reads the time that Trial has skipped, and tells Trial which threads wait until when. It calls nothing in libc,
 * because `go/` uses it too. */
#include "clock.h"

/* These two and the layouts must match src/clock. */
#define SPEED_MAX 200
#define SLOT_COUNT 256

/* Trial's writes are not atomic. So it fills the unused cell first, and then counts up one byte. */
typedef struct { uint8_t version; int64_t skipped[2]; } Page;

/* `wake_by` is the end of the slice on the real monotonic clock, or 0 in a free slot. */
typedef struct Slot { int64_t wake_by, deadline, thread; } Slot;
typedef struct { Slot slots[SLOT_COUNT]; bool has_real_wait, is_ptrace_denied; } Table;

/* Slices are short while Trial skips, and long otherwise, to save CPU. */
#define SLICE_MIN_SKIPPING (500 * MICROSECOND)
#define SLICE_MIN_CALM (10 * MILLISECOND)
#define SLICE_MAX (250 * MILLISECOND)
#define CALM_AFTER (100 * MILLISECOND)
/* A thread that is killed in a wait never frees its slot. */
#define ABANDONED_AFTER (5 * SECOND)

static const Page *page;
static Table *table;

long raw_syscall(long number, long a, long b, long c, long d, long e, long f) {
#if defined(__x86_64__)
  register long r10 __asm__("r10") = d, r8 __asm__("r8") = e, r9 __asm__("r9") = f;
  __asm__ volatile("syscall" : "+a"(number) : "D"(a), "S"(b), "d"(c), "r"(r10), "r"(r8), "r"(r9) : "rcx", "r11", "memory");
  return number;
#else
  register long x8 __asm__("x8") = number, x0 __asm__("x0") = a, x1 __asm__("x1") = b, x2 __asm__("x2") = c;
  register long x3 __asm__("x3") = d, x4 __asm__("x4") = e, x5 __asm__("x5") = f;
  __asm__ volatile("svc 0" : "+r"(x0) : "r"(x8), "r"(x1), "r"(x2), "r"(x3), "r"(x4), "r"(x5) : "memory");
  return x0;
#endif
}

static void *map_file(const char *variable, long size, bool is_writable) {
  enum { AT_FDCWD = -100, O_RDWR = 2, O_CLOEXEC = 02000000, PROT_READ = 1, PROT_WRITE = 2, MAP_SHARED = 1 };
  const char *path = read_variable(variable);
  if (!path) return NULL;

  long file = raw_syscall(SYS_openat, AT_FDCWD, (long)path, O_CLOEXEC | (is_writable ? O_RDWR : 0), 0, 0, 0);
  if (file < 0) return NULL;

  long address = raw_syscall(SYS_mmap, 0, size, PROT_READ | (is_writable ? PROT_WRITE : 0), MAP_SHARED, file, 0);
  raw_syscall(SYS_close, file, 0, 0, 0, 0, 0);
  return address < 0 ? NULL : (void *)address;
}

/* Also runs on first use, because the constructors of other libraries may read the clock before ours runs. */
static void map_files(void) {
  if (!LOAD(table)) STORE(table, map_file("TRIAL_CLOCK_WAITS", sizeof(Table), true));
  if (!LOAD(page)) STORE(page, map_file("TRIAL_CLOCK", sizeof(Page), false));
}

static bool is_loaded;

bool load_clock(void) {
  map_files();
  STORE(is_loaded, true);
  return page && table;
}

bool is_shifted(int clock) {
  enum { PROCESS_CPU = 2, THREAD_CPU = 3, TAI = 11 };
  return clock >= 0 && clock <= TAI && clock != PROCESS_CPU && clock != THREAD_CPU;
}

int64_t skipped(void) {
  if (!LOAD(is_loaded)) map_files();
  if (!page) return 0;

  for (;;) {
    uint8_t version = LOAD(page->version);
    int64_t nanos = LOAD(page->skipped[version % 2]);
    if (LOAD(page->version) == version) return nanos;
  }
}

static int64_t real_now(int clock) {
  Timespec now = {0, 0};
  read_real_clock(clock, &now);
  return to_nanos(&now);
}

Wait wait_for(int64_t nanos) { return (Wait){.deadline = real_now(MONOTONIC) + skipped() + nanos}; }

Wait wait_until(int clock, const Timespec *deadline) {
  if (clock == MONOTONIC) return (Wait){.deadline = to_nanos(deadline)};

  /* In this order, a delay between the two readings cannot end the wait early. */
  int64_t ahead = to_nanos(deadline) - real_now(clock);
  return (Wait){.deadline = real_now(MONOTONIC) + ahead};
}

static int64_t shortest_slice(int64_t now, int64_t total) {
  static int64_t last_total, changed_at;
  if (LOAD(last_total) != total) {
    STORE(last_total, total);
    STORE(changed_at, now);
  }
  return now - LOAD(changed_at) < CALM_AFTER ? SLICE_MIN_SKIPPING : SLICE_MIN_CALM;
}

static Slot *claim_slot(int64_t now) {
  for (int index = 0; table && index < SLOT_COUNT; index++) {
    Slot *slot = &table->slots[index];
    int64_t wake_by = LOAD(slot->wake_by);
    bool is_free = wake_by == 0 || now - wake_by > ABANDONED_AFTER;
    if (is_free && SWAP(slot->wake_by, wake_by, now)) {
      STORE(slot->thread, raw_syscall(SYS_gettid, 0, 0, 0, 0, 0, 0));
      return slot;
    }
  }
  return NULL;
}

bool next_slice(Wait *wait) {
  int64_t total = skipped();
  int64_t now = real_now(MONOTONIC);
  int64_t left = wait->deadline - total - now;
  if (!wait->has_begun) {
    wait->has_begun = true;
    wait->began = now;
    wait->length = left;
    audit_start(wait);
  } else if (left <= 0) {
    audit_timeout(wait);
    return false;
  }

  int64_t slice = left / SPEED_MAX;
  int64_t shortest = shortest_slice(now, total);
  if (slice < shortest) slice = shortest;
  if (slice > SLICE_MAX) slice = SLICE_MAX;
  if (slice > left) slice = left > 0 ? left : 0;
  wait->slice = from_nanos(slice);

  /* After a long pause, another thread may have taken the slot for abandoned. */
  if (wait->slot && !SWAP(wait->slot->wake_by, wait->wake_by, now)) wait->slot = NULL;
  if (!wait->slot) wait->slot = claim_slot(now);
  wait->wake_by = now + slice;
  if (wait->slot) {
    STORE(wait->slot->deadline, wait->deadline);
    STORE(wait->slot->wake_by, wait->wake_by);
  }
  return true;
}

Timespec slice_end(const Wait *wait, int clock) {
  return from_nanos(clock == MONOTONIC ? wait->wake_by : real_now(clock) + to_nanos(&wait->slice));
}

int64_t time_left(const Wait *wait) {
  int64_t left = wait->deadline - skipped() - real_now(MONOTONIC);
  return left > 0 ? left : 0;
}

void end_wait(Wait *wait) {
  if (wait->slot) SWAP(wait->slot->wake_by, wait->wake_by, 0);
}

void report_real_wait(void) {
  if (table) STORE(table->has_real_wait, true);
}

void report_ptrace_denied(void) {
  if (table) STORE(table->is_ptrace_denied, true);
}

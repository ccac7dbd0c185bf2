/* Counts an application's writes to anything but Kafka, and holds it at a chosen one. `src/writes.rs` is the other side,
 * and has the limits. */
#include <errno.h>
#include <stdint.h>
#include <sys/syscall.h>

#define EXPORT __attribute__((visibility("default")))
#define LOAD(place) __atomic_load_n(&(place), __ATOMIC_ACQUIRE)
#define STORE(place, value) __atomic_store_n(&(place), value, __ATOMIC_RELEASE)
/* The other models may allocate on first use. */
#define PER_THREAD static __thread __attribute__((tls_model("initial-exec")))

extern long syscall(long, ...);
extern char *getenv(const char *), *dlerror(void);
extern int snprintf(char *, unsigned long, const char *, ...);
extern void *dlsym(void *, const char *);

typedef enum { NONE, DATABASE, HTTP, FILE, UNDECIDED } Kind;
enum { HERE = -100, DESCRIPTORS_MAX = 1 << 14 };

typedef struct { const uint8_t *bytes; unsigned long length; } Slice;
typedef struct { void *name; unsigned name_length; const Slice *slices; int count; } Message;
typedef struct { uint16_t family; uint8_t port[2]; } Address;
typedef struct { short type, whence; int64_t start, length; } Lock;
#if defined(__x86_64__)
typedef struct { uint64_t device, inode, links; uint32_t mode, rest[30]; } Status;
#else
typedef struct { uint64_t device, inode; uint32_t mode, rest[30]; } Status;
#endif

/* The layout must match src/writes.rs. */
static struct {
  uint8_t aimed_kind, is_after, is_held, unused;
  int32_t countdown;
  uint32_t counts[3], port;
  char file[488];
  uint8_t ignored_ports[1 << 13];
} *page;

/* The connections that the process has opened itself. The inode tells whether a descriptor still stands for one. */
static struct { uint64_t inode; uint16_t port; Kind kind; } peers[DESCRIPTORS_MAX];

/* SQLite writes many pages for a transaction, but all under one lock. So that lock counts, and not the pages. */
PER_THREAD struct { int descriptor; int64_t byte; bool holds_at_end; } transaction;

/* Every function that is wrapped here takes up to six integers or pointers. */
typedef long Function(long, long, long, long, long, long);
#define FUNCTIONS(X) \
  X(connect) X(fcntl) X(write) X(pwrite) X(writev) X(pwritev) X(send) X(sendto) X(sendmsg) X(rename) X(renameat)
#define DECLARE(name) static Function *real_##name;
#define FIND(name) (Function *)dlsym((void *)-1, #name)
#define CALL(name) (real_##name ? real_##name : FIND(name))(a, b, c, d, e, f)
#define WRAPPER(name) EXPORT long name(long a, long b, long c, long d, long e, long f)
FUNCTIONS(DECLARE)

__attribute__((constructor)) static void load(void) {
  enum { READ_WRITE = 2, READABLE_AND_WRITABLE = 3, SHARED = 1 };
  int error = errno;
  /* A signal handler must not be the first to look a function up. */
#define FIND_NOW(name) real_##name = FIND(name);
  FUNCTIONS(FIND_NOW)
  dlerror();

  long file = syscall(SYS_openat, HERE, getenv("TRIAL_WRITES"), READ_WRITE);
  long address = syscall(SYS_mmap, 0L, sizeof *page, (long)READABLE_AND_WRITABLE, (long)SHARED, file, 0L);
  syscall(SYS_close, file);
  page = address == -1 ? 0 : (void *)address;
  errno = error;
}

/* Holding */

/* All threads pass through here, so nothing leaves the process until Trial has struck, however long that takes. */
static void wait_while_held(void) {
  while (LOAD(page->is_held) && LOAD(page->aimed_kind)) syscall(SYS_nanosleep, (long[]){0, 1000000}, 0L);
}

static void hold(void) {
  int error = errno;
  STORE(page->is_held, true);
  wait_while_held();
  errno = error;
}

/* Counts a write, and holds the process if that is due before it. Returns true if it is due afterwards. */
static bool begin(Kind kind, int descriptor, const char *path) {
  wait_while_held();
  if (kind == NONE) return false;
  __atomic_fetch_add(&page->counts[kind - 1], 1, __ATOMIC_RELAXED);
  if (LOAD(page->aimed_kind) != kind || __atomic_sub_fetch(&page->countdown, 1, __ATOMIC_ACQ_REL) != 0) return false;

  char link[32];
  snprintf(link, sizeof link, "/proc/self/fd/%d", descriptor);
  if (path) snprintf(page->file, sizeof page->file, "%s", path);
  else syscall(SYS_readlinkat, HERE, link, page->file, sizeof page->file - 1);
  if ((unsigned)descriptor < DESCRIPTORS_MAX) page->port = peers[descriptor].port;

  if (!page->is_after) hold();
  return page->is_after;
}

/* Telling writes apart */

/* A database's client rarely begins with TLS, but asks for it first. */
static bool begins_http(Slice data) {
  unsigned long letters = 0;
  while (letters < data.length && data.bytes[letters] >= 'A' && data.bytes[letters] <= 'Z') letters++;
  bool is_tls = data.length > 1 && data.bytes[0] == 0x16 && data.bytes[1] == 3;
  return is_tls || (letters >= 3 && letters < data.length && data.bytes[letters] == ' ');
}

static Kind kind_of(int descriptor, Slice data) {
  enum { TYPE = 0170000, REGULAR = 0100000, SOCKET = 0140000 };
  Status status;
  if (descriptor <= 2 || syscall(SYS_fstat, descriptor, &status)) return NONE;
  if ((status.mode & TYPE) == REGULAR) return transaction.byte ? NONE : FILE;
  if ((status.mode & TYPE) != SOCKET || descriptor >= DESCRIPTORS_MAX || peers[descriptor].inode != status.inode) return NONE;

  if (peers[descriptor].kind == UNDECIDED) peers[descriptor].kind = begins_http(data) ? HTTP : DATABASE;
  return peers[descriptor].kind;
}

static void note_peer(int descriptor, const Address *address) {
  enum { UNIX = 1, SOCKET_LEVEL = 1, SOCKET_TYPE = 3, STREAM = 1 };
  Status status;
  int type = 0, size = sizeof type;
  syscall(SYS_getsockopt, descriptor, SOCKET_LEVEL, SOCKET_TYPE, &type, &size);
  if (type != STREAM || descriptor >= DESCRIPTORS_MAX || syscall(SYS_fstat, descriptor, &status)) return;

  uint16_t port = address->family == UNIX ? 0 : address->port[0] << 8 | address->port[1];
  peers[descriptor].inode = status.inode;
  peers[descriptor].port = port;
  peers[descriptor].kind = page->ignored_ports[port / 8] & 1 << port % 8 ? NONE : UNDECIDED;
}

static Slice first_of(const Slice *slices, int count) { return slices && count > 0 ? slices[0] : (Slice){0, 0}; }

/* The wrappers */

WRAPPER(connect) {
  if (page && b) note_peer(a, (const Address *)b);
  return CALL(connect);
}

WRAPPER(fcntl) {
  enum { SET_LOCK = 6, WRITE_LOCK = 1, UNLOCK = 2, WAL_WRITER_BYTE = 120, RESERVED_BYTE = 0x40000001 };
  const Lock *lock = (const Lock *)c;
  if (!page || (int)b != SET_LOCK || !lock) return CALL(fcntl);

  bool is_of_writer = lock->length == 1 && (lock->start == WAL_WRITER_BYTE || lock->start == RESERVED_BYTE);
  bool begins = lock->type == WRITE_LOCK && is_of_writer && !transaction.byte;
  if (begins) {
    transaction.holds_at_end = begin(DATABASE, a, 0);
    transaction.descriptor = a;
    transaction.byte = lock->start;
  }

  int result = CALL(fcntl);
  bool covers = (int)a == transaction.descriptor && lock->start <= transaction.byte &&
                (lock->length == 0 || transaction.byte < lock->start + lock->length);
  if (transaction.byte && (begins ? result != 0 : lock->type == UNLOCK && covers)) {
    transaction.byte = 0;
    if (transaction.holds_at_end) hold();
  }
  return result;
}

#define COUNTED(name, kind, descriptor, path) \
  WRAPPER(name) { \
    bool holds_after = page && begin(kind, descriptor, (const char *)path); \
    long result = CALL(name); \
    if (holds_after) hold(); \
    return result; \
  }
#define OF_BUFFER kind_of(a, (Slice){(const uint8_t *)b, c})
#define OF_SLICES kind_of(a, first_of((const Slice *)b, c))

COUNTED(write, OF_BUFFER, a, 0)
COUNTED(pwrite, OF_BUFFER, a, 0)
COUNTED(send, OF_BUFFER, a, 0)
COUNTED(sendto, OF_BUFFER, a, 0)
COUNTED(writev, OF_SLICES, a, 0)
COUNTED(pwritev, OF_SLICES, a, 0)
COUNTED(sendmsg, kind_of(a, first_of(((const Message *)b)->slices, ((const Message *)b)->count)), a, 0)
COUNTED(rename, FILE, -1, b)
COUNTED(renameat, FILE, -1, d)

#define ALIAS(name, original) WRAPPER(name) __attribute__((alias(#original)));
ALIAS(fcntl64, fcntl)
ALIAS(pwrite64, pwrite)
ALIAS(pwritev64, pwritev)

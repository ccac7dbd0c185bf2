/* Replaces TCP with Unix sockets, in which port N of this host is the file `turns/N`, and that of another `turns/IP:N`.
 *
 * TCP has timers on the real clock, and a busy kernel delivers its packets later. A write to a Unix socket has arrived when
 * the call returns. Each run can also have the same ports, which Kafka puts into its metadata. */
#include "turns.h"

enum { IPV4 = 2, IPV6 = 10, TYPE = 0xf, SOCKET_LEVEL = 1, BACKLOG = 4096 };

typedef struct { uint16_t family, port; uint8_t host[4], padding[8]; } Address;
typedef struct { int flags, family, type, protocol; uint64_t unused[4]; } Hints;

extern char *strstr(const char *, const char *);

static uint16_t next_port(void) {
  static uint16_t count;
  return 0x8000 | count++;
}

static UnixAddress place_of(uint16_t port) {
  UnixAddress place = {.family = UNIX};
  snprintf(place.path, sizeof place.path, "%s/%d", meeting, port);
  return place;
}

static bool is_local(const uint8_t *host) { return !host[0] || (host[0] == 127 && !host[1]); }

static UnixAddress place_at(const uint8_t *host, uint16_t port) {
  UnixAddress place = place_of(port);
  if (!is_local(host)) snprintf(place.path, sizeof place.path, "%s/%d.%d.%d.%d:%d", meeting, host[0], host[1], host[2], host[3], port);
  return place;
}

void reach_out(const char *kind, const char *name) {
  char why[200];
  snprintf(why, sizeof why, "it connects to %s%.100s, which is outside the schedule\n", kind, name);
  if (is_application) give_up(why);
}

void reach_out_to(const void *address) { reach_out(*(const uint16_t *)address == UNIX ? "a Unix socket" : "a port of UDP", ""); }

static int tell(uint16_t port, Address *address, unsigned *length) {
  if (!address) return 0;
  if (*length >= sizeof *address) *address = (Address){IPV4, __builtin_bswap16(port), {127, 0, 0, 1}, {0}};
  *length = sizeof *address;
  return 0;
}

EXPORT int socket(int family, int type, int protocol) {
  if (me && family == IPV6) return fail(EAFNOSUPPORT);
  if (!me || family != IPV4 || (type & TYPE) != STREAM) return REAL(socket)(family, type, protocol);
  return track(REAL(socket)(UNIX, type, 0), (File){.kind = SOCKET, .port = next_port()});
}

EXPORT int bind(int number, const Address *address, unsigned length) {
  File *file = file_of(number, SOCKET);
  if (!file) return REAL(bind)(number, address, length);
  if (address->port) file->port = __builtin_bswap16(address->port);

  /* An earlier process has left its file. */
  UnixAddress place = place_of(file->port);
  KERNEL(SYS_unlinkat, HERE, place.path, 0);
  return KERNEL(SYS_bind, number, &place, sizeof place);
}

/* TCP would try again when the queue is full, but a Unix socket refuses. */
EXPORT int listen(int number, int backlog) { return REAL(listen)(number, file_of(number, SOCKET) ? BACKLOG : backlog); }

EXPORT int accept4(int number, Address *peer, unsigned *length, int flags) {
  const File *file = file_of(number, SOCKET);
  if (!file) return REAL(accept4)(number, peer, length, flags);
  if (await_file(number, READABLE)) return -1;

  File accepted = {SOCKET, file->port, next_port()};
  tell(accepted.peer_port, peer, length);
  return track(REAL(accept4)(number, 0, 0, flags), accepted);
}

EXPORT int accept(int number, Address *peer, unsigned *length) { return accept4(number, peer, length, 0); }

EXPORT int connect(int number, const Address *address, unsigned length) {
  File *file = file_of(number, SOCKET);
  if (me && !file && address && address->family) reach_out_to(address);
  if (!file) return REAL(connect)(number, address, length);
  file->peer_port = __builtin_bswap16(address->port);

  UnixAddress place = place_at(address->host, file->peer_port);
  if (KERNEL(SYS_connect, number, &place, sizeof place)) {
    /* kafka-python connects again to learn whether it is connected. */
    if (errno == EISCONN) return -1;
    if (errno == ENOENT) reach_out(is_local(address->host) ? "localhost:" : "", place.path + strlen(meeting) + 1);
    return fail(ECONNREFUSED);
  }
  /* Kafka has other code for a connection that is there at once, which it does not run on a real network. */
  return is_blocking(number) ? 0 : fail(EINPROGRESS);
}

EXPORT int getsockname(int number, Address *address, unsigned *length) {
  const File *file = file_of(number, SOCKET);
  return file ? tell(file->port, address, length) : REAL(getsockname)(number, address, length);
}

EXPORT int getpeername(int number, Address *address, unsigned *length) {
  const File *file = file_of(number, SOCKET);
  return file ? tell(file->peer_port, address, length) : REAL(getpeername)(number, address, length);
}

EXPORT int setsockopt(int number, int level, int name, const void *value, unsigned length) {
  return level != SOCKET_LEVEL && file_of(number, SOCKET) ? 0 : REAL(setsockopt)(number, level, name, value, length);
}

EXPORT int getsockopt(int number, int level, int name, int *value, unsigned *length) {
  enum { FAMILY = 39 };
  bool is_hidden = (level != SOCKET_LEVEL || name == FAMILY) && file_of(number, SOCKET) && *length >= sizeof *value;
  if (!is_hidden) return REAL(getsockopt)(number, level, name, value, length);

  *value = level == SOCKET_LEVEL ? IPV4 : 0;
  *length = sizeof *value;
  return 0;
}

/* The address of a host of the world is the text of the link `turns/host-NAME`. No name server is ever asked. */
EXPORT int getaddrinfo(const char *name, const char *service, const Hints *hints, void *found) {
  enum { NO_SUCH_NAME = -2, NUMERIC_HOST = 4, ONLY_CONFIGURED = 0x20 };
  if (!me && name && strstr(name, ".trial.invalid")) give_up_outside("a second process connects to Kafka\n");
  if (!me || !name) return REAL(getaddrinfo)(name, service, hints, found);

  char path[PATH_BYTES], address[16] = {0};
  snprintf(path, sizeof path, "%s/host-%s", meeting, name);
  bool is_known = KERNEL(SYS_readlinkat, HERE, path, address, sizeof address - 1) > 0;

  Hints numeric = hints ? *hints : (Hints){0};
  numeric.flags = (numeric.flags | NUMERIC_HOST) & ~ONLY_CONFIGURED;
  int error = REAL(getaddrinfo)(is_known ? address : name, service, &numeric, found);
  bool wants_number = hints && hints->flags & NUMERIC_HOST;
  if (error == NO_SUCH_NAME && !is_known && !wants_number) reach_out("the host ", name);
  return error;
}

EXPORT int getnameinfo(const void *address, unsigned length, char *host, unsigned host_size, char *port, unsigned port_size, int flags) {
  enum { NUMERIC_HOST = 1, NEEDS_NAME = 8 };
  return REAL(getnameinfo)(address, length, host, host_size, port, port_size, me && !(flags & NEEDS_NAME) ? flags | NUMERIC_HOST : flags);
}

/* Looking up the machine's name may take a name server. */
EXPORT int gethostname(char *name, size_t size) {
  if (!me) return REAL(gethostname)(name, size);
  snprintf(name, size, "localhost");
  return 0;
}

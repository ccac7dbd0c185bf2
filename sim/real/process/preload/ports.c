/* Leads an application's connections to some ports of this machine to other ports. `src/ports.rs` is the other side. */
#include <stdint.h>

extern char *getenv(const char *);
extern long strtol(const char *, char **, int);
extern void *dlsym(void *, const char *);

enum { IPV4 = 2, IPV6 = 10, IPV4_BYTES = 16, NO_ROUTE = -1 };
/* An IPv4 address ends after `v4` and its padding. */
typedef struct { uint16_t family; uint8_t port[2], v4[4], v6[16], scope[4]; } Address;
typedef int Connect(int, const Address *, unsigned);

static Connect *real_connect;
/* Pairs of numbers between spaces: a port, and the one that it leads to. */
static char *routes;

__attribute__((constructor)) static void load(void) {
  real_connect = (Connect *)dlsym((void *)-1, "connect");
  routes = getenv("TRIAL_PORTS");
}

/* Finds the IPv4 host of a local address. Java wraps it into IPv6, and `localhost` may resolve to ::1. */
static uint8_t *local_host(Address *address) {
  uint8_t *host = address->v4;
  if (address->family == IPV6) {
    for (int at = 0; at < 10; at++) if (address->v6[at]) return 0;
    host = address->v6 + 12;
  }
  return host[0] == 127 || host[0] == 0 ? host : 0;
}

static long route_of(long port) {
  for (char *rest = routes, *before = 0; *rest && rest != before;) {
    before = rest;
    long from = strtol(rest, &rest, 10), to = strtol(rest, &rest, 10);
    if (from == port) return to;
  }
  return NO_ROUTE;
}

__attribute__((visibility("default"))) int connect(int socket, const Address *given, unsigned length) {
  if (!real_connect) load();
  unsigned needed = !given || length < IPV4_BYTES ? 0 : given->family == IPV4 ? IPV4_BYTES : given->family == IPV6 ? sizeof *given : 0;
  if (!routes || !needed || length < needed) return real_connect(socket, given, length);

  Address address;
  __builtin_memcpy(&address, given, needed);
  uint8_t *host = local_host(&address);
  long port = host ? route_of(address.port[0] << 8 | address.port[1]) : NO_ROUTE;
  if (port == NO_ROUTE) return real_connect(socket, given, length);

  address.port[0] = port >> 8;
  address.port[1] = port;
  __builtin_memcpy(host, (uint8_t[]){127, 0, 0, 1}, 4);
  if (address.family == IPV6) address.v6[10] = address.v6[11] = 0xff;
  return real_connect(socket, &address, needed);
}

/* Draws random bytes from the seed. */
#include "turns.h"

long fill_randomly(void *bytes, size_t count) {
  static uint64_t position;
  for (size_t index = 0; index < count; index++) ((uint8_t *)bytes)[index] = mix(mix(1, turn.seed), position++);
  return count;
}

EXPORT long getrandom(void *bytes, size_t count, unsigned flags) {
  return me ? fill_randomly(bytes, count) : KERNEL(SYS_getrandom, bytes, count, flags);
}

EXPORT int getentropy(void *bytes, size_t count) { return getrandom(bytes, count, 0) < 0 ? -1 : 0; }

static bool is_librdkafka(const void *code) {
  extern int dladdr(const void *, void *);
  extern char *strstr(const char *, const char *);
  /* `dladdr` takes a lock that a waiting thread may hold, so each place is looked up only once in a row. */
  static const void *last;
  static bool is_it;
  if (code != last) {
    struct { const char *file; void *unused[3]; } found;
    is_it = dladdr(code, &found) && found.file && strstr(found.file, "rdkafka");
    last = code;
  }
  return is_it;
}

/* librdkafka seeds its jitter with the address of the thread, which moves with the size of the environment. */
EXPORT int rand_r(unsigned *state) {
  if (!me || !is_librdkafka(__builtin_return_address(0))) return REAL(rand_r)(state);
  unsigned drawn;
  fill_randomly(&drawn, sizeof drawn);
  return drawn >> 1;
}

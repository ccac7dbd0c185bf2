// Replaces musl's functions for copying and comparing memory on x86-64.
//
// musl moves overlapping bytes backwards and compares bytes one at a time, and starts a string instruction even for a
// few bytes. A sorted map moves items for each insertion, and compares names for each lookup, so a large cluster spent
// half of its time there. These use SSE2, which every x86-64 processor has.

#include <stddef.h>
#include <stdint.h>

typedef char Block __attribute__((vector_size(16), aligned(1), may_alias));
typedef uint64_t Eight __attribute__((aligned(1), may_alias));
typedef uint32_t Four __attribute__((aligned(1), may_alias));

#define READ(type, address) (*(const type *)(address))
#define AT(type, address) (*(type *)(address))

// From this many bytes on, a string instruction makes up for its slow start.
enum { STRING_BYTES_MIN = 2048 };

typedef struct {
  Block a, b, c, d;
} Line;

static inline Line load(const char *from) {
  return (Line){READ(Block, from), READ(Block, from + 16), READ(Block, from + 32), READ(Block, from + 48)};
}

static inline void store(char *to, Line line) {
  AT(Block, to) = line.a;
  AT(Block, to + 16) = line.b;
  AT(Block, to + 32) = line.c;
  AT(Block, to + 48) = line.d;
}

// Moves up to 64 bytes as pieces from both ends, which may overlap. All are read before any is written.
static inline void move_few(char *to, const char *from, size_t len) {
  if (len > 32) {
    Block a = READ(Block, from), b = READ(Block, from + 16), c = READ(Block, from + len - 32), d = READ(Block, from + len - 16);
    AT(Block, to) = a;
    AT(Block, to + 16) = b;
    AT(Block, to + len - 32) = c;
    AT(Block, to + len - 16) = d;
  } else if (len >= 16) {
    Block first = READ(Block, from), last = READ(Block, from + len - 16);
    AT(Block, to) = first;
    AT(Block, to + len - 16) = last;
  } else if (len >= 8) {
    uint64_t first = READ(Eight, from), last = READ(Eight, from + len - 8);
    AT(Eight, to) = first;
    AT(Eight, to + len - 8) = last;
  } else if (len >= 4) {
    uint32_t first = READ(Four, from), last = READ(Four, from + len - 4);
    AT(Four, to) = first;
    AT(Four, to + len - 4) = last;
  } else if (len > 0) {
    char first = from[0], middle = from[len / 2], last = from[len - 1];
    to[0] = first;
    to[len / 2] = middle;
    to[len - 1] = last;
  }
}

void *memmove(void *destination, const void *source, size_t len) {
  char *to = destination;
  const char *from = source;
  if (len <= 64) {
    move_few(to, from, len);
    return destination;
  }

  // The loops write aligned lines, and leave the two ends, which are read now because the loops may overwrite them.
  Line first = load(from), last = load(from + len - 64);
  if (len <= 128) {
    // The ends are all there is.
  } else if ((uintptr_t)to - (uintptr_t)from < len) {
    for (size_t end = len - ((uintptr_t)(to + len) & 63); end > 64; end -= 64) store(to + end - 64, load(from + end - 64));
  } else if (len < STRING_BYTES_MIN || (uintptr_t)from - (uintptr_t)to < len) {
    for (size_t at = 64 - ((uintptr_t)to & 63); at + 64 < len; at += 64) store(to + at, load(from + at));
  } else {
    size_t at = -(uintptr_t)to & 63, words = (len - at) / 8;
    char *aligned = to + at;
    from += at;
    __asm__ volatile("rep movsq" : "+D"(aligned), "+S"(from), "+c"(words) : : "memory");
  }
  store(to, first);
  store(to + len - 64, last);
  return destination;
}

void *memcpy(void *destination, const void *source, size_t len) __attribute__((alias("memmove")));

// Returns the position of the first byte in which two words differ, given their exclusive or.
static inline size_t first_byte(uint64_t difference) { return (size_t)__builtin_ctzll(difference) / 8; }

// Returns the position of the first byte that differs, or `len`.
static inline size_t mismatch(const char *left, const char *right, size_t len) {
  if (len >= 16) {
    for (size_t at = 0;; at += 16) {
      if (at > len - 16) at = len - 16;
      unsigned unequal = 0xffff ^ (unsigned)__builtin_ia32_pmovmskb128((Block)(READ(Block, left + at) == READ(Block, right + at)));
      if (unequal) return at + (size_t)__builtin_ctz(unequal);
      if (at == len - 16) return len;
    }
  }

  if (len >= 8) {
    uint64_t first = READ(Eight, left) ^ READ(Eight, right), last = READ(Eight, left + len - 8) ^ READ(Eight, right + len - 8);
    return first ? first_byte(first) : last ? len - 8 + first_byte(last) : len;
  }
  if (len >= 4) {
    uint32_t first = READ(Four, left) ^ READ(Four, right), last = READ(Four, left + len - 4) ^ READ(Four, right + len - 4);
    return first ? first_byte(first) : last ? len - 4 + first_byte(last) : len;
  }
  size_t at = 0;
  while (at < len && left[at] == right[at]) at++;
  return at;
}

int memcmp(const void *left, const void *right, size_t len) {
  size_t at = mismatch(left, right, len);
  return at == len ? 0 : ((const unsigned char *)left)[at] - ((const unsigned char *)right)[at];
}

int bcmp(const void *left, const void *right, size_t len) __attribute__((alias("memcmp")));

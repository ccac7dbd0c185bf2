/* Lists folders in the order of their names. Each file system has its own order, and Kafka loads its logs in it. */
#include "turns.h"

extern void *realloc(void *, size_t), free(void *), *memcpy(void *, const void *, size_t);
extern void qsort(void *, size_t, size_t, int (*)(const void *, const void *));
extern int dirfd(void *);

typedef struct { uint64_t inode, offset; uint16_t bytes; uint8_t type; char name[256]; } Entry;

/* Has the entries of each open folder, by its file number. */
static struct Listing { Entry *entries; size_t count, next; } listings[FILES_MAX];

static struct Listing *listing_of(void *folder) {
  return me && folder && (size_t)dirfd(folder) < COUNT(listings) ? &listings[dirfd(folder)] : 0;
}

static int by_name(const void *one, const void *other) { return strcmp(((const Entry *)one)->name, ((const Entry *)other)->name); }

static void append(struct Listing *listing, const Entry *entry) {
  listing->entries = realloc(listing->entries, (listing->count + 1) * sizeof *entry);
  if (!listing->entries) give_up("there is no memory left to list a folder\n");
  memcpy(&listing->entries[listing->count++], entry, entry->bytes < sizeof *entry ? entry->bytes : sizeof *entry);
}

static void forget(struct Listing *listing) {
  if (!listing) return;
  free(listing->entries);
  *listing = (struct Listing){0};
}

EXPORT Entry *readdir(void *folder) {
  struct Listing *listing = listing_of(folder);
  if (!listing) return REAL(readdir)(folder);

  if (!listing->entries) {
    for (const Entry *entry; (entry = REAL(readdir)(folder));) append(listing, entry);
    int error = errno;
    if (listing->entries) qsort(listing->entries, listing->count, sizeof(Entry), by_name);
    errno = error;
  }
  return listing->next < listing->count ? &listing->entries[listing->next++] : 0;
}
ALSO(readdir64, readdir)

EXPORT void rewinddir(void *folder) {
  forget(listing_of(folder));
  REAL(rewinddir)(folder);
}

EXPORT int closedir(void *folder) {
  forget(listing_of(folder));
  return REAL(closedir)(folder);
}

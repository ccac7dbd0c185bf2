/* Gives our functions to programs that open libc or librt and look the clock up there, as Java 8 and 11 do.
 *
 * They get a handle of this library instead. It depends on both, so all other symbols are still found. */
#include "clock.h"

enum { RTLD_LAZY = 1, RTLD_NOLOAD = 4 };

typedef struct { const char *file; void *base; const char *symbol; void *address; } AddressInfo;

extern int dladdr(const void *, AddressInfo *);
extern int strcmp(const char *, const char *);
EXPORT void *dlopen(const char *file, int flags);

/* True if our wrappers call another library's. That one may be asking for the originals, and would call us in turn. */
static bool is_wrapped_again(void *library) {
  for (int index = 0; index < REAL_COUNT; index++) {
    void *original = dlsym(library, real_names[index]);
    if (original && original != dlsym(RTLD_NEXT, real_names[index])) return true;
  }
  return false;
}

__attribute__((noinline)) static const char *file_for(const char *file, int flags) {
  if (!file || flags & RTLD_NOLOAD || (strcmp(file, "librt.so.1") && strcmp(file, "libc.so.6"))) return file;

  AddressInfo own;
  void *library = REAL(dlopen)(file, RTLD_LAZY);
  bool can_stand_in = library && !is_wrapped_again(library) && dladdr(real_names, &own);
  dlerror();
  return can_stand_in ? own.file : file;
}

/* This must compile to a jump, because libc finds the caller's RUNPATH by the return address. A test checks that. */
EXPORT void *dlopen(const char *file, int flags) { return REAL(dlopen)(file_for(file, flags), flags); }

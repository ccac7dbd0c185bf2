/* Puts a finished Go program on the shifted clock. For Linux on x86-64. `src/clock/go.rs` is the other side.
 *
 * Go reads the time from the kernel's vDSO, and waits for its next timer in a direct call of epoll_pwait. `runtime.c`
 * takes over both before Go's first instruction. It is part of the image: one file that needs no libc, and that serves
 * both as a vDSO and as a program.
 *
 * - In a dynamic program, the preloaded library maps the image (`notice.c`). By then libc has found the kernel's vDSO,
 *   so C code does not get the skipped time twice.
 * - A static program loads nothing. Trial or `notice.c` runs the image in its place, which then starts it (`start.c`). */
#include <elf.h>

#include "../clock.h"

#define IMAGE_VARIABLE "TRIAL_CLOCK_GO"

#define SYSCALL_OF(number, a, b, c, d, e, f, ...) raw_syscall(number, (long)(a), (long)(b), (long)(c), (long)(d), (long)(e), (long)(f))
#define SYSCALL(name, ...) SYSCALL_OF(SYS_##name, __VA_ARGS__, 0, 0, 0, 0, 0, 0)

enum { PAGE = 4096, READ = 1, WRITE = 2, EXECUTE = 4, MAP_PRIVATE = 2 };

/* An ELF file in memory. It is empty if it could not be read. */
typedef struct { const char *bytes; size_t size; } Program;

Program open_program(const char *path);
void close_program(Program *program);
#define PROGRAM __attribute__((cleanup(close_program))) Program

/* Finds a section whose content lies within the file. */
const Elf64_Shdr *find_section(Program program, const char *name);
/* Only for the kernel's vDSO and the image, which are trusted and mapped whole. */
void *find_function(const char *start, const char *name);
bool is_go(const char *path);

/* Returns the rest of `text`, or NULL if it does not start with `prefix`. */
const char *after(const char *text, const char *prefix);
bool is_same(const char *one, const char *other);
const char *find_variable(char *const *variables, const char *name);

/* The rest exists only in the image. */
extern const char image_start[] __attribute__((visibility("hidden"))), image_end[] __attribute__((visibility("hidden")));
extern char **environment __attribute__((visibility("hidden")));

/* `variables` must be the list on the first stack. If any step fails, Go keeps the real clock. */
EXPORT void trial_adopt_go(char **variables);

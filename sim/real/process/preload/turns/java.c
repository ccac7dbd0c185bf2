/* Lets a thread of a JVM stall before each line of the application's own classes. Java takes a free lock, or an item from a
 * queue, without a call of libc.
 *
 * This is an agent of the JVM's tool interface, which sets a breakpoint on each such line. The application's classes are those
 * whose package begins with the same two words as that of its `main`. */
#include "turns.h"

/* The numbers of the JVM TI specification. */
enum { SET_EVENT_MODE = 2, SET_BREAKPOINT = 38, CLEAR_BREAKPOINT = 39, DEALLOCATE = 47, GET_SIGNATURE = 48, GET_METHODS = 52 };
enum { GET_METHOD_NAME = 64, GET_LINES = 70, SET_CALLBACKS = 122, ADD_CAPABILITIES = 142 };
enum { FIRST_EVENT = 50, CLASS_PREPARE = 56, BREAKPOINT = 62, GET_TOOLS = 6, VERSION = 0x30010200 };
enum { CAN_GET_LINES = 1 << 12, CAN_BREAK = 1 << 19 };

/* Each breakpoint takes a pause of the whole JVM to set. */
enum { BREAKPOINTS_MAX = 4000 };

typedef int (***Tools)(void *, ...);
typedef struct { long start; int number; } Line;

/* Every argument is an integer or a pointer, so one type serves for all functions. They return zero after a success. */
#define CALL(function, ...) (*tools)[function - 1](tools, __VA_ARGS__)

static char own_prefix[256];
static int breakpoints;

/* Returns the number of lines. */
static int for_each_line(Tools tools, void *method, int function) {
  Line *lines;
  int count;
  if (CALL(GET_LINES, method, &count, &lines)) return 0;
  for (int index = 0; index < count; index++) CALL(function, method, lines[index].start);
  CALL(DEALLOCATE, lines);
  return count;
}

static uint64_t hash_of(const char *text) {
  uint64_t hash = 0;
  while (*text) hash = mix(hash, *text++);
  return hash;
}

static uint64_t hash_of_name(Tools tools, void *method) {
  char *name;
  if (CALL(GET_METHOD_NAME, method, &name, 0L, 0L)) return 0;
  uint64_t hash = hash_of(name);
  CALL(DEALLOCATE, name);
  return hash;
}

static void on_line(Tools tools, [[maybe_unused]] void *jni, [[maybe_unused]] void *thread, void *method, long start) {
  if (!me) return;
  int64_t length = pass_own_code(mix(hash_of_name(tools, method), start));
  if (length) block((Wait){.deadline = turn.now + length});
  if (is_computing()) for_each_line(tools, method, CLEAR_BREAKPOINT);
}

/* These have a `main` that only starts the application's. */
static bool is_platform(const char *signature) {
  static const char *const prefixes[] = {
      "Ljava/", "Ljavax/", "Ljdk/", "Lsun/", "Lcom/sun/", "Lorg/apache/", "Lorg/springframework/", "Lio/quarkus/",
      "Lorg/codehaus/", "Lclojure/", "Lio/opentelemetry/"};
  for (size_t index = 0; index < COUNT(prefixes); index++) {
    if (starts_with(signature, prefixes[index])) return true;
  }
  return false;
}

/* Cuts `Lcom/acme/billing/Main;` to `Lcom/acme/`, and `LMain;` to `L`. */
static void cut_to_prefix(const char *signature, char *prefix) {
  int length = 1, words = 0;
  for (int index = 0; signature[index] && words < 2; index++) {
    if (signature[index] != '/') continue;
    words++;
    length = index + 1;
  }
  snprintf(prefix, sizeof own_prefix, "%.*s", length, signature);
}

static void on_class(Tools tools, [[maybe_unused]] void *jni, [[maybe_unused]] void *thread, void *class) {
  char *signature, prefix[sizeof own_prefix];
  if (CALL(GET_SIGNATURE, class, &signature, 0L)) return;
  cut_to_prefix(signature, prefix);
  /* The default package has no subpackages. */
  bool has_prefix = strcmp(own_prefix, "L") ? starts_with(signature, own_prefix) : !strcmp(prefix, "L");
  bool may_be_own = has_prefix && !is_platform(signature);
  CALL(DEALLOCATE, signature);

  void **methods;
  int count;
  if (!may_be_own || CALL(GET_METHODS, class, &count, &methods)) return;
  for (int index = 0; index < count && !*own_prefix; index++) {
    if (hash_of_name(tools, methods[index]) == hash_of("main")) snprintf(own_prefix, sizeof own_prefix, "%s", prefix);
  }

  /* The order of the methods differs between runs, so a class gets all its breakpoints or none. */
  if (*own_prefix && breakpoints < BREAKPOINTS_MAX) {
    for (int index = 0; index < count; index++) breakpoints += for_each_line(tools, methods[index], SET_BREAKPOINT);
  }
  CALL(DEALLOCATE, methods);
}

/* The JVM finds this for `-agentlib:trial`. Any other JVM of the command is left as it is, and so is one whose debugger
 * has taken the breakpoints. */
EXPORT int Agent_OnLoad_trial(Tools machine, [[maybe_unused]] char *options, [[maybe_unused]] void *reserved) {
  Tools tools;
  if (!me || (*machine)[GET_TOOLS](machine, &tools, (long)VERSION)) return 0;
  if (CALL(ADD_CAPABILITIES, (uint32_t[4]){CAN_GET_LINES | CAN_BREAK})) return 0;

  const long enable = 1;
  void *callbacks[] = {[CLASS_PREPARE - FIRST_EVENT] = on_class, [BREAKPOINT - FIRST_EVENT] = on_line};
  CALL(SET_CALLBACKS, callbacks, sizeof callbacks);
  CALL(SET_EVENT_MODE, enable, (long)CLASS_PREPARE, 0L);
  CALL(SET_EVENT_MODE, enable, (long)BREAKPOINT, 0L);
  return 0;
}

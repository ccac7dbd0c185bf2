/* Lets a thread of CPython stall in the application's own code. Python takes a free lock, or an item from a queue, without a
 * call of libc.
 *
 * The places are those at which CPython may switch threads: the start of a Python function, and the return of a C function.
 * There is none between two plain statements, and programs rely on that. The callbacks run no bytecode, since a signal's handler
 * would then run in them, and could raise between the taking of a lock and the block that frees it. */
#include "turns.h"

#define WEAK __attribute__((weak, visibility("default")))
extern WEAK int Py_IsInitialized(void), Py_AddPendingCall(int (*)(void *), void *), PyObject_IsTrue(void *);
extern WEAK void *PyObject_Type(void *);
extern WEAK void *PyEval_SaveThread(void), PyEval_RestoreThread(void *), PyErr_Clear(void), Py_DecRef(void *);
extern WEAK void *PyCFunction_NewEx(const void *, void *, void *), *Py_BuildValue(const char *, ...);
extern WEAK void *PyRun_StringFlags(const char *, int, void *, void *, void *), *PyEval_GetBuiltins(void);
extern WEAK void *PyDict_GetItemString(void *, const char *), *PyTuple_GetItem(void *, long);
extern WEAK void *PyObject_GetAttrString(void *, const char *), *PyObject_CallMethod(void *, const char *, const char *, ...);
extern WEAK unsigned long PyLong_AsUnsignedLongMask(void *);
extern char *getenv(const char *);

static const char script[] = {
#embed "python.py" suffix(, 0)
};

/* The script's variables. They belong to no module, so they outlast the interpreter's shutdown. */
static void *names;

/* The arguments of each callback begin with these. */
enum { CODE, OFFSET, CALLED };

static bool is_in(void *file, const char *folders) {
  void *answer = PyObject_CallMethod(file, "startswith", "(O)", PyDict_GetItemString(names, folders));
  bool is_true = answer && PyObject_IsTrue(answer);
  Py_DecRef(answer);
  return is_true;
}

static bool is_wanted(void *arguments) {
  if (!me || is_computing()) return false;
  void *file = PyObject_GetAttrString(PyTuple_GetItem(arguments, CODE), "co_filename");
  bool is_own = file && (!is_in(file, "LIBRARIES") || is_in(file, "OWN"));
  Py_DecRef(file);
  return is_own;
}

static void *pass(void *arguments) {
  void *line = PyObject_GetAttrString(PyTuple_GetItem(arguments, CODE), "co_firstlineno");
  if (!line) return 0;
  uint64_t place = mix(PyLong_AsUnsignedLongMask(line) << 32, PyLong_AsUnsignedLongMask(PyTuple_GetItem(arguments, OFFSET)));
  Py_DecRef(line);

  int64_t length = pass_own_code(place);
  if (length) {
    void *state = PyEval_SaveThread();
    block((Wait){.deadline = turn.now + length});
    PyEval_RestoreThread(state);
  }
  return Py_BuildValue("");
}

static void *disable(void) { return Py_BuildValue("O", PyDict_GetItemString(names, "DISABLE")); }

static void *on_start([[maybe_unused]] void *self, void *arguments) { return is_wanted(arguments) ? pass(arguments) : disable(); }

/* A function of a library begins with such a place too. */
static void *on_call([[maybe_unused]] void *self, void *arguments) {
  if (!is_wanted(arguments)) return disable();

  /* `isinstance` could run the `__class__` of a proxy. */
  void *type = PyObject_Type(PyTuple_GetItem(arguments, CALLED)), *kinds = PyDict_GetItemString(names, "PYTHON_FUNCTIONS");
  bool is_python = type == PyTuple_GetItem(kinds, 0) || type == PyTuple_GetItem(kinds, 1);
  Py_DecRef(type);
  return is_python ? pass(arguments) : Py_BuildValue("");
}

/* This comes only where `on_call` was not disabled. */
static void *on_return([[maybe_unused]] void *self, void *arguments) { return me ? pass(arguments) : Py_BuildValue(""); }

static int run_script([[maybe_unused]] void *argument) {
  enum { TUPLE = 1, STATEMENTS = 257 };
  static struct { const char *name; void *call; int flags; const char *help; } callbacks[] = {
      {"on_start", on_start, TUPLE, 0}, {"on_call", on_call, TUPLE, 0}, {"on_return", on_return, TUPLE, 0}};
  if (!me) return 0;

  names = Py_BuildValue("{sOsNsNsN}", "__builtins__", PyEval_GetBuiltins(), "on_start", PyCFunction_NewEx(&callbacks[0], 0, 0),
                        "on_call", PyCFunction_NewEx(&callbacks[1], 0, 0), "on_return", PyCFunction_NewEx(&callbacks[2], 0, 0));

  /* A signal could arrive in a stall, and the exception of its handler would be cleared below. */
  me->locks++;
  if (names) Py_DecRef(PyRun_StringFlags(script, STATEMENTS, names, names, 0));
  me->locks--;

  /* Before Python 3.12 the script fails, and threads stall only in libc. */
  PyErr_Clear();
  return 0;
}

void watch_python(void) {
  static bool is_watched;
  if (is_watched || !Py_IsInitialized || !getenv("TRIAL_TURNS_OWN_CODE") || !Py_IsInitialized()) return;
  is_watched = !Py_AddPendingCall(run_script, 0);
}

/* Lets a thread of CPython stall in the application's own code. Python takes a free lock, or an item from a queue, without a
 * call of libc. `python.py` chooses the places. */
#include "turns.h"

#define WEAK __attribute__((weak, visibility("default")))
extern WEAK int Py_IsInitialized(void), Py_AddPendingCall(int (*)(void *), void *);
extern WEAK void *PyEval_SaveThread(void), PyEval_RestoreThread(void *), PyErr_Clear(void), Py_DecRef(void *);
extern WEAK void *PyCFunction_NewEx(const void *, void *, void *), *Py_BuildValue(const char *, ...), *PyBool_FromLong(long);
extern WEAK void *PyRun_StringFlags(const char *, int, void *, void *, void *), *PyEval_GetBuiltins(void);
extern WEAK unsigned long PyLong_AsUnsignedLongMask(void *);
extern char *getenv(const char *);

static const char script[] = {
#embed "python.py" suffix(, 0)
};

static void *on_place([[maybe_unused]] void *self, void *number) {
  uint64_t place = PyLong_AsUnsignedLongMask(number);
  if (!me) return PyBool_FromLong(false);

  /* Letting go of the interpreter unlocks a mutex, which must not count as another place to stall. */
  me->locks += 2;
  void *state = PyEval_SaveThread();
  me->locks -= 2;
  bool is_kept = pass_own_code(place);
  PyEval_RestoreThread(state);
  return PyBool_FromLong(is_kept);
}

static int run_script([[maybe_unused]] void *argument) {
  enum { ONE_ARGUMENT = 8, STATEMENTS = 257 };
  static struct { const char *name; void *call; int flags; const char *help; } function = {"pass_own_code", on_place, ONE_ARGUMENT, 0};

  void *names = Py_BuildValue("{s:N,s:O}", function.name, PyCFunction_NewEx(&function, 0, 0), "__builtins__", PyEval_GetBuiltins());
  if (names) Py_DecRef(PyRun_StringFlags(script, STATEMENTS, names, names, 0));

  /* Before Python 3.12 the script fails, and threads stall only in libc. */
  PyErr_Clear();
  Py_DecRef(names);
  return 0;
}

void watch_python(void) {
  static bool is_watched;
  if (is_watched || !Py_IsInitialized || !PyRun_StringFlags || !getenv("TRIAL_TURNS_OWN_CODE") || !Py_IsInitialized()) return;
  is_watched = !Py_AddPendingCall(run_script, 0);
}

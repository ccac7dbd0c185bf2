/* Finds waits that keep to the real clock, because a program reads the time in a way that we do not see.
 *
 * A skip ends such a wait early. The program finds that its time has not come, and waits again. So its timeouts form
 * a series that no program on the shifted clock has. */
#include "clock.h"

/* Programs round their timeouts to milliseconds, and some add up the errors. */
#define ROUNDING (2 * MILLISECOND)
/* Over this much real time, the ends of a periodic wait move by far more than that. */
#define RENEWED_FOR (20 * MILLISECOND)
#define RENEWALS 6
/* An outage has room for few long waits, and those rarely agree by chance. */
#define LONG_WAIT (15 * SECOND)
#define LONG_RENEWALS 2
/* A sound program may pass one old deadline to a few waits. */
#define OVERDUE_WAITS 200
/* Shorter timers are ticks, and longer ones outlast every outage of a test. */
#define KERNEL_TIMER_MIN SECOND
#define KERNEL_TIMER_MAX (330 * SECOND)

/* Timeouts of one thread in a row, with the figure that they have in common. */
typedef struct { int64_t figure, began, count; } Series;

/* The other models may allocate on first use. */
#define PER_THREAD static __thread __attribute__((tls_model("initial-exec")))

/* Waits for what is left until one moment of real time, which is their figure. */
PER_THREAD Series renewed;

static bool is_renewal(const Wait *wait) {
  int64_t drift = wait->began + wait->length - renewed.figure;
  int64_t drift_max = ROUNDING + (renewed.count < RENEWALS ? renewed.count : RENEWALS) * MILLISECOND / 2;
  /* Very short waits in a row end at one moment on any clock, as those of a JVM do at a safepoint. */
  return wait->length > drift_max && drift >= -ROUNDING && drift <= drift_max;
}

/* True if the thread keeps naming deadlines that are long past on the shifted clock, but ahead on the real one. One
 * that only catches up with its schedule after a skip gains on the real clock. */
static bool names_real_deadlines(const Wait *wait) {
  PER_THREAD Series series;
  int64_t ahead = wait->deadline - wait->began;
  bool fits = wait->length < -SECOND && ahead > 0;
  if (!fits || ahead > series.figure + ROUNDING) series = (Series){fits ? ahead : 0, wait->began, 0};
  if (ahead < series.figure) series.figure = ahead;
  return ++series.count > OVERDUE_WAITS;
}

void audit_start(const Wait *wait) {
  int64_t needed = wait->length >= LONG_WAIT ? LONG_RENEWALS : RENEWALS;
  if (is_renewal(wait) && renewed.count >= needed && wait->began - renewed.began >= RENEWED_FOR) report_real_wait();
}

void audit_timeout(const Wait *wait) {
  if (!is_renewal(wait)) renewed = (Series){wait->began + wait->length, wait->began, 0};
  renewed.count++;
  if (names_real_deadlines(wait)) report_real_wait();
}

void audit_kernel_timer(int64_t nanos) {
  if (nanos > KERNEL_TIMER_MIN && nanos <= KERNEL_TIMER_MAX) report_real_wait();
}

// A library for LD_PRELOAD, with which a process needs a fifth more processor time: compare.py --slowed.

#include <errno.h>
#include <signal.h>
#include <stdatomic.h>
#include <sys/time.h>
#include <time.h>

// Of all processor time, a sixth is wasted, which is a fifth of the rest.
enum { WASTED_PART = 6, INTERVAL_US = 1000 };

static atomic_llong wasted_ns;

static long long used_ns(clockid_t clock) {
  struct timespec time;
  clock_gettime(clock, &time);
  return time.tv_sec * 1000000000LL + time.tv_nsec;
}

static void waste(int signal) {
  (void)signal;
  int earlier_errno = errno;
  long long due_ns = used_ns(CLOCK_PROCESS_CPUTIME_ID) / WASTED_PART;
  long long owed_ns = due_ns - atomic_exchange(&wasted_ns, due_ns);
  long long end_ns = used_ns(CLOCK_THREAD_CPUTIME_ID) + owed_ns;
  while (used_ns(CLOCK_THREAD_CPUTIME_ID) < end_ns) {
  }
  errno = earlier_errno;
}

__attribute__((constructor)) static void begin(void) {
  struct sigaction action = {.sa_handler = waste, .sa_flags = SA_RESTART};
  struct itimerval timer = {.it_interval.tv_usec = INTERVAL_US, .it_value.tv_usec = INTERVAL_US};
  sigaction(SIGPROF, &action, NULL);
  setitimer(ITIMER_PROF, &timer, NULL);
}

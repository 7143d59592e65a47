/* A wrong clock for one node: the wall clock that it reads is CLOCK_SHIFT_S seconds ahead. Loaded with
 * LD_PRELOAD. The fine clock stays as it is, since libraries give the kernel deadlines by it. */
#define _GNU_SOURCE
#include <stdlib.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

int clock_gettime(clockid_t clock, struct timespec *now) {
  const int failed = (int)syscall(SYS_clock_gettime, clock, now);
  const char *shift = clock == CLOCK_REALTIME_COARSE ? getenv("CLOCK_SHIFT_S") : NULL;
  if (!failed && shift) now->tv_sec += atol(shift);
  return failed;
}

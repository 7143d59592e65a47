/* A wrong clock for one node, loaded with LD_PRELOAD. CLOCK_SHIFT_FILE names a file with one 64-bit
 * number, which a test may overwrite at any time. The node's wall clock is so many seconds ahead.
 * The fine clock stays as it is, since libraries give the kernel deadlines by it. */
#define _GNU_SOURCE
#include <fcntl.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

static const volatile int64_t *shift_s;
static int shifts_tls;

__attribute__((constructor)) static void map_shift(void) {
  const char *path = getenv("CLOCK_SHIFT_FILE");
  const int file = path ? open(path, O_RDONLY) : -1;
  void *mapped = mmap(NULL, sizeof *shift_s, PROT_READ, MAP_SHARED, file, 0);
  if (mapped == MAP_FAILED) abort();
  close(file);
  shift_s = mapped;
  shifts_tls = getenv("CLOCK_SHIFTS_TLS") != NULL;
}

/* OpenSSL checks certificates by this function, which is shifted if CLOCK_SHIFTS_TLS is set. */
time_t time(time_t *result) {
  struct timespec now;
  syscall(SYS_clock_gettime, CLOCK_REALTIME, &now);
  if (shifts_tls) now.tv_sec += *shift_s;
  if (result) *result = now.tv_sec;
  return now.tv_sec;
}

int clock_gettime(clockid_t clock, struct timespec *now) {
  const int failed = (int)syscall(SYS_clock_gettime, clock, now);
  if (!failed && clock == CLOCK_REALTIME_COARSE && shift_s) now->tv_sec += *shift_s;
  return failed;
}

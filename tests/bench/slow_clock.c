/* Slows the steady clocks and the timers of one node, loaded with LD_PRELOAD. A node under
 * callgrind would otherwise spend most of its instructions on timers, and cut its turns short. */
#define _GNU_SOURCE
#include <dlfcn.h>
#include <limits.h>
#include <pthread.h>
#include <semaphore.h>
#include <sys/epoll.h>
#include <sys/syscall.h>
#include <sys/timerfd.h>
#include <time.h>
#include <unistd.h>

enum { kFactor = 20, kSecondNs = 1000000000 };

static struct timespec stretched(struct timespec time) {
  const long long ns = (long long)time.tv_nsec * kFactor;
  return (struct timespec){time.tv_sec * kFactor + ns / kSecondNs, ns % kSecondNs};
}

int clock_gettime(clockid_t clock, struct timespec *now) {
  const int failed = (int)syscall(SYS_clock_gettime, clock, now);
  if (failed || clock == CLOCK_REALTIME || clock == CLOCK_REALTIME_COARSE) return failed;
  now->tv_nsec = (now->tv_sec % kFactor * kSecondNs + now->tv_nsec) / kFactor;
  now->tv_sec /= kFactor;
  return 0;
}

int timerfd_settime(int timer, int flags, const struct itimerspec *value, struct itimerspec *old) {
  const struct itimerspec real = {stretched(value->it_interval), stretched(value->it_value)};
  return (int)syscall(SYS_timerfd_settime, timer, flags, &real, old);
}

int epoll_wait(int set, struct epoll_event *events, int most, int ms) {
  return epoll_pwait(set, events, most, ms > 0 && ms < INT_MAX / kFactor ? ms * kFactor : ms, NULL);
}

int pthread_cond_clockwait(pthread_cond_t *condition, pthread_mutex_t *mutex, clockid_t clock,
                           const struct timespec *until) {
  static __thread __typeof__(pthread_cond_clockwait) *next;
  if (!next) next = dlsym(RTLD_NEXT, "pthread_cond_clockwait");
  const struct timespec real = clock == CLOCK_REALTIME ? *until : stretched(*until);
  return next(condition, mutex, clock, &real);
}

int sem_clockwait(sem_t *semaphore, clockid_t clock, const struct timespec *until) {
  static __thread __typeof__(sem_clockwait) *next;
  if (!next) next = dlsym(RTLD_NEXT, "sem_clockwait");
  const struct timespec real = clock == CLOCK_REALTIME ? *until : stretched(*until);
  return next(semaphore, clock, &real);
}

/* A slow disc for one node, which limping.py loads into the node with LD_PRELOAD. Each sync first waits for as many
 * milliseconds as the file /run/warren/slow-sync says, and each positioned read as many as /run/warren/slow-read says. */
#define _GNU_SOURCE
#include <dlfcn.h>
#include <stdio.h>
#include <unistd.h>

#define SYNC_DELAY "/run/warren/slow-sync"
#define READ_DELAY "/run/warren/slow-read"
#define REAL(function) ((__typeof__(&function))dlsym(RTLD_NEXT, #function))

static unsigned delay_ms(const char *path) {
  FILE *file = fopen(path, "re");
  unsigned ms = 0;
  if (!file) return 0;
  if (fscanf(file, "%u", &ms) != 1) ms = 0;
  fclose(file);
  return ms;
}

/* The file is read again during the wait, so that a call to a hung disc returns when the fault ends. */
static void wait_first(const char *path) {
  const unsigned longest_step_ms = 50;
  for (unsigned waited = 0, wanted; waited < (wanted = delay_ms(path));) {
    const unsigned step = wanted - waited < longest_step_ms ? wanted - waited : longest_step_ms;
    usleep(step * 1000);
    waited += step;
  }
}

int fsync(int fd) {
  wait_first(SYNC_DELAY);
  return REAL(fsync)(fd);
}

int fdatasync(int fd) {
  wait_first(SYNC_DELAY);
  return REAL(fdatasync)(fd);
}

ssize_t pread(int fd, void *buffer, size_t size, off_t offset) {
  wait_first(READ_DELAY);
  return REAL(pread)(fd, buffer, size, offset);
}

ssize_t pread64(int fd, void *buffer, size_t size, off64_t offset) {
  wait_first(READ_DELAY);
  return REAL(pread64)(fd, buffer, size, offset);
}

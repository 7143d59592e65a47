/* Starts a program of the portable archive with the archive's own loader and libraries. The kernel needs an absolute
 * path to a loader, so a program that may be unpacked anywhere cannot name that loader itself. Linked statically. */
#define _GNU_SOURCE
#include <err.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sysexits.h>
#include <unistd.h>

static char *path_in(const char *root, const char *folder, const char *name) {
  char *path = NULL;
  if (asprintf(&path, "%s/%s/%s", root, folder, name) < 0) err(EX_OSERR, NULL);
  return path;
}

/* The libraries know only where Debian keeps the trusted certificate authorities. */
static void find_trusted_certificates(void) {
  static const char *const bundles[] = {"/etc/ssl/certs/ca-certificates.crt", "/etc/pki/tls/certs/ca-bundle.crt",
                                        "/etc/ssl/ca-bundle.pem", "/etc/ssl/cert.pem"};
  for (size_t n = 0; n < sizeof bundles / sizeof *bundles; ++n)
    if (access(bundles[n], R_OK) == 0) setenv("SSL_CERT_FILE", bundles[n], /*overwrite=*/0);
}

int main(int argc, char **argv) {
  if (argc < 1) return EX_USAGE;
  char *folder = realpath("/proc/self/exe", NULL);
  if (!folder) err(EX_OSERR, "/proc must be mounted: /proc/self/exe");
  char *program = strrchr(folder, '/');
  *program++ = '\0';
  const char *root = path_in(folder, "../../lib", "warren"); /* The launcher is in libexec/warren. */

#ifdef PYTHON_SCRIPT
  /* Python finds its modules from its own path. The options keep it away from those of the system and the user. */
  char *python = path_in(root, "python/bin", "python3");
#define START python, python, "-I", "-S", "-B", "-Xutf8"
#else
#define START argv[0]
#endif
  char *const options[] = {argv[0],   "--inhibit-cache", "--library-path", path_in(root, "libraries", ""),
                           "--argv0", START,             path_in(root, "programs", program)};
  char **words = calloc(sizeof options / sizeof *options + (size_t)argc, sizeof *words);
  if (!words) err(EX_OSERR, NULL);
  memcpy(mempcpy(words, options, sizeof options), argv + 1, (size_t)argc * sizeof *words);

  find_trusted_certificates();
  /* The process takes its name from the link through which the loader is started. */
  execv(path_in(root, "names", basename(argv[0])), words);
  const char *loader = path_in(root, ".", "ld.so");
  execv(loader, words);
  err(EX_UNAVAILABLE, "%s", loader);
}

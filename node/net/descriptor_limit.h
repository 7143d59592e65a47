#pragma once
// Tells whether the client ports refuse connections for lack of file descriptors.

#include <sys/eventfd.h>
#include <unistd.h>

#include <cerrno>

namespace warren::server {

/// A port refuses a socket whose number is `descriptor_max` or more, and the kernel assigns the
/// lowest free number. The result therefore changes as soon as a client leaves.
inline bool is_out_of_descriptors(int descriptor_max) {
  const int lowest_free = ::eventfd(0, EFD_CLOEXEC);
  if (lowest_free < 0) return errno == EMFILE || errno == ENFILE;
  ::close(lowest_free);
  return lowest_free >= descriptor_max;
}

}  // namespace warren::server

#pragma once
// In a container the server is process 1, and so inherits every process whose parent has ended,
// such as the children of a probe that timed out. This class collects them when they exit.

#include <sys/types.h>

#include <boost/asio/io_context.hpp>
#include <boost/asio/steady_timer.hpp>

namespace warren::server {

/// Does nothing unless this is process 1. Owner: the loop's thread.
class OrphanReaper {
 public:
  /// `own_child` is the process whose exit status the owner reads itself, or 0. The variable must
  /// outlive this object.
  OrphanReaper(boost::asio::io_context& io, const pid_t& own_child);

 private:
  void reap();

  boost::asio::steady_timer timer_;
  const pid_t& own_child_;
};

}  // namespace warren::server

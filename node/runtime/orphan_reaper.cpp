#include "node/runtime/orphan_reaper.h"

#include <sys/wait.h>
#include <unistd.h>

#include <chrono>

namespace warren::server {

OrphanReaper::OrphanReaper(boost::asio::io_context& io, const pid_t& own_child)
    : timer_(io), own_child_(own_child) {
  if (::getpid() == 1) reap();
}

/// A timer is used because a handler for SIGCHLD would interrupt the system calls of all threads.
void OrphanReaper::reap() {
  constexpr int kMostPerTurn = 16;
  constexpr std::chrono::milliseconds kIdlePause{500}, kBusyPause{1};
  int reaped = 0;
  for (; reaped < kMostPerTurn; ++reaped) {
    siginfo_t ended{};
    if (::waitid(P_ALL, 0, &ended, WEXITED | WNOHANG | WNOWAIT) != 0) break;
    if (ended.si_pid == 0 || ended.si_pid == own_child_) break;
    ::waitpid(ended.si_pid, nullptr, WNOHANG);
  }
  timer_.expires_after(reaped == kMostPerTurn ? kBusyPause : kIdlePause);
  timer_.async_wait([this](boost::system::error_code cancelled) {
    if (!cancelled) reap();
  });
}

}  // namespace warren::server

#pragma once
// Keeps signals away from a thread that serves sockets.

#include <pthread.h>

#include <csignal>
#include <initializer_list>

namespace warren {

/// The signals of the thread's own faults stay open. If one of those were blocked, the kernel would
/// end the process without running its handler.
inline void block_signals_from_outside() {
  sigset_t blocked;
  ::sigfillset(&blocked);
  for (const int fault : {SIGSEGV, SIGBUS, SIGFPE, SIGILL, SIGTRAP, SIGSYS})
    ::sigdelset(&blocked, fault);
  ::pthread_sigmask(SIG_BLOCK, &blocked, nullptr);
}

}  // namespace warren

#pragma once
// Opens a connection from an event loop. It looks up the host on a worker thread, and tries its
// addresses in order.

#include <cstdint>
#include <functional>
#include <memory>
#include <string>

#include "base/net/resolver.h"
#include "base/net/socket.h"
#include "base/result.h"

namespace warren::net {

/// Owner: the loop's thread, which also applies the time limit.
class Dialler {
 public:
  /// Receives a non-blocking socket with TCP_NODELAY.
  /// Errors: not_found, as resolve_host(); unavailable if the connection was refused; io.
  using Done = std::function<void(Result<Socket>)>;

  Dialler() = default;
  ~Dialler() { cancel(); }
  Dialler(const Dialler&) = delete;
  Dialler& operator=(const Dialler&) = delete;

  /// `done` is called later, and never after cancel() or the destructor, so it needs no reference
  /// to its owner. Requires: `workers` outlives the attempt.
  void dial(const Executor& loop, Workers& workers, const std::string& host, std::uint16_t port,
            Done done);
  void cancel();

 private:
  struct Attempt;

  std::shared_ptr<Attempt> attempt_;
};

}  // namespace warren::net

#pragma once
// Opens a connection from an event loop. It tries the host's addresses side by side, and falls back
// on the address book when the name servers are slow or down.

#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>

#include "base/net/endpoint.h"
#include "base/net/socket.h"
#include "base/result.h"

namespace warren::net {

class AddressBook;

struct DialTarget {
  std::string host;
  std::uint16_t port{0};
  /// How long a look-up may run before the addresses that are already known are tried.
  std::chrono::milliseconds name_wait{kHeadStart};
  /// The protocol authenticates the other side, so its last address is tried even if its name no
  /// longer exists.
  bool proves_identity{false};
  std::shared_ptr<AddressBook> book{};  ///< null: that of the process
};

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
  /// to its owner.
  void dial(const Executor& loop, const DialTarget& target, Done done);
  void cancel();

 private:
  struct Attempt;

  std::shared_ptr<Attempt> attempt_;
};

}  // namespace warren::net

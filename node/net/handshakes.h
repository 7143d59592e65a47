#pragma once
// TLS handshakes beside the loop: each costs about a millisecond of CPU, and after a failover ten
// thousand clients come at once. A connection hands its whole TLS state over and gets it back.

#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "node/net/background_tasks.h"
#include "node/net/loop.h"
#include "node/net/tls.h"

namespace warren::server {

/// Owner: the loop's thread. At its end it waits for the steps under way and forgets the others.
class Handshakes {
 public:
  static constexpr unsigned kThreadsMax = 4;  ///< and half of the processors; begun when needed

  /// What a step made of the bytes. Owner: whoever it is given to.
  struct Step {
    std::unique_ptr<TlsFilter> tls;
    Result<void> result;  ///< as TlsFilter::decrypt
    std::string plain;    ///< what the client said behind the end of its handshake
  };
  using Done = std::function<void(Step)>;

  explicit Handshakes(Loop& loop);

  /// Decrypts `ciphertext` on a thread; `done` is called on the loop, and freed there.
  /// Bound: a step per connection, and those have places of their own.
  void take(std::unique_ptr<TlsFilter> tls, std::string_view ciphertext, Done done);

 private:
  Loop& loop_;
  std::size_t next_{0};
  std::vector<std::unique_ptr<Background>> threads_;
};

}  // namespace warren::server

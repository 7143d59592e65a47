#pragma once
// Runs TLS handshakes on worker threads. Each costs about a millisecond of CPU, and after a
// failover ten thousand clients connect at once. A connection hands over its whole TLS state and
// gets it back.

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

/// Owner: the loop's thread. The destructor waits for running steps and discards the others.
class Handshakes {
 public:
  static constexpr unsigned kThreadsMax = 4;  ///< and at most half of the CPUs; started on demand

  /// The result of one handshake step. Its receiver owns it.
  struct Step {
    std::unique_ptr<TlsFilter> tls;
    Result<void> result;  ///< as TlsFilter::decrypt
    std::string plain;    ///< application data that followed the handshake
  };
  using Done = std::function<void(Step)>;

  explicit Handshakes(Loop& loop);

  /// Decrypts `ciphertext` on a worker thread. `done` is called and destroyed on the loop. Bound:
  /// one step per connection, and the number of connections is limited elsewhere.
  void take(std::unique_ptr<TlsFilter> tls, std::string_view ciphertext, Done done);

 private:
  Loop& loop_;
  std::size_t next_{0};
  std::vector<std::unique_ptr<Background>> threads_;
};

}  // namespace warren::server

#pragma once
// The caller of a request, and the time for which a sent request stays valid. Together they keep a
// request from acting long after its caller has gone. Pure.

#include <algorithm>
#include <functional>
#include <utility>

#include "base/clock.h"

namespace warren {

/// The client or tool that awaits the answer to a request. The node's own work has an empty
/// Requester, which never goes. Owner: the loop's thread.
class Requester {
 public:
  Requester() = default;
  explicit Requester(std::function<bool()> is_waiting) : is_waiting_(std::move(is_waiting)) {}

  bool may_go() const { return is_waiting_ != nullptr; }
  /// Whether the caller has left, has given the request up, or has been given an error.
  bool has_gone() const { return may_go() && !is_waiting_(); }

 private:
  std::function<bool()> is_waiting_;
};

/// A sent request can lie in a socket for as long as a cut lasts, so it carries a deadline on the
/// wall clock. The receiver returns a late request, and the sender repeats it if its caller still
/// waits. Each repetition is valid for longer, so slow links and unequal clocks cost only a few
/// round trips.
class Validity {
 public:
  static constexpr Millis kFirstMs = 250;

  Millis ms() const { return ms_; }
  void extend() { ms_ = std::min(ms_ * 4, kLongestMs); }

 private:
  static constexpr Millis kLongestMs = Millis{1} << 48;

  Millis ms_{kFirstMs};
};

/// Whether a request has waited on its node for longer than a sent one would be valid.
constexpr bool is_request_delayed(Millis waited_ms) { return waited_ms >= Validity::kFirstMs; }

/// Whether the request must be dropped. A prompt one is carried out even if its caller has gone,
/// because a client may send a request and close at once.
inline bool has_gone_after_delay(const Requester& requester, Millis waited_ms) {
  return is_request_delayed(waited_ms) && requester.has_gone();
}

}  // namespace warren

#pragma once
// The object that a purge or a deletion concerns. Requests name their objects, and a name may pass
// to another object while a request waits. Pure. Owner: the request.

#include <cstdint>
#include <memory>

#include "node/broker/oversight/removal_watches.h"

namespace warren::broker {

/// The first check that finds an object chooses it.
class RequestTarget {
 public:
  enum class Verdict : std::uint8_t {
    proceed,   ///< the name belongs to the chosen object, or to none
    replaced,  ///< the chosen object has gone, and a later one may have the name
    doubtful,  ///< its object may be older or younger than the request
  };

  /// `queue` has the name now, or is null. `has_waited`: the request has waited for an outage.
  Verdict check(const metadata::QueueDef* queue, bool has_waited) {
    if (queue == nullptr) return Verdict::proceed;
    if (uid_ == 0 && has_waited) return Verdict::doubtful;
    if (uid_ == 0) uid_ = queue->uid;
    return uid_ == queue->uid ? Verdict::proceed : Verdict::replaced;
  }
  /// The same for an exchange or a binding.
  Verdict check(RemovalWatches& watches, const RemovalWatches::Key& key, bool exists,
                bool has_waited) {
    if (!fate_ && exists && has_waited) return Verdict::doubtful;
    if (!fate_ && exists) fate_ = watches.watch(key);
    if (!has_changed()) return Verdict::proceed;
    return *fate_ == RemovalWatches::Fate::removed ? Verdict::replaced : Verdict::doubtful;
  }
  /// Whether the chosen exchange or binding may have been removed.
  bool has_changed() const { return fate_ && *fate_ != RemovalWatches::Fate::unchanged; }

 private:
  metadata::QueueUid uid_{0};
  std::shared_ptr<const RemovalWatches::Fate> fate_;
};

}  // namespace warren::broker

#pragma once
// A request from its arrival to its answer. It decides whether it is sent again, wherever it has
// waited. Pure. Owner: the broker's thread.

#include <memory>
#include <utility>

#include "base/requester.h"
#include "node/queues/queue/publishing/publish_batch.h"
#include "node/queues/queue/requests/repetition.h"

namespace warren::broker {

/// Copies share their state.
class PendingRequest {
 public:
  PendingRequest() = default;
  /// A request that needs neither a caller nor an id, because it changes nothing or ends with its
  /// holder. It allocates nothing.
  explicit PendingRequest(RequestKind kind) : kind_(kind) {}
  PendingRequest(RequestKind kind, Requester requester)
      : kind_(kind), state_(std::make_shared<State>(State{std::move(requester)})) {}

  RequestKind kind() const { return kind_; }
  Requester requester() const { return state_ ? state_->requester : Requester(); }
  bool is_abandoned() const { return state_ && state_->requester.has_gone(); }

  /// The sequence is 0 if the request has no id.
  Origin id() const { return state_ ? state_->id : Origin{}; }
  /// Requires: the request was made with a Requester.
  void set_id(const Origin& id) const { state_->id = id; }
  Safeguard safeguard() const {
    const Safeguard listed = safeguard_of(kind_);
    return listed == Safeguard::logged_id && id().sequence == 0 ? Safeguard::none : listed;
  }

  /// The request has gone to its queue, and the answer is lost.
  void note_unknown_outcome() const {
    if (state_) state_->may_have_acted = true;
  }
  bool may_have_acted() const { return !state_ || state_->may_have_acted; }
  bool is_safe_to_repeat() const { return safeguard() != Safeguard::none || !may_have_acted(); }

 private:
  struct State {
    Requester requester;
    Origin id{};
    bool may_have_acted{false};
  };

  RequestKind kind_{RequestKind::unlisted};
  std::shared_ptr<State> state_;
};

}  // namespace warren::broker

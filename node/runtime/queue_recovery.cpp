#include "node/runtime/queue_recovery.h"

#include <fmt/format.h>

#include <algorithm>
#include <memory>
#include <utility>

#include "base/error_cause.h"
#include "base/plumbing/json_reader.h"
#include "node/runtime/node.h"

namespace warren::server {

/// Takes the answer of one call. A dry run that finds something to recover is followed by the
/// real call, with its token.
class QueueRecovery::Answer final : public transport::CallSink {
 public:
  explicit Answer(QueueRecovery& owner) : owner_(owner) {}

  bool row(const boost::json::object& row) override {
    const auto text = [&row](const char* key) { return text_in(row, key); };
    if (!text("token").empty()) token_ = text("token");
    if (obstacle_.empty() && is_failed_row_result(text("result")))
      obstacle_ = fmt::format("queue '{}' in vhost '{}' is not recovered yet: {}", text("name"),
                              text("vhost"), text("result"));
    return true;
  }
  void done(const boost::json::value&) override { end(); }
  void on_failure(const Error&) override { end(); }
  bool closed() const override { return false; }
  Millis deadline_ms() const override { return 0; }
  const transport::PeerIdentity& peer() const override { return peer_; }

 private:
  void end() {
    owner_.running_ = false;
    if (!obstacle_.empty()) owner_.node_.cluster().say_of_round("force_boot: " + obstacle_);
    if (!token_.empty()) owner_.run({{"token", token_}});
  }

  QueueRecovery& owner_;
  transport::PeerIdentity peer_;
  std::string token_, obstacle_;
};

void QueueRecovery::tick() {
  // The rounds without progress are limited. Otherwise a later loss of a majority would be
  // recovered without the operator's token.
  constexpr int kRoundsMost = 240;
  constexpr Millis kRoundMs = 500;
  const membership::LocalState& state = node_.local_state();
  const Millis now = node_.loop().steady_ms();
  if (!state.recovers_queues || state.taking_over || node_.app() == nullptr) return;
  if (running_ || now < next_round_) return;
  // A round that took long counts as several, so that the limit is one of time.
  const Millis late = now - std::exchange(next_round_, now + kRoundMs);
  rounds_ += static_cast<int>(std::min<Millis>(late / kRoundMs, kRoundsMost));
  const std::size_t down = node_.app()->broker().queues().leaderless().size();
  if (!fewest_ || down < *fewest_) {
    fewest_ = down;
    rounds_ = 0;
  }
  if (down != 0 && ++rounds_ <= kRoundsMost) return run({{"dry_run", true}});
  fewest_.reset();
  membership::LocalState next = state;
  next.recovers_queues = false;
  node_.put_local_state_soon(std::move(next), [this, down](const Result<void>& put) {
    if (!put) return node_.cluster().warn(put.error().text);
    if (down != 0)
      return node_.cluster().warn(
          fmt::format("force_boot: the recovery ends with {} queues that have no leader; "
                      "'rabbitmqctl force_recover --dry-run' says what they need",
                      down));
    node_.cluster().say("force_boot: the recovery is complete, and every queue has a leader");
  });
}

void QueueRecovery::run(boost::json::object args) {
  running_ = true;
  node_.call("force_recover", std::move(args), std::make_shared<Answer>(*this));
}

}  // namespace warren::server

#include "node/app/core/stop_sequence.h"

#include <utility>

#include "node/app/core/node_core.h"
#include "node/broker/publish_holds.h"
#include "node/broker/turn/fan_outs.h"

namespace warren::server {

namespace {

constexpr int kLetterTicks = 6;    // ticks (0.5 s) to wait for dead letters to arrive
constexpr int kStopTicks = 10;     // ticks (0.5 s) to wait for connection.close-ok
constexpr int kLastTurns = 1'000;  // enough for a pump of each queue, but not for a long expiry

}  // namespace

void StopSequence::begin(std::function<void()> done) {
  done_ = std::move(done);
  has_begun_ = true;
  core_.maintenance().app_stops();
  core_.broker().queues().dead_letters().hold_back_all();
  core_.queue_groups().hand_leaders_over();  // so that no peer waits for a timeout
  core_.links().shell.stop_serving();
  core_.links().loop.want_turn();
}

void StopSequence::after_turn() {
  if (may_finish()) core_.links().loop.defer(core_.while_up([this] { finish(); }));
}

void StopSequence::after_tick() {
  if (++ticks_ >= kStopTicks || may_finish()) finish();
}

/// Once a queue has released a message, its dead letter exists only in this process. The dead
/// letter first waits until the release is logged, and then for the target queue. The stop waits
/// for both, and for messages without confirms unless their queues are known to be unavailable.
bool StopSequence::may_finish() const {
  if (core_.links().shell.client_count() != 0) return false;
  const auto& unconfirmed = core_.broker().alarms().holds().unconfirmed().counts();
  const bool all_arrived = unconfirmed.unanswered == unconfirmed.waiting &&
                           core_.broker().flow().fan_outs().bytes() == 0 &&
                           core_.queue_groups().bytes_in_flight() == 0 &&
                           core_.broker().queues().dead_letters().under_way() == 0 &&
                           !core_.broker().queue_deleter().awaits_letters();
  return all_arrived || ticks_ >= kLetterTicks;
}

void StopSequence::warn_of_losses() const {
  const NodeCore::Links& links = core_.links();
  if (const std::size_t letters = core_.broker().queues().dead_letters().under_way(); letters != 0)
    links.log.warning(
        LogArea::queue,
        "this node stops while {} dead letters or delayed messages have no answer from "
        "their queues; "
        "dead letters that are sent at most once may be lost",
        letters);
  if (core_.broker().queue_deleter().awaits_letters())
    links.log.warning(LogArea::queue,
                      "this node stops while queues that are being deleted have unsent dead "
                      "letters; they may be lost");
  if (const auto left = core_.broker().alarms().holds().unconfirmed().counts().unanswered;
      left != 0)
    links.log.warning(LogArea::queue,
                      "this node stops while {} messages without confirms wait for their queues; "
                      "they may be lost",
                      left);
}

void StopSequence::finish() {
  queue_logs::Journal& journal = core_.stack().journal();
  warn_of_losses();
  core_.links().shell.drop_clients();
  core_.broker().access().logins().stop();
  // The last pump of a queue logs its acknowledgements.
  core_.broker().end_turn();
  for (int turns = 0; turns < kLastTurns && core_.broker().work().is_behind(); ++turns)
    core_.broker().end_turn();
  core_.queue_groups().flush_before_stop();
  core_.group().turn(true);
  journal.write_checkpoints();
  journal.flush_lazy();
  core_.go_down();
  // The completions of the last write batches are still being posted to this thread. The core must
  // not be destroyed before they have run.
  const auto report_when_written = [this, &journal] {
    if (done_ && !journal.waiting()) core_.links().loop.defer(std::exchange(done_, nullptr));
  };
  journal.on_progress(report_when_written);
  report_when_written();
}

}  // namespace warren::server

#include "node/protocols/stream/pending_offsets.h"

#include <algorithm>

#include "base/error_cause.h"
#include "base/plumbing/probe.h"
#include "base/text.h"

namespace warren::stream_protocol {
namespace {

Error offset_refusal() {
  return make_error(Errc::unavailable, "the stream is unavailable", Cause::queue_unreachable);
}

}  // namespace

PendingOffsets::~PendingOffsets() {
  const auto waiting =
      std::ranges::find_if(latest_, [](const auto& each) { return each.second.is_refused; });
  if (waiting != latest_.end())
    warn_of_loss(waiting->second.stream->def().name, "the connection ended during the wait");
}

/// Of the offsets that arrive during a commit, only the last one goes into the stream's log.
void PendingOffsets::store(const Stream& stream, std::string_view reference, std::uint64_t offset,
                           Millis arrived_steady_ms) {
  // The times never go back, so that the offsets of one connection keep their order.
  const broker::Broker& node = context_.broker();
  last_arrived_ms_ =
      std::max(last_arrived_ms_, node.wall_ms() - (node.steady_ms() - arrived_steady_ms));
  const auto entry = latest_.try_emplace({stream->def().uid, std::string(reference)}).first;
  entry->second.stream = stream;
  entry->second.offset = offset;
  entry->second.arrived_ms = last_arrived_ms_;
  entry->second.is_replaced = true;
  entry->second.may_be_stored = false;
  if (entry->second.unanswered == 0) return send(entry, {});
  WARREN_PROBE("an offset waits for the answer to an earlier one");
  entry->second.is_held = may_hold_some_ = true;
}

void PendingOffsets::send_held() {
  if (!std::exchange(may_hold_some_, false)) return;
  for (auto entry = latest_.begin(); entry != latest_.end(); ++entry)
    if (entry->second.is_held) send(entry, {});
}

Result<void> PendingOffsets::check_stored(const Stream& stream,
                                          const std::string& reference) const {
  const auto entry = latest_.find({stream->def().uid, reference});
  if (entry != latest_.end() && entry->second.is_refused) return offset_refusal();
  return {};
}

std::uint64_t PendingOffsets::arrival_for_leader(const Latest& latest) const {
  return latest.arrived_ms == 0 ? 0 : static_cast<std::uint64_t>(latest.arrived_ms + clock_lag_ms_);
}

/// If this node's clock is behind, the leader takes a new offset for one that has waited. The
/// correction has a margin for the time that the leader's answer took.
void PendingOffsets::note_leader_clock(const StreamFacts& facts) {
  constexpr auto kMarginMs = static_cast<Millis>(broker::kPromptOffsetMs / 2);
  const Millis lag = static_cast<Millis>(facts.now_ms) - context_.broker().wall_ms();
  if (lag > kMarginMs) clock_lag_ms_ = std::max(clock_lag_ms_, lag + kMarginMs);
}

/// Without the times of arrival, the higher offset counts as the later one.
bool PendingOffsets::is_passed(Table::const_iterator entry, const StreamFacts& facts) const {
  const Latest& latest = entry->second;
  if (latest.arrived_ms != 0) return facts.offset_arrived_ms > arrival_for_leader(latest);
  const auto stored = facts.offsets.find(entry->first.second);
  return stored != facts.offsets.end() && stored->second > latest.offset;
}

void PendingOffsets::send(Table::iterator entry, broker::Attempt attempt) {
  ++unanswered_;
  ++entry->second.unanswered;
  entry->second.is_held = false;
  const auto answer = [this, entry, attempt](bool stored) { on_answer(entry, stored, attempt); };
  StreamHandle& handle = context_.handle_of(entry->second.stream);
  if (handle.store_offset(entry->first.second, entry->second.offset, answer,
                          arrival_for_leader(entry->second)))
    entry->second.may_be_stored = true;
}

/// A refusal does not say whether another connection has stored a later offset, so this asks.
void PendingOffsets::send_unless_passed(Table::iterator entry, broker::Attempt attempt) {
  ++unanswered_;
  entry->second.awaits_repeat = true;
  entry->second.is_replaced = false;
  const auto decide = [this, entry, attempt](const Result<StreamFacts>& facts) {
    Latest& latest = entry->second;
    --unanswered_;
    context_.session.touch();
    if (context_.caller.closed()) return;
    if (facts) note_leader_clock(*facts);
    if (latest.is_replaced) return repeat(entry, attempt);
    latest.awaits_repeat = false;
    if (!facts) return wait_or_drop(entry, facts.error(), attempt);
    if (!is_passed(entry, *facts)) return send(entry, attempt);
    if (!std::exchange(has_warned_, true))
      warn_of_loss(latest.stream->def().name, "a later offset was stored while this one waited");
    latest_.erase(entry);
  };
  context_.handle_of(entry->second.stream).query(entry->first.second, decide);
}

/// A handle answers in the order of the calls, so the last answer belongs to the latest offset.
void PendingOffsets::on_answer(Table::iterator entry, bool stored, broker::Attempt attempt) {
  Latest& latest = entry->second;
  --unanswered_;
  --latest.unanswered;
  latest.is_refused = !stored;
  if (stored) has_warned_ = false;
  context_.session.touch();
  if (latest.unanswered == 0 && latest.is_held) return send(entry, {});
  if (latest.unanswered != 0 || latest.awaits_repeat) return;
  if (!stored) return wait_or_drop(entry, offset_refusal(), attempt);
  latest_.erase(entry);
}

void PendingOffsets::wait_or_drop(Table::iterator entry, const Error& error,
                                  broker::Attempt attempt) {
  const broker::Caller& caller = context_.caller;
  attempt.kept_bytes = entry->first.second.size();
  if (!caller.closed() && error.code != Errc::not_found && caller.may_retry(error, attempt)) {
    entry->second.awaits_repeat = true;
    entry->second.is_replaced = false;
    return caller.retry(error, attempt,
                        [this, entry](broker::Attempt next) { repeat(entry, next); });
  }
  if (!std::exchange(has_warned_, true)) warn_of_loss(entry->second.stream->def().name, error.text);
  latest_.erase(entry);
}

void PendingOffsets::repeat(Table::iterator entry, broker::Attempt attempt) {
  Latest& latest = entry->second;
  latest.awaits_repeat = false;
  if (latest.unanswered != 0) return;
  if (!latest.is_refused) {
    latest_.erase(entry);
    return;
  }
  if (latest.is_replaced) attempt = {};
  const Result<void> allowed = check_still_readable(context_, *latest.stream);
  if (!allowed) return wait_or_drop(entry, allowed.error(), attempt);
  const bool may_be_passed = latest.may_be_stored || latest.arrived_ms != 0;
  may_be_passed ? send_unless_passed(entry, attempt) : send(entry, attempt);
}

void PendingOffsets::warn_of_loss(std::string_view stream, std::string_view reason) const {
  context_.broker().log().warning(
      LogArea::connection, "stream connection {}: no offset was stored for stream '{}': {}",
      context_.session.name(), printable(stream.substr(0, broker::kMaxNameBytes)),
      printable(reason));
}

}  // namespace warren::stream_protocol

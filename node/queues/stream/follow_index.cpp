#include "node/queues/stream/follow_index.h"

#include <algorithm>
#include <utility>

namespace warren::broker {

std::uint64_t FollowIndex::waiting() const {
  return outbox_.next() - std::min(outbox_.next(), state_.outbox_first);
}

void FollowIndex::add_to_outbox(LogIndex entry, const Chunk& chunk, std::size_t bytes) {
  constexpr std::uint64_t kOutboxSegmentBytes = 1 << 20;
  const bool begins_segment = waiting() == 0 || outbox_.segments().empty() ||
                              outbox_.segments().back().bytes >= kOutboxSegmentBytes;
  outbox_.add(entry, {chunk.first, chunk.count, 0, begins_segment}, bytes);
  cut_outbox();
}

void FollowIndex::cut_outbox() {
  has_changed_ = true;
  while (outbox_.segments().size() > 1 && outbox_.segments()[1].first <= state_.outbox_first)
    outbox_.cut(outbox_.segments()[1].first);
}

/// The numbers are compared here, in the order of the log, so that none of a client is overwritten.
void FollowIndex::apply(LogIndex entry, const FollowStep& step, StreamIndex& stream) {
  if (step.kind == FollowStep::Kind::reader && step.number != 0) {
    const auto stored = stream.offsets().find(step.name);
    const auto before = state_.readers.find(step.name);
    if (!stored || *stored < step.number ||
        (before != state_.readers.end() && before->second == *stored + 1))
      stream.offsets().set(step.name, step.number - 1, entry);
  }
  // A publisher that has asked for its id here gives the following ones to new messages.
  if (step.kind == FollowStep::Kind::publisher &&
      stream.sequences().find(step.name).value_or(0) < step.number &&
      stream.fences().find(step.name).value_or(0) < state_.began_ms)
    stream.sequences().set(step.name, step.number, entry);
  state_.apply(step);
  cut_outbox();
}

void FollowIndex::add_changed_rows(StreamIndex::Rows& rows) {
  if (!std::exchange(has_changed_, false)) return;
  rows.emplace_back(std::string(1, kPrefix), encode_follow_state(state_));
  for (auto& [key, value] : outbox_.changed_rows())
    rows.emplace_back(kPrefix + key, std::move(value));
}

Result<void> FollowIndex::restore(std::string_view key, std::string_view value) {
  key.remove_prefix(1);
  if (!key.empty() && !owns(key)) return outbox_.restore(key, value);
  auto state = decode_follow_state(value);
  if (!state || !key.empty())
    return make_error(Errc::corruption, "stream checkpoint: damaged state of a migration");
  state_ = std::move(*state);
  return {};
}

}  // namespace warren::broker

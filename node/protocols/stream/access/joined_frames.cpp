#include "node/protocols/stream/access/joined_frames.h"

#include <algorithm>
#include <utility>

namespace warren::stream_protocol {
namespace {

using Entries = std::span<const broker::PublishedEntry>;

constexpr std::size_t kRunBytesMax = 128 << 10;
/// The head of a Deliver frame is smaller than this.
constexpr std::size_t kDeliverHeadRoom = 128;
/// The limit for all runs together, which bounds the work of storing them.
constexpr std::size_t kJoinedEntriesMax = 4096;

std::size_t bytes_of_entries(Entries entries) {
  std::size_t bytes = 0;
  for (const broker::PublishedEntry& entry : entries) bytes += entry.bytes.size();
  return bytes;
}

/// RabbitMQ's library for Node.js reads a chunk correctly only if a sub-entry is alone in it.
bool may_join(const broker::PublishedEntry& first, Entries entries) {
  return std::ranges::all_of(entries, [&first](const auto& entry) {
    const bool is_sub_entry = (static_cast<unsigned char>(entry.bytes.front()) & 0x80) != 0;
    return !is_sub_entry && entry.filter_value == first.filter_value;
  });
}

}  // namespace

JoinedFrames::JoinedFrames(std::size_t frame_max)
    : run_bytes_max_(frame_max == 0 ? kRunBytesMax
                                    : std::min(kRunBytesMax,
                                               frame_max - std::min(frame_max, kDeliverHeadRoom))) {
}

bool JoinedFrames::has_room_for(const Frame& frame) const {
  if (runs_.empty()) return true;
  if (entries_ + frame.entries.size() > kJoinedEntriesMax) return false;
  const auto run = std::ranges::find(runs_, frame.stream, &Run::stream);
  return run == runs_.end() || (run->publisher == frame.publisher && run->is_joinable &&
                                run->bytes + bytes_of_entries(frame.entries) <= run_bytes_max_ &&
                                may_join(run->entries.front(), frame.entries));
}

void JoinedFrames::add(const Frame& frame) {
  auto run = std::ranges::find(runs_, frame.stream, &Run::stream);
  if (run == runs_.end())
    run = runs_.insert(run, {frame.publisher, frame.stream, frame.arrived_ms,
                             may_join(frame.entries.front(), frame.entries)});
  run->bytes += bytes_of_entries(frame.entries);
  run->entries.insert(run->entries.end(), frame.entries.begin(), frame.entries.end());
  entries_ += frame.entries.size();
}

std::vector<JoinedFrames::Run> JoinedFrames::take() {
  entries_ = 0;
  return std::exchange(runs_, {});
}

}  // namespace warren::stream_protocol

#include "node/backup/departure_count.h"

#include <algorithm>
#include <utility>

#include "node/broker/routing/delay.h"
#include "node/message/properties.h"

namespace warren::backup {
namespace {

bool has_passed(std::uint64_t since_ms, std::uint64_t span_ms, std::uint64_t now_ms) {
  return now_ms >= since_ms && now_ms - since_ms >= span_ms;
}

}  // namespace

DepartureCounter::DepartureCounter(TargetLimits limits, bool delayed, Volume total,
                                   std::uint64_t now_ms)
    : limits_(std::move(limits)), delayed_(delayed), now_ms_(now_ms), rest_(total) {}

void DepartureCounter::add(const broker::ContentsSlice& slice) {
  using Returned = broker::ContentsSlice::Returned;
  const char* record = slice.records.data();
  auto returned = slice.returned.begin();
  for (const broker::ContentsSlice::Stretch& run : slice.stretches) {
    if (slice.stream) add_chunk(run);
    for (std::uint64_t p = run.first; !slice.stream && p < run.first + run.count;) {
      const broker::MessageView message(record);
      while (returned != slice.returned.end() && returned->position < p) ++returned;
      const bool dead = returned != slice.returned.end() && returned->position == p &&
                        returned->state != Returned::State::ready;
      delayed_ ? add_delayed(message) : add_message(message, dead);
      record += message.record_size();
      p += message.positions();
    }
  }
}

/// A length limit drops a message if it is too long together with the messages behind it.
void DepartureCounter::add_message(const broker::MessageView& message, bool dead) {
  const std::uint64_t ttl =
      std::min(message.expiration_ms(), limits_.ttl_ms.value_or(broker::kNoExpiration));
  bool leaves = true;
  if (dead && limits_.dead_letters) {
    // It is neither expired nor dropped.
  } else if (has_passed(message.timestamp_ms(), ttl, now_ms_)) {
    ++counts_.expired;
  } else if (limits_.is_exceeded_by(rest_)) {
    ++counts_.dropped;
  } else {
    leaves = false;
  }
  rest_.messages -= std::min<std::uint64_t>(rest_.messages, 1);
  rest_.bytes -= std::min<std::uint64_t>(rest_.bytes, message.body_size());
  if (!limits_.dead_letters) return;
  if (leaves) ++counts_.dead_lettered;
  if (leaves || has_passed(message.timestamp_ms(), ttl, now_ms_ + DepartureCounts::kSoonMs))
    counts_.forwarded += {1, message.body_size()};
}

void DepartureCounter::add_delayed(const broker::MessageView& message) {
  amqp::PropertiesScan scan;
  if ((message.flags() & broker::kRemembered) != 0) return;  // a key for deduplication
  const std::uint64_t delay =
      amqp::scan_properties(message.props(), scan) ? broker::routing::delay_of(scan.headers) : 0;
  if (has_passed(message.timestamp_ms(), delay, now_ms_)) ++counts_.released;
  if (has_passed(message.timestamp_ms(), delay, now_ms_ + DepartureCounts::kSoonMs))
    counts_.forwarded += {1, message.body_size()};
}

void DepartureCounter::add_chunk(const broker::ContentsSlice::Stretch& chunk) {
  if (segments_.empty() || chunk.begins_segment ||
      segments_.back().volume.bytes >= limits_.segment_bytes)
    segments_.emplace_back();
  segments_.back().volume += {chunk.count, chunk.bytes};
  segments_.back().last_ms = static_cast<std::uint64_t>(std::max<std::int64_t>(0, chunk.wall_ms));
}

/// Retention drops whole segments, and never the last one.
DepartureCounts DepartureCounter::finish() {
  for (std::size_t n = 0; n + 1 < segments_.size(); ++n) {
    const Segment& segment = segments_[n];
    if (limits_.max_age_ms && has_passed(segment.last_ms, *limits_.max_age_ms, now_ms_))
      counts_.expired += segment.volume.messages;
    else if (limits_.is_exceeded_by(rest_))
      counts_.dropped += segment.volume.messages;
    else
      break;
    rest_.bytes -= std::min(rest_.bytes, segment.volume.bytes);
  }
  return counts_;
}

}  // namespace warren::backup

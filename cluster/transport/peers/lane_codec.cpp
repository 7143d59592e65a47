#include "cluster/transport/peers/lane_codec.h"

#include <algorithm>
#include <utility>

#include "base/bytes.h"
#include "cluster/transport/peers/append_in_place.h"

namespace warren::transport {
namespace {

constexpr std::uint8_t kLaneMask = 0x03;
constexpr std::uint8_t kFirst = 0x40;
constexpr std::uint8_t kLast = 0x80;
constexpr std::size_t kHeadBytes = 5;
constexpr std::size_t kLongHeadBytes = 9;
/// What each lane may put into a message of kMessageBytes before the others had their turn.
constexpr std::array<std::size_t, kLanes> kShare{16u << 10, 112u << 10, 64u << 10, 64u << 10};
/// Less is not worth a chunk of its own.
constexpr std::size_t kChunkMinBytes = 1024;
/// A frame up to this size gets its whole buffer at once, so it is never moved while it grows.
/// Reserved pages cost nothing until they are written.
constexpr std::size_t kReserveMaxBytes = 20u << 20;
/// A larger frame gets its whole buffer only after this much of it has arrived.
constexpr std::size_t kFirstPartBytes = 1u << 20;
/// Light frames pass a bulk frame until they amount to this or to its size, so that it is not starved.
constexpr std::size_t kPassedByBytes = 256u << 10;

using Kind = replica::FrameOrder::Kind;

}  // namespace

const char* lane_name(Lane lane) {
  switch (lane) {
    case Lane::heartbeats: return "heartbeat";
    case Lane::consensus: return "consensus";
    case Lane::metadata: return "metadata";
    case Lane::queues: return "queues";
  }
  return "unknown";
}

void LaneWriter::add(Lane lane, Rope frame, const replica::FrameOrder& order) {
  Waiting& waiting = lanes_[index(lane)];
  waiting.largest = std::max(waiting.frames.empty() ? 0 : waiting.largest, frame.size());
  waiting.bytes += frame.size();
  auto place = waiting.frames.end();
  if (order.kind == Kind::light)
    for (const auto first = waiting.frames.begin() + (waiting.offset > 0 ? 1 : 0); place != first; --place) {
      Queued& before = *std::prev(place);
      if (before.order.kind != Kind::bulk || before.order.groups.may_overlap(order.groups) ||
          before.passed_by >= std::max(before.bytes.size(), kPassedByBytes))
        break;
      before.passed_by += frame.size();
    }
  waiting.frames.insert(place, {std::move(frame), order});
  if (order.kind == Kind::bulk) waiting.bulk_groups.add(order.groups);
  ++waiting_;
}

/// Call when a frame has left. A long backlog is visited seldom, so the cost for each frame is constant.
void LaneWriter::forget_left_groups(Waiting& waiting) {
  constexpr std::size_t kVisitsPerFrame = 16;
  if (++waiting.left_frames * kVisitsPerFrame < waiting.frames.size()) return;
  waiting.left_frames = 0;
  waiting.bulk_groups = {};
  for (const Queued& frame : waiting.frames)
    if (frame.order.kind == Kind::bulk) waiting.bulk_groups.add(frame.order.groups);
}

std::size_t LaneWriter::put(std::size_t lane, std::size_t budget, Rope& to) {
  Waiting& waiting = lanes_[lane];
  std::size_t used = 0;
  ByteWriter out(to.text());
  while (!waiting.frames.empty()) {
    const Rope& frame = waiting.frames.front().bytes;
    const std::size_t rest = frame.size() - waiting.offset;
    const std::size_t room = budget > used ? budget - used : 0;
    if (rest > room && room < kChunkMinBytes) break;
    const std::size_t length = std::min(rest, room);
    const bool first = waiting.offset == 0;
    const bool last = length == rest;
    out.u8(static_cast<std::uint8_t>(lane | (first ? kFirst : 0u) | (last ? kLast : 0u)));
    out.u32(static_cast<std::uint32_t>(length));
    if (first && !last) out.u32(static_cast<std::uint32_t>(frame.size()));
    to.append(frame, waiting.offset, length);
    // A head counts against the budget, or empty frames would have no bound.
    used += length + kHeadBytes;
    waiting.bytes -= length;
    waiting.offset += length;
    if (!last) break;
    waiting.offset = 0;
    waiting.frames.pop_front();
    forget_left_groups(waiting);
    --waiting_;
    if (used >= budget) break;
  }
  return used;
}

Rope LaneWriter::next(std::array<std::size_t, kLanes>& taken, Rope spare, std::size_t most) {
  Rope message = std::move(spare);
  message.clear();
  std::array<std::size_t, kLanes> before{};
  std::size_t left = most;
  for (std::size_t lane = 0; lane < kLanes; ++lane) before[lane] = lanes_[lane].bytes;
  for (std::size_t lane = 0; lane < kLanes; ++lane) {
    if (lanes_[lane].frames.empty()) continue;
    // A lane that is alone gets one chunk instead of two, because TLS copies the bytes around each head.
    const bool is_alone = lanes_[lane].frames.size() == waiting_;
    const std::size_t share = is_alone ? left : kShare[lane] * most / kMessageBytes;
    left -= std::min(left, put(lane, std::max(share, kChunkMinBytes), message));
  }
  for (std::size_t lane = 0; lane < kLanes && left >= kChunkMinBytes; ++lane)
    left -= std::min(left, put(lane, left, message));
  for (std::size_t lane = 0; lane < kLanes; ++lane) taken[lane] = before[lane] - lanes_[lane].bytes;
  return message;
}

void LaneWriter::drop(Lane lane) {
  Waiting& waiting = lanes_[index(lane)];
  while (waiting.frames.size() > (waiting.offset > 0 ? 1 : 0)) {
    waiting.bytes -= waiting.frames.back().bytes.size();
    waiting.frames.pop_back();
    forget_left_groups(waiting);
    --waiting_;
  }
}

void LaneWriter::clear() {
  lanes_ = {};
  waiting_ = 0;
}

Result<> LaneReader::take_head() {
  ByteReader in(head_);
  const std::uint8_t flags = in.u8();
  lane_ = flags & kLaneMask;
  const bool first = (flags & kFirst) != 0;
  last_ = (flags & kLast) != 0;
  left_ = in.u32();
  if ((flags & ~(kLaneMask | kFirst | kLast)) != 0)
    return make_error(Errc::corruption, "malformed peer stream: unknown flags");
  Partial& partial = lanes_[lane_];
  if (first == partial.open)
    return make_error(Errc::corruption, "malformed peer stream: a chunk out of order");
  if (first) {
    partial.total = last_ ? left_ : in.u32();
    if (partial.total > kFrameMaxBytes)
      return make_error(Errc::corruption, "malformed peer stream: a frame is too large");
    partial.open = true;
    partial.bytes.clear();
    partial.bytes.reserve(partial.total <= kReserveMaxBytes ? partial.total : kFirstPartBytes);
  }
  const std::size_t rest = partial.total - partial.bytes.size();
  const bool fits = last_ ? left_ == rest : left_ > 0 && left_ < rest;
  if (!fits)
    return make_error(Errc::corruption, "malformed peer stream: the lengths of a frame disagree");
  return {};
}

void LaneReader::take_body(std::string_view& bytes, std::vector<LaneFrame>& out) {
  Partial& partial = lanes_[lane_];
  const std::size_t length = std::min(left_, bytes.size());
  // Growing step by step would leave freed copies that are together as large as the frame.
  if (partial.bytes.size() + length > partial.bytes.capacity()) partial.bytes.reserve(partial.total);
  partial.bytes.append(bytes.substr(0, length));
  bytes.remove_prefix(length);
  count_body_bytes(length, out);
}

Result<std::size_t> LaneReader::read_body(const Source& source, std::vector<LaneFrame>& out) {
  std::string& frame = lanes_[lane_].bytes;
  if (frame.size() == frame.capacity()) frame.reserve(lanes_[lane_].total);
  Result<std::size_t> length = std::size_t{0};
  append_in_place(frame, std::min(left_, frame.capacity() - frame.size()), [&](std::span<char> room) {
    length = source(room);
    return length ? *length : 0;
  });
  if (length) count_body_bytes(*length, out);
  return length;
}

void LaneReader::count_body_bytes(std::size_t length, std::vector<LaneFrame>& out) {
  Partial& partial = lanes_[lane_];
  left_ -= length;
  if (left_ > 0) return;
  in_body_ = false;
  if (!last_) return;
  partial.open = false;
  out.push_back({static_cast<Lane>(lane_), std::move(partial.bytes)});
  partial.bytes = {};
}

Result<> LaneReader::feed(std::string_view bytes, std::vector<LaneFrame>& out) {
  while (!bytes.empty()) {
    if (in_body_) {
      take_body(bytes, out);
      continue;
    }
    head_.push_back(bytes.front());
    bytes.remove_prefix(1);
    const auto flags = static_cast<std::uint8_t>(head_.front());
    const bool longer = (flags & kFirst) != 0 && (flags & kLast) == 0;
    if (head_.size() < (longer ? kLongHeadBytes : kHeadBytes)) continue;
    if (Result<> taken = take_head(); !taken) return taken;
    head_.clear();
    in_body_ = true;
    if (left_ == 0) take_body(bytes, out);  // an empty frame has no byte to wait for
  }
  return {};
}

Result<> LaneReader::read_from(const Source& source, std::vector<LaneFrame>& out) {
  // Heads and short chunks are copied from here, which costs less than a read for each of them.
  std::array<char, 2048> buffer;
  for (;;) {
    const bool is_long = in_body_ && left_ >= buffer.size();
    const Result<std::size_t> length = is_long ? read_body(source, out) : source(buffer);
    if (!length) return length.error();
    if (*length == 0) return {};
    if (is_long) continue;
    if (Result<> fed = feed({buffer.data(), *length}, out); !fed) return fed;
  }
}

std::size_t LaneReader::held_bytes() const {
  std::size_t held = 0;
  for (const Partial& partial : lanes_) held += partial.bytes.size();
  return held;
}

}  // namespace warren::transport

#include "cluster/metadata/leases/lease_frame.h"

#include "base/bytes.h"

namespace warren::metadata {

namespace {

constexpr std::uint8_t kLeaseFrameVersion = 1;

}  // namespace

std::string encode_lease_frame(const LeaseFrame& frame) {
  std::string bytes;
  ByteWriter out(bytes);
  out.u8(kLeaseFrameVersion);
  out.u8(static_cast<std::uint8_t>(frame.kind));
  out.u64(frame.incarnation);
  out.u64(static_cast<std::uint64_t>(frame.requested_at));
  out.u16(static_cast<std::uint16_t>(frame.length_ms));
  out.u64(frame.log.applied);
  out.u64(frame.log.commit);
  out.u64(frame.log.end.term);
  out.u64(frame.log.end.index);
  out.u64(frame.log.led_term);
  out.u64(frame.floor);
  out.u16(static_cast<std::uint16_t>(frame.floors.size()));
  for (const auto& [node, floor] : frame.floors) {
    out.u64(node.value);
    out.u64(floor);
  }
  return bytes;
}

std::optional<LeaseFrame> decode_lease_frame(std::string_view bytes) {
  ByteReader in(bytes);
  if (in.u8() != kLeaseFrameVersion) return std::nullopt;
  LeaseFrame frame;
  frame.kind = static_cast<LeaseFrame::Kind>(in.u8());
  if (frame.kind < LeaseFrame::Kind::request || frame.kind > LeaseFrame::Kind::release)
    return std::nullopt;
  frame.incarnation = in.u64();
  frame.requested_at = static_cast<Millis>(in.u64());
  frame.length_ms = in.u16();
  frame.log.applied = in.u64();
  frame.log.commit = in.u64();
  frame.log.end.term = in.u64();
  frame.log.end.index = in.u64();
  frame.log.led_term = in.u64();
  frame.floor = in.u64();
  for (std::size_t count = in.u16(); count > 0 && in.ok(); --count) {
    const raft::NodeId node(in.u64());
    frame.floors[node] = in.u64();
  }
  if (!in.ok() || !in.at_end() || frame.requested_at < 0 || frame.length_ms > kLeaseMaxMs)
    return std::nullopt;
  return frame;
}

}  // namespace warren::metadata

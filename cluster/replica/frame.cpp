#include "cluster/replica/frame.h"

#include "cluster/raft/body_table.h"
#include "cluster/replica/frame_filler.h"
#include "cluster/replica/transport.h"

#include <algorithm>

namespace warren::replica {
namespace {

constexpr std::uint16_t kMagic = 0x5752;  // "WR"
constexpr std::uint8_t kHasHeartbeat = 1;
constexpr std::uint8_t kHasReply = 2;
constexpr std::uint8_t kHasDisc = 4;  // behind the heartbeat
constexpr std::uint8_t kHasBodies = 8;  // before the messages
static_assert(raft::kMaxBodyBytes + (1 << 20) < kMaxFrameBytes, "what a core takes must reach its peers");

}  // namespace

Rope encode_frame(const Frame& frame) {
  constexpr std::size_t kHead = 80, kMessage = 112;
  Rope rope;
  rope.text().reserve(kHead + kMessage * frame.messages.size());
  ByteWriter out(rope.text());
  out.u16(kMagic);
  out.u8(kFrameVersion);
  const bool has_disc = frame.heartbeat && frame.heartbeat->disc_ms != 0;
  out.u8(static_cast<std::uint8_t>((frame.heartbeat ? kHasHeartbeat : 0) | (has_disc ? kHasDisc : 0) |
                                   (frame.reply ? kHasReply : 0) | (frame.bodies.empty() ? 0 : kHasBodies)));
  out.u64(frame.head.cluster);
  out.u64(frame.head.from.value);
  out.u64(frame.head.to.value);
  out.u64(frame.head.incarnation);
  if (frame.heartbeat) {
    out.i64(frame.heartbeat->sent_ms);
    out.u64(frame.heartbeat->led_digest);
    if (has_disc) out.u32(frame.heartbeat->disc_ms);
  }
  if (frame.reply) {
    out.i64(frame.reply->sent_ms);
    out.u64(frame.reply->followed_digest);
  }
  if (!frame.bodies.empty()) out.u32(static_cast<std::uint32_t>(frame.bodies.size()));
  for (const raft::Slice& body : frame.bodies) raft::encode_body(body, rope);
  const raft::BodyTable table(frame.bodies);
  out.u32(static_cast<std::uint32_t>(frame.messages.size()));
  for (const GroupMessage& m : frame.messages) {
    out.u64(m.group);
    raft::encode_message(m.message, rope, &table);
  }
  return rope;
}

bool is_metadata_frame(std::string_view bytes) {
  constexpr std::size_t kHeadBytes = 32;
  ByteReader in(bytes);
  if (in.u16() != kMagic || in.u8() != kFrameVersion || in.u8() != 0) return false;
  in.bytes(kHeadBytes);
  return in.u32() != 0 && in.u64() == kMetadataGroup && in.ok();
}

Result<Frame> decode_frame(const std::shared_ptr<const std::string>& bytes) {
  if (bytes->size() > kMaxFrameBytes) return make_error(Errc::exhausted, "peer frame: oversize");
  ByteReader in(*bytes);
  if (in.u16() != kMagic) return make_error(Errc::corruption, "peer frame: unknown format");
  if (in.u8() != kFrameVersion) return make_error(Errc::unsupported, "peer frame: foreign version");
  std::uint8_t flags = in.u8();
  Frame frame;
  frame.head.cluster = in.u64();
  frame.head.from = raft::NodeId(in.u64());
  frame.head.to = raft::NodeId(in.u64());
  frame.head.incarnation = in.u64();
  if (flags & kHasHeartbeat) {
    Millis sent = in.i64();
    frame.heartbeat = Heartbeat{sent, in.u64()};
    if (flags & kHasDisc) frame.heartbeat->disc_ms = in.u32();
  }
  if ((flags & kHasDisc) && (!frame.heartbeat || frame.heartbeat->disc_ms == 0)) in.fail();
  if (flags & kHasReply) {
    Millis sent = in.i64();
    frame.reply = HeartbeatReply{sent, in.u64()};
  }
  if (flags & kHasBodies) {
    const std::size_t bodies = in.u32();
    if (bodies == 0 || bodies > kMaxFrameMessages) in.fail();
    while (in.ok() && frame.bodies.size() < bodies) {
      frame.bodies.push_back({bytes, in.str32()});
      if (frame.bodies.back().bytes.empty()) in.fail();
    }
  }
  std::size_t count = in.u32();
  if (!in.ok() || flags > (kHasHeartbeat | kHasReply | kHasDisc | kHasBodies) || count > kMaxFrameMessages) {
    return make_error(Errc::corruption, "peer frame: malformed head");
  }
  // No message is shorter than its kind, two nodes, a term and the group.
  constexpr std::size_t kLeast = 33;
  frame.messages.reserve(std::min(count, in.remaining() / kLeast));
  for (std::size_t i = 0; i < count; ++i) {
    GroupMessage m;
    m.group = in.u64();
    auto message = raft::decode_message(in, bytes, frame.bodies);
    if (!message) return message.error();
    m.message = std::move(*message);
    frame.messages.push_back(std::move(m));
  }
  if (!in.at_end()) return make_error(Errc::corruption, "peer frame: trailing bytes");
  return frame;
}

}  // namespace warren::replica

#include "cluster/replica/health/health_frame.h"

#include <algorithm>
#include <limits>

#include "cluster/replica/stamps/node_frame_head.h"

namespace warren::replica {

namespace {

constexpr NodeFrameFormat kHealthFormat{"health", "WH", 1};

void put_delay(ByteWriter& out, Millis ms) {
  out.u32(static_cast<std::uint32_t>(
      std::clamp<Millis>(ms, 0, std::numeric_limits<std::uint32_t>::max())));
}

void put_reading(ByteWriter& out, const Reading& reading) {
  put_delay(out, reading.sustained_ms);
  put_delay(out, reading.peak_ms);
}

Reading take_reading(ByteReader& in) { return {in.u32(), in.u32()}; }

void put_vitals(ByteWriter& out, const Vitals& vitals) {
  for (const Reading& each : {vitals.syncs, vitals.reads, vitals.pauses}) put_reading(out, each);
  for (const Millis ms : {vitals.lag_ms, vitals.hung_ms}) put_delay(out, ms);
  for (const bool flag : {vitals.has_disc, vitals.is_available, vitals.is_demoted})
    out.u8(flag ? 1 : 0);
  out.u16(static_cast<std::uint16_t>(vitals.links.size()));
  for (const auto& [peer, link] : vitals.links) {
    out.u64(peer.value);
    put_reading(out, link.delay);
    for (const bool flag : {link.is_up, link.is_busy}) out.u8(flag ? 1 : 0);
  }
}

Vitals take_vitals(ByteReader& in) {
  Vitals vitals;
  for (Reading* each : {&vitals.syncs, &vitals.reads, &vitals.pauses}) *each = take_reading(in);
  for (Millis* ms : {&vitals.lag_ms, &vitals.hung_ms}) *ms = in.u32();
  for (bool* flag : {&vitals.has_disc, &vitals.is_available, &vitals.is_demoted})
    *flag = in.u8() != 0;
  for (std::size_t left = in.u16(); left > 0 && in.ok(); --left) {
    const raft::NodeId peer(in.u64());
    vitals.links[peer] = LinkVitals{take_reading(in), in.u8() != 0, in.u8() != 0};
  }
  return vitals;
}

}  // namespace

bool is_health_frame(std::string_view bytes) { return bytes.starts_with(kHealthFormat.magic); }

std::string encode_health_frame(const HealthFrame& frame) {
  std::string bytes = kHealthFormat.encode({static_cast<std::uint8_t>(frame.kind), frame.cluster,
                                            frame.to, static_cast<std::uint64_t>(frame.sent_ms)});
  ByteWriter out(bytes);
  out.u8(static_cast<std::uint8_t>(frame.path));
  if (frame.kind == HealthFrame::Kind::report) put_vitals(out, frame.vitals);
  return bytes;
}

Result<HealthFrame> decode_health_frame(std::string_view bytes) {
  ByteReader in(bytes);
  const auto head = kHealthFormat.take_head(in);
  if (!head) return head.error();
  HealthFrame frame{static_cast<HealthFrame::Kind>(head->kind), head->cluster, head->to,
                    static_cast<Millis>(head->subject), static_cast<ProbePath>(in.u8())};
  if (frame.kind == HealthFrame::Kind::report) frame.vitals = take_vitals(in);
  if (!in.ok() || frame.kind > HealthFrame::Kind::report || frame.path > ProbePath::metadata)
    return kHealthFormat.error(Errc::corruption, "malformed");
  return frame;
}

}  // namespace warren::replica

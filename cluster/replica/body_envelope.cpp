#include "cluster/replica/body_envelope.h"

#include <algorithm>
#include <tuple>

#include "base/bytes.h"
#include "cluster/raft/codec.h"
#include "cluster/replica/frame.h"

namespace warren::replica {
namespace {

constexpr std::uint8_t kEnvelopeVersion = 1;

void put_body_name(ByteWriter& out, const storage::BodyName& name) {
  out.bytes({name.data(), name.size()});
}

storage::BodyName take_body_name(ByteReader& in) {
  storage::BodyName name{};
  std::ranges::copy(in.bytes(name.size()), name.begin());
  return name;
}

}  // namespace

Rope encode_envelope(std::string_view magic, const BodyEnvelope& envelope, const Rope& inner) {
  Rope rope;
  ByteWriter out(rope.text());
  out.bytes(magic);
  out.u8(kEnvelopeVersion);
  out.u32(static_cast<std::uint32_t>(envelope.bodies.size()));
  for (const BodyEnvelope::Body& body : envelope.bodies) {
    put_body_name(out, body.name);
    out.u32(body.size);
    raft::encode_body(body.value, rope);
  }
  out.u32(static_cast<std::uint32_t>(envelope.uses.size()));
  for (const BodyEnvelope::Use& use : envelope.uses)
    for (const std::uint32_t field : {use.slot, use.offset, use.body}) out.u32(field);
  out.u32(static_cast<std::uint32_t>(envelope.wanted.size()));
  for (const storage::BodyName& name : envelope.wanted) put_body_name(out, name);
  rope.append(inner, 0, inner.size());
  return rope;
}

Result<BodyEnvelope> decode_envelope(const std::shared_ptr<const std::string>& bytes) {
  ByteReader in(*bytes);
  in.bytes(kGroupsEnvelope.size());
  if (in.u8() != kEnvelopeVersion)
    return make_error(Errc::unsupported, "body envelope: foreign version");
  BodyEnvelope envelope;
  std::uint64_t all_bodies = 0;
  for (std::uint32_t left = in.u32(); left > 0 && in.ok(); --left) {
    const auto& body = envelope.bodies.emplace_back(
        BodyEnvelope::Body{take_body_name(in), in.u32(), {bytes, in.str32()}});
    all_bodies += body.size;
    const bool is_partial = !body.value.bytes.empty() && body.value.size() != body.size;
    if (is_partial || body.size < storage::kSharedBodyBytesMin || all_bodies > kMaxFrameBytes)
      in.fail();
  }
  BodyEnvelope::Use before;
  for (std::uint32_t left = in.u32(); left > 0 && in.ok(); --left) {
    const BodyEnvelope::Use use{in.u32(), in.u32(), in.u32()};
    if (use.body >= envelope.bodies.size() ||
        std::tie(use.slot, use.offset) < std::tie(before.slot, before.offset))
      in.fail();
    envelope.uses.push_back(before = use);
  }
  for (std::uint32_t left = in.u32(); left > 0 && in.ok(); --left)
    envelope.wanted.push_back(take_body_name(in));
  if (!in.ok()) return make_error(Errc::corruption, "body envelope: malformed");
  envelope.inner = std::make_shared<const std::string>(in.bytes(in.remaining()));
  return envelope;
}

}  // namespace warren::replica

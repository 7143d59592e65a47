#include "node/queues/references/reference_frames.h"

#include "base/bytes.h"

namespace warren::references {

namespace {

constexpr std::uint8_t kHasPlace = 0x80;
constexpr std::size_t kTrailerSizeBytes = sizeof(std::uint32_t);

void put_name(ByteWriter& out, const BodyName& name) {
  for (const std::uint64_t part : {name.node, name.incarnation, name.number}) out.u64(part);
}

BodyName take_name(ByteReader& in) { return {in.u64(), in.u64(), in.u64()}; }

template <class Enum>
Enum checked(std::uint8_t value, Enum last, ByteReader& in) {
  if (value <= static_cast<std::uint8_t>(last)) return static_cast<Enum>(value);
  in.fail();
  return last;
}

Mention take_mention(ByteReader& in) {
  Mention mention;
  const std::uint8_t head = in.u8();
  mention.form = checked(static_cast<std::uint8_t>(head & ~kHasPlace), Mention::Form::place, in);
  mention.offset = in.u32();
  mention.size = in.u32();
  mention.checksum = in.u32();
  mention.name = take_name(in);
  const std::size_t holders = in.u8();
  if (holders > Holders::static_capacity || !may_be_referenced(mention.size)) in.fail();
  while (in.ok() && mention.holders.size() < holders) mention.holders.emplace_back(in.u64());
  if ((head & kHasPlace) != 0) mention.place = {in.u64(), in.u64(), in.u32()};
  return mention;
}

}  // namespace

std::optional<FrameKind> kind_of(std::string_view frame) {
  if (frame.empty()) return std::nullopt;
  for (const FrameKind kind : {FrameKind::envelope, FrameKind::request, FrameKind::answer})
    if (frame.front() == static_cast<char>(kind)) return kind;
  return std::nullopt;
}

std::string encode_trailer(char first_byte, std::span<const Mention> mentions) {
  constexpr std::size_t kUsualMentionBytes = 72;
  std::string trailer;
  trailer.reserve(1 + mentions.size() * kUsualMentionBytes + kTrailerSizeBytes);
  trailer.push_back(first_byte);
  ByteWriter out(trailer);
  for (const Mention& mention : mentions) {
    const bool has_place = mention.place.entry != 0;
    out.u8(static_cast<std::uint8_t>(mention.form) | (has_place ? kHasPlace : 0));
    for (const std::uint32_t field : {mention.offset, mention.size, mention.checksum})
      out.u32(field);
    put_name(out, mention.name);
    out.u8(static_cast<std::uint8_t>(mention.holders.size()));
    for (const raft::NodeId holder : mention.holders) out.u64(holder.value);
    if (!has_place) continue;
    out.u64(mention.place.queue);
    out.u64(mention.place.entry);
    out.u32(mention.place.offset);
  }
  out.u32(static_cast<std::uint32_t>(trailer.size()));
  return trailer;
}

std::optional<std::vector<Mention>> open_envelope(std::string& envelope) {
  if (envelope.size() <= kTrailerSizeBytes) return std::nullopt;
  const std::size_t end = envelope.size() - kTrailerSizeBytes;
  const std::size_t trailer_bytes = load_be<std::uint32_t>(envelope.data() + end);
  if (trailer_bytes == 0 || trailer_bytes >= end) return std::nullopt;
  const std::size_t frame_bytes = end - trailer_bytes;
  ByteReader in(std::string_view(envelope).substr(frame_bytes, trailer_bytes));
  const auto first_byte = static_cast<char>(in.u8());
  std::vector<Mention> mentions;
  std::size_t reached = 1, restored = frame_bytes;
  while (!in.at_end()) {
    const Mention& mention = mentions.emplace_back(take_mention(in));
    if (mention.offset < reached) in.fail();
    reached = mention.offset;
    (mention.form == Mention::Form::bytes ? reached : restored) += mention.size;
    if (reached > frame_bytes || restored > kRestoredBytesMax) in.fail();
  }
  if (!in.ok()) return std::nullopt;
  envelope.resize(frame_bytes);
  envelope.front() = first_byte;
  return mentions;
}

std::string encode_request(const BodyRequest& request) {
  std::string frame(1, static_cast<char>(FrameKind::request));
  ByteWriter out(frame);
  out.u8(static_cast<std::uint8_t>(request.traffic));
  out.u8(static_cast<std::uint8_t>(request.form));
  for (const BodyName& name : request.names) put_name(out, name);
  return frame;
}

std::optional<BodyRequest> decode_request(std::string_view frame) {
  ByteReader in(frame);
  in.u8();
  BodyRequest request;
  request.traffic = checked(in.u8(), Traffic::pipes, in);
  request.form = checked(in.u8(), Mention::Form::place, in);
  while (!in.at_end()) request.names.push_back(take_name(in));
  if (!in.ok()) return std::nullopt;
  return request;
}

std::string encode_answer_head(const BodyName& name) {
  std::string head(1, static_cast<char>(FrameKind::answer));
  ByteWriter out(head);
  put_name(out, name);
  return head;
}

std::optional<BodyAnswer> decode_answer(std::string_view frame) {
  ByteReader in(frame);
  in.u8();
  const BodyName name = take_name(in);
  if (!in.ok()) return std::nullopt;
  return BodyAnswer{name, in.bytes(in.remaining())};
}

}  // namespace warren::references

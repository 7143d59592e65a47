#include "node/queues/stream/offset_origin.h"

#include "base/varint.h"
#include "node/queues/queue/log_codec.h"
#include "node/queues/stream/stream_codec.h"

namespace warren::broker {

std::string take_offset(const std::string& record, const MessageView& request, const Origin& origin,
                        Producers& producers) {
  if (origin.sequence == 0) return record;
  const std::uint64_t refused = producers.logged(origin);
  if (request.body() != kLogOrigin) return record;
  std::string out{static_cast<char>(codec::kVersion), kOffsetOriginKind};
  for (const std::uint64_t v : {origin.member, origin.incarnation, origin.sequence, refused})
    put_varint(out, v);
  return out + record;
}

bool has_offset_origin(std::string_view record) {
  return stream_record(record) == StreamRecord::offset && record[1] == kOffsetOriginKind;
}

Result<OffsetOrigin> decode_offset_origin(std::string_view record) {
  ByteReader in(record);
  in.bytes(2);  // the version and the kind
  OffsetOrigin sent;
  sent.origin = {take_varint(in), take_varint(in), take_varint(in)};
  sent.refused = take_varint(in);
  if (in.ok()) sent.record = record.substr(record.size() - in.remaining());
  if (!has_offset_origin(record) || stream_record(sent.record) != StreamRecord::offset ||
      has_offset_origin(sent.record))
    return make_error(Errc::corruption, "stream log: damaged origin of an offset");
  return sent;
}

}  // namespace warren::broker

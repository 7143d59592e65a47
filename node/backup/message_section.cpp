#include "node/backup/message_section.h"

#include <cstring>
#include <limits>

#include "base/bytes.h"
#include "node/message/message.h"

namespace warren::backup {
namespace {

using broker::ContentsSlice;

// The flags of a saved message are those of a record. If a record's flags change, they need a
// translation here.
static_assert(broker::kPersistent == 1 && broker::kHasHeaders == 2 && broker::kDeadLettered == 4 &&
              broker::kHasBcc == 8 && broker::kRemembered == 16 && broker::kHasSource == 32 &&
              broker::kAllCopies == 64 && broker::kHasNative == 128);
static_assert(broker::kNoExpiration == std::numeric_limits<std::uint64_t>::max());
static_assert(static_cast<int>(ContentsSlice::Returned::State::rejected) == 1 &&
              static_cast<int>(ContentsSlice::Returned::State::beyond_limit) == 2);

void encode_saved_message(const broker::MessageView& message, ByteWriter& out) {
  // One append for the fixed fields: small messages spend most of their time here.
  char fixed[28];
  // The field is written whole, as it is read. A SliceReader has already removed the marks.
  const std::uint64_t mark = message.restore_mark();
  store_be(fixed, message.timestamp_ms() | mark << 8 * broker::kArrivalBytes);
  store_be(fixed + 8, message.expiration_ms());
  store_be(fixed + 16, message.priority());
  store_be(fixed + 17, message.flags());
  store_be(fixed + 18, static_cast<std::uint8_t>(message.exchange().size()));
  store_be(fixed + 19, static_cast<std::uint8_t>(message.routing_key().size()));
  store_be(fixed + 20, static_cast<std::uint32_t>(message.props_size()));
  store_be(fixed + 24, static_cast<std::uint32_t>(message.body_size()));
  out.bytes({fixed, sizeof fixed});
  // A record has its exchange, routing key, properties and body without gaps.
  const std::string_view body = message.body();
  out.bytes({message.exchange().data(), body.data() + body.size()});
  if (message.has_native()) {
    out.u8(static_cast<std::uint8_t>(message.native().format));
    out.str32(message.native().bytes);
  }
  if ((message.flags() & broker::kHasSource) != 0) {
    const broker::MessageSource source = message.source();
    for (const std::uint64_t part : {source.queue, source.position, source.timestamp_ms})
      out.u64(part);
  }
}

template <class Plain>
void append_plain(std::string& to, const Plain& value) {
  to.append(reinterpret_cast<const char*>(&value), sizeof value);
}

/// Returns the header of the message's record. The reader fails if the message is not valid.
/// `positions` is set as MessageView::positions() gives it.
broker::RecordHeader decode_saved_message(ByteReader& in, std::string* records,
                                          std::uint32_t& positions) {
  broker::RecordHeader header{};
  header.timestamp_ms = in.u64();
  header.expiration_ms = in.u64();
  header.priority = in.u8();
  header.flags = in.u8();
  header.exchange_size = in.u8();
  header.routing_key_size = in.u8();
  header.props_size = in.u32();
  header.body_size = in.u32();
  const std::string_view parts =
      in.bytes(broker::record_bytes(header.exchange_size, header.routing_key_size,
                                    header.props_size, header.body_size) -
               sizeof header);
  std::size_t size = sizeof header + parts.size();
  broker::NativeSection native{};
  const bool has_native = (header.flags & broker::kHasNative) != 0;
  if (has_native) {
    native.format = static_cast<broker::NativeFormat>(in.u8());
    native.bytes = in.str32();
    size += broker::native_bytes(native);
  }
  positions = 1;
  if (native.format == broker::NativeFormat::stream_entries &&
      native.bytes.size() >= sizeof positions)
    std::memcpy(&positions, native.bytes.data(), sizeof positions);
  broker::MessageSource source{};
  const bool has_source = (header.flags & broker::kHasSource) != 0;
  if (has_source) {
    source = {in.u64(), in.u64(), in.u64()};
    size += sizeof source;
  }
  if (header.props_size < 2 || (has_native && native.format == broker::NativeFormat{})) in.fail();
  header.record_size = static_cast<std::uint32_t>(size);
  if (records == nullptr || !in.ok()) return header;
  append_plain(*records, header);
  records->append(parts);
  if (has_native) {
    append_plain(*records, static_cast<std::uint32_t>(native.bytes.size()));
    append_plain(*records, native.format);
    records->append(native.bytes);
  }
  if (has_source) append_plain(*records, source);
  return header;
}

bool decode_saved_flag(ByteReader& in) {
  const std::uint8_t value = in.u8();
  if (value > 1) in.fail();
  return value == 1;
}

void decode_saved_runs(ByteReader& in, MessageSection& section, std::string* records) {
  ContentsSlice& slice = section.slice;
  slice.next = slice.from;
  for (std::uint32_t runs = in.u32(); runs > 0 && in.ok(); --runs) {
    ContentsSlice::Stretch run;
    run.first = in.u64();
    run.count = in.u32();
    run.wall_ms = in.i64();
    run.begins_segment = decode_saved_flag(in);
    if (run.first < slice.next || run.first + run.count <= run.first) in.fail();
    slice.next = run.first + run.count;
    for (std::uint32_t i = 0, positions = 1; i < run.count && in.ok(); i += positions) {
      const broker::RecordHeader header = decode_saved_message(in, records, positions);
      if (positions == 0 || positions > run.count - i) in.fail();
      run.bytes += header.record_size;
      section.body_bytes += header.body_size;
      section.expires |= header.expiration_ms != broker::kNoExpiration;
    }
    slice.stretches.push_back(run);
  }
}

void decode_saved_returns(ByteReader& in, ContentsSlice& slice) {
  std::uint64_t lowest = slice.from;
  for (std::uint32_t count = in.u32(); count > 0 && in.ok(); --count) {
    ContentsSlice::Returned returned;
    returned.position = in.u64();
    returned.failures = in.u32();
    returned.retry_at_ms = in.i64();
    const std::uint8_t state = in.u8();
    if (state > 2 || returned.position < lowest || returned.position >= slice.next) in.fail();
    returned.state = static_cast<ContentsSlice::Returned::State>(state);
    lowest = returned.position + 1;
    slice.returned.push_back(returned);
  }
}

}  // namespace

std::uint64_t encode_messages(std::uint32_t queue, const ContentsSlice& slice, std::string& into) {
  into.clear();
  ByteWriter out(into);
  out.u32(queue);
  out.u8(slice.stream ? 1 : 0);
  for (const std::uint64_t position :
       {slice.from, slice.source_first, slice.source_end, slice.delivered_below})
    out.u64(position);
  out.u32(static_cast<std::uint32_t>(slice.stretches.size()));
  const char* record = slice.records.data();
  std::uint64_t body_bytes = 0;
  for (const ContentsSlice::Stretch& run : slice.stretches) {
    out.u64(run.first);
    out.u32(run.count);
    out.i64(run.wall_ms);
    out.u8(run.begins_segment ? 1 : 0);
    for (std::uint32_t i = 0; i < run.count;) {
      const broker::MessageView message(record);
      i += message.positions();
      encode_saved_message(message, out);
      body_bytes += message.body_size();
      record += message.record_size();
    }
  }
  out.u32(static_cast<std::uint32_t>(slice.returned.size()));
  for (const ContentsSlice::Returned& returned : slice.returned) {
    out.u64(returned.position);
    out.u32(returned.failures);
    out.i64(returned.retry_at_ms);
    out.u8(static_cast<std::uint8_t>(returned.state));
  }
  if (!slice.tracking.empty()) out.str32(slice.tracking);
  return body_bytes;
}

Result<MessageSection> decode_messages(std::string_view content, std::string* records) {
  if (records != nullptr) records->clear();
  ByteReader in(content);
  MessageSection section;
  ContentsSlice& slice = section.slice;
  section.queue = in.u32();
  slice.stream = decode_saved_flag(in);
  slice.from = in.u64();
  slice.source_first = in.u64();
  slice.source_end = in.u64();
  slice.delivered_below = in.u64();
  decode_saved_runs(in, section, records);
  decode_saved_returns(in, slice);
  if (slice.stream && in.ok() && !in.at_end()) {
    slice.tracking = in.str32();
    if (slice.tracking.empty()) in.fail();
  }
  if (!in.ok() || !in.at_end() || slice.from == 0)
    return make_error(Errc::corruption, "the messages of the section are not valid");
  if (records != nullptr) slice.records = *records;
  return section;
}

}  // namespace warren::backup

#include "node/message/contents_slice.h"

#include <initializer_list>
#include <utility>

#include "base/bytes.h"
#include "base/varint.h"
#include "node/message/message.h"

namespace warren::broker {

namespace {

/// Only a slice with one of these parts has a version above 1.
constexpr std::uint8_t kSliceWithTracking = 2, kSliceWithRoutes = 3, kSliceWithTransfers = 4;
/// A queue's positions stay far below 2^48, the limit of its log records.
constexpr std::uint64_t kSlicePositionLimit = std::uint64_t{1} << 47;
/// A queue's log keeps a retry time in 43 bits.
constexpr std::uint64_t kSliceTimeLimit = std::uint64_t{1} << 43;

void put_slice_numbers(std::string& out, std::initializer_list<std::uint64_t> numbers) {
  for (const std::uint64_t number : numbers) put_varint(out, number);
}

/// Reads a LEB128 number, and fails the reader unless it is below `limit`.
std::uint64_t take_slice_number(ByteReader& in, std::uint64_t limit = kSlicePositionLimit) {
  const std::uint64_t number = take_varint(in);
  if (number < limit) return number;
  in.fail();
  return 0;
}

void take_stretches(ByteReader& in, ContentsSlice& slice) {
  std::uint64_t end = slice.from;
  for (std::uint64_t n = take_slice_number(in); n > 0 && in.ok(); --n) {
    ContentsSlice::Stretch stretch;
    stretch.first = end + take_slice_number(in);
    stretch.count = static_cast<std::uint32_t>(take_slice_number(in, UINT32_MAX));
    stretch.bytes = take_slice_number(in, UINT32_MAX);
    if (slice.stream) {
      stretch.wall_ms = static_cast<std::int64_t>(take_slice_number(in));
      stretch.begins_segment = take_slice_number(in, 2) != 0;
    }
    end = stretch.first + stretch.count;
    if (stretch.count == 0 || end >= kSlicePositionLimit) in.fail();
    slice.stretches.push_back(stretch);
  }
  slice.next = end;
}

void take_returned(ByteReader& in, ContentsSlice& slice) {
  std::uint64_t position = 0;
  for (std::uint64_t n = take_slice_number(in); n > 0 && in.ok(); --n) {
    const std::uint64_t gap = take_slice_number(in);
    ContentsSlice::Returned returned{position += gap};
    returned.failures = static_cast<std::uint32_t>(take_slice_number(in, std::uint64_t{1} << 32));
    returned.retry_at_ms = static_cast<std::int64_t>(take_slice_number(in, kSliceTimeLimit));
    returned.state = static_cast<ContentsSlice::Returned::State>(take_slice_number(in, 3));
    if (gap == 0 || position >= slice.next) in.fail();
    slice.returned.push_back(returned);
  }
}

void take_mirror_part(ByteReader& in, ContentsSlice& slice) {
  slice.window.first = take_slice_number(in);
  slice.window.end = slice.window.first + take_slice_number(in);
  std::uint64_t end = slice.window.first;
  for (std::uint64_t n = take_slice_number(in); n > 0 && in.ok(); --n) {
    const std::uint64_t first = end + take_slice_number(in);
    end = first + take_slice_number(in);
    if (first == end || end > slice.window.end) in.fail();
    slice.live.push_back({first, end});
  }
  slice.anchor = take_slice_number(in);
  slice.anchor_fingerprint = in.u64();
  if (slice.window.end > slice.from || slice.anchor >= slice.from) in.fail();
}

void take_slice_routes(ByteReader& in, std::string_view bytes, ContentsSlice& slice) {
  auto routes = SliceRoutes::decode(bytes);
  if (!routes || slice.stream || routes->routes.back().position >= slice.next)
    in.fail();
  else
    slice.routes = std::move(*routes);
}

/// The other two parts precede the transfers, and may be empty.
void take_slice_transfers(ByteReader& in, ContentsSlice& slice) {
  slice.tracking = in.str32();
  if (const std::string_view routes = in.str32(); !routes.empty())
    take_slice_routes(in, routes, slice);
  auto transfers = SliceTransfers::decode(in.str32());
  if (!transfers || (!slice.stream && !slice.tracking.empty()))
    in.fail();
  else
    slice.transfers = std::move(*transfers);
}

bool has_whole_records(const ContentsSlice& slice) {
  std::string_view rest = slice.records;
  for (const ContentsSlice::Stretch& stretch : slice.stretches) {
    if (stretch.bytes > rest.size()) return false;
    std::string_view own = rest.substr(0, stretch.bytes);
    rest.remove_prefix(own.size());
    for (std::uint32_t n = stretch.count; n > 0;) {
      if (!MessageView::valid(own)) return false;
      const MessageView record(own.data());
      // A pack of the stream protocol is a whole chunk.
      if (record.has_native() && record.native().format == NativeFormat::stream_entries &&
          (!slice.stream || record.positions() != stretch.count || n != stretch.count))
        return false;
      n -= record.positions();
      own.remove_prefix(record.record_size());
    }
    if (!own.empty()) return false;
  }
  return rest.empty();
}

}  // namespace

std::uint64_t ContentsSlice::messages() const {
  std::uint64_t count = 0;
  for (const Stretch& stretch : stretches) count += stretch.count;
  return count;
}

std::string encode_slice(const ContentsSlice& slice) {
  const int version = !slice.transfers.empty()  ? kSliceWithTransfers
                      : !slice.tracking.empty() ? kSliceWithTracking
                      : !slice.routes.empty()   ? kSliceWithRoutes
                                                : 1;
  std::string out{static_cast<char>(version), static_cast<char>(slice.stream)};
  put_slice_numbers(out, {slice.from, slice.source_first, slice.source_end, slice.delivered_below,
                          slice.stretches.size()});
  std::uint64_t end = slice.from;
  for (const ContentsSlice::Stretch& stretch : slice.stretches) {
    put_slice_numbers(out, {stretch.first - end, stretch.count, stretch.bytes});
    if (slice.stream)
      put_slice_numbers(out, {static_cast<std::uint64_t>(stretch.wall_ms),
                              std::uint64_t{stretch.begins_segment}});
    end = stretch.first + stretch.count;
  }
  put_slice_numbers(out, {slice.returned.size()});
  std::uint64_t position = 0;
  for (const ContentsSlice::Returned& returned : slice.returned) {
    put_slice_numbers(out, {returned.position - position, returned.failures,
                            static_cast<std::uint64_t>(returned.retry_at_ms),
                            static_cast<std::uint64_t>(returned.state)});
    position = returned.position;
  }
  end = slice.window.first;
  put_slice_numbers(out, {end, slice.window.end - end, slice.live.size()});
  for (const ContentsSlice::Positions& range : slice.live) {
    put_slice_numbers(out, {range.first - end, range.end - range.first});
    end = range.end;
  }
  put_slice_numbers(out, {slice.anchor});
  ByteWriter(out).u64(slice.anchor_fingerprint);
  const bool has_all = version == kSliceWithTransfers;
  if (has_all || version == kSliceWithTracking) ByteWriter(out).str32(slice.tracking);
  if (has_all || version == kSliceWithRoutes)
    ByteWriter(out).str32(slice.routes.empty() ? std::string() : slice.routes.encode());
  if (has_all) ByteWriter(out).str32(slice.transfers.encode());
  out.reserve(out.size() + slice.records.size());
  out.append(slice.records);
  return out;
}

Result<ContentsSlice> decode_slice(std::string_view bytes) {
  ByteReader in(bytes);
  const std::uint8_t version = in.u8();
  if (in.ok() && version > kSliceWithTransfers)
    return make_error(Errc::unsupported, "the messages are in the format of a later release");
  if (bytes.empty() || bytes.front() == 0) in.fail();
  ContentsSlice slice;
  slice.stream = take_slice_number(in, 2) != 0;
  slice.from = take_slice_number(in);
  slice.source_first = take_slice_number(in);
  slice.source_end = take_slice_number(in);
  slice.delivered_below = take_slice_number(in, kSlicePositionLimit * 2);
  take_stretches(in, slice);
  take_returned(in, slice);
  take_mirror_part(in, slice);
  if (version == kSliceWithTracking) slice.tracking = in.str32();
  if (version == kSliceWithTracking && (slice.tracking.empty() || !slice.stream)) in.fail();
  if (version == kSliceWithRoutes) take_slice_routes(in, in.str32(), slice);
  if (version == kSliceWithTransfers) take_slice_transfers(in, slice);
  slice.records = in.bytes(in.remaining());
  if (!in.ok() || slice.from == 0 || slice.source_first == 0 || !has_whole_records(slice))
    return make_error(Errc::corruption, "a slice of a queue's messages is damaged");
  return slice;
}

}  // namespace warren::broker

#include "node/migration/streams/outgoing.h"

#include <algorithm>
#include <utility>

#include "base/bytes.h"
#include "node/message/properties.h"
#include "node/protocols/stream/access/legacy_entry.h"
#include "node/queues/stream/pack_messages.h"
#include "node/wire/amqp10/message/outgoing.h"

namespace warren::migration {

namespace {

Outgoing outgoing_record(const broker::MessageView& record, StreamDialect dialect) {
  Outgoing message{.record = std::string(record.record())};
  if (dialect == StreamDialect::amqp) return message;
  std::string content;
  if (dialect == StreamDialect::legacy)
    stream_protocol::append_legacy_entry(record, content);
  else
    amqp10::OutgoingMessage().append_as_stream_entry(record, content);
  ByteWriter(message.entry).str32(content);
  amqp::PropertiesScan scan;
  if (dialect == StreamDialect::current && amqp::scan_properties(record.props(), scan))
    for (amqp::RawPair header; amqp::take_pair(scan.headers, header);)
      if (header.name == "x-stream-filter-value" && header.value.tag == 'S')
        message.filter_value = header.value.payload.substr(0, INT16_MAX);
  return message;
}

/// A pack has only the set of its values. Readers must filter once more by themselves, so
/// applications put the value into the message too. Failing that, the values are dealt out in turn,
/// which is right whenever the old broker keeps the entries in one chunk.
std::string_view filter_value_of(const broker::EntryPack& pack, std::string_view entry,
                                 std::size_t index) {
  std::vector<std::string_view> values;
  std::string_view longest;
  for (ByteReader in(pack.values); !in.at_end();) {
    const std::string_view value = values.emplace_back(in.bytes(in.u16()));
    if (value.size() > longest.size() && entry.find(value) != std::string_view::npos)
      longest = value;
  }
  if (pack.unfiltered || values.empty()) values.emplace_back();
  return longest.empty() ? values[index % values.size()] : longest;
}

void add_pack(const broker::EntryPack& pack, std::string_view stream, StreamDialect dialect,
              std::vector<Outgoing>& out) {
  if (dialect == StreamDialect::amqp) {
    broker::PackMessages messages(pack, 0, stream, 0);
    for (auto one = messages.take(); one.record; one = messages.take())
      out.push_back({.count = one.positions, .record = std::string(one.record->bytes())});
    return;
  }
  std::string_view rest = pack.data;
  for (std::size_t index = 0; index < pack.entries; ++index) {
    const char* const first = rest.data();
    const auto entry = broker::take_entry(rest);
    if (!entry) return;
    Outgoing& message = out.emplace_back(Outgoing{0, entry->records, {first, rest.data()}});
    if (dialect == StreamDialect::current && !entry->batch)
      message.filter_value = filter_value_of(pack, entry->content, index);
    // The old broker answers 0 for an unknown publisher too, so that id would prove nothing.
    if (pack.reference.empty() || pack.id(index) == 0) continue;
    message.reference = pack.reference;
    message.id = pack.id(index);
  }
}

}  // namespace

std::deque<Outgoing> outgoing_of(const broker::FollowAnswer& answer, std::string_view stream,
                                 StreamDialect dialect) {
  const broker::Position from = answer.first_outgoing().first;
  std::deque<Outgoing> all;
  for (const broker::FollowAnswer::Records& chunk : answer.outgoing) {
    std::vector<Outgoing> messages;
    Millis ms = 0;
    for (std::string_view rest = chunk.bytes; broker::MessageView::valid(rest);) {
      const broker::MessageView record(rest.data());
      if (const auto pack = broker::read_pack(record))
        add_pack(*pack, stream, dialect, messages);
      else
        messages.push_back(outgoing_record(record, dialect));
      ms = static_cast<Millis>(record.timestamp_ms());
      rest.remove_prefix(record.record_size());
    }
    broker::Position next = chunk.first;
    for (Outgoing& message : messages) {
      const broker::Position position = std::max(from, std::exchange(next, next + message.count));
      if (next <= from) continue;
      message.count = static_cast<std::uint32_t>(next - position);
      message.ms = ms;
      message.number = answer.state.first_outgoing + (position - from);
      if (!all.empty() && all.back().number + all.back().count != message.number) return all;
      all.push_back(std::move(message));
    }
  }
  return all;
}

}  // namespace warren::migration

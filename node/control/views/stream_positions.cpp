#include "node/control/views/stream_positions.h"

#include <algorithm>
#include <optional>
#include <string>

#include "cluster/metadata/walk.h"
#include "node/control/listings/row_mergers.h"
#include "node/queues/stream/stream_inspection.h"

namespace warren::server {

namespace {

/// The stream that the call names; nothing unless this node leads it.
std::optional<broker::StreamInspection> stream_led_here(const AdminCall& call) {
  const auto* def = call.broker().catalogue().find_queue(call.vhost(), call.text("name"));
  if (def == nullptr) return std::nullopt;
  const auto served = call.broker().queues().served(def->uid);
  const auto* stream = dynamic_cast<const broker::StreamQueue*>(served.get());
  if (stream == nullptr) return std::nullopt;
  return broker::StreamInspection(*stream);
}

/// The number of kept messages from a position on. A position is an offset plus one.
std::uint64_t messages_from(const broker::StreamIndex& index, broker::Position position) {
  return index.next() - std::clamp(position, index.first(), index.next());
}

boost::json::object stream_range_row(const broker::StreamIndex& index) {
  return {
      {"kind", "range"}, {"first_offset", index.first() - 1}, {"next_offset", index.next() - 1}};
}

/// Sends the row of the reader at or behind `from`. Returns false if there is none.
bool send_stream_reader(const AdminCall& call, const broker::StreamInspection& stream,
                        broker::HolderId& from) {
  const auto reader = stream.reader_from(from);
  if (!reader) return false;
  const broker::ConsumerSpec& spec = *reader->spec;
  from = spec.holder + 1;
  boost::json::object row{{"kind", "reader"},
                          {"name", spec.tag},
                          {"client", spec.channel_name},
                          {"user", spec.user},
                          {"stream_protocol", spec.stream_protocol},
                          {"unacknowledged", reader->unacknowledged},
                          {"next_offset", nullptr},
                          {"lag", nullptr}};
  if (const auto next = reader->next) {
    row["next_offset"] = *next - 1;
    row["lag"] = messages_from(stream.index(), *next) + reader->unacknowledged;
  }
  return call.sink->row(row);
}

bool send_stored_offsets(const AdminCall& call, const broker::StreamIndex& index,
                         metadata::Walk<std::string>& walk) {
  return walk.some(index.offsets().all(), 32, [&](const std::string& name, const auto& stored) {
    // A client stores the last offset that it has processed, and may store any number.
    const auto lag = stored.value >= index.next() ? 0 : messages_from(index, stored.value + 2);
    call.sink->row({{"kind", "stored"}, {"name", name}, {"offset", stored.value}, {"lag", lag}});
  });
}

/// The range comes last, so a caller that has got it has all rows.
void list_stream_positions(AdminCall& call) {
  call.in_slices("list_stream_positions",
                 [from = broker::HolderId{0},
                  walk = metadata::Walk<std::string>()](const AdminCall& step) mutable {
                   const auto stream = stream_led_here(step);
                   if (!stream) return false;
                   if (step.flag("readers") && send_stream_reader(step, *stream, from)) return true;
                   if (step.flag("stored") && send_stored_offsets(step, stream->index(), walk))
                     return true;
                   step.sink->row(stream_range_row(stream->index()));
                   return false;
                 });
}

}  // namespace

void add_stream_position_methods(AdminTable& table) {
  table["list_stream_positions"] =
      cluster_list(Needs::app_and_vhost, list_stream_positions, merge_consumer_rows);
  table["list_stream_positions"].awaits = Awaits::leaders;
}

}  // namespace warren::server

#include "node/backup/backup_file.h"

#include <fmt/format.h>

#include <algorithm>
#include <random>
#include <set>

#include "base/bytes.h"
#include "base/json_text.h"
#include "base/plumbing/json_reader.h"
#include "node/backup/json_fields.h"
#include "node/backup/message_section.h"

namespace warren::backup {
namespace {

/// A shorter section is not worth a thread.
constexpr std::size_t kWriteBesideBytes = std::size_t{256} << 10;

void count_part(BackupSummary& summary, QueueSummary& queue, const QueuePart& part,
                std::uint64_t body_bytes) {
  queue.parts.push_back(part);
  queue.messages += part.messages;
  queue.body_bytes += body_bytes;
  summary.messages += part.messages;
  summary.body_bytes += body_bytes;
}

/// Takes the sections of a backup in their order.
class SummaryBuilder {
 public:
  Result<> take(const Section& section) {
    const std::uint64_t offset = section.place.offset;
    if (section.type < SectionType::header || section.type > SectionType::transfers)
      return take_unknown(section);
    const SectionType expected = !has_header_                    ? SectionType::header
                                 : summary.definitions.is_null() ? SectionType::definitions
                                                                 : SectionType::queue;
    if (std::min(section.type, SectionType::queue) != expected ||
        (routes_ && section.type != SectionType::messages))
      return damaged_at(offset, "the section is out of order");
    if (section.type == SectionType::routes || section.type == SectionType::letter_routes)
      return take_routes(section);
    if (section.type == SectionType::transfers) return take_transfers(section);
    if (section.type == SectionType::messages) return take_messages(section);
    json::value object = parse_object(section.content);
    if (object.is_null()) return damaged_at(offset, "the section is not a JSON object");
    if (section.type == SectionType::queue) return take_queue(object, offset);
    if (section.type == SectionType::end) return take_end(object, offset);
    if (section.type == SectionType::header)
      take_header(object);
    else
      summary.definitions = std::move(object);
    return {};
  }

  BackupSummary summary;

 private:
  Result<> take_unknown(const Section& section) {
    const auto type = static_cast<unsigned>(section.type);
    if (!section.optional)
      return make_error(Errc::unsupported,
                        fmt::format("the section at byte {} has type {}, which is of a newer "
                                    "release; use the tools of that release",
                                    section.place.offset, type));
    if (std::ranges::count(summary.skipped_types, type) == 0) summary.skipped_types.push_back(type);
    return {};
  }

  void take_header(const json::value& object) {
    BackupHeader& header = summary.header;
    header.id = text_field(object, "id");
    header.began_ms = number_in(object, "began_ms");
    header.cluster_name = text_field(object, "cluster_name");
    header.product_version = text_field(object, "product_version");
    header.from_data_dir = flag_in(object, "from_data_dir");
    if (value_in(object, "vhost").is_string()) header.vhost = text_field(object, "vhost");
    if (value_in(object, "queue_pattern").is_string())
      header.queue_pattern = text_field(object, "queue_pattern");
    has_header_ = true;
  }

  Result<> take_queue(const json::value& object, std::uint64_t offset) {
    SavedQueue queue;
    queue.type = text_field(object, "type");
    queue.id = {text_field(object, "vhost"), text_field(object, "name"), queue.type == "delayed"};
    queue.definition = value_in(object, "definition");
    queue.uid = number_in(object, "uid");
    if (number_in(object, "number") != summary.queues.size() || !names_.insert(queue.id).second)
      return damaged_at(offset, "the queue's number or name is not valid");
    summary.queues.push_back({std::move(queue)});
    return {};
  }

  Result<> take_routes(const Section& section) {
    const auto decoded = broker::SliceRoutes::decode(section.content);
    if (!decoded) return damaged_at(section.place.offset, "the routes are not valid");
    routes_ = {section.place, decoded->routes.front().position, decoded->routes.back().position,
               section.type == SectionType::routes};
    return {};
  }

  Result<> take_transfers(const Section& section) {
    ByteReader in(section.content);
    const std::uint32_t number = in.u32();
    auto decoded = broker::SliceTransfers::decode(in.bytes(in.remaining()));
    if (!in.ok() || !decoded || number >= summary.queues.size())
      return damaged_at(section.place.offset, "the transfers are not valid");
    broker::SliceTransfers& all = summary.queues[number].transfers;
    for (const auto& decision : decoded->decisions) {
      if (!all.decisions.empty() && decision.position < all.decisions.back().end())
        return damaged_at(section.place.offset, "the transfers are out of order");
      all.add(decision);
    }
    if (!decoded->receipts.empty()) all.receipts = std::move(decoded->receipts);
    return {};
  }

  Result<> take_messages(const Section& section) {
    const std::uint64_t offset = section.place.offset;
    const auto decoded = decode_messages(section.content, nullptr);
    if (!decoded) return damaged_at(offset, decoded.error().text);
    if (decoded->queue >= summary.queues.size())
      return damaged_at(offset, "the messages belong to no queue");
    QueueSummary& queue = summary.queues[decoded->queue];
    const broker::ContentsSlice& slice = decoded->slice;
    if (slice.from != queue.next() || slice.stream != (queue.queue.type == "stream"))
      return damaged_at(offset, "the messages do not continue " + describe(queue.queue.id));
    QueuePart part{section.place, slice.next, slice.messages(),
                   slice.stream ? 0 : decoded->body_bytes, decoded->expires};
    for (const auto& run : slice.stretches) part.bytes += slice.stream ? run.bytes : 0;
    for (const auto& returned : slice.returned)
      part.may_leave |= returned.state != broker::ContentsSlice::Returned::State::ready;
    if (const auto routes = std::exchange(routes_, std::nullopt)) {
      if (queue.queue.id.delayed != routes->is_of_exchange || slice.stream ||
          routes->first < slice.from || routes->last >= slice.next)
        return damaged_at(offset, "the routes before the section belong to other messages");
      part.routes = routes->place;
    }
    count_part(summary, queue, part, decoded->body_bytes);
    return {};
  }

  Result<> take_end(const json::value& object, std::uint64_t offset) {
    if (number_in(object, "queues") != summary.queues.size() ||
        number_in(object, "messages") != summary.messages)
      return damaged_at(offset, "the end record counts other queues or messages than the file has");
    summary.ended_ms = number_in(object, "ended_ms");
    for (const json::value& item : array_in(object, "incomplete")) {
      const std::uint64_t number = number_in(item, "number");
      if (number >= summary.queues.size())
        return damaged_at(offset, "the end record names a queue that the file does not have");
      summary.queues[number].incomplete = text_field(item, "reason");
    }
    return {};
  }

  /// A routes section, with its lowest and highest position.
  struct Routes {
    SectionPlace place;
    std::uint64_t first, last;
    bool is_of_exchange;
  };

  bool has_header_{false};
  std::optional<Routes> routes_;  ///< of the next section
  std::set<QueueName> names_;
};

}  // namespace

Result<> BackupWriter::await_writing() { return writing_.valid() ? writing_.get() : Result<>(); }

Result<> BackupWriter::write(SectionType type, std::string_view content, bool optional) {
  if (auto earlier = await_writing(); !earlier) return earlier;
  Result<> written = frames_.write(type, content, optional);
  summary_.file_bytes = frames_.bytes_written();
  return written;
}

Result<> BackupWriter::begin(BackupHeader header, const json::value& definitions) {
  json::object object{{"id", header.id},
                      {"began_ms", header.began_ms},
                      {"product_version", header.product_version},
                      {"from_data_dir", header.from_data_dir}};
  set_text_field(object, "cluster_name", header.cluster_name);
  if (header.vhost) set_text_field(object, "vhost", *header.vhost);
  if (header.queue_pattern) set_text_field(object, "queue_pattern", *header.queue_pattern);
  summary_.header = std::move(header);
  if (auto written = write(SectionType::header, json_text(object)); !written) return written;
  return write(SectionType::definitions, json_text(definitions));
}

Result<std::uint32_t> BackupWriter::add_queue(SavedQueue queue) {
  const auto number = static_cast<std::uint32_t>(summary_.queues.size());
  json::object object{{"number", number}, {"type", queue.type}};
  if (queue.uid != 0) object["uid"] = queue.uid;
  set_text_field(object, "vhost", queue.id.vhost);
  set_text_field(object, "name", queue.id.name);
  object["definition"] = std::exchange(queue.definition, nullptr);
  summary_.queues.push_back({std::move(queue)});
  if (auto written = write(SectionType::queue, json_text(object)); !written) return written.error();
  return number;
}

Result<> BackupWriter::add_messages(std::uint32_t number, const broker::ContentsSlice& slice) {
  if (slice.stretches.empty()) return {};
  QueueSummary& queue = summary_.queues.at(number);
  if (slice.from != queue.next())
    return make_error(Errc::internal,
                      fmt::format("the messages of {} go on at position {}, not at {}",
                                  describe(queue.queue.id), slice.from, queue.next()));
  if (auto written = add_transfers(number, {slice.transfers.decisions}); !written) return written;
  const auto routes = queue.queue.id.delayed ? SectionType::routes : SectionType::letter_routes;
  if (!slice.routes.empty())
    if (auto written = write(routes, slice.routes.encode(), true); !written) return written;
  const std::uint64_t body_bytes = encode_messages(number, slice, section_);
  count_part(summary_, queue, {{}, slice.next, slice.messages()}, body_bytes);
  if (section_.size() < kWriteBesideBytes) return write(SectionType::messages, section_);
  if (auto earlier = await_writing(); !earlier) return earlier;
  section_.swap(section_in_writing_);
  writing_ = std::async(std::launch::async, [this] {
    return frames_.write(SectionType::messages, section_in_writing_);
  });
  return {};
}

Result<> BackupWriter::add_transfers(std::uint32_t queue, const broker::SliceTransfers& transfers) {
  if (transfers.empty()) return {};
  std::string section;
  ByteWriter(section).u32(queue);
  return write(SectionType::transfers, section + transfers.encode(), true);
}

void BackupWriter::mark_incomplete(std::uint32_t queue, std::string why) {
  summary_.queues.at(queue).incomplete = std::move(why);
}

Result<> BackupWriter::finish(std::uint64_t ended_ms) {
  summary_.ended_ms = ended_ms;
  json::array incomplete;
  for (std::size_t number = 0; number < summary_.queues.size(); ++number)
    if (const std::string& why = summary_.queues[number].incomplete; !why.empty())
      incomplete.push_back(json::object{{"number", number}, {"reason", why}});
  const json::object object{{"ended_ms", ended_ms},
                            {"queues", summary_.queues.size()},
                            {"messages", summary_.messages},
                            {"incomplete", std::move(incomplete)}};
  return write(SectionType::end, json_text(object));
}

Result<BackupSummary> read_backup(FrameReader& frames,
                                  const std::function<void(const BackupSummary&)>& progress) {
  SummaryBuilder builder;
  for (bool ended = false; !ended;) {
    const auto section = frames.next();
    if (!section) return section.error();
    if (auto taken = builder.take(*section); !taken) return taken.error();
    builder.summary.file_bytes = frames.bytes_read();
    if (progress) progress(builder.summary);
    ended = section->type == SectionType::end;
  }
  if (auto ended = frames.expect_end(); !ended) return ended.error();
  return std::move(builder.summary);
}

std::string new_backup_id() {
  std::random_device random;
  return fmt::format("{:08x}{:08x}{:08x}{:08x}", random(), random(), random(), random());
}

}  // namespace warren::backup

#include "node/migration/streams/stream_plan.h"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>

namespace warren::migration {

StreamDialect dialect_of(const Estate& estate, const Source& source) {
  const auto urls = source.addresses.find("stream");
  if (urls == source.addresses.end() || urls->second.empty()) return StreamDialect::amqp;
  if (!estate.version.starts_with("3.")) return StreamDialect::current;
  int minor = 0;
  std::from_chars(estate.version.data() + 2, estate.version.data() + estate.version.size(), minor);
  return minor < 13 ? StreamDialect::legacy : StreamDialect::current;
}

void add_unrevealed(const Estate& estate, const Source& source, Sentences& left_behind) {
  if (dialect_of(estate, source) == StreamDialect::amqp)
    left_behind.add(
        "the old broker has no stream plugin, so streams move with AMQP 0-9-1: they keep their "
        "offsets, but not their times, batches, stored offsets and publishing ids");
  else if (!estate.plugins.contains("rabbitmq_stream_management"))
    left_behind.add(
        "without the plugin rabbitmq_stream_management, stored offsets and publishing ids of "
        "streams move only for the names in --stream-names");
  else if (estate.version.starts_with("3."))
    left_behind.add(
        "stored offsets and publishing ids of streams move only for the names in --stream-names, "
        "and for those that the old broker shows while their clients are connected");
}

void check_streams(const Estate& estate, const Record& record, Findings& findings) {
  const auto count = std::ranges::count_if(
      estate.queues, [](const auto& queue) { return queue.second.kind == QueueKind::stream; });
  if (count == 0) return;
  add_unrevealed(estate, record.source, findings.left_behind);
  findings.differences.add(
      fmt::format("the old broker does not reveal the size of its {} streams; add that of its "
                  "folder 'stream' to the room",
                  count));
  findings.differences.add(
      "the old broker assigns the offsets of streams until 'finish'; a message that is published "
      "here is confirmed at once, but readers and backups get it only when it has passed through "
      "the old stream and the history is copied");
  if (dialect_of(estate, record.source) == StreamDialect::current)
    findings.differences.add(
        "the old broker does not reveal filter values, so copied messages of streams pass every "
        "filter");
}

}  // namespace warren::migration

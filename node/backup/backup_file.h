#pragma once
// The sections of a backup and their order: header, definitions, queues with their messages, end.
// docs/reference/backup-format.md is the specification. Owner: one thread per instance.

#include <boost/json/value.hpp>
#include <cstdint>
#include <functional>
#include <future>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/result.h"
#include "node/backup/frames.h"
#include "node/backup/saved_queue.h"
#include "node/message/contents_slice.h"

namespace warren::backup {

struct BackupHeader {
  std::string id{};  ///< random
  std::uint64_t began_ms{0};
  std::string cluster_name{};
  std::string product_version{};
  bool from_data_dir{false};
  std::optional<std::string> vhost{};  ///< set if the backup was narrowed by it
  std::optional<std::string> queue_pattern{};
};

/// A messages section.
struct QueuePart {
  SectionPlace place;
  std::uint64_t next{0};  ///< the position after its last message
  std::uint64_t messages{0};
  std::uint64_t bytes{0};  ///< as a length limit counts them: bodies, or the records of a stream
  bool may_leave{false};   ///< a message has a TTL of its own, or is a dead letter
  std::optional<SectionPlace> routes{};  ///< the section with the routes of its messages
};

struct QueueSummary {
  SavedQueue queue{};
  std::uint64_t messages{0}, body_bytes{0};
  std::string incomplete{};  ///< why messages may be missing; empty if none are
  std::vector<QueuePart> parts{};
  broker::SliceTransfers transfers{};  ///< all decisions, and the last receipts
  std::uint64_t next() const { return parts.empty() ? 1 : parts.back().next; }
};

/// Everything in a backup but its messages.
struct BackupSummary {
  BackupHeader header;
  boost::json::value definitions;
  std::vector<QueueSummary> queues;  ///< by their numbers
  std::uint64_t ended_ms{0};
  std::uint64_t messages{0}, body_bytes{0}, file_bytes{0};
  /// The types of the optional sections that this release does not know.
  std::vector<unsigned> skipped_types;
};

/// A large section is compressed and written on another thread, which then calls the sink.
/// Order: begin, then queues and messages, then finish.
/// Errors of every call: those of the sink, possibly from an earlier section.
class BackupWriter {
 public:
  explicit BackupWriter(ByteSink sink) : frames_(std::move(sink)) {}

  Result<> begin(BackupHeader header, const boost::json::value& definitions);
  /// Returns the queue's number.
  Result<std::uint32_t> add_queue(SavedQueue queue);
  /// Leaves out the slice's receipts.
  /// Errors: internal, if the slice does not begin where the queue's last one ended.
  Result<> add_messages(std::uint32_t queue, const broker::ContentsSlice& slice);
  /// Receipts replace the earlier ones. Order: after all messages that they cover.
  Result<> add_transfers(std::uint32_t queue, const broker::SliceTransfers& transfers);
  void mark_incomplete(std::uint32_t queue, std::string why);
  Result<> finish(std::uint64_t ended_ms);

  /// Describes what has been written. It has no definitions, and no transfers, and its parts have
  /// only counts.
  const BackupSummary& summary() const { return summary_; }

 private:
  Result<> write(SectionType type, std::string_view content, bool optional = false);
  Result<> await_writing();

  FrameWriter frames_;
  BackupSummary summary_;
  std::string section_, section_in_writing_;
  std::future<Result<>> writing_;  ///< last, so that it is awaited first
};

/// Reads a backup to its end and checks all of it. `progress` is called after each section.
/// Errors: those of FrameReader::next.
Result<BackupSummary> read_backup(FrameReader& frames,
                                  const std::function<void(const BackupSummary&)>& progress = {});

/// A new value for BackupHeader::id.
std::string new_backup_id();

}  // namespace warren::backup

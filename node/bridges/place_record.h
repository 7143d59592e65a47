#pragma once
// The place of a shovel in its source stream, as a record in the metadata. The stream may be on
// another broker, where AMQP 0-9-1 can store no offset.

#include <boost/json/object.hpp>
#include <cstdint>
#include <optional>
#include <string>

#include "node/broker/broker.h"
#include "node/clients/link_publishes.h"
#include "node/shovel/stream_progress.h"

namespace warren::server {

/// The record also names the shovel's *pass* through the stream. Its tenure and a message's offset
/// are the number of a transfer, so the queues leave out what a successor repeats behind the place.
/// Invariant: a tenure is used only after the record has it, and only with one stream of one
/// cluster. Owner: the shovel's run.
class PlaceRecord {
 public:
  /// A `shovel` without a component is static, and has a record for each node.
  PlaceRecord(broker::Broker& broker, const metadata::ParameterDef& shovel);

  /// As ShovelHost::open_stream(). `job` describes what is moved where; the place of another job is
  /// ignored. `stream` is 0 if another broker has the stream.
  std::optional<shovel::StreamStart> open(const std::string& job, metadata::QueueUid stream);
  /// Makes the next open() begin a new pass at the starting point.
  void end_pass() { ended_tenure_ = pass_.tenure; }
  /// Stores the place of the open pass, unless the record has it. Without `at_once`, it does so at
  /// most once a second.
  void store(const std::optional<shovel::StreamPlace>& place, bool at_once);
  /// Tells the destination's channel the number of the next publish. `channel` may be null.
  void note_offset(broker::LinkPublishes* channel, std::optional<std::int64_t> offset,
                   const std::optional<shovel::StreamPlace>& place) const;

  /// Deletes the records of the dynamic shovels that no longer exist.
  static void delete_unused(broker::Broker& broker);

 private:
  std::uint64_t new_tenure() const;
  std::uint64_t find_oldest_tenure() const;

  broker::Broker& broker_;
  const std::string name_;
  std::string job_;  ///< a hash
  broker::LinkPublishes::StreamPass pass_;
  bool is_proposed_{false};  ///< the record has not been seen with `pass_` yet
  std::uint64_t ended_tenure_{0};
  std::uint64_t epoch_{0};  ///< of the site, when the pass was opened
  Millis since_ms_{0};      ///< see StreamStart
  Millis due_at_{0};
};

}  // namespace warren::server

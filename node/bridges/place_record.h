#pragma once
// The place of a shovel in its source stream, as a record in the metadata. The stream may be on
// another broker, where AMQP 0-9-1 can store no offset.

#include <cstdint>
#include <optional>
#include <string>

#include "node/broker/broker.h"
#include "node/shovel/stream_progress.h"

namespace warren::server {

/// Owner: the shovel's run.
class PlaceRecord {
 public:
  /// A `shovel` without a component is static, and has a record for each node.
  PlaceRecord(broker::Broker& broker, const metadata::ParameterDef& shovel);

  /// `job` describes what is moved where. The place of another job is ignored.
  std::optional<shovel::StreamPlace> load(const std::string& job);
  /// Stores the place of the last job that was loaded, unless the record has it. Without `at_once`,
  /// it does so at most once a second.
  void store(const shovel::StreamPlace& place, bool at_once);

  /// Deletes the records of the dynamic shovels that no longer exist.
  static void delete_unused(broker::Broker& broker);

 private:
  broker::Broker& broker_;
  const std::string name_;
  std::string job_;  ///< a hash
  Millis due_at_{0};
};

}  // namespace warren::server

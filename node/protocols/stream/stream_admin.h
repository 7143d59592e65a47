#pragma once
// The commands that create, delete and locate streams and super streams.

#include <functional>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "node/clients/topology.h"
#include "node/protocols/stream/context.h"

namespace warren::stream_protocol {

/// The streams of a super stream, in the order of its partitions.
std::vector<metadata::BindingDef> partitions_of(const Context& context, std::string_view name);

/// Owner: the session. Each function handles and ends the context's current command.
class StreamAdmin {
 public:
  explicit StreamAdmin(Context& context) : context_(context), topology_(context.caller) {}

  void create();
  void remove();
  /// `has_begun` says that an earlier attempt may have created a part of the super stream.
  void create_super_stream(broker::Attempt attempt = {}, bool has_begun = false);
  /// `begun` has the partitions that an earlier attempt may have deleted.
  void delete_super_stream(broker::Attempt attempt = {},
                           const std::optional<std::set<metadata::QueueUid>>& begun = {});
  /// Route and Partitions.
  void list_partitions(broker::Attempt attempt = {});
  /// Metadata.
  void locate(broker::Attempt attempt = {});

 private:
  using Commands = std::vector<metadata::Command>;

  Result<metadata::QueueDef> definition(std::string_view name) const;
  Result<void> require(access::Permission permission, access::ResourceKind kind,
                       std::string_view name) const;
  Result<Commands> super_stream_creation(bool has_begun) const;
  Result<Commands> super_stream_deletion() const;
  /// Returns true if `again` will repeat the current command.
  bool retries(const Error& error, broker::Attempt attempt, const broker::Caller::Retry& again);
  std::function<void(Result<void>)> respond_when_applied(broker::Attempt attempt,
                                                         const broker::Caller::Retry& again);

  Context& context_;
  broker::Topology topology_;
};

}  // namespace warren::stream_protocol

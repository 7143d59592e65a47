#pragma once
// Records a link in the header x-received-from of the messages that cross it, and recognises the
// messages that have travelled far enough. It works on the encoded properties. Pure.

#include <array>
#include <cstdint>
#include <string>
#include <string_view>

#include "base/field_table.h"
#include "node/shovel/client.h"

namespace warren::federation {

/// Whether an entry of x-received-from or x-bound-from names this vhost of this cluster.
bool has_visited(const FieldArray& hops, std::string_view cluster, std::string_view vhost);

/// Owner: the link, which creates one for each connection.
class HopStamp {
 public:
  struct ExchangeHop {
    std::string uri, exchange;
    std::string upstream_cluster, upstream_vhost;
    std::string downstream_cluster, downstream_vhost;
    std::int64_t max_hops{1};
  };
  struct QueueHop {
    std::string uri, queue;
  };
  enum class Verdict : std::uint8_t { forward, drop, malformed };

  HopStamp(const ExchangeHop& hop, bool keeps_user_id);
  HopStamp(const QueueHop& hop, bool keeps_user_id);

  /// After the verdict `forward`, properties() holds the properties to publish with.
  Verdict apply(const shovel::Incoming& message);
  std::string_view properties() const { return properties_; }

 private:
  void set_entry(const FieldTable& entry);
  /// Appends the header for a message that has crossed links before. False means to drop it.
  bool append_later_hop(std::string_view header, bool redelivered);
  bool append_headers(std::string_view headers, const shovel::Incoming& message);

  const bool of_queue_, keeps_user_id_;
  std::string downstream_cluster_, downstream_vhost_;
  std::int64_t max_hops_{1};
  std::array<FieldTable, 2> entries_;     ///< this link's entry, indexed by `redelivered`
  std::array<std::string, 2> first_hop_;  ///< the encoded header with only that entry
  std::string properties_;
};

}  // namespace warren::federation

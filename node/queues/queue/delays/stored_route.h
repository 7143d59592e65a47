#pragma once
// The queues that a kept message waits for, as the log stores them in the message's mark
// (codec::Returns). Pure. README.md describes the bytes.

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "node/message/added_headers.h"
#include "node/queues/queue/delays/target_lines.h"
#include "node/queues/queue/log_codec.h"

namespace warren::broker {

struct StoredRoute {
  /// No encoded headers begin like this. The mark alone revokes an earlier route.
  static constexpr std::string_view kMark{"\0\0", 2};

  bool has_arrived{false};               ///< some other queue has accepted the message
  std::vector<TargetLines::Stop> stops;  ///< by ascending target, which is 0 for a dead letter

  std::string encode() const;
  /// Returns nothing unless the bytes are a whole route with at least one queue.
  static std::optional<StoredRoute> decode(std::string_view bytes);
};

/// Returns the encoded route in a message's mark, or no bytes. The result refers to the mark.
std::string_view route_in(const codec::Returns& mark);
/// Puts an encoded route into a mark. No bytes revoke the route that it has. Until the feature flag
/// lasting_transfers allows to share routes, one of more than `unshared_bytes_max` does so too.
void set_route_in(codec::Returns& mark, std::string route, bool may_share,
                  std::size_t unshared_bytes_max = kAddedHeadersBytesMax);

}  // namespace warren::broker

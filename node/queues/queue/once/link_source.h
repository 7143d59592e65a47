#pragma once
// The sources of the transfers that come from no queue. Each channel of a shovel or a federation
// link is such a source.

#include <cstdint>

#include "cluster/metadata/types.h"

namespace warren::broker {

/// No replicated queue has a uid from here on.
inline constexpr metadata::QueueUid kFirstLinkSource = std::uint64_t{1} << 62;

constexpr metadata::QueueUid link_source(std::uint64_t hash) {
  return kFirstLinkSource + hash % kFirstLinkSource;
}
constexpr bool is_link_source(metadata::QueueUid source) { return source >= kFirstLinkSource; }

}  // namespace warren::broker

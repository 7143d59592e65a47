#pragma once
// The leader's part of a request that lists, cancels or releases delayed messages.

#include <optional>
#include <string_view>

#include "node/control/admin.h"
#include "node/queues/queue/delays/delay_index.h"

namespace warren::server {

inline constexpr const char* kDelayedBatchMethod = "delayed_batch";

/// Parses the `next` of an earlier answer. An empty text is the beginning.
std::optional<broker::DelayPlace> parse_delay_place(std::string_view text);

/// Answers when the changes of the batch are durable.
void delayed_batch(AdminCall& call);

/// In front of the `from` of a batch, this selects only the message at that place. A leader that
/// does not know the mark refuses the batch, whereas it would ignore an argument and take them all.
inline constexpr char kOnlyPlaceMark = '=';

}  // namespace warren::server

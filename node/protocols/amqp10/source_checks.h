#pragma once
// Refuses a source whose distribution mode or filters its link would not obey. Pure.

#include <optional>
#include <string_view>

#include "node/wire/amqp10/filter/stream_filter.h"
#include "node/wire/amqp10/performatives.h"

namespace warren::amqp10 {

/// The distribution modes: a delivery takes the message out of its source, or leaves it there.
inline constexpr std::string_view kMoveMode = "move", kCopyMode = "copy";

/// Checks a source that gives each message to one receiver, and cannot filter.
std::optional<Fault> check_queue_source(const Terminus& source);
/// Checks a source that is an exchange. The link has a queue of its own, which suits both modes.
std::optional<Fault> check_exchange_source(const Terminus& source);
/// `filter` was made from the source's filter set.
std::optional<Fault> check_stream_source(const Terminus& source, const StreamFilter& filter);

}  // namespace warren::amqp10

#pragma once
// The log record of a stored offset that says which node has sent it. A node repeats an unanswered
// request, and the repetition must not replace a newer offset. Pure.

#include <cstdint>
#include <string>
#include <string_view>

#include "base/result.h"
#include "node/message/message.h"
#include "node/queues/queue/producers.h"

namespace warren::broker {

/// The body of a kOffsetRequest that asks the leader to log the offset's origin.
inline constexpr std::string_view kLogOrigin = "1";
/// The kind of the log record. It must differ from every codec::Kind and every Tracked.
inline constexpr char kOffsetOriginKind = 68;

struct OffsetOrigin {
  Origin origin{};
  std::uint64_t refused{0};  ///< the highest sequence number refused from that node
  std::string_view record;   ///< the plain record of the offset
};

/// Notes the request in `producers`, and returns what the leader appends for the plain `record`.
std::string take_offset(const std::string& record, const MessageView& request, const Origin& origin,
                        Producers& producers);
bool has_offset_origin(std::string_view record);
/// The result points into `record`. Errors: corruption.
Result<OffsetOrigin> decode_offset_origin(std::string_view record);

}  // namespace warren::broker

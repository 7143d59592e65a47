#pragma once
// The messages of a stream that are on their way to the old broker, in the form that it needs.
// Pure.

#include <cstdint>
#include <deque>
#include <string>
#include <string_view>

#include "node/queues/stream/follow_exchange.h"

namespace warren::migration {

enum class StreamDialect : std::uint8_t {
  amqp,    ///< there is no stream plugin
  legacy,  ///< before 3.13: no filter values, and another form of AMQP 0-9-1 messages
  current,
};

/// One entry of the stream protocol, or one message.
struct Outgoing {
  std::uint64_t number{0};  ///< see FollowState
  std::uint32_t count{1};
  std::string entry{};   ///< empty for AMQP
  std::string record{};  ///< empty for an entry of a pack, except for AMQP
  std::string filter_value{};
  std::string reference{};  ///< of the client's publisher, if it has a name
  std::uint64_t id{0};
  Millis ms{0};  ///< when it was published
};

/// The messages of the answer from the first outgoing one on, up to the first gap among them.
std::deque<Outgoing> outgoing_of(const broker::FollowAnswer& answer, std::string_view stream,
                                 StreamDialect dialect);

}  // namespace warren::migration

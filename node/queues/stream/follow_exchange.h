#pragma once
// The request and the answer of the control method follow_stream. Pure.

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "node/queues/stream/follow_state.h"

namespace warren::broker {

struct FollowChange {
  FollowStep step;
  std::string records{};  ///< one chunk, if the step adds messages
};

struct FollowRequest {
  std::uint64_t version{0};  ///< of the state before the first change
  bool wants_outgoing{false}, wants_offsets{false};
  std::vector<FollowChange> changes{};
};
std::string encode_follow_request(const FollowRequest& request);
std::optional<FollowRequest> decode_follow_request(std::string_view bytes);

/// Everything in it is committed.
struct FollowAnswer {
  struct Records {
    Position first{0};
    std::string bytes;
  };
  FollowState state;
  Position next{1};
  std::uint64_t waiting{0};       ///< messages in the outbox
  FollowState::Numbers offsets;   ///< the stored ones
  std::vector<Records> outgoing;  ///< the first whole chunks that overlap first_outgoing()

  /// The first range of own messages, or else the positions of the outbox.
  FollowState::Positions first_outgoing() const {
    if (!state.own.empty()) return state.own.front();
    return {state.outbox_first, state.outbox_first + waiting};
  }
};
std::string encode_follow_answer(const FollowAnswer& answer);
std::optional<FollowAnswer> decode_follow_answer(std::string_view bytes);

}  // namespace warren::broker

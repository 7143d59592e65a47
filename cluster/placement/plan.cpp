#include "cluster/placement/plan.h"

#include <array>

namespace warren::placement {

namespace {

struct ReasonWords {
  std::string_view name, text;
};

constexpr auto kReasonWords = std::to_array<ReasonWords>({
    {"missing_copy", "the queue needs this copy"},
    {"zones", "spreads the copies over the zones"},
    {"reversal", "takes back a move whose target is running out of space"},
    {"earlier_move", "the move was already under way"},
    {"emptying", "the node is being emptied"},
    {"low_space", "the node's disc is near its limit"},
    {"disc_use", "evens out the use of the discs"},
    {"load", "spreads the leaders of busy queues"},
    {"copy_count", "evens out the numbers of copies"},
    {"leader_count", "evens out the numbers of leaders"},
});
static_assert(kReasonWords.size() == static_cast<std::size_t>(MoveReason::leader_count) + 1);

}  // namespace

std::string_view move_reason_name(MoveReason reason) {
  return kReasonWords.at(static_cast<std::size_t>(reason)).name;
}

std::string_view move_reason_text(MoveReason reason) {
  return kReasonWords.at(static_cast<std::size_t>(reason)).text;
}

bool copy_fits(std::uint64_t bytes, std::uint64_t room, std::uint64_t reserve, MoveReason reason) {
  // The newest part of a copy is in the write-ahead log as well as in the tables.
  constexpr std::uint64_t kWrittenTwice = 256 << 20;
  // Even an empty queue writes its traffic to that log.
  constexpr std::uint64_t kRoomForTraffic = 64 << 20;
  std::uint64_t remains = std::max(2 * reserve, kRoomForTraffic);
  if (reason == MoveReason::emptying) remains = reserve;
  if (is_required(reason)) remains = reserve / 2;
  return bytes + std::min(bytes, kWrittenTwice) + remains <= room;
}

}  // namespace warren::placement

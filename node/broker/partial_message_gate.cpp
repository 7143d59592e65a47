#include "node/broker/partial_message_gate.h"

#include <algorithm>
#include <tuple>

#include "node/broker/large_body_admission.h"

namespace warren::broker {

void PartialMessageGate::look(std::uint64_t excess, std::uint64_t most) {
  most_ = most;
  if (excess == 0) {
    clients_.clear();
    turn_ = excess_ = unfreed_ = 0;
    return;
  }
  unfreed_ -= std::min(unfreed_, excess_ - std::min(excess_, excess));
  excess_ = excess;
  if (turn_ != 0) return;
  std::uint64_t here = 0;
  auto next = clients_.end();
  // A large body that has hardly begun may still wait for its admission, so it comes last.
  const auto rank = [](const Client& client) {
    constexpr std::uint64_t kLarge = LargeBodyAdmission::kLargeBytes;
    return std::tuple(client.passed_over, client.here < kLarge && client.left > kLarge,
                      client.left);
  };
  for (auto at = clients_.begin(); at != clients_.end(); ++at) {
    here += at->second.here;
    if (at->second.waits && (next == clients_.end() || rank(at->second) < rank(next->second)))
      next = at;
  }
  // Otherwise consumers must free memory first, and more input would only add to the excess.
  if (next != clients_.end() && here >= excess && unfreed_ + next->second.left <= most_)
    turn_ = next->first;
}

bool PartialMessageGate::may_send(std::uint64_t session, const PartialMessages& half,
                                  std::uint64_t received) {
  Client& client = clients_[session];
  if (turn_ == session) unfreed_ += received - client.received;
  client.here = half.bytes;
  client.left = half.least_left;
  client.received = received;
  client.waits = turn_ != session || unfreed_ > most_;
  if (client.waits && turn_ == session)
    pass_over(session);  // it sent parts of many messages and completed none
  return !client.waits;
}

void PartialMessageGate::pass_over(std::uint64_t session) {
  if (turn_ != session) return;
  turn_ = 0;
  ++clients_[session].passed_over;
}

void PartialMessageGate::forget(std::uint64_t session) {
  clients_.erase(session);
  if (turn_ == session) turn_ = 0;
}

}  // namespace warren::broker

#include "node/broker/memory/delivery_room.h"

#include <fmt/format.h>

#include <algorithm>
#include <bit>
#include <vector>

#include "node/broker/broker.h"

namespace warren::broker {

namespace {

/// A grant is not used if another consumer has taken the message meanwhile.
constexpr Millis kGrantMs = 250;
/// Other nodes are told of each change, so the restriction does not end at once.
constexpr Millis kRestrictedMs = 2'000;
constexpr Millis kReviewGapMs = 2'000;

}  // namespace

DeliveryRoom::DeliveryRoom(Broker& broker)
    : broker_(broker), account_(broker.memory().account(MemoryUse::deliveries)) {}

std::size_t DeliveryRoom::allowance() const {
  constexpr std::uint64_t kMost = 256 << 10;
  const std::uint64_t each =
      account_.share() / 8 /
      std::max<std::size_t>({broker_.sessions().size(), remote_consumers_, 1});
  return std::bit_floor(std::clamp<std::uint64_t>(each, ConsumerSink::kSmallBytes, kMost));
}

bool DeliveryRoom::admits(Client& client, std::size_t bytes, const Block* block) {
  if (!is_short() && bytes < MemoryAccount::kLargeItem) return true;
  ClientMemory::Output& output = client.memory.output;
  if (bytes <= allowance()) return true;
  const bool is_granted = output.grant.bytes() >= bytes;
  output.grant.clear();
  if (is_granted) return true;
  const MemoryLine::Rank rank = MemoryLine::rank_of(client.traffic().send_oct - output.slow_until);
  // Another connection holds the same body, so this one needs only its frames.
  if (block != nullptr && block->is_pinned() && line_.fits(0, rank)) return true;
  return line_.admits({client.id(), bytes}, rank);
}

void DeliveryRoom::grant() {
  constexpr int kAtOnce = 64;
  if (grants_.empty() && line_.empty()) return;
  const Millis now = broker_.env().running_ms();
  for (; !grants_.empty() && grants_.front().second <= now; grants_.pop_front())
    if (Client* client = broker_.clients().find(grants_.front().first);
        client != nullptr && client->memory.output.granted_ms + kGrantMs <= now)
      client->memory.output.grant.clear();
  for (int count = 0; count < kAtOnce; ++count) {
    const auto waiter = line_.next();
    if (!waiter) return;
    line_.serve(waiter->client);
    Client* client = broker_.clients().find(waiter->client);
    if (client == nullptr || client->over()) continue;
    client->memory.output.grant.set(account_, waiter->bytes);
    client->memory.output.granted_ms = now;
    grants_.emplace_back(waiter->client, now + kGrantMs);
    client->resume_deliveries();
  }
}

bool DeliveryRoom::end_turn() {
  remote_consumers_ = broker_.pipes().remote_consumers();
  if (line_.next()) broker_.env().want_turn();
  if (!is_short() && !is_restricted_) return false;
  const Millis now = broker_.env().running_ms();
  if (is_short()) short_ms_ = now;
  const bool is_restricted = now - short_ms_ < kRestrictedMs;
  return std::exchange(is_restricted_, is_restricted) != is_restricted;
}

bool DeliveryRoom::review_client(Client& client, Millis now, bool is_first_review) {
  ClientMemory::Output& output = client.memory.output;
  const std::uint64_t sent = client.traffic().send_oct;
  const std::uint64_t sent_lately = sent - std::exchange(output.reviewed_at, sent);
  const std::size_t unsent = client.unsent_bytes();
  if (!is_first_review && sent_lately < unsent / 4) output.slow_until = sent;
  if (unsent == 0 || is_first_review || sent_lately != 0 || client.activity().has_read_lately)
    output.stalled_since = 0;
  else if (output.stalled_since == 0)
    output.stalled_since = now;
  return output.stalled_since != 0 && now - output.stalled_since >= kStallMs;
}

void DeliveryRoom::review(bool ends_shortage) {
  if (!is_restricted_ && !ends_shortage) return;
  broker_.env().want_turn();
  // The trial lasts until the client is found slow. The unsigned difference may wrap around.
  if (Client* trusted = broker_.clients().find(line_.promote()))
    trusted->memory.output.slow_until = trusted->traffic().send_oct - MemoryLine::kTrialBytes;
  const Millis now = broker_.env().running_ms();
  const bool is_first_review = now - std::exchange(reviewed_ms_, now) > kReviewGapMs;
  std::vector<std::uint64_t> stalled;
  for (const auto& [id, client] : broker_.sessions())
    if (review_client(*client, now, is_first_review)) stalled.push_back(id);
  std::uint64_t needed = ends_shortage ? account_.used() : line_.wanted_bytes();
  for (const std::uint64_t id : stalled) {
    Client* client = broker_.clients().find(id);
    if (client == nullptr || needed == 0) continue;
    const std::uint64_t unsent = client->unsent_bytes();
    needed -= std::min(needed, unsent);
    client->abort(
        fmt::format("the client has read nothing for {} s, and other clients need the memory of "
                    "its {} unsent bytes",
                    kStallMs / 1000, unsent));
  }
}

}  // namespace warren::broker

#include "node/broker/memory/body_room.h"

#include <fmt/format.h>

#include <algorithm>
#include <bit>
#include <vector>

#include "node/broker/broker.h"

namespace warren::broker {

namespace {

constexpr Millis kPatienceMs = 1'000;

/// A prompt client sends a megabyte in a second.
bool is_prompt(const ClientMemory::Body& body, Millis now) {
  return now - body.promised_ms <= kPatienceMs + static_cast<Millis>(body.received >> 10);
}

/// A body of unknown size gets its promises in steps that double.
std::uint64_t expected_size(const PartialBody& body, std::uint64_t allowance) {
  constexpr std::uint64_t kFirstStep = 1 << 20;
  if (body.is_size_known) return body.received + body.missing;
  if (body.received <= allowance) return body.received;
  return std::max(kFirstStep, std::bit_ceil(body.received));
}

}  // namespace

BodyRoom::BodyRoom(Broker& broker)
    : broker_(broker), account_(broker.memory().account(MemoryUse::partial_messages)) {}

std::uint64_t BodyRoom::allowance() const {
  constexpr std::uint64_t kLeast = 2 << 10, kMost = 256 << 10;
  return std::clamp(account_.share() / 8 / std::max<std::size_t>(broker_.sessions().size(), 1),
                    kLeast, kMost);
}

bool BodyRoom::admits(Client& client, const PartialBody& partial) {
  note_received(client, partial.received);
  ClientMemory::Body& body = client.memory.body;
  const std::uint64_t free_bytes = allowance();
  const std::uint64_t size = expected_size(partial, free_bytes);
  if (body.is_promised && size <= body.charge.bytes()) return true;
  if (size <= free_bytes) return true;
  const bool is_begun =
      !partial.is_message || (body.promised_ms != 0 && body.received > free_bytes);
  withdraw_promise(client);
  const MemoryLine::Rank rank =
      is_begun ? MemoryLine::kBegun : MemoryLine::rank_of(body.prompt_bytes);
  const bool is_blocked = rank != MemoryLine::kBegun && broker_.alarms().any();
  if ((partial.is_urgent && account_.room() != 0) ||
      (!is_blocked && !is_over_limit(body) && line_.admits({client.id(), size}, rank))) {
    promise(client, size);
    return true;
  }
  line_.add({client.id(), size}, rank);
  broker_.env().want_turn();
  return false;
}

/// A client can interleave the messages of many channels without ever completing one.
bool BodyRoom::is_over_limit(const ClientMemory::Body& body) const {
  return body.received > account_.share() / 2 + broker_.options().max_message_size;
}

void BodyRoom::note_received(Client& client, std::uint64_t received) {
  ClientMemory::Body& body = client.memory.body;
  if (received == body.received) return;
  body.received = received;
  body.heard_ms = broker_.env().running_ms();
  if (!body.is_promised) charge_received(body);
}

/// The first bytes of thousands of waiting clients must not fill the share for which they wait.
void BodyRoom::charge_received(ClientMemory::Body& body) {
  body.charge.set(
      body.promised_ms != 0 ? account_ : broker_.memory().account(MemoryUse::unread_input),
      body.received);
}

void BodyRoom::end(Client& client) {
  ClientMemory::Body& body = client.memory.body;
  if (body.is_promised)
    body.prompt_bytes =
        is_prompt(body, broker_.env().running_ms()) ? body.prompt_bytes + body.received : 0;
  body.received = 0;
  body.promised_ms = 0;
  withdraw_promise(client);
  if (!line_.empty()) broker_.env().want_turn();
}

void BodyRoom::forget(Client& client) {
  line_.remove(client.id());
  end(client);
}

void BodyRoom::promise(Client& client, std::uint64_t bytes) {
  ClientMemory::Body& body = client.memory.body;
  line_.remove(client.id());
  body.charge.set(account_, bytes);
  body.promised_ms = body.heard_ms = std::max<Millis>(broker_.env().running_ms(), 1);
  promises_ += std::exchange(body.is_promised, true) ? 0 : 1;
}

void BodyRoom::withdraw_promise(Client& client) {
  ClientMemory::Body& body = client.memory.body;
  promises_ -= std::exchange(body.is_promised, false) ? 1 : 0;
  charge_received(body);
}

/// Without room, the body with the most bytes goes on alone, because it frees the most.
std::optional<MemoryLine::Waiter> BodyRoom::next_waiter() const {
  if (const auto waiter = line_.next(broker_.alarms().any() ? MemoryLine::kBegun : 0))
    return waiter;
  if (promises_ != 0) return std::nullopt;
  const auto begun = line_.waiters(MemoryLine::kBegun);
  const auto largest = std::ranges::max_element(begun, {}, [this](const MemoryLine::Waiter& one) {
    return broker_.clients().find(one.client)->memory.body.received;
  });
  if (largest != begun.end()) return *largest;
  const bool has_room = account_.used() < account_.share() / 4 && !broker_.alarms().any();
  return has_room ? line_.oldest() : std::nullopt;
}

void BodyRoom::grant() {
  constexpr int kAtOnce = 16;
  for (int count = 0; !line_.empty(); ++count) {
    const auto waiter = next_waiter();
    if (!waiter) return;
    if (count == kAtOnce) return broker_.env().want_turn();
    line_.serve(waiter->client);
    Client& client = *broker_.clients().find(waiter->client);
    if (is_over_limit(client.memory.body)) {
      client.close(CloseReason::out_of_memory,
                   fmt::format("the node has no memory for {} bytes of incomplete messages",
                               client.memory.body.received));
      continue;
    }
    promise(client, waiter->bytes);
    client.gate_changed();
  }
}

/// A body that has hardly begun costs little while it waits again.
bool BodyRoom::should_withdraw(const ClientMemory::Body& body, Millis now) const {
  const bool is_large = body.charge.bytes() >= MemoryAccount::kLargeItem;
  const bool is_late = now - body.heard_ms >= kPatienceMs || (is_large && !is_prompt(body, now));
  return body.is_promised && is_late && body.received <= body.charge.bytes() / 4;
}

void BodyRoom::review(bool ends_shortage) {
  const Millis now = broker_.env().running_ms();
  if (line_.empty() && !ends_shortage) return;
  if (!broker_.alarms().any()) line_.promote();
  broker_.env().want_turn();
  std::vector<Client*> holders;
  std::uint64_t unpromised = 0;
  for (const auto& [id, client] : broker_.sessions()) {
    ClientMemory::Body& body = client->memory.body;
    if (body.promised_ms == 0) continue;
    if (!body.is_promised) unpromised += body.received;
    // A client is not to blame for the time in which the node does not read it.
    if (client->activity().is_input_paused)
      body.heard_ms = now;
    else
      holders.push_back(client);
  }
  const bool is_needed = ends_shortage || !broker_.alarms().any();
  for (Client* client : holders) {
    ClientMemory::Body& body = client->memory.body;
    if (should_withdraw(body, now) && unpromised + body.received <= account_.share() / 8) {
      unpromised += body.received;
      withdraw_promise(*client);
    } else if (is_needed && now - body.heard_ms >= kStallMs && body.charge.bytes() > allowance()) {
      client->close(CloseReason::out_of_memory,
                    fmt::format("no part of an incomplete message has arrived for {} s, and other "
                                "clients need its memory",
                                kStallMs / 1000));
    }
  }
}

}  // namespace warren::broker

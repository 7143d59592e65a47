#include "node/broker/memory/body_room.h"

#include <fmt/format.h>

#include <algorithm>
#include <bit>
#include <span>
#include <tuple>
#include <utility>
#include <vector>

#include "node/broker/broker.h"

namespace warren::broker {

namespace {

using BodyStage = ClientMemory::Body::Stage;

bool is_admitted_large(const ClientMemory::Body& body) {
  return body.stage == BodyStage::reserved || body.stage == BodyStage::slow;
}

void clear_alarm_state(ClientMemory::Body& body) {
  body.is_stopped = false;
  body.wasted_chances = 0;
}

/// The lowest finishes first. A large body that has hardly begun may still lack its reservation.
auto finishing_order(const ClientMemory::Body& body) {
  const bool has_hardly_begun = body.received < kLargeBodyBytes && body.missing > kLargeBodyBytes;
  return std::tuple(body.wasted_chances, has_hardly_begun, body.missing);
}

/// A prompt client sends a megabyte in a second.
bool is_prompt(const ClientMemory::Body& body, Millis now) {
  return now - body.promised_ms <= BodyRoom::kPatienceMs + static_cast<Millis>(body.received >> 10);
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

WaitReason BodyRoom::admit(Client& client, const PartialBody& partial) {
  Body& body = client.memory.body;
  set_received(body, partial.received);
  const bool has_alarm = broker_.alarms().any();
  if (has_alarm && partial.in_alarm == BodyInAlarm::stops)
    return may_finish(client, partial) ? WaitReason::none : WaitReason::alarm;
  if (!obtain_promise(client, partial)) return WaitReason::body_memory;
  if (has_alarm && partial.in_alarm == BodyInAlarm::reads_on) {
    // Nothing is reserved during an alarm, so a wait would stop the consumers until it ends. The
    // protocol's closed windows limit the body instead.
    if (!is_admitted_large(body) || !obtain_reservation(client, partial)) end_reservation(client);
    return WaitReason::none;
  }
  if (!has_alarm) body.began_before_alarm = true;
  const bool may_be_large = partial.is_size_known || partial.received > kLargeBodyBytes;
  if (may_be_large && partial.is_message && !obtain_reservation(client, partial))
    return WaitReason::body_memory;
  return WaitReason::none;
}

void BodyRoom::note_partial(Client& client, std::uint64_t received) {
  Body& body = client.memory.body;
  if (received < body.received) {
    const Millis promised_ms = body.promised_ms;
    end_promise(client);
    if (received != 0) body.promised_ms = promised_ms;  // another channel's body has begun too
  }
  set_received(body, received);
}

void BodyRoom::end(Client& client) {
  end_promise(client);
  end_reservation(client);
  client.memory.body.began_before_alarm = false;
  clear_alarm_state(client.memory.body);
  in_alarm_.erase(client.id());
  if (finisher_ == &client) finisher_ = nullptr;
}

void BodyRoom::forget(Client& client) {
  line_.remove(client.id());
  end(client);
}

bool BodyRoom::is_admitted(const Client& client) {
  const Body& body = client.memory.body;
  return is_admitted_large(body) ||
         (body.began_before_alarm && body.is_promised && body.received <= kLargeBodyBytes);
}

bool BodyRoom::is_waiting(const Client& client) const {
  return client.memory.body.stage == BodyStage::waiting || line_.contains(client.id());
}

Millis BodyRoom::running_ms() const { return broker_.env().running_ms(); }

void BodyRoom::set_received(Body& body, std::uint64_t received) {
  if (received == body.received) return;
  body.received = received;
  body.heard_ms = running_ms();
  if (!body.is_promised) charge_received(body);
}

// ---- promises from the share of the budget ------------------------------------------------------

std::uint64_t BodyRoom::allowance() const {
  constexpr std::uint64_t kLeast = 2 << 10, kMost = 256 << 10;
  return std::clamp(account_.share() / 8 / std::max<std::size_t>(broker_.sessions().size(), 1),
                    kLeast, kMost);
}

bool BodyRoom::obtain_promise(Client& client, const PartialBody& partial) {
  Body& body = client.memory.body;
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
  const bool is_urgent = partial.in_alarm == BodyInAlarm::reads_on && broker_.alarms().any();
  if ((is_urgent && account_.room() != 0) ||
      (!is_blocked && !is_over_limit(body) && line_.admits({client.id(), size}, rank))) {
    promise(client, size);
    return true;
  }
  line_.add({client.id(), size}, rank);
  broker_.env().want_turn();
  return false;
}

/// A client can interleave the messages of many channels without ever completing one.
bool BodyRoom::is_over_limit(const Body& body) const {
  return body.received > account_.share() / 2 + broker_.options().max_message_size;
}

/// The first bytes of thousands of waiting clients must not fill the share for which they wait.
void BodyRoom::charge_received(Body& body) {
  body.charge.set(
      body.promised_ms != 0 ? account_ : broker_.memory().account(MemoryUse::unread_input),
      body.received);
}

void BodyRoom::end_promise(Client& client) {
  Body& body = client.memory.body;
  if (body.is_promised)
    body.prompt_bytes = is_prompt(body, running_ms()) ? body.prompt_bytes + body.received : 0;
  body.received = 0;
  body.promised_ms = 0;
  withdraw_promise(client);
  if (!line_.empty()) broker_.env().want_turn();
}

void BodyRoom::promise(Client& client, std::uint64_t bytes) {
  Body& body = client.memory.body;
  line_.remove(client.id());
  body.charge.set(account_, bytes);
  body.promised_ms = body.heard_ms = std::max<Millis>(running_ms(), 1);
  promises_ += std::exchange(body.is_promised, true) ? 0 : 1;
}

void BodyRoom::withdraw_promise(Client& client) {
  Body& body = client.memory.body;
  promises_ -= std::exchange(body.is_promised, false) ? 1 : 0;
  charge_received(body);
}

/// Without room, the body with the most bytes goes on alone, because it frees the most. The
/// promises of bodies that wait for a reservation must not stop an admitted body, for whose end
/// they wait.
std::optional<MemoryLine::Waiter> BodyRoom::next_waiter() const {
  if (const auto waiter = line_.next(broker_.alarms().any() ? MemoryLine::kBegun : 0))
    return waiter;
  const auto unused_promises =
      std::ranges::count_if(std::span(large_).subspan(admitted_large_),
                            [](const Client* client) { return client->memory.body.is_promised; });
  if (std::cmp_greater(promises_, unused_promises)) return std::nullopt;
  const auto begun = line_.waiters(MemoryLine::kBegun);
  if (promises_ != 0) {
    const auto admitted = std::ranges::find_if(begun, [this](const MemoryLine::Waiter& one) {
      return is_admitted_large(broker_.clients().find(one.client)->memory.body);
    });
    return admitted == begun.end() ? std::nullopt : std::optional(*admitted);
  }
  const auto largest = std::ranges::max_element(begun, {}, [this](const MemoryLine::Waiter& one) {
    return broker_.clients().find(one.client)->memory.body.received;
  });
  if (largest != begun.end()) return *largest;
  const bool has_room = account_.used() < account_.share() / 4 && !broker_.alarms().any();
  return has_room ? line_.oldest() : std::nullopt;
}

void BodyRoom::grant_promises() {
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
bool BodyRoom::should_withdraw(const Body& body, Millis now) const {
  const bool is_large = body.charge.bytes() >= MemoryAccount::kLargeItem;
  const bool is_late = now - body.heard_ms >= kPatienceMs || (is_large && !is_prompt(body, now));
  return body.is_promised && is_late && body.received <= body.charge.bytes() / 4;
}

void BodyRoom::review(bool ends_shortage) {
  const Millis now = running_ms();
  if (has_waiting_large_body()) broker_.env().want_turn();
  if (line_.empty() && !ends_shortage) return;
  if (!broker_.alarms().any()) line_.promote();
  broker_.env().want_turn();
  std::vector<Client*> holders;
  std::uint64_t unpromised = 0;
  for (const auto& [id, client] : broker_.sessions()) {
    Body& body = client->memory.body;
    if (body.promised_ms == 0) continue;
    if (!body.is_promised) unpromised += body.received;
    if (!client->activity().is_input_paused) {
      holders.push_back(client);
      continue;
    }
    // A client is not to blame for the time in which the node does not read it. After a long
    // pause, however, the rest of its body is not expected until it asks again.
    body.heard_ms = now;
    if (!body.stops_in_alarm && body.stage == BodyStage::slow &&
        now - std::max(body.progress_ms, held_ms_) >= kSilenceMs)
      body.missing = 0;
  }
  const bool is_needed = ends_shortage || !broker_.alarms().any();
  for (Client* client : holders) {
    Body& body = client->memory.body;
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

// ---- reservations in the measured memory --------------------------------------------------------

bool BodyRoom::obtain_reservation(Client& client, const PartialBody& partial) {
  Body& body = client.memory.body;
  const std::uint64_t input = client.traffic().recv_oct;
  body.missing = partial.least_missing;
  // So much other input means that the client has abandoned the body, for example with its channel.
  if (input - body.input_at_start >= 2 * body.reservation) end_reservation(client);
  const bool is_new = body.stage == BodyStage::none;
  if (is_new && body.missing <= kLargeBodyBytes) return true;
  if (is_new || input - body.input_at_progress >= kLargeBodyBytes) {
    body.input_at_progress = input;
    body.progress_ms = running_ms();
  }
  if (!is_new) return is_admitted_large(body);
  body.stage = BodyStage::waiting;
  body.reservation = body.missing;
  body.input_at_start = input;
  body.stops_in_alarm = partial.in_alarm == BodyInAlarm::stops;
  large_.push_back(&client);
  return large_[admitted_large_] == &client && reserve_next();
}

/// Admits the first waiting body if it fits. A body that does not fit is admitted alone after
/// kSettleMs, so that every wait ends.
bool BodyRoom::reserve_next() {
  const Millis now = running_ms();
  std::uint64_t reserved = 0, expected = 0;
  for (const Client* client : std::span(large_).first(admitted_large_)) {
    const Body& other = client->memory.body;
    const bool is_reserved = other.stage == BodyStage::reserved;
    const bool is_silent = now - std::max(other.heard_ms, held_ms_) >= kSilenceMs;
    if (is_reserved) reserved += other.reservation;
    if (is_reserved || (!other.stops_in_alarm && !is_silent)) expected += other.missing;
  }
  Body& body = large_[admitted_large_]->memory.body;
  const FlowControl& flow = broker_.flow();
  const bool is_crowded = reserved != 0 && reserved + body.reservation > flow.memory_share();
  if (is_crowded || expected != 0) busy_ms_ = now;
  const bool fits = !is_crowded && expected + body.missing <= flow.large_body_limit();
  if (!fits && now - std::max({busy_ms_, held_ms_, body.progress_ms}) < kSettleMs) return false;
  body.stage = BodyStage::reserved;
  body.progress_ms = body.heard_ms = busy_ms_ = now;
  ++admitted_large_;
  return true;
}

/// A slow client loses its reservation, because the measurements of memory keep up with it. No
/// client counts as slow for the time in which the node holds all publishers.
void BodyRoom::grant_reservations() {
  if (!has_waiting_large_body()) return;
  const Millis now = running_ms();
  if (!broker_.flow().is_open() || broker_.alarms().any()) {
    held_ms_ = now;
    return;
  }
  for (Client* client : std::span(large_).first(admitted_large_))
    if (Body& body = client->memory.body; now - std::max(body.progress_ms, held_ms_) > kPatienceMs)
      body.stage = BodyStage::slow;
  while (has_waiting_large_body() && reserve_next()) large_[admitted_large_ - 1]->gate_changed();
}

void BodyRoom::end_reservation(Client& client) {
  Body& body = client.memory.body;
  if (body.stage == BodyStage::none) return;
  if (is_admitted_large(body)) --admitted_large_;
  body.stage = BodyStage::none;
  std::erase(large_, &client);
  if (has_waiting_large_body()) broker_.env().want_turn();
}

// ---- bodies that sustain a memory alarm ---------------------------------------------------------

void BodyRoom::set_excess(std::uint64_t bytes) {
  if (bytes == 0) {
    for (const auto& [id, client] : in_alarm_) clear_alarm_state(client->memory.body);
    in_alarm_.clear();
    finisher_ = nullptr;
    excess_ = unfreed_ = 0;
    return;
  }
  unfreed_ -= std::min(unfreed_, excess_ - std::min(excess_, bytes));
  excess_ = bytes;
  if (finisher_ != nullptr) return;
  std::uint64_t received = 0;
  Client* next = nullptr;
  for (const auto& [id, client] : in_alarm_) {
    const Body& body = client->memory.body;
    received += body.received;
    if (body.is_stopped &&
        (next == nullptr || finishing_order(body) < finishing_order(next->memory.body)))
      next = client;
  }
  // Otherwise consumers must free memory first, and more input would only add to the excess.
  if (next != nullptr && received >= excess_ &&
      unfreed_ + next->memory.body.missing <= broker_.options().max_message_size)
    finisher_ = next;
}

bool BodyRoom::may_finish(Client& client, const PartialBody& partial) {
  if (!broker_.alarms().is_set(broker_.options().node_name, "memory")) return false;
  in_alarm_.try_emplace(client.id(), &client);
  Body& body = client.memory.body;
  const std::uint64_t input = client.traffic().recv_oct;
  if (finisher_ == &client) unfreed_ += input - body.input_at_stop;
  body.input_at_stop = input;
  body.missing = partial.least_missing;
  // The client has sent parts of many messages, and has completed none.
  if (unfreed_ > broker_.options().max_message_size) pass_over(client);
  body.is_stopped = finisher_ != &client;
  return !body.is_stopped;
}

void BodyRoom::note_unstopped(Client& client, bool is_idle) {
  in_alarm_.try_emplace(client.id(), &client);
  if (is_idle) pass_over(client);
}

void BodyRoom::pass_over(Client& client) {
  if (finisher_ != &client) return;
  finisher_ = nullptr;
  ++client.memory.body.wasted_chances;
}

}  // namespace warren::broker

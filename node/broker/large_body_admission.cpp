#include "node/broker/large_body_admission.h"

#include <algorithm>
#include <utility>

namespace warren::broker {

bool LargeBodyAdmission::may_send(std::uint64_t client, std::uint64_t missing,
                                  std::uint64_t received, Millis now, InAlarm in_alarm) {
  if (const auto known = bodies_.find(client); known != bodies_.end()) {
    Body& body = known->second;
    if (std::exchange(body.missing, missing) != missing) body.heard_ms = now;
    if (received - body.received >= kLargeBytes) {
      body.received = received;
      body.progress_ms = now;
    }
    if (received < body.overdue) return body.admitted;
    forget(client);  // it has abandoned the body, for example by closing the channel
  }
  if (missing <= kLargeBytes) return true;
  Body& body = bodies_[client] =
      Body{missing, missing, received, received + 2 * missing, now, now, in_alarm, false};
  if (waiting_.empty() && fits(body, now))
    reserve(body, now);
  else
    waiting_.push_back(client);
  return body.admitted;
}

bool LargeBodyAdmission::is_admitted(std::uint64_t client) const {
  const auto known = bodies_.find(client);
  return known != bodies_.end() && known->second.admitted;
}

bool LargeBodyAdmission::is_waiting(std::uint64_t client) const {
  return bodies_.contains(client) && !is_admitted(client);
}

/// The bytes that admitted clients may still send without asking again.
std::uint64_t LargeBodyAdmission::promised(Millis now) const {
  std::uint64_t bytes = 0;
  for (const auto& [client, body] : bodies_) {
    const bool goes_on = body.in_alarm == InAlarm::continues && now - body.heard_ms < kSilenceMs;
    if (body.admitted && (body.reserved != 0 || goes_on)) bytes += body.missing;
  }
  return bytes;
}

bool LargeBodyAdmission::fits(const Body& body, Millis now) {
  if (reserved_ != 0 && reserved_ + body.reserved > room_) {
    busy_ms_ = now;
    return false;
  }
  const std::uint64_t others = promised(now);
  if (others != 0) busy_ms_ = now;
  if (others + body.missing <= limit_) return true;
  return now - std::max(busy_ms_, body.progress_ms) >= kSettleMs;
}

void LargeBodyAdmission::reserve(Body& body, Millis now) {
  body.admitted = true;
  body.progress_ms = body.heard_ms = busy_ms_ = now;
  reserved_ += body.reserved;
}

void LargeBodyAdmission::forget(std::uint64_t client) {
  const auto known = bodies_.find(client);
  if (known == bodies_.end()) return;
  if (known->second.admitted)
    reserved_ -= known->second.reserved;
  else
    std::erase(waiting_, client);
  bodies_.erase(known);
}

/// A slow client continues without a reservation. The node's measurements of memory keep up with
/// it.
std::vector<std::uint64_t> LargeBodyAdmission::admit(Millis now) {
  std::vector<std::uint64_t> admitted;
  if (waiting_.empty()) return admitted;
  for (auto& [client, body] : bodies_)
    if (body.admitted && now - body.progress_ms > kPatienceMs)
      reserved_ -= std::exchange(body.reserved, 0);
  while (!waiting_.empty() && fits(bodies_.at(waiting_.front()), now)) {
    reserve(bodies_.at(waiting_.front()), now);
    admitted.push_back(waiting_.front());
    waiting_.pop_front();
  }
  return admitted;
}

void LargeBodyAdmission::excuse_delay(Millis now) {
  for (auto& [client, body] : bodies_) body.progress_ms = body.heard_ms = now;
}

}  // namespace warren::broker

#include "node/broker/large_body_admission.h"

#include <utility>

namespace warren::broker {

bool LargeBodyAdmission::may_send(std::uint64_t client, std::uint64_t missing,
                                  std::uint64_t received, Millis now) {
  if (const auto known = bodies_.find(client); known != bodies_.end()) {
    Body& body = known->second;
    if (received - body.received >= kLargeBytes) {
      body.received = received;
      body.progress_ms = now;
    }
    if (received < body.overdue) return body.admitted;
    forget(client);  // it has abandoned the body, for example by closing the channel
  }
  if (missing <= kLargeBytes) return true;
  Body& body = bodies_[client] = Body{missing, received, received + 2 * missing, now, false};
  if (waiting_.empty() && fits(body))
    reserve(body, now);
  else
    waiting_.push_back(client);
  return body.admitted;
}

void LargeBodyAdmission::reserve(Body& body, Millis now) {
  body.admitted = true;
  body.progress_ms = now;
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
  while (!waiting_.empty() && fits(bodies_.at(waiting_.front()))) {
    reserve(bodies_.at(waiting_.front()), now);
    admitted.push_back(waiting_.front());
    waiting_.pop_front();
  }
  return admitted;
}

void LargeBodyAdmission::excuse_delay(Millis now) {
  for (auto& [client, body] : bodies_) body.progress_ms = now;
}

}  // namespace warren::broker

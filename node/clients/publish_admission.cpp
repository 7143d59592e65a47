#include "node/clients/publish_admission.h"

#include <algorithm>
#include <utility>

#include "node/broker/fairness/fair_admission.h"
#include "node/broker/memory/client_rooms.h"
#include "node/broker/quotas/quotas.h"

namespace warren::broker {

WaitReason PublishAdmission::request_body(Broker& broker, const std::string& vhost,
                                          std::uint64_t bytes, RequestCallback then) {
  if (broker.alarms().any()) return WaitReason::none;  // request_message() refuses it at once
  const FlowControl& brakes = broker.flow();
  FairAdmission& fairness = brakes.fairness();
  if (brakes.has_room() && fairness.admits_request(vhost, bytes)) return WaitReason::none;
  if (brakes.waiting_for_room() + fairness.parked_requests(vhost) >= kWaitingRequestsMax)
    then(false);
  else
    fairness.when_request_admitted(vhost, bytes, [repeat = std::move(then)] { repeat(true); });
  if (!brakes.is_open()) return WaitReason::in_flight;
  return brakes.turn_has_room() ? WaitReason::fair_share : WaitReason::turn;
}

WaitReason PublishAdmission::request_message(Broker& broker, const std::string& user,
                                             const std::string& vhost, RequestCallback then) {
  if (broker.alarms().any()) return WaitReason::alarm;
  const bool is_within_rate =
      !broker.flow().limits_rates() ||
      broker.clients().quotas().admits_request(user, vhost, std::move(then));
  return is_within_rate ? WaitReason::none : WaitReason::rate_quota;
}

void PublishAdmission::note_wait(WaitReason reason) {
  FlowState& state = client_.flow;
  const Millis now = client_.broker().steady_ms();
  state.recent_wait.record(wait_with_subject(client_, reason), now);
  if (reason == WaitReason::none) {
    state.waits_since = 0;
    return;
  }
  if (state.waits_since == 0) state.waits_since = std::max<Millis>(now, 1);
  state.last_reason = reason;
}

/// An open transaction leaves memory only through its commit, which lies behind its next messages.
/// Its share of the budget limits it instead of this node's memory alarm.
bool PublishAdmission::passes_alarm() const {
  const ClientMemory::Transactions& open = client_.memory.transactions;
  Broker& broker = client_.broker();
  return open.bytes != 0 && !open.has_published_in_alarm && !broker.alarms().blocks_for_disc() &&
         broker.clients().rooms().causes_shortage();
}

WaitReason PublishAdmission::granted_message(bool is_begun) {
  if (client_.broker().alarms().any()) return command();
  return is_begun ? begun_message() : message();
}

WaitReason PublishAdmission::buffered_message() {
  return flow().is_within_rate(client_) ? command() : note(WaitReason::rate_quota);
}

WaitReason PublishAdmission::body(const PartialBody& body, BodyInAlarm in_alarm,
                                  std::uint64_t least_missing) {
  has_body_ = true;
  Broker& broker = client_.broker();
  if (broker.alarms().any() && in_alarm != BodyInAlarm::completes && !passes_alarm())
    return note(in_alarm == BodyInAlarm::stops ? stopped_body(body, least_missing)
                                               : unstoppable_body(body));
  PartialBody charged = body;
  charged.is_message = body.is_message && !(broker.alarms().any() && passes_alarm());
  if (!broker.clients().rooms().bodies().admits(client_, charged))
    return note(WaitReason::body_memory);
  began_before_alarm_ = began_before_alarm_ || !broker.alarms().any();
  // A large body must also fit into the measured memory of every node.
  const bool is_paced = body.is_size_known || body.received > LargeBodyAdmission::kLargeBytes;
  if (is_paced && charged.is_message &&
      !flow().admits_body(client_, least_missing, client_.traffic().recv_oct,
                          in_alarm == BodyInAlarm::stops ? InAlarm::stops : InAlarm::continues))
    return note(WaitReason::body_memory);
  return command();
}

/// If incomplete messages sustain the alarm, one client at a time may complete one.
WaitReason PublishAdmission::stopped_body(const PartialBody& body, std::uint64_t least_missing) {
  Broker& broker = client_.broker();
  Alarms& alarms = broker.alarms();
  const bool has_turn = alarms.is_set(broker.options().node_name, "memory") &&
                        alarms.bodies().may_send(client_.id(), {1, body.received, least_missing},
                                                 client_.traffic().recv_oct);
  return has_turn ? WaitReason::none : WaitReason::alarm;
}

/// Nothing is admitted during an alarm, so waiting would stop the consumers until it ends. The
/// protocol's closed windows limit the body instead, as long as the share of all bodies has room.
WaitReason PublishAdmission::unstoppable_body(const PartialBody& body) {
  PartialBody urgent = body;
  urgent.is_urgent = true;
  if (!client_.broker().clients().rooms().bodies().admits(client_, urgent))
    return WaitReason::body_memory;
  if (!flow().has_admitted_body(client_) ||
      !flow().admits_body(client_, body.missing, client_.traffic().recv_oct))
    flow().end_body(client_.id());
  return WaitReason::none;
}

WaitReason PublishAdmission::last_bytes() {
  const WaitReason reason =
      client_.broker().alarms().any() ? note(WaitReason::none) : begun_message();
  if (reason == WaitReason::none) flow().end_body(client_.id());
  return reason;
}

void PublishAdmission::note_partial(std::uint64_t received) {
  BodyRoom& bodies = client_.broker().clients().rooms().bodies();
  if (ClientMemory::Body& body = client_.memory.body; received < body.received) {
    const Millis promised_ms = body.promised_ms;
    bodies.end(client_);
    if (received != 0) body.promised_ms = promised_ms;  // another channel's body has begun too
  }
  has_body_ = true;
  bodies.note_received(client_, received);
}

bool PublishAdmission::has_admitted_body() const {
  const ClientMemory::Body& body = client_.memory.body;
  return flow().has_admitted_body(client_) || (began_before_alarm_ && body.is_promised &&
                                               body.received <= LargeBodyAdmission::kLargeBytes);
}

bool PublishAdmission::waits_with_body() const {
  return flow().waits_for_admission(client_) ||
         client_.broker().clients().rooms().bodies().is_waiting(client_);
}

void PublishAdmission::forget_body() {
  has_body_ = began_before_alarm_ = false;
  client_.broker().clients().rooms().bodies().end(client_);
  flow().end_body(client_.id());
}

void PublishAdmission::close() {
  end_body();
  client_.broker().clients().rooms().bodies().forget(client_);
}

}  // namespace warren::broker

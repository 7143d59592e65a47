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

BodyRoom& PublishAdmission::room() const { return client_.broker().clients().rooms().bodies(); }

WaitReason PublishAdmission::body(PartialBody partial) {
  has_body_ = true;
  const bool has_alarm = client_.broker().alarms().any();
  if (has_alarm && passes_alarm()) {
    partial.is_message = false;
    partial.in_alarm = BodyInAlarm::completes;
  }
  const WaitReason reason = room().admit(client_, partial);
  const bool is_paced_by_alarm = has_alarm && partial.in_alarm != BodyInAlarm::completes;
  return reason != WaitReason::none || is_paced_by_alarm ? note(reason) : command();
}

WaitReason PublishAdmission::last_bytes() {
  const WaitReason reason =
      client_.broker().alarms().any() ? note(WaitReason::none) : begun_message();
  if (reason == WaitReason::none) end_large_body();
  return reason;
}

void PublishAdmission::note_partial(std::uint64_t received) {
  has_body_ = true;
  room().note_partial(client_, received);
}

void PublishAdmission::note_unstopped(std::uint64_t received, bool is_idle) {
  note_partial(received);
  room().note_unstopped(client_, is_idle);
}

void PublishAdmission::forget_body() {
  has_body_ = false;
  room().end(client_);
}

void PublishAdmission::close() {
  has_body_ = false;
  room().forget(client_);
}

}  // namespace warren::broker

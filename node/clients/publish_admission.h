#pragma once
// Decides whether a connection of any protocol, or an HTTP request, may publish. It asks each brake
// of the node in turn, and records the reason for a wait.

#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>

#include "node/broker/broker.h"
#include "node/broker/memory/body_room.h"

namespace warren::broker {

/// Each question returns WaitReason::none if the client may go on. Otherwise Client::gate_changed
/// or Client::alarm_changed is called when it should ask again. A held queue is known only after
/// routing, so MessageWriter reports it. Owner: its ClientSession.
class PublishAdmission {
 public:
  explicit PublishAdmission(Client& client) : client_(client) {}

  /// Ask before each message.
  WaitReason message() {
    if (client_.broker().alarms().any() && !passes_alarm()) [[unlikely]]
      return note(WaitReason::alarm);
    if (!flow().is_within_rate(client_)) [[unlikely]]
      return note(WaitReason::rate_quota);
    return begun_message();
  }
  /// Ask before the rest of a message that was admitted. It does not wait for a rate quota again,
  /// because its body would stay in memory meanwhile.
  WaitReason begun_message() {
    FlowControl& brakes = flow();
    if (!brakes.is_open()) return note(WaitReason::in_flight);
    if (!brakes.queues_keep_up(client_)) [[unlikely]]
      return note(client_.flow.waits_for_queue != 0 ? WaitReason::queue_behind
                                                    : WaitReason::node_behind);
    if (!brakes.admits_part(client_)) return note(WaitReason::turn);
    return note(brakes.is_within_share(client_) ? WaitReason::none : WaitReason::fair_share);
  }
  /// Ask before a message that the protocol has allowed in advance, and must take in an alarm.
  WaitReason granted_message(bool is_begun);
  /// Ask before a message that is in memory already, such as one of a committed transaction.
  WaitReason buffered_message();
  /// Ask before a command that costs the node as much as a message.
  WaitReason command() {
    return note(flow().admits_part(client_) ? WaitReason::none : WaitReason::turn);
  }
  /// Ask before a command that writes to the disc.
  WaitReason stored_command(bool is_disc_short) {
    return is_disc_short ? note(WaitReason::alarm) : command();
  }

  /// Ask before bytes that do not complete a body.
  WaitReason body(PartialBody partial);
  /// Ask before the last bytes of a large body. No alarm stops them, because a complete message can
  /// leave memory. Queues get such a message at once, so each turn completes only a few.
  WaitReason last_bytes();
  /// Call when the incomplete input has changed. Fewer bytes mean that a body has ended.
  void note_partial(std::uint64_t received);
  /// Call at each tick of an alarm for a body that the alarm would stop, but that does not wait.
  void note_unstopped(std::uint64_t received, bool is_idle);
  /// Call when no large body is left among the incomplete messages.
  void end_large_body() { room().end_reservation(client_); }
  /// Call when the connection has no incomplete message any more.
  void end_body() {
    if (has_body_) forget_body();
  }
  bool has_body() const { return has_body_; }
  /// Whether an alarm must leave the client the means to complete its body.
  bool has_admitted_body() const { return BodyRoom::is_admitted(client_); }
  /// Whether the client has a place among those whose bodies wait for memory.
  bool waits_with_body() const { return room().is_waiting(client_); }
  /// Call when the connection ends.
  void close();

  // An HTTP request has no connection that could pause, so it is repeated after a wait.
  static constexpr std::size_t kWaitingRequestsMax = 1'024;
  /// It is called once for a request that must wait, perhaps at once. The argument is true if the
  /// request should be repeated, and false if it cannot wait.
  using RequestCallback = std::function<void(bool)>;
  /// Ask before the body of a request is parsed.
  static WaitReason request_body(Broker& broker, const std::string& vhost, std::uint64_t bytes,
                                 RequestCallback then);
  /// Ask before the message of a valid request. An alarm refuses it, and `then` is not called.
  static WaitReason request_message(Broker& broker, const std::string& user,
                                    const std::string& vhost, RequestCallback then);

 private:
  FlowControl& flow() const { return client_.broker().flow(); }
  WaitReason note(WaitReason reason) {
    if (reason != WaitReason::none || client_.flow.waits_since != 0) [[unlikely]]
      note_wait(reason);
    return reason;
  }
  void note_wait(WaitReason reason);
  bool passes_alarm() const;
  BodyRoom& room() const;
  void forget_body();

  Client& client_;
  bool has_body_{false};
};

constexpr PublishGate gate_of(WaitReason reason) {
  if (reason == WaitReason::none) return PublishGate::open;
  return reason == WaitReason::alarm ? PublishGate::alarm : PublishGate::flow;
}

}  // namespace warren::broker

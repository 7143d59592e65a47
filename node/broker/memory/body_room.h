#pragma once
// Decides which incomplete messages a node goes on receiving. Such a message can leave memory only
// when it is complete, so the node must not begin more of them than it can finish. Pure.

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include "node/broker/client.h"
#include "node/broker/memory/memory_line.h"

namespace warren::broker {

/// A protocol's treatment of a body that is under way when an alarm begins.
enum class BodyInAlarm : std::uint8_t {
  stops,      ///< it stops reading, and tells the client
  completes,  ///< it reads an admitted body to its end
  reads_on,   ///< it must read on, because its consumers share the connection
};

/// The incomplete input of a connection.
struct PartialBody {
  std::uint64_t received{0};
  /// If the size is not known, this is the most that the protocol allows.
  std::uint64_t missing{0};
  bool is_size_known{true};
  /// No alarm holds back input that is not a message.
  bool is_message{true};
  BodyInAlarm in_alarm{BodyInAlarm::completes};
  /// The bytes that the most complete message lacks, if the connection can have several.
  std::uint64_t least_missing{missing};
};

/// A body above a small allowance needs a promise of all its memory from the share of the budget. A
/// large body then also needs a reservation in the measured memory. If stopped bodies sustain a
/// memory alarm, one client at a time may complete a message. The folder's README has the
/// invariants. Owner: ClientRooms.
class BodyRoom {
 public:
  /// A prompt client sends kLargeBodyBytes in this time.
  static constexpr Millis kPatienceMs = 1'000;
  /// The time in which a node stores a large body and returns its memory to the system.
  static constexpr Millis kSettleMs = 1'000;
  /// The rest of a slow body that no alarm stops is expected until its client is silent this long.
  static constexpr Millis kSilenceMs = 10'000;
  /// A client that sends nothing for this long is closed if its memory is needed.
  static constexpr Millis kStallMs = 20'000;

  explicit BodyRoom(Broker& broker);

  /// Returns `none` if the client may send more. Client::gate_changed or Client::close follows
  /// `body_memory`. After `alarm`, the client asks again at each of its ticks.
  WaitReason admit(Client& client, const PartialBody& partial);
  /// Records the size of the incomplete input. Fewer bytes mean that a message has ended.
  void note_partial(Client& client, std::uint64_t received);
  /// Call at each tick of an alarm for a body that the alarm would stop, but that does not wait.
  void note_unstopped(Client& client, bool is_idle);
  /// The client's large body has ended, but it may have other incomplete messages.
  void end_reservation(Client& client);
  /// The client has no incomplete message any more.
  void end(Client& client);
  /// The connection has ended.
  void forget(Client& client);

  /// Whether an alarm must leave the client the means to complete its body.
  static bool is_admitted(const Client& client);
  bool is_waiting(const Client& client) const;
  bool has_waiting_large_body() const { return admitted_large_ < large_.size(); }

  /// Gives the free part of the share to waiting clients.
  void grant_promises();
  /// Admits waiting large bodies. Call it after FlowControl::check has seen the completed ones.
  void grant_reservations();
  /// Call periodically. While others wait, or if `ends_shortage` is set, silent clients lose their
  /// promises or their connections.
  void review(bool ends_shortage);
  /// Call after each measurement, with the memory above the level of the alarm, or 0.
  void set_excess(std::uint64_t bytes);

 private:
  using Body = ClientMemory::Body;

  Millis running_ms() const;
  void set_received(Body& body, std::uint64_t received);

  std::uint64_t allowance() const;
  bool obtain_promise(Client& client, const PartialBody& partial);
  bool is_over_limit(const Body& body) const;
  std::optional<MemoryLine::Waiter> next_waiter() const;
  void promise(Client& client, std::uint64_t bytes);
  void charge_received(Body& body);
  void withdraw_promise(Client& client);
  void end_promise(Client& client);
  bool should_withdraw(const Body& body, Millis now) const;

  bool obtain_reservation(Client& client, const PartialBody& partial);
  bool reserve_next();

  bool may_finish(Client& client, const PartialBody& partial);
  void pass_over(Client& client);

  Broker& broker_;
  MemoryAccount& account_;
  MemoryLine line_{account_};
  std::size_t promises_{0};

  std::vector<Client*> large_;     // in order of arrival
  std::size_t admitted_large_{0};  // they are the first of large_
  Millis busy_ms_{0};              // when an admitted large body was last seen
  Millis held_ms_{0};              // when the node last held all publishers

  std::map<std::uint64_t, Client*> in_alarm_;  // by id: the clients whose bodies an alarm stops
  Client* finisher_{nullptr};                  // the one of them that may complete a message
  std::uint64_t excess_{0};
  std::uint64_t unfreed_{0};  // bytes that finishers have sent, less the memory freed since
};

}  // namespace warren::broker

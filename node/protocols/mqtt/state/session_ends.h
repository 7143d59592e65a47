#pragma once
// Changes the entry of a session whose connection has ended: it publishes the will when that is
// due, and discards the session when it expires or has lost its queues. Owner: Sessions.

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "node/protocols/mqtt/state/change_line.h"
#include "node/protocols/mqtt/state/deleted_queues.h"
#include "node/protocols/mqtt/state/entries.h"
#include "node/protocols/mqtt/state/offline_timers.h"
#include "node/protocols/mqtt/state/outbox.h"

namespace warren::broker::mqtt_state {

/// The time that a client has to come back after its node has died or stopped.
inline constexpr Millis kWillGraceMs = 10'000;

/// The time that the node of a former connection has to ask a backend about a will that is due.
inline constexpr std::uint64_t kWillCheckMs = 10'000;

/// A change of one session, with the deletions and the will that belong to it.
struct SessionChange {
  Change change;
  std::vector<metadata::QueueUid> queues{};  ///< to be deleted
  std::string will_key{};                    ///< in the outbox; empty = no will goes out
};

/// Each change expects the revision that it was made from, so any node may try it.
class SessionEnds {
 public:
  using Done = std::function<void(const Result<void>&)>;

  SessionEnds(Broker& broker, Outbox& outbox);

  /// Whether a session without a connection had ended `ago_ms` before now.
  bool has_ended(const Entry& entry, const SessionRecord& session, Millis ago_ms = 0);
  enum class Timer : std::uint8_t { nothing_due, should_be_saved, expired };
  /// Tells whether a session's timer calls for advance(). Starts it if the session is offline.
  Timer check_timer(const Entry& entry);
  /// Whether an entry is due shortly before its session's timer, and should just wait for that.
  bool is_due_too_early(const Entry& entry);

  /// Ends the connection that holds `entry`. `grace_ms` is the least delay of Ending::node_leaves.
  /// With `checks_will`, a delayed will is stored as due kWillCheckMs later.
  void disconnect(const Entry& entry, Ending ending, std::optional<std::uint32_t> expiry_s,
                  Millis grace_ms, Done done, bool checks_will = false);
  /// Does what is due for a session without a connection.
  void advance(const Entry& entry, Done done);
  /// Like advance(), but the will is published at once if it is `granted`, and otherwise dropped.
  void decide_will(const Entry& entry, bool granted, Done done);

  /// Adds the deletion of the session's packet ids, and of those of the queues that exist.
  void discard(SessionChange& to, std::string_view client_id,
               const std::vector<std::string>& queues) const;
  /// `is_wanted` is that of ChangeLine::Job.
  void commit(SessionChange change, Done done, std::function<bool()> is_wanted = {});
  DeletedQueues& deleted_queues() { return deleted_; }
  OfflineTimers& timers() { return timers_; }

 private:
  Millis time_offline(const Entry& entry, const SessionRecord& session);
  /// Returns the rest of the expiry interval, which is negative after its end.
  Millis time_left(const Entry& entry, const SessionRecord& session);
  void store(const Entry& entry, SessionRecord session, Done done);

  Broker& broker_;
  Outbox& outbox_;
  ChangeLine line_{broker_};
  DeletedQueues deleted_{broker_};
  OfflineTimers timers_;
};

}  // namespace warren::broker::mqtt_state

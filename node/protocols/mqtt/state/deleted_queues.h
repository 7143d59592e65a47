#pragma once
// Finds the sessions whose queues an operator or an `expires` policy has deleted, and with them the
// subscriptions. Pure. Owner: SessionEnds.

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <utility>

#include "node/protocols/mqtt/state/entries.h"

namespace warren::broker::mqtt_state {

/// The number of the names that belong to queues of a persistent session.
std::ptrdiff_t count_lasting_queues(const Broker& broker, const std::string& vhost,
                                    std::span<const std::string> names);
/// Whether a queue that existed when the record was written has been deleted.
bool lacks_recorded_queue(const Broker& broker, const std::string& vhost,
                          const SessionRecord& session);
/// Returns the entry of the session that the queue belongs to, or null.
const Entry* session_of_queue(const Broker& broker, const metadata::QueueDef& queue);

/// A session's record says whether it has had queues. It does not say so for a queue that the
/// current connection has made, nor if an older release has written it. A note in memory covers
/// these cases. Invariant: there is at most one note for each session.
class DeletedQueues {
 public:
  explicit DeletedQueues(Broker& broker) : broker_(broker) {}

  /// Requires: the session itself has not deleted the queue.
  void note(const Entry& entry, const std::string& queue);
  /// Whether the session has had queues, and has none left.
  bool has_lost_all(const Entry& entry, const SessionRecord& session) const;
  /// Whether the session has lost a queue since its client was last told so.
  bool has_lost_any(const Entry& entry, const SessionRecord& session) const;
  bool empty() const { return notes_.empty(); }
  /// Looks at the next `most` notes, and calls `end` for each session that this node should end.
  /// Returns false after the last note.
  bool visit_some(bool leads, std::size_t most, const std::function<void(const Entry&)>& end);

 private:
  using Id = std::pair<std::string, std::string>;  ///< the virtual host and the key
  struct Note {
    std::uint64_t revision{0};
    bool had_queues{false};  ///< counts only for that revision of the entry
    bool was_connected_here{false};
  };

  bool is_loss_noted(const Entry& entry) const;

  Broker& broker_;
  std::map<Id, Note> notes_;
  std::optional<Id> visited_to_;
};

}  // namespace warren::broker::mqtt_state

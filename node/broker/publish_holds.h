#pragma once
// Knows the queues of the cluster whose publishers must wait. Each node decides about its own disc
// and memory, and tells the others. A virtual host's limit on stored bytes and the alarms of single
// nodes hold publishers in the same way.

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "node/broker/held_publishers.h"
#include "node/broker/hold.h"
#include "node/broker/queue_sizes.h"
#include "node/broker/runaway_detector.h"
#include "node/broker/unconfirmed_publishes.h"
#include "node/queues/queues_owner.h"

namespace warren::broker {

/// Owner: the broker's Alarms.
class PublishHolds {
 public:
  explicit PublishHolds(Broker& broker) : broker_(broker), sizes_(broker), publishers_(broker) {}

  // ---- inputs
  /// Call after the node has measured its disc and memory.
  void set_headroom(Headroom disc, Headroom memory);
  void size_changed(metadata::QueueUid queue) { sizes_.changed(queue); }
  /// `source` has sent a dead letter that it cannot keep to the held queue `target`. The source's
  /// publishers then wait as long as those of the target.
  void note_feeder(metadata::QueueUid source, metadata::QueueUid target);
  /// Call in each turn.
  void reconcile();
  /// Call twice a second.
  void tick();

  // ---- for publishers
  /// Unavailable queues are held while these have used up their room.
  UnconfirmedPublishes& unconfirmed() { return unconfirmed_; }
  std::optional<Hold> hold_of(const metadata::QueueDef& queue) const;
  bool is_held(metadata::QueueUid queue) const;
  /// The same for a message from another queue of the virtual host, which adds no stored bytes.
  bool holds_moves_to(const metadata::QueueDef& queue) const {
    return runaways_.contains(queue.uid) || alarm_hold_of(queue).has_value();
  }
  /// A queue that was not held stays so until this number changes.
  std::uint64_t version() const { return version_; }
  /// The reason for a client; "" if the queue is not held.
  std::string reason(metadata::QueueUid queue) const;
  /// The first held queue of a message without properties; 0 = none.
  metadata::QueueUid first_held(std::string_view vhost, std::string_view exchange,
                                std::string_view key) const;
  /// As HeldPublishers::add.
  void wait(Client& client, metadata::QueueUid queue, std::weak_ptr<char> alive,
            std::function<void()> go_on);
  /// Fills in the targets for which a dead letter or a due message of `source` must wait.
  void mark_held(const metadata::QueueDef& source, Departure& way);
  /// The dead letters that a queue keeps, if some of them have had to wait for a hold; else 0.
  std::uint64_t held_letters(metadata::QueueUid queue) const;

  // ---- for operators
  struct Listed {
    const metadata::QueueDef* queue;
    Hold hold;
    PublishersOfQueue publishers;  ///< on all nodes
  };
  /// The runaway queues, and the other held queues for which a publisher waits.
  std::vector<Listed> list() const;
  /// The stored bytes of a virtual host in the whole cluster.
  std::uint64_t stored_bytes(std::string_view vhost) const;
  QueueSizes& sizes() { return sizes_; }

 private:
  using Holds = std::map<metadata::QueueUid, Hold>;
  struct Limited {
    std::uint64_t limit{0};
    std::uint64_t reported{0};  ///< this node's share, as the other nodes know it
    bool full{false};
  };

  /// A queue of this node whose dead letters have had to wait.
  struct Source {
    metadata::QueueUid target{0};  ///< the last one that was found held
    std::uint64_t letters{0};
    Millis active_at{0};  ///< the last time at which the target was held or letters left
  };

  std::uint64_t letters_of(metadata::QueueUid source) const;
  void review_sources();
  std::optional<Hold> alarm_hold_of(const metadata::QueueDef& queue) const;
  bool measure(Millis now);
  void decide(Millis now);
  void collect_holds();
  void log_changes(const Holds& own);
  void read_limits();
  bool check_limits();
  bool read_alarms();
  void report_stored_bytes();
  void report_publishers();
  void holds_changed();

  static constexpr std::uint64_t kDiscMargin = 1 << 30, kMemoryMargin = 256 << 20;
  static constexpr std::uint64_t kDiscWeightMax = 8;

  Broker& broker_;
  QueueSizes sizes_;
  RunawayDetector disc_{kDiscMargin, kDiscWeightMax}, memory_{kMemoryMargin};
  Headroom disc_headroom_, memory_headroom_;
  std::map<metadata::QueueUid, metadata::QueueUid> feeders_;  // the target of each source
  Holds own_;                                                 // as this node has told the others
  Holds runaways_;                                            // of all nodes
  std::map<std::string, Limited, std::less<>> limited_;       // virtual hosts
  bool any_full_{false};
  std::set<std::uint64_t> alarmed_;  // members, while the alarms' scope is the node
  HeldPublishers publishers_;
  UnconfirmedPublishes unconfirmed_{broker_};
  bool holds_unavailable_{false};
  std::uint64_t version_{1};
  std::uint64_t usage_version_{0};
  Millis measure_at_{0};
  std::size_t measured_{0};  // queues in the current pass
  std::map<metadata::QueueUid, Source> sources_;
  metadata::QueueUid reviewed_to_{0};  // in sources_
  LogLimiter log_limiter_;
};

}  // namespace warren::broker

#pragma once
// Samples the counters of the node's queues, channels, connections and exchanges every few seconds,
// in small steps, so that listings and charts can show rates and history. The sampler exists only
// while a plugin or a request needs it.

#include <array>
#include <boost/asio/steady_timer.hpp>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "node/runtime/node.h"
#include "node/stats/exchange_walk.h"
#include "node/stats/figures.h"
#include "node/stats/queue_samples.h"
#include "node/stats/totals_poll.h"
#include "node/stats/track.h"

namespace warren::server {

/// The columns of a vhost: queue lengths, message counters and network traffic.
struct VhostColumns {
  enum : std::size_t {
    ready,
    unacked,
    messages,
    first_message_count,
    recv_oct = first_message_count + MessageColumns::count,
    send_oct,
    count
  };
  static constexpr Column lengths[] = {
      {"messages", messages}, {"messages_ready", ready}, {"messages_unacknowledged", unacked}};
  static constexpr Column traffic[] = {{"recv_oct", recv_oct}, {"send_oct", send_oct}};
};

/// The sums over a vhost's queues and clients on this node.
struct VhostSums {
  std::uint64_t ready{0}, unacked{0}, consumers{0}, queues{0}, connections{0}, channels{0};
};

/// The totals of this node's queues and channels at the last sample. Counters never decrease,
/// because deleted objects stay in the sums.
struct NodeTotals {
  QueueTotals queues;  ///< the counters include deleted queues
  std::uint64_t connections{0}, channels{0};
  std::uint64_t unacked{0}, unconfirmed{0}, uncommitted{0}, acks_uncommitted{0}, prefetch{0},
      channel_consumers{0};
  std::uint64_t blocked_by_alarm{0}, blocked_by_flow{0};  ///< publishers' connections
  Millis unacked_since{0};                                ///< of the oldest delivery; 0 = none
  // The mean confirm latency and the mean disc sync time since the previous sample.
  double commit_s{0}, sync_s{0};
  /// Counts of all queues in the cluster by state, as this node sees them.
  std::uint64_t running{0}, without_majority{0}, down{0};
  std::uint64_t estimated{0};  ///< the queues that count in `queues` with the figures of a copy
};

/// The mean of the values added to histograms since the previous call.
class RecentMean {
 public:
  /// Returns 0 if no value was added.
  double take(std::span<const Durations> all);

 private:
  double count_{0}, sum_s_{0};
};

/// Owner: the loop's thread.
class Sampler : public std::enable_shared_from_this<Sampler> {
 public:
  explicit Sampler(Node& node);
  ~Sampler();

  /// Returns the node's sampler, and starts one if there is none. Unless a plugin keeps it, the
  /// sampler stops after a minute without requests.
  static Sampler& of(Node& node);
  /// While `kept` is set, the sampler runs even without requests.
  void keep(bool kept) { kept_ = kept; }
  /// Discards the history. Rates and samples restart with the next round.
  void forget();

  using ExchangeName = std::pair<std::string, std::string>;   ///< vhost and name
  using ChannelId = std::pair<std::uint64_t, std::uint16_t>;  ///< session and number
  const QueueSamples& queues() const { return queues_; }
  /// These return null for an object that has not been sampled yet.
  const Track* exchange(const std::string& vhost, const std::string& name) const {
    return find(exchanges_, ExchangeName{vhost, name});
  }
  const Track* connection(std::uint64_t session) const { return find(connections_, session); }
  const Track* channel(std::uint64_t session, std::uint16_t number) const {
    return find(channels_, ChannelId{session, number});
  }
  const Track* vhost(const std::string& name) const { return find(vhosts_, name); }
  const Track& node() const { return node_track_; }
  /// The sums of the last round, for nodes with too many queues to add up on every request. Null
  /// until the first round has ended.
  const std::map<std::string, VhostSums>* sums() const { return sums_ ? &*sums_ : nullptr; }
  const NodeTotals& totals() const { return totals_; }
  const TotalsPoll& history() const { return *history_; }
  std::size_t memory_bytes() const { return memory_bytes_; }

 private:
  template <class Map, class Key>
  static const Track* find(const Map& map, const Key& key) {
    const auto found = map.find(key);
    return found == map.end() ? nullptr : &found->second;
  }
  template <class Map, class Key>
  void look(Map& map, const Key& key, std::span<const std::int64_t> values);
  /// Drops the tracks of deleted objects. Returns false when all tracks have been visited.
  template <class Map, class Key>
  bool sweep(Map& map, metadata::Walk<Key>& walk);

  void arm();
  void stop();
  void begin_round();
  using Uids = std::vector<metadata::QueueUid>;
  /// `unserved` collects the queues that the round has to estimate.
  bool step(Uids& unserved);
  bool look_at_sessions();
  bool look_at_exchanges();
  bool look_at_vhosts();
  bool look_at_states(Uids& unserved);
  void add_estimates(Uids unserved);
  void end_round();

  Node& node_;
  std::weak_ptr<const void> app_;
  boost::asio::steady_timer timer_;
  bool running_{true}, kept_{false};
  Millis asked_ms_{0};
  std::uint64_t round_{0};
  std::uint64_t forget_before_{0};  ///< tracks of earlier rounds do not count
  std::int64_t steady_us_{0};       ///< when the round began
  double seconds_{0};               ///< since the previous round
  Millis wall_ms_{0}, before_ms_{0};
  int phase_{0};
  /// Where each pass of the round stands.
  struct Cursors {
    metadata::Walk<std::uint64_t> session_walk, connection_sweep;
    metadata::Walk<ChannelId> channel_sweep;
    ExchangeCountsWalk exchange_walk;
    metadata::Walk<ExchangeName> exchange_sweep;
    metadata::Walk<std::string> vhost_walk, vhost_sweep;
  };
  Cursors cursors_;
  metadata::VhostWalk<> state_walk_{std::vector<std::string>()};

  QueueSamples queues_;
  std::map<std::uint64_t, Track> connections_;
  std::map<ChannelId, Track> channels_;
  std::map<ExchangeName, Track> exchanges_;
  std::map<std::string, Track> vhosts_;
  Track node_track_{NodeColumns::count, kGlobalRetention};
  std::optional<std::map<std::string, VhostSums>> sums_;
  std::map<std::string, VhostSums> next_sums_;
  std::shared_ptr<TotalsPoll> history_;
  NodeTotals totals_, next_totals_;
  std::map<std::string, std::array<std::int64_t, TrafficColumns::count>>
      traffic_;  ///< by vhost, also of closed connections
  RecentMean confirms_, syncs_;
  std::size_t memory_bytes_{0}, next_memory_bytes_{0};
  double share_{1};  ///< the fraction of the usual history that is kept
  std::array<broker::QueueCounters, 3> former_queues_;  ///< of queues deleted before this round
};

}  // namespace warren::server

#pragma once
// Queues that all get every message, with copies on nodes 1 to 3. Node 4 starts empty.

#include <fmt/format.h>

#include <algorithm>
#include <cstring>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "node/message/message.h"
#include "node/queues/logs/repair_batch.h"
#include "node/queues/queue/log_codec.h"
#include "tests/simulation/shared_copies/store_host.h"

namespace warren::shared_copies {

using broker::Position;
using raft::NodeId;
using storage::GroupUid;

class FanOutCluster {
 public:
  static constexpr int kHosts = 4;
  static constexpr GroupUid kQueues = 20;
  /// Larger than a block of a table file, so that a flipped bit costs one message.
  static constexpr std::uint32_t kBodyBytes = 40'000;
  static constexpr std::uint64_t kKeptBytes = 4 * kQueues * kBodyBytes;

  explicit FanOutCluster(std::uint64_t seed) : random(seed) {
    for (int n = 1; n <= kHosts; ++n) {
      hosts_.push_back(std::make_unique<StoreHost>(clock_, [this, n](NodeId to, std::string bytes) {
        wire_.push_back(
            {n, static_cast<int>(to.value), std::make_shared<const std::string>(std::move(bytes))});
      }));
      start(n);
    }
    for (GroupUid uid = 1; uid <= kQueues; ++uid) {
      for (int n = 1; n <= 3; ++n)
        (void)host(n).node->found(uid, raft::make_config(voters_), host(n).machine(uid));
      host(1).node->nominate(uid);
    }
    run(1'000);
  }

  StoreHost& host(int n) { return *hosts_[static_cast<std::size_t>(n - 1)]; }
  void start(int n) {
    if (host(n).node) return;
    replica::ReplicaOptions options;
    options.self = NodeId(static_cast<std::uint64_t>(n));
    options.incarnation = ++starts_;
    options.seed = random.next();
    options.raft.quiet = true;
    options.group.kept_bytes = kKeptBytes;
    options.group.chunk_bytes = 3 * kBodyBytes;
    options.max_frame_bytes = kBodyBytes;
    host(n).start(options);
  }
  void stop(int n) { host(n).lose_power(random.next()); }

  /// A write and a frame each take one step of 20 ms.
  void run(Millis ms) {
    for (const Millis end = clock_.steady_ms() + ms; clock_.steady_ms() < end;) {
      clock_.advance(20);
      for (const Frame& frame : std::exchange(wire_, {})) {
        StoreHost& to = host(frame.to);
        if (!to.node || random.below(100) < loss_percent) continue;
        received[frame.to] += frame.bytes->size();
        to.node->on_frame(NodeId(static_cast<std::uint64_t>(frame.from)), frame.bytes);
        if (writes_each_frame) to.turn();
      }
      for (const auto& each : hosts_) {
        if (!each->node) continue;
        each->node->tick();
        each->turn();
      }
    }
  }

  /// Sends the next message to all queues that have a leader.
  Position publish() {
    const Position position = ++published_;
    const auto message = std::make_shared<const std::string>(message_at(position));
    for (GroupUid uid = 1; uid <= kQueues; ++uid) {
      const auto parts = std::make_shared<const std::pair<std::string, decltype(message)>>(
          broker::codec::encode_enqueue(position, 1, 0), message);
      propose(uid, {parts, parts->first, *message},
              [this, uid, position] { queues_[uid].confirmed.insert(position); });
    }
    run(100);
    return position;
  }
  /// Acknowledges the oldest confirmed message of the queue.
  void consume(GroupUid uid) {
    Queue& queue = queues_[uid];
    if (queue.confirmed.empty() || leader(uid) == 0) return;
    const Position position = queue.confirmed.extract(queue.confirmed.begin()).value();
    propose(uid,
            raft::Slice::of(broker::codec::encode_remove(broker::codec::Gone::settled, kBodyBytes,
                                                         {{position, position + 1}})),
            [&queue, position] { queue.settled.insert(position); });
  }
  void checkpoint() {
    for (const auto& each : hosts_)
      if (each->node) each->node->write_checkpoints([] {});
    run(200);
  }
  /// Gives node 4 a copy of the queue.
  void add_copy(GroupUid uid) {
    const int n = leader(uid);
    if (n == 0 || !host(4).node) return;
    if (host(4).node->core(uid) == nullptr) (void)host(4).node->join(uid, host(4).machine(uid));
    (void)host(n).node->change_config(uid, host(n).node->core(uid)->term(),
                                      raft::make_config(voters_, {NodeId(4)}));
  }

  /// Flips a bit in the body on these nodes, which then start again and find the damage.
  void damage(Position position, const std::vector<int>& nodes) {
    checkpoint();
    for (const int n : nodes) {
      host(n).compact();
      stop(n);
      host(n).flip(message_at(position).substr(kBodyBytes / 2, 32));
      start(n);
      host(n).scrub();
    }
  }
  /// As `repair_queue --all`. Only the message at `damaged` may be lost. Returns the number of
  /// repaired queues.
  std::size_t repair_all(Position damaged) {
    std::size_t repaired = 0;
    for (int n = 1; n <= kHosts; ++n) {
      std::vector<queue_logs::RepairBatch::Item> items;
      for (const GroupUid uid : host(n).copies->damaged()) {
        metadata::QueueDef def;
        def.uid = uid;
        def.replicas = {1, 2, 3};
        const auto plan = host(n).repair->plan(def);
        if (!plan || plan->token.empty()) continue;
        if (plan->messages.size() != 1 || plan->messages.front().count != 1U)
          throw Violation{"repair-loses-only-the-damaged", fmt::format("q{}", uid)};
        queues_[uid].confirmed.erase(damaged);
        items.push_back({def, plan->token});
      }
      bool done = false;
      const auto ended = [&repaired](std::size_t, const Result<void>& result) {
        if (!result) throw Violation{"liveness", result.error().text};
        ++repaired;
      };
      queue_logs::RepairBatch::run(*host(n).repair, std::move(items), ended,
                                   [&done] { done = true; });
      while (!done) run(100);
    }
    return repaired;
  }

  /// Runs until all copies are sound and up to date, and then checks their messages.
  void settle() {
    for (int second = 0; !unsettled().empty(); ++second) {
      if (second == 60) throw Violation{"liveness", unsettled()};
      run(1'000);
    }
    for (GroupUid uid = 1; uid <= kQueues; ++uid)
      for (const int n : members(uid)) check_messages(n, uid);
  }
  /// The bytes of the node's table files, in bodies. The node restarts for the measurement.
  double stored_bodies(int n) {
    checkpoint();
    host(n).compact();
    stop(n);
    const std::uint64_t bytes = host(n).table_bytes();
    start(n);
    return static_cast<double>(bytes) / kBodyBytes;
  }
  /// The messages that some queue still has.
  std::size_t live_bodies() {
    std::set<Position> all;
    for (GroupUid uid = 1; uid <= kQueues; ++uid) all.merge(messages_on(leader(uid), uid));
    return all.size();
  }
  Position published() const { return published_; }

  Prng random;
  std::uint64_t loss_percent{0};
  /// Each frame is written by itself.
  bool writes_each_frame{false};
  std::map<int, std::uint64_t> received;  ///< bytes, by node

 private:
  struct Frame {
    int from, to;
    std::shared_ptr<const std::string> bytes;
  };
  struct Queue {
    std::set<Position> confirmed;  ///< and not acknowledged
    std::set<Position> settled;
  };

  static std::string message_at(Position position) {
    broker::RecordHeader header{};
    header.props_size = 2;
    header.body_size = kBodyBytes;
    header.record_size = sizeof header + header.props_size + kBodyBytes;
    header.expiration_ms = broker::kNoExpiration;
    std::string record(header.record_size, '\0');
    std::memcpy(record.data(), &header, sizeof header);
    Prng prng(position);
    for (std::size_t at = record.size() - kBodyBytes; at < record.size(); at += 8)
      store_be(record.data() + at, prng.next());
    return record;
  }

  const raft::Core* core(int n, GroupUid uid) {
    return host(n).node ? host(n).node->core(uid) : nullptr;
  }
  /// The leader of the highest term; 0 if there is none.
  int leader(GroupUid uid) {
    int best = 0;
    for (int n = 1; n <= kHosts; ++n)
      if (core(n, uid) != nullptr && core(n, uid)->effective() &&
          (best == 0 || core(n, uid)->term() > core(best, uid)->term()))
        best = n;
    return best;
  }
  /// Requires: the queue has a leader.
  std::vector<int> members(GroupUid uid) {
    std::vector<int> nodes;
    for (const NodeId id : core(leader(uid), uid)->config().members())
      nodes.push_back(static_cast<int>(id.value));
    return nodes;
  }
  void propose(GroupUid uid, raft::Slice record, std::function<void()> committed) {
    if (const int n = leader(uid); n != 0)
      host(n).node->propose(uid, core(n, uid)->term(), {std::move(record)},
                            [committed = std::move(committed)](const Result<raft::Index>& result) {
                              if (result) committed();
                            });
  }

  std::string unsettled() {
    for (GroupUid uid = 1; uid <= kQueues; ++uid) {
      if (leader(uid) == 0) return fmt::format("q{} has no leader", uid);
      const raft::Index end = core(leader(uid), uid)->log().last_index();
      for (const int n : members(uid))
        if (core(n, uid) == nullptr || core(n, uid)->applied_index() != end ||
            host(n).copies->report(uid))
          return fmt::format("q{} is behind or damaged on n{}", uid, n);
    }
    return {};
  }
  std::set<Position> messages_on(int n, GroupUid uid) {
    std::set<Position> positions;
    for (const raft::Index index : host(n).node->machine(uid)->live()) {
      const auto entry = host(n).node->entry(uid, index);
      const auto head = entry ? broker::codec::decode_enqueue(entry->bytes) : entry.error();
      if (!head || entry->bytes.substr(head->head_bytes) != message(head->first))
        throw Violation{"confirmed-stored",
                        fmt::format("n{} cannot read entry {} of q{}", n, index, uid)};
      positions.insert(head->first);
    }
    return positions;
  }
  const std::string& message(Position position) {
    std::string& known = messages_[position];
    if (known.empty()) known = message_at(position);
    return known;
  }
  void check_messages(int n, GroupUid uid) {
    const std::set<Position> stored = messages_on(n, uid);
    const Queue& queue = queues_[uid];
    if (!std::ranges::includes(stored, queue.confirmed))
      throw Violation{"confirmed-stored", fmt::format("n{} lacks a message of q{}", n, uid)};
    if (std::ranges::any_of(stored, [&](Position at) { return queue.settled.contains(at); }))
      throw Violation{"settled-is-gone", fmt::format("q{} on n{}", uid, n)};
  }

  const std::vector<NodeId> voters_{NodeId(1), NodeId(2), NodeId(3)};
  ManualClock clock_;
  std::uint64_t starts_{0};
  Position published_{0};
  std::map<Position, std::string> messages_;
  std::map<GroupUid, Queue> queues_;
  std::vector<Frame> wire_;
  std::vector<std::unique_ptr<StoreHost>> hosts_;
};

}  // namespace warren::shared_copies

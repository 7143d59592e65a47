#pragma once
// Replica nodes on rotting stores, with one group whose messages live in its log as a queue's do.

#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <sstream>
#include <string>
#include <utility>
#include <vector>

#include "base/clock.h"
#include "base/prng.h"
#include "cluster/replica/copy_repair.h"
#include "cluster/replica/replica_node.h"
#include "tests/simulation/bit_flips/rotting_store.h"

namespace warren::bit_flips {

using raft::Index;
using raft::NodeId;

inline constexpr storage::GroupUid kGroup = 7;

/// The entries that any member has applied. Members must agree.
struct Truth {
  std::map<Index, std::string> commands;
  std::string violation;

  void violate(const std::string& what) {
    if (violation.empty()) violation = what;
  }
};

/// "-N" consumes the message of entry N. Any other command is a message.
class MessageMachine final : public replica::StateMachine {
 public:
  explicit MessageMachine(Truth& truth) : truth_(truth) {}

  bool followers_wait() const override { return false; }
  bool unfinished() const override { return unfinished_; }
  void apply(const replica::Command& command) override {
    unfinished_ = never_finishes;
    const std::string body(command.body.bytes);
    if (truth_.commands.try_emplace(command.index, body).first->second != body)
      truth_.violate("members applied different entries at " + std::to_string(command.index));
    if (body.starts_with('-'))
      messages_.erase(std::stoull(body.substr(1)));
    else
      messages_.insert(command.index);
  }
  void checkpoint(replica::RowSink& rows) override {
    std::string row;
    for (const Index index : messages_) row += std::to_string(index) + " ";
    rows.put("messages", row);
  }
  std::vector<Index> live() const override { return {messages_.begin(), messages_.end()}; }
  Result<void> restore(const replica::RowSource& rows, Index /*index*/) override {
    messages_.clear();
    return rows.each([this](std::string_view, std::string_view value) -> Result<void> {
      std::istringstream in{std::string(value)};
      for (Index index = 0; in >> index;) messages_.insert(index);
      return {};
    });
  }

  bool never_finishes{false};

 private:
  Truth& truth_;
  bool unfinished_{false};
  std::set<Index> messages_;
};

class RottingCluster {
 public:
  struct Frame {
    int from, to;
    std::shared_ptr<const std::string> bytes;
  };
  struct Host final : replica::Transport, storage::Committer {
    Host(RottingCluster& all, int own) : cluster(all), number(own) {}
    void send(NodeId to, std::string frame) override {
      cluster.wire_.push_back({number, static_cast<int>(to.value),
                               std::make_shared<const std::string>(std::move(frame))});
    }
    std::size_t unsent_bytes(NodeId /*to*/) const override { return 0; }
    void submit(storage::WriteBatch batch, storage::Durability /*how*/, Done done) override {
      unwritten.emplace_back(std::move(batch), std::move(done));
    }
    std::int64_t stalled_ms() const override { return 0; }
    void stop() override {}

    RottingCluster& cluster;
    const int number;
    RottingStore store;
    std::deque<std::pair<storage::WriteBatch, Done>> unwritten;  ///< a crash loses them
    std::unique_ptr<replica::ReplicaNode> node;                  ///< null while it is down
    std::unique_ptr<replica::CopyRepair> repair;
  };

  RottingCluster(int count, std::uint64_t seed) : random(seed), seed_(seed) {
    std::vector<NodeId> voters;
    for (int n = 1; n <= count; ++n) {
      hosts_.push_back(std::make_unique<Host>(*this, n));
      voters.emplace_back(static_cast<std::uint64_t>(n));
    }
    for (int n = 1; n <= count; ++n) {
      start(n);
      (void)host(n).node->found(kGroup, raft::make_config(voters),
                                std::make_unique<MessageMachine>(truth));
    }
    run(2'000);
  }

  Host& host(int n) { return *hosts_[static_cast<std::size_t>(n - 1)]; }
  const raft::Core* core(int n) { return host(n).node ? host(n).node->core(kGroup) : nullptr; }
  int size() const { return static_cast<int>(hosts_.size()); }
  /// That of the highest term; 0 when there is none.
  int leader() {
    int best = 0;
    for (int n = 1; n <= size(); ++n)
      if (core(n) != nullptr && core(n)->effective() &&
          (best == 0 || core(n)->term() > core(best)->term()))
        best = n;
    return best;
  }

  void crash(int n) {
    host(n).repair.reset();
    host(n).node.reset();
    host(n).unwritten.clear();
  }
  void start(int n) {
    crash(n);
    Host& at = host(n);
    replica::ReplicaOptions options;
    options.self = NodeId(static_cast<std::uint64_t>(n));
    options.incarnation = ++starts_;
    options.seed = seed_ * 1'000 + starts_;
    options.raft.quiet = true;
    options.group.checkpoint_entries = 32;
    options.group.trailing_entries = 4;
    options.group.laggard_entries = 16;
    options.group.chunk_bytes = 256;
    at.node = std::make_unique<replica::ReplicaNode>(
        options, at.store, at, at, clock_, logger_,
        [](const std::function<void()>& work) { work(); }, [] {},
        [this](const Error& why) { truth.violate("a node stopped: " + why.text); });
    at.repair = std::make_unique<replica::CopyRepair>(
        *at.node, replica::CopyRepair::Links{&at.store, [](auto) { return true; },
                                             [this](auto) { return holders; },
                                             [](auto) { return std::string("the group"); }});
    const auto loaded =
        at.node->load([this](auto) { return std::make_unique<MessageMachine>(truth); });
    if (!loaded) truth.violate("a node does not start: " + loaded.error().text);
  }

  void propose(const std::string& command) {
    if (const int n = leader(); n != 0)
      host(n).node->propose(kGroup, core(n)->term(), {raft::Slice::of(command)},
                            [](const Result<Index>&) {});
  }
  void checkpoint() {
    for (const auto& at : hosts_)
      if (at->node) at->node->write_checkpoints([] {});
    run(100);
  }
  replica::GroupRecord record(int n) {
    const auto row = host(n).store.get(Keyspace::hard_state, replica::group_key(kGroup));
    return replica::decode_record(*row.value()).value();
  }
  /// Names a readable entry whose term differs from that in the stored record; else empty.
  std::string wrong_stored_term(int n) {
    const replica::GroupRecord stored = record(n);
    std::string wrong;
    (void)replica::scan_log(
        host(n).store, stored, stored.base.index, [&](const raft::Entry& entry) -> Result<void> {
          if (stored.terms.term_at(entry.index).value_or(entry.term) != entry.term)
            wrong = "wrong stored term at " + std::to_string(entry.index);
          return {};
        });
    return wrong;
  }
  bool rot_entry(int n, Index index) {
    return host(n).store.rot(Keyspace::log, storage::log_key(record(n).log_uid, index));
  }
  bool rot_rows(int n) {
    return host(n).store.rot(Keyspace::queue_state,
                             replica::row_key(record(n).log_uid, "messages"));
  }

  /// A write and a frame each take one step of 20 ms.
  void run(Millis ms) {
    for (const Millis end = clock_.steady_ms() + ms; clock_.steady_ms() < end;) {
      clock_.advance(20);
      for (const Frame& frame : std::exchange(wire_, {}))
        if (host(frame.to).node && frame.from != isolated && frame.to != isolated &&
            random.below(100) >= loss_percent)
          host(frame.to).node->on_frame(NodeId(static_cast<std::uint64_t>(frame.from)),
                                        frame.bytes);
      for (const auto& at : hosts_) {
        if (!at->node) continue;
        if (at->number != stalled)
          for (auto& [batch, done] : std::exchange(at->unwritten, {}))
            done(at->store.write(batch, storage::Durability::synced));
        at->node->tick();
        at->node->turn();
        at->repair->tick();
        if (!at->node->lost_entries().empty()) ++blames;
      }
    }
  }

  /// The messages that were applied anywhere and not consumed.
  std::vector<Index> messages() const {
    std::set<Index> live;
    for (const auto& [index, command] : truth.commands)
      if (command.starts_with('-'))
        live.erase(std::stoull(command.substr(1)));
      else
        live.insert(index);
    return {live.begin(), live.end()};
  }
  /// Empty when each node is sound and can read every message; else the first thing that is wrong.
  std::string verdict() {
    if (!truth.violation.empty()) return truth.violation;
    for (int n = 1; n <= size(); ++n) {
      const std::string node = "node " + std::to_string(n);
      if (core(n) == nullptr) return node + " has no working copy";
      if (host(n).node->machine(kGroup)->live() != messages()) return node + " has other messages";
      for (const Index index : messages()) {
        const auto body = host(n).node->entry(kGroup, index);
        if (!body || body->bytes != truth.commands.at(index))
          return node + " cannot read message " + std::to_string(index);
      }
      if (host(n).repair->report(kGroup)) return node + " is still damaged";
    }
    return {};
  }

  Truth truth;
  Prng random;
  int isolated{0};  ///< the node whose frames are all lost
  int stalled{0};   ///< the node whose disc completes no write
  std::uint64_t loss_percent{0};
  std::vector<NodeId> holders;  ///< as a catalogue would name them; empty when it does not know
  int blames{0};                ///< steps in which a leader held a member's disc to be forgetful

 private:
  const std::uint64_t seed_;
  ManualClock clock_;
  NullLogger logger_;
  std::uint64_t starts_{0};
  std::vector<Frame> wire_;
  std::vector<std::unique_ptr<Host>> hosts_;
};

}  // namespace warren::bit_flips

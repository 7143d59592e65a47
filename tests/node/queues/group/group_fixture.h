#pragma once
// Several brokers in one process, and a queue with a copy on each of them. The group behind it is a list that everybody
// sees: an entry counts when the test commits it, and a new leader may find or lose those that were not.

#include "node/queues/queue/queue_machine.h"
#include "node/queues/stream/stream_machine.h"
#include "node/queues/stream/stream_queue.h"
#include "tests/node/queues/pipe/pipe_fixture.h"
#include "tests/node/queues/queue/copy_owner.h"

#include <algorithm>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace warren::broker::test {

/// What the members of a group have agreed on, and what its leader still waits for.
class FakeGroup {
 public:
  /// The leader's way to it.
  class Log final : public QueueLog {
   public:
    explicit Log(FakeGroup& group) : group_(group) {}
    bool replicated() const override { return true; }
    bool surely_leads() override {
      if (group_.trap) group_.trap();
      return !group_.in_doubt;
    }
    bool has_other_members() const override { return true; }
    LogIndex append(std::string head, std::string_view tail, BlockRef) override {
      head.append(tail);
      return add(std::move(head));
    }
    LogIndex append_lazy(std::string head) override { return add(std::move(head)); }
    void answer_in_all_copies(LogIndex, PublishBatch& batch, std::span<const RecordRef>) override {
      if (group_.awaits_more_discs) batch.expect();
    }
    void read(LogIndex index) override { reads.push_back(index); }
    void checkpoint(std::vector<std::pair<std::string, std::optional<std::string>>>, LogIndex,
                    std::vector<LogIndex>) override {}

    std::vector<LogIndex> reads;
    std::weak_ptr<ServedQueue> queue;

   private:
    LogIndex add(std::string record) {
      if (group_.trap) group_.trap();
      const LogIndex index = group_.last() + 1;
      group_.proposed_.emplace(index, std::move(record));
      return index;
    }
    FakeGroup& group_;
  };

  LogIndex last() const {
    if (!proposed_.empty()) return proposed_.rbegin()->first;
    return std::max(committed_.empty() ? 0 : committed_.rbegin()->first, first_ - 1);
  }
  /// A majority has the first `n` entries that wait; the leader knows.
  void commit(std::size_t n = SIZE_MAX) {
    for (; n > 0 && !proposed_.empty(); --n) {
      terms_[proposed_.begin()->first] = term;
      committed_.insert(proposed_.extract(proposed_.begin()));
    }
    if (log) hear(leader);
  }
  /// `member` leads from now on. What the former leader had not committed is there with the new one or gone.
  std::uint64_t elect(MemberId member, std::size_t found) {
    log.reset();
    commit(found);
    first_ = last() + 2;  // its own first entry
    proposed_.clear();
    leader = member;
    return ++term;
  }
  /// The member's copy, which has heard everything.
  QueueMachine& copy(MemberId member) {
    Copy& copy = copies_[member];
    if (!copy.machine)
      copy.machine = std::make_unique<QueueMachine>(
          7, options_, budget_, copy_owner_);
    for (auto at = committed_.upper_bound(copy.applied); at != committed_.end(); ++at) {
      copy.machine->apply({at->first, terms_.at(at->first), raft::Slice::of(at->second)});
      copy.applied = at->first;
    }
    return *copy.machine;
  }
  /// The member's copy forgets its state, and is later made again from the committed entries.
  void discard(MemberId member) {
    copies_.erase(member);
    streams_.erase(member);
  }
  /// The member's index of a stream, which has heard everything.
  std::shared_ptr<const StreamIndex> stream(MemberId member) {
    auto& [machine, applied] = streams_[member];
    if (!machine) machine = std::make_unique<StreamMachine>([](const Error& error) { ADD_FAILURE() << error.text; });
    for (auto at = committed_.upper_bound(applied); at != committed_.end(); ++at) {
      machine->apply({at->first, terms_.at(at->first), raft::Slice::of(at->second)});
      applied = at->first;
    }
    return machine->index();
  }
  void hear(MemberId member) { is_stream ? static_cast<void>(stream(member)) : static_cast<void>(copy(member)); }
  const std::map<LogIndex, std::string>& committed() const { return committed_; }
  bool waits() const { return !proposed_.empty(); }

  MemberId leader{0};
  std::uint64_t term{0};
  bool in_doubt{false};  ///< another may lead by now
  bool awaits_more_discs{false};  ///< a commit is not enough for a confirm, and those discs never answer
  bool is_stream{false};
  Position disputed{~Position{0}};  ///< see QueueStores::LedLog
  std::function<void()> trap;  ///< runs within the leader's queue when it appends or delivers
  MemberId heir{0};            ///< the member to which a failed leader has last offered its leadership
  std::unique_ptr<Log> log;

 private:
  struct Copy {
    std::unique_ptr<QueueMachine> machine;
    LogIndex applied{0};
  };
  const QueueOptions options_{};
  MemoryBudget budget_;
  ReadingOwner copy_owner_;
  std::map<MemberId, Copy> copies_;
  std::map<MemberId, std::pair<std::unique_ptr<StreamMachine>, LogIndex>> streams_;
  std::map<LogIndex, std::string> committed_, proposed_;
  std::map<LogIndex, std::uint64_t> terms_;
  LogIndex first_{1};
};

class GroupEnv final : public ClusterEnv {
 public:
  GroupEnv(Group group, FakeGroup& queue, MemberId self) : ClusterEnv(std::move(group)), queue_(queue), self_(self) {}
  void keep_copy(const metadata::QueueDef&) override { ++copies; }
  void drop_copy(metadata::QueueUid) override { --copies; }
  std::optional<LedLog> lead_log(metadata::QueueUid, std::uint64_t term) override {
    if (queue_.leader != self_ || queue_.term != term) return std::nullopt;
    queue_.log = std::make_unique<FakeGroup::Log>(queue_);
    if (queue_.is_stream) return LedLog{queue_.log.get(), nullptr, queue_.stream(self_)};
    LedLog led{queue_.log.get(), queue_.copy(self_).lead(term, queue_.last())};
    led.disputed = queue_.disputed;
    return led;
  }
  void attach_queue(metadata::QueueUid uid, std::shared_ptr<Queue> queue) override {
    if (queue->def().moves())
      queue_.log->queue = queue;
    else
      ClusterEnv::attach_queue(uid, std::move(queue));
  }
  void attach_stream(metadata::QueueUid, std::shared_ptr<ServedQueue> queue) override { queue_.log->queue = queue; }
  void suspend_copy(metadata::QueueUid) override { queue_.discard(self_); }
  bool pass_leadership(metadata::QueueUid, const std::function<bool(std::uint64_t)>& may_lead) override {
    for (queue_.heir = 3; queue_.heir != 0; --queue_.heir)
      if (queue_.heir != self_ && may_lead(queue_.heir)) return true;
    return false;
  }
  int copies{0};

 private:
  FakeGroup& queue_;
  MemberId self_;
};

struct HasGroup {
  FakeGroup queue_;
};

class GroupTest : protected HasGroup, public ClusterTest {
 protected:
  explicit GroupTest(std::size_t nodes = 3)
      : ClusterTest(nodes, [this](MemberId id, ClusterEnv::Group group, ClusterEnv::Disc) {
          return std::make_unique<GroupEnv>(std::move(group), queue_, id);
        }) {
    journals_ = true;  // GroupEnv has one group, which is that of declare().
  }

  void declare(FieldTable arguments = {}, metadata::QueueType type = metadata::QueueType::quorum) {
    queue_.is_stream = type == metadata::QueueType::stream;
    metadata::QueueDef def;
    def.vhost = "/";
    def.name = "q";
    def.type = type;
    def.home = 1;
    def.auto_delete = auto_delete_;
    def.level = level_;
    def.arguments = std::move(arguments);
    for (const Node& n : nodes_) def.replicas.push_back(n.id);
    def.uid = uid_;
    everywhere(metadata::DeclareQueue{std::move(def)});
  }
  /// `found`: how many of the entries without a majority the new leader has.
  void elect(MemberId member, std::size_t found = 0) {
    const MemberId before = queue_.leader;
    const std::uint64_t term = queue_.elect(member, found);
    if (before != 0 && node(before).alive) broker(before).queues().deposed(uid_);
    broker(member).queues().won(uid_, term);
  }
  /// A majority has everything.
  void commit(std::size_t n = SIZE_MAX) {
    queue_.commit(n);
    if (!queue_.log) return;
    if (const auto queue = queue_.log->queue.lock()) {
      queue->on_durable(queue_.committed().empty() ? 0 : queue_.committed().rbegin()->first);
      for (const LogIndex index : std::exchange(queue_.log->reads, {}))
        queue->on_read(index, Block::copy_of(queue_.committed().at(index)), {});
    }
  }
  void run() {
    for (int i = 0; i < 100; ++i) {
      settle();
      const bool more = queue_.waits() || (queue_.log && !queue_.log->reads.empty());
      if (!more) return check();
      commit();
    }
    FAIL() << "never comes to rest";
  }
  void check() {
    for (Node& n : nodes_)
      if (n.alive)
        if (const auto queue = std::dynamic_pointer_cast<GroupQueue>(n.broker->queues().endpoint(uid_))) queue->check_invariants();
    if (!queue_.log) return;
    const auto served = queue_.log->queue.lock();
    if (const auto stream = std::dynamic_pointer_cast<StreamQueue>(served)) return stream->check_invariants();
    if (const auto queue = std::dynamic_pointer_cast<Queue>(served)) queue->check_invariants();
    // What a leader's queue does beyond the log is no part of its copy.
    EXPECT_EQ(queue_.copy(queue_.leader).all_rows(), queue_.copy(queue_.leader % nodes_.size() + 1).all_rows());
  }
  void pass(Millis by) {
    ClusterTest::pass(by);
    for (Node& n : nodes_) {
      if (!n.alive) continue;
      n.broker->queues().tick_leaderships();
      n.broker->tick();
    }
    run();
  }
  /// The next `n` publishes of the one client that has confirms on.
  void expect_confirms(std::uint64_t n) {
    for (; n > 0; --n) confirms_.sent(++expected_);
  }
  QueueStats stats() { return broker(queue_.leader).queues().served(uid_)->stats(); }

  static constexpr metadata::QueueUid uid_ = 7;
  bool auto_delete_{false};  ///< of the queue that declare() makes
  metadata::CompatLevel level_{};  ///< likewise
  ConfirmLedger confirms_;
  std::uint64_t expected_{0};
};

}  // namespace warren::broker::test

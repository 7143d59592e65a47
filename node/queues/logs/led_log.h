#pragma once
// The log of a queue that this node leads, which connects the queue to its Raft group. Private to
// QueueGroups and its friends.

#include <algorithm>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/bound.h"
#include "node/queues/logs/all_copies.h"
#include "node/queues/logs/confirm_discs.h"
#include "node/queues/logs/group_members.h"
#include "node/queues/logs/log_reads.h"
#include "node/queues/logs/queue_groups.h"
#include "node/queues/queue/served_queue.h"

namespace warren::queue_logs {

/// Collects the queue's records for its group. Indexes are assigned before the records are
/// proposed, so nothing else may append to the group while records are pending here.
class QueueGroups::Log final : public broker::QueueLog {
  /// Lazy records of more than this size are written at once.
  static constexpr Bound<std::uint64_t> kLazyMost{"lazy records", 64 << 10, 64};

 public:
  Log(QueueGroups& all, metadata::QueueUid uid, std::uint64_t term, broker::LogIndex last)
      : all_(all), uid_(uid), term(term), number(++all.logs_made_), last_(last) {
    look_at_members();
  }
  ~Log() override { all_.bytes_in_flight_ -= bytes_; }

  bool replicated() const override { return true; }
  /// A standby cluster gets only what is logged.
  bool shared() const override {
    return shared_ || !all_.owner_->catalogue().cluster().site.key.empty();
  }
  bool alone() const override { return !shared_ && all_.owner_->catalogue().members().size() < 2; }
  broker::LogIndex append(std::string head, std::string_view tail, BlockRef block) override {
    const auto index = add(std::move(head), tail, block);
    want();
    return index;
  }
  /// The record is proposed with the next awaited record, or shortly afterwards. Until then, the
  /// nodes whose clients settled the messages remember the settlement.
  broker::LogIndex append_lazy(std::string head) override {
    const auto index = add(std::move(head));
    if (pending_bytes > kLazyMost) want();
    return index;
  }
  bool takes(const broker::PublishBatch& batch,
             std::span<const broker::RecordRef> records) override {
    return all_.confirms_->takes(uid_, batch, records);
  }
  void answer_in_all_copies(broker::LogIndex index, broker::PublishBatch& batch,
                            std::span<const broker::RecordRef> records) override {
    all_.confirms_->add(uid_, index, batch, records);
    if (!shared_) return;
    const bool wished = AllCopies::wished(batch, records);
    if (!wished && (!needs_all_copies() || AllCopies::are_dead(batch, records))) return;
    all_copies.add(index, batch, wished);
    all_.awaited_.insert(uid_);
  }
  void read(broker::LogIndex index) override {
    reads.wanted.push_back(index);
    want();
  }
  bool surely_leads() noexcept override {
    const raft::Core* core = all_.replica_->core(uid_);
    if (core != nullptr && core->term() == term && core->vouched_for(all_.links_.clock.steady_ms()))
      return true;
    if (all_.unsure_.insert(uid_).second) all_.hurry(uid_);
    return false;
  }
  std::optional<broker::LogIndex> releasable() const noexcept override {
    if (is_handing_over()) return std::nullopt;
    const raft::Core& core = *all_.replica_->core(uid_);
    raft::Index stored = std::min(core.applied_index(), core.durable_index());
    for (const raft::NodeId member : core.config().members())
      if (const raft::Progress* progress = core.progress(member))
        stored = std::min(stored, progress->match());
    return stored;
  }
  /// A leader that gives up its vote steps down when that change is committed.
  bool is_handing_over() const override {
    const raft::Core* core = all_.replica_->core(uid_);
    return core == nullptr || core->role() != raft::Role::leader ||
           core->transferee() != raft::kNoNode ||
           std::ranges::count(core->config().voters, all_.links_.self) == 0;
  }
  /// Does nothing, because each member's state machine writes its own checkpoints.
  void checkpoint(std::vector<std::pair<std::string, std::optional<std::string>>>, broker::LogIndex,
                  std::vector<broker::LogIndex>) override {}

  /// Reports that the group has accepted `bytes` more of the records.
  void settled(std::uint64_t bytes) {
    bytes_ -= bytes;
    all_.bytes_in_flight_ -= bytes;
  }
  broker::LogIndex last() const { return last_; }
  /// Skips the index of a membership entry that the group has appended.
  void skip() {
    ++last_;
    look_at_members();
    all_.confirms_->look_at(uid_);
  }
  void close_delivery_window() {
    if (const auto served = queue.lock()) served->close_delivery_window();
  }
  void look_at_members() {
    const raft::Core* core = all_.replica_->core(uid_);
    shared_ = core == nullptr || !core->config().single() ||
              !core->config().is_voter(all_.links_.self) || all_.more_to_come(uid_);
    if (!queue.expired()) all_.members_->backlogs().look_at(uid_);
  }
  /// Follows the confirm-after policy, or else the node's setting. Every other confirm-after value
  /// needs at most a majority of the discs.
  bool needs_all_copies() {
    const GroupsOwner& owner = *all_.owner_;
    if (policy_epoch_ == owner.policy_epoch()) return needs_all_copies_;
    const auto* def = owner.catalogue().find_queue(uid_);
    if (def == nullptr) return needs_all_copies_;
    policy_epoch_ = owner.policy_epoch();
    const std::string said = owner.confirm_after(*def);
    return needs_all_copies_ = said.empty() ? all_.links_.needs_all_copies : said == "all-disc";
  }
  bool has_other_members() const override { return shared_; }

  std::vector<raft::Slice> pending;
  std::uint64_t pending_bytes{0};
  std::uint64_t proposed_bytes{0};  ///< in this term
  LogReads reads;
  std::weak_ptr<broker::ServedQueue> queue;
  broker::LogIndex durable{0};  ///< reported to the queue in the next turn
  AllCopies all_copies;
  bool out_of_step{false};
  bool is_sealed{false};  ///< its queue has failed, so its pending records are never proposed

 private:
  broker::LogIndex add(std::string head, std::string_view tail = {}, const BlockRef& block = {}) {
    for (raft::Slice& entry : broker::entries_of(std::move(head), tail, block)) {
      bytes_ += entry.size();
      pending_bytes += entry.size();
      all_.bytes_in_flight_ += entry.size();
      pending.push_back(std::move(entry));
      ++last_;
    }
    all_.lazy_.insert(uid_);
    return last_;
  }
  void want() {
    all_.busy_.insert(uid_);
    all_.links_.turns.want();
  }

  QueueGroups& all_;
  const metadata::QueueUid uid_;

 public:
  const std::uint64_t term;
  const std::uint64_t number;  ///< distinguishes this log from the queue's earlier logs

 private:
  broker::LogIndex last_;
  std::uint64_t bytes_{0};
  bool shared_{true};
  bool needs_all_copies_{false};  ///< cached for `policy_epoch_`
  std::uint64_t policy_epoch_{0};
};

}  // namespace warren::queue_logs

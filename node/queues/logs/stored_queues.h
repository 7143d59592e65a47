#pragma once
// The stored queues of a node: those in its journal, and the Raft groups of replicated queues.

#include <functional>
#include <memory>
#include <optional>

#include "base/result.h"
#include "node/queues/logs/journal.h"
#include "node/queues/logs/queue_groups.h"
#include "node/queues/queue/queue_stores.h"
#include "storage/api/store.h"

namespace warren::queue_logs {

/// Owner: the broker's thread. The constructor's arguments must outlive this object. The
/// simulator's nodes use it too.
class StoredQueues final : public broker::QueueStores {
 public:
  /// `groups` and `pages` may be null.
  StoredQueues(storage::Store& store, Journal& journal, QueueGroups* groups,
               broker::QueuePages* pages = nullptr)
      : store_(store), journal_(journal), groups_(groups), pages_(pages) {}

  /// Queues that appear while `bring_up` runs are read back from the journal.
  /// Errors: the first one, with the queue's name.
  Result<void> restore(const std::function<void()>& bring_up);

  broker::QueueLog* open_log(metadata::QueueUid uid) override { return &journal_.open(uid); }
  void attach_queue(metadata::QueueUid uid, std::shared_ptr<broker::Queue> queue) override;
  void close_log(metadata::QueueUid uid, bool retire) override { journal_.close(uid, retire); }
  void keep_copy(const metadata::QueueDef& def) override;
  void drop_copy(metadata::QueueUid uid) override;
  void hurry(metadata::QueueUid uid) override {
    if (groups_ != nullptr) groups_->hurry(uid);
  }
  std::optional<LedLog> lead_log(metadata::QueueUid uid, std::uint64_t term) override;
  void attach_stream(metadata::QueueUid uid, std::shared_ptr<broker::ServedQueue> stream) override;
  std::shared_ptr<broker::StreamCopy> open_stream_copy(metadata::QueueUid uid,
                                                       std::uint64_t term) override {
    return groups_ == nullptr ? nullptr : groups_->open_stream_copy(uid, term);
  }
  void suspend_copy(metadata::QueueUid uid) override;
  bool resume_copy(metadata::QueueUid uid) override;
  bool pass_leadership(metadata::QueueUid uid,
                       const std::function<bool(std::uint64_t)>& may_lead) override;
  void when_durable(std::function<void()> done) override { journal_.when_durable(std::move(done)); }
  Millis syncs_ms(int count) const override {
    return groups_ == nullptr ? 0 : groups_->syncs_ms(count);
  }
  std::uint64_t log_bytes_in_flight() const override;
  bool is_behind() const override { return store_.is_behind(); }
  std::uint64_t bytes_for_all_copies(metadata::QueueUid uid) const override {
    return groups_ == nullptr ? 0 : groups_->bytes_for_all_copies(uid);
  }
  broker::QueueSize size_of_copy(metadata::QueueUid uid) const override {
    return groups_ == nullptr ? broker::QueueSize() : groups_->size_of_copy(uid);
  }
  broker::QueuePages* pages() override { return pages_; }

 private:
  storage::Store& store_;
  Journal& journal_;
  QueueGroups* const groups_;
  broker::QueuePages* const pages_;
  bool restoring_{false};
  std::optional<Error> failure_;  // the first error of restore()
};

}  // namespace warren::queue_logs

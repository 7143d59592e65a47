#include "node/queues/logs/stored_queues.h"

#include <fmt/format.h>

#include <utility>

#include "node/queues/logs/suspended_copies.h"

namespace warren::queue_logs {

Result<void> StoredQueues::restore(const std::function<void()>& bring_up) {
  restoring_ = true;
  bring_up();
  restoring_ = false;
  if (failure_) return *std::exchange(failure_, std::nullopt);
  return {};
}

void StoredQueues::attach_queue(metadata::QueueUid uid, std::shared_ptr<broker::Queue> queue) {
  const auto& def = queue->def();
  if (def.moves()) return groups_->attach(uid, queue);
  journal_.find(uid)->attach(queue);
  if (!restoring_) {
    queue->recovered();
    return store_.set_floor(uid, {});
  }
  if (auto recovered = journal_.recover(uid, *queue); !recovered && !failure_)
    failure_ = make_error(
        recovered.error().code,
        fmt::format("queue '{}' in vhost '{}': {}", def.name, def.vhost, recovered.error().text));
}

void StoredQueues::keep_copy(const metadata::QueueDef& def) {
  if (groups_ != nullptr) groups_->keep_copy(def);
}

void StoredQueues::drop_copy(metadata::QueueUid uid) {
  if (groups_ != nullptr) groups_->drop_copy(uid);
}

std::optional<broker::QueueStores::LedLog> StoredQueues::lead_log(metadata::QueueUid uid,
                                                                  std::uint64_t term) {
  return groups_ == nullptr ? std::nullopt : groups_->lead_log(uid, term);
}

void StoredQueues::attach_stream(metadata::QueueUid uid,
                                 std::shared_ptr<broker::ServedQueue> stream) {
  groups_->attach(uid, stream);
}

void StoredQueues::suspend_copy(metadata::QueueUid uid) {
  if (groups_ != nullptr) SuspendedCopies(*groups_).suspend(uid);
}

bool StoredQueues::resume_copy(metadata::QueueUid uid) {
  return groups_ == nullptr || SuspendedCopies(*groups_).resume(uid);
}

bool StoredQueues::pass_leadership(metadata::QueueUid uid,
                                   const std::function<bool(std::uint64_t)>& may_lead) {
  return groups_ != nullptr && SuspendedCopies(*groups_).pass_leadership(uid, may_lead);
}

std::uint64_t StoredQueues::log_bytes_in_flight() const {
  return journal_.bytes_in_flight() + (groups_ == nullptr ? 0 : groups_->bytes_in_flight());
}

}  // namespace warren::queue_logs

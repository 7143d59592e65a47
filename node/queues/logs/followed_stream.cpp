#include "node/queues/logs/followed_stream.h"

#include "cluster/replica/reads/committed_entries.h"

namespace warren::queue_logs {

void FollowedStream::listen(std::weak_ptr<broker::StreamCopyListener> listener) {
  listener_ = std::move(listener);
  links_.machine.set_listener(listener_);
}

/// A place may name entries that were not committed, and a later term may have replaced them. A
/// snapshot replaces the log first, and then the index.
bool FollowedStream::is_valid() const {
  const raft::Core* core = links_.replica.core(uid_);
  return core != nullptr && core->term() == term_ &&
         core->applied_index() >= core->log().base_index() && links_.machine.index() == index_;
}

bool FollowedStream::is_healthy() const {
  using membership::Reason;
  const membership::Standing standing = links_.standings.of(links_.self);
  return !standing.has(Reason::slow) && !standing.has(Reason::hung_disc) &&
         !standing.has(Reason::outdated) &&
         replica::CommittedEntries(links_.replica).store().read_ms() < storage::kSlowReadMs;
}

void FollowedStream::read(broker::LogIndex entry) {
  reads_.wanted.push_back(entry);
  links_.want_reads();
}

/// The leader confirms a read index with a round of heartbeats.
void FollowedStream::refresh() {
  links_.replica.read(uid_, [](const Result<raft::Index>&) {});
}

void FollowedStream::add_reads(ReadScheduler& scheduler) {
  if (listener_.expired() || !is_valid()) reads_ = {};
  if (index_->bytes() > stream_bytes_) reads_.appended_bytes += index_->bytes() - stream_bytes_;
  stream_bytes_ = index_->bytes();
  if (!reads_.wanted.empty()) scheduler.add({uid_, &reads_, listener_});
}

}  // namespace warren::queue_logs

#include "node/queues/contents/follow_job.h"

#include <utility>

#include "cluster/replica/replica_node.h"
#include "node/queues/contents/copy_contents.h"
#include "node/queues/stream/stream_queue.h"

namespace warren::broker {

Result<ContentsStep> FollowJob::step(bool may_add) {
  const auto queue = queue_ ? queue_->lock() : host_.served(uid_);
  const raft::Core* core = host_.replica.core(uid_);
  if (!queue && !queue_ && core != nullptr && core->role() == raft::Role::leader)
    return ContentsStep::waits;
  auto* const stream = dynamic_cast<StreamQueue*>(queue.get());
  if (stream == nullptr) return make_error(Errc::unavailable, "this node does not lead the stream");
  queue_ = queue;
  StreamFollower& follower = StreamFollower::of(*stream);
  if (taken_ < request_.changes.size()) return take_steps(follower, may_add);
  const auto committed = follower.is_committed(logged_);
  if (!committed) return committed.error();
  if (!*committed) return ContentsStep::waits;
  if (!std::exchange(is_described_, true)) describe(*follower.index());
  return read_outgoing(follower.index());
}

Result<ContentsStep> FollowJob::take_steps(StreamFollower& follower, bool may_add) {
  constexpr std::size_t kBytesPerStep = 128 << 10, kCostOfChange = 4 << 10;
  for (std::size_t bytes = 0; bytes < kBytesPerStep && taken_ < request_.changes.size(); ++taken_) {
    const FollowChange& change = request_.changes[taken_];
    if (!may_add && !change.records.empty())
      return make_error(Errc::exhausted, "a resource alarm is in effect");
    const auto entry = follower.take(change.step, change.records, request_.version + taken_);
    if (!entry) return entry.error();
    logged_ = *entry;
    bytes += kCostOfChange + change.records.size();
  }
  return ContentsStep::more;
}

void FollowJob::describe(const StreamIndex& index) {
  answer_.next = index.next();
  if (request_.wants_offsets)
    for (const auto& [name, offset] : index.offsets().all())
      answer_.offsets.emplace_hint(answer_.offsets.end(), name, offset.value);
  const FollowIndex* follow = index.find_follow();
  if (follow == nullptr) return;
  answer_.state = follow->state();
  answer_.waiting = follow->waiting();
  if (request_.wants_outgoing) unread_ = answer_.first_outgoing();
}

/// The limits depend only on the chunks, so a successor of the migration gets at least those
/// messages that its predecessor may have sent.
Result<ContentsStep> FollowJob::read_outgoing(const std::shared_ptr<const StreamIndex>& index) {
  constexpr std::size_t kOutgoingBytesMax = 128 << 10, kOutgoingChunksMax = 200;
  if (unread_.first >= unread_.end || read_bytes_ >= kOutgoingBytesMax ||
      answer_.outgoing.size() == kOutgoingChunksMax)
    return ContentsStep::done;
  const StreamIndex* holder =
      answer_.state.own.empty() ? &index->find_follow()->outbox() : index.get();
  const auto source =
      stream_contents({index, holder}, [this](raft::Index at) { return host_.entry(uid_, at); });
  const auto run = source->run_of(unread_.first, read_entry_);
  if (!run && run.error().code == Errc::unavailable) return ContentsStep::waits;
  if (!run) return run.error();
  if (run->count == 0 || run->first >= unread_.end) return ContentsStep::done;
  answer_.outgoing.push_back({run->first, std::string(run->records)});
  read_bytes_ += run->records.size();
  read_entry_ = run->entry;
  unread_.first = run->end();
  return ContentsStep::more;
}

}  // namespace warren::broker

#include "node/queues/contents/contents_jobs.h"

#include <algorithm>
#include <utility>

#include "cluster/replica/records.h"
#include "cluster/replica/replica_node.h"
#include "node/queues/contents/copy_contents.h"
#include "node/queues/contents/served_contents.h"
#include "node/queues/logs/copy_machine.h"
#include "node/queues/queue/queue.h"

namespace warren::broker {

namespace {

Error no_usable_copy() {
  return make_error(Errc::unavailable, "this node has no usable copy of the queue");
}

/// A new copy of a queue gets its vote only after the transient messages that the leader has not
/// logged yet. Until then it lacks them, even if it has applied all that is committed.
bool may_lack_backlog(const ContentsHost& host, const metadata::QueueDef& def) {
  const raft::Core* core = host.replica.core(def.uid);
  if (core == nullptr || def.type == metadata::QueueType::stream || host.served(def.uid))
    return false;
  return !core->config_at(core->applied_index()).second->is_voter(core->self());
}

Result<raft::Slice> journal_entry(const ContentsHost& host, metadata::QueueUid uid,
                                  raft::Index index) {
  constexpr raft::Index kAll = replica::StateMachine::kNone;
  auto entry = host.loader != nullptr ? host.loader->get(host.store, {uid, kAll, index, kAll})
                                      : replica::read_entry(host.store, uid, index, kAll);
  if (!entry) return entry.error();
  return std::move(entry->body);
}

}  // namespace

Result<raft::Slice> ContentsHost::entry(metadata::QueueUid uid, raft::Index index) const {
  return loader != nullptr ? replica.entry(uid, index, *loader) : replica.entry(uid, index);
}

std::uint64_t contents_version(const ContentsHost& host, const metadata::QueueDef& def) {
  if (def.moves()) {
    // A group that has lost the end of its log reaches the same index again in another term.
    const raft::Core* core = host.replica.core(def.uid);
    return core == nullptr ? 0 : (core->term() % (1U << 15)) << 48 | core->applied_index();
  }
  const auto queue = std::dynamic_pointer_cast<Queue>(host.served(def.uid));
  return queue ? ServedContents::journal_version(*queue) : 0;
}

Result<std::unique_ptr<ContentsSource>> open_contents(const ContentsHost& host,
                                                      const metadata::QueueDef& def,
                                                      bool only_durable) {
  const metadata::QueueUid uid = def.uid;
  FetchEntry fetch = [host, uid, is_replicated = def.moves()](raft::Index at) {
    auto entry = is_replicated ? host.entry(uid, at) : journal_entry(host, uid, at);
    // With this error a slice ends early, instead of running into its time-out.
    if (!entry && replica::is_being_read(entry.error()) &&
        host.store.read_ms() >= storage::kSlowReadMs)
      entry = make_error(Errc::unavailable, "the disc is slow");
    return entry;
  };
  const auto queue = std::dynamic_pointer_cast<Queue>(host.served(uid));
  if (queue && ServedContents::can_read(*queue) &&
      (!def.moves() || (!only_durable && ServedContents::has_unlogged(*queue))))
    return std::unique_ptr<ContentsSource>(
        new ServedContents(*queue, std::move(fetch), only_durable));
  queue_logs::CopyMachine* copy = host.copy(uid);
  if (!def.moves() || copy == nullptr || copy->is_held_back()) return no_usable_copy();
  return copy_contents(*copy, def.type == metadata::QueueType::stream, std::move(fetch));
}

ReadJob::ReadJob(ContentsHost host, metadata::QueueDef def, const ReadRequest& request)
    : host_(std::move(host)), def_(std::move(def)), request_(request) {}

Result<ContentsStep> ReadJob::await_commit(ContentsSource& source) {
  if (!def_.moves() || (request_.until != 0 && source.summary().end >= request_.until))
    return ContentsStep::done;
  barrier_ = std::make_shared<Barrier>();
  host_.replica.read(def_.uid, [barrier = barrier_](const Result<raft::Index>& index) {
    *barrier =
        index ? Result<void>{}
              : make_error(Errc::unavailable, "the queue has no leader that this copy follows");
  });
  return ContentsStep::waits;
}

Result<ContentsStep> ReadJob::step(std::size_t room) {
  if (barrier_ && !*barrier_) return ContentsStep::waits;
  if (barrier_ && !**barrier_) return (**barrier_).error();
  if (!request_.mirror && may_lack_backlog(host_, def_)) return no_usable_copy();
  const auto source = open_contents(host_, def_, request_.mirror);
  if (!source) return source.error();
  // A copy that is rebuilt between two steps begins empty, and would seem to have no messages.
  const Position end = (*source)->summary().end;
  if (end < std::exchange(end_, end)) return no_usable_copy();
  if (!reader_) {
    if (!barrier_)
      if (auto known = await_commit(**source); !known || *known == ContentsStep::waits)
        return known;
    version_ = contents_version(host_, def_);
    request_.max_bytes = std::min(request_.max_bytes, room);
    reader_.emplace(request_);
  }
  return reader_->step(**source);
}

LoadJob::LoadJob(ContentsHost host, metadata::QueueDef def, LoadRequest request)
    : host_(std::move(host)),
      def_(std::move(def)),
      mirror_(request.mirror),
      request_(std::move(request)) {}

Result<ContentsStep> LoadJob::step(bool may_add) {
  if (!loader_) {
    const auto queue = host_.served(def_.uid);
    const raft::Core* core = host_.replica.core(def_.uid);
    if (!queue && core != nullptr && core->role() == raft::Role::leader) return ContentsStep::waits;
    if (!queue) return make_error(Errc::unavailable, "this node does not serve the queue");
    auto made = SliceLoader::make(*queue, std::move(request_));
    if (!made) return made.error();
    loader_ = std::move(*made);
    queue_ = queue;
  }
  if (queue_.expired() && !loader_->appended())
    return make_error(Errc::unavailable, "the queue has another leader, or has been deleted");
  if (!mirror_ || loader_->appended()) return loader_->step(nullptr, may_add);
  const auto own = open_contents(host_, def_, true);
  if (!own) return own.error();
  return loader_->step(own->get(), may_add);
}

}  // namespace warren::broker

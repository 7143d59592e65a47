// The parts of QueueGroups that concern only the copies of streams.

#include "node/queues/logs/followed_stream.h"
#include "node/queues/logs/queue_groups.h"
#include "node/queues/stream/stream_inspection.h"

namespace warren::queue_logs {

std::shared_ptr<const broker::StreamIndex> QueueGroups::stream(metadata::QueueUid uid) const {
  const auto found = copies_.find(uid);
  if (found == copies_.end() || found->second.machine == nullptr || !is_sound(uid)) return nullptr;
  CopyMachine& copy = *found->second.machine;
  const auto* def = owner_ ? owner_->catalogue().find_queue(uid) : nullptr;
  const bool declared = def != nullptr && def->type == metadata::QueueType::stream;
  return declared || copy.is_stream() ? copy.stream() : nullptr;
}

void QueueGroups::connect_if_stream(metadata::QueueUid uid,
                                    const std::shared_ptr<broker::ServedQueue>& queue) {
  const auto led = std::dynamic_pointer_cast<broker::StreamQueue>(queue);
  if (!led) return;
  broker::StreamFollower::of(*led).watch_migration(
      [this] { return !owner_ || broker::is_migration_running(owner_->catalogue()); });
  copies_.at(uid).machine->stream_machine().set_reading_nodes(
      [weak = std::weak_ptr(led)](raft::NodeId node) {
        const auto alive = weak.lock();
        return alive && broker::StreamInspection(*alive).is_read_on(node.value);
      });
}

std::shared_ptr<broker::StreamCopy> QueueGroups::open_stream_copy(metadata::QueueUid uid,
                                                                  std::uint64_t term) {
  if (!owner_ || replica_->core(uid) == nullptr || !stream(uid)) return nullptr;
  const auto want_reads = [this, uid] {
    busy_.insert(uid);
    links_.turns.want();
  };
  const auto on_fault = [this, uid](const std::string& cause) { owner_->on_fault(uid, cause); };
  Copy& copy = copies_.at(uid);
  copy.followed = std::make_shared<FollowedStream>(
      FollowedStream::Links{*replica_, copy.machine->stream_machine(), links_.standings,
                            links_.self, want_reads, on_fault},
      uid, term);
  return copy.followed;
}

void QueueGroups::on_references_dropped(metadata::QueueUid uid, std::string_view numbers,
                                        std::size_t count) {
  constexpr Millis kWarnEveryMs = 60'000;
  const auto* def = owner_ ? owner_->catalogue().find_queue(uid) : nullptr;
  const auto found = copies_.find(uid);
  const Millis now = links_.clock.steady_ms();
  if (def == nullptr || found == copies_.end() || now < found->second.warn_from) return;
  found->second.warn_from = now + kWarnEveryMs;
  links_.log.warning(LogArea::queue,
                     "stream '{}' in vhost '{}' has reached the limit of {} references, and has "
                     "removed the {} {} that were updated least recently",
                     def->name, def->vhost, broker::TrackedNumbers::kMost, count, numbers);
}

}  // namespace warren::queue_logs

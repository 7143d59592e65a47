// The parts of QueueGroups that concern only the copies of streams.

#include "node/queues/logs/queue_groups.h"

namespace warren::queue_logs {

std::shared_ptr<const broker::StreamIndex> QueueGroups::stream(metadata::QueueUid uid) const {
  const auto found = copies_.find(uid);
  if (found == copies_.end() || found->second.machine == nullptr) return nullptr;
  CopyMachine& copy = *found->second.machine;
  const auto* def = owner_ ? owner_->catalogue().find_queue(uid) : nullptr;
  const bool declared = def != nullptr && def->type == metadata::QueueType::stream;
  return declared || copy.is_stream() ? copy.stream() : nullptr;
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

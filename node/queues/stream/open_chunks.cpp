#include "node/queues/stream/open_chunks.h"

#include <algorithm>

namespace warren::broker {

void OpenChunks::count(const Counted& reader) {
  ++places_[reader.passed];
  if (reader.block == nullptr) return;
  Use& use = uses_[{reader.passed, reader.block}];
  if (use.readers++ == 0) use.bytes = reader.block->capacity();
  if (reader.is_owed_message && use.owed_readers++ == 0) owed_bytes_ += use.bytes;
  pinned_bytes_ += reader.own_bytes;
}

/// The block may have been freed already.
void OpenChunks::discount(const Counted& reader) {
  if (const auto place = places_.find(reader.passed); --place->second == 0) places_.erase(place);
  if (reader.block == nullptr) return;
  const auto found = uses_.find({reader.passed, reader.block});
  Use& use = found->second;
  pinned_bytes_ -= reader.own_bytes;
  if (reader.is_owed_message && --use.owed_readers == 0) owed_bytes_ -= use.bytes;
  if (--use.readers != 0) return;
  if (!use.is_cached) pinned_bytes_ -= use.bytes;
  uses_.erase(found);
}

void OpenChunks::remove(ServedReader& reader) {
  reader.OpenChunkHook::unlink();
  discount(reader.counted);
}

void OpenChunks::recount(ServedReader& reader) {
  const Counted now = reader.walk.at_end()
                          ? Counted{reader.entry != 0 ? reader.entry - 1 : reader.through}
                          : Counted{reader.through, reader.walk.block(), reader.walk.own_bytes(),
                                    reader.is_owed_message()};
  if (now == reader.counted) return;
  count(now);
  discount(std::exchange(reader.counted, now));
  if (now.block == nullptr)
    reader.OpenChunkHook::unlink();
  else if (!reader.OpenChunkHook::is_linked())
    readers_.push_back(reader);
}

void OpenChunks::on_dropped(LogIndex entry, const Block* block) {
  const auto found = uses_.find({entry, block});
  if (found != uses_.end() && std::exchange(found->second.is_cached, false))
    pinned_bytes_ += found->second.bytes;
}

void OpenChunks::close_unless_owed() {
  for (auto at = readers_.begin(); at != readers_.end();) {
    ServedReader& reader = *at++;
    if (reader.is_owed_message()) continue;
    reader.let_go_of_chunk();
    recount(reader);
  }
}

void OpenChunks::cancel_owed_messages() {
  for (auto at = readers_.begin(); owed_bytes_ != 0 && at != readers_.end();) {
    ServedReader& reader = *at++;
    reader.missed_at = 0;
    recount(reader);
  }
}

LogIndex OpenChunks::passed(LogIndex limit) const {
  return places_.empty() ? limit : std::min(limit, places_.begin()->first);
}

}  // namespace warren::broker

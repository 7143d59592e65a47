// Messages that came before: sent again by the queue of an exchange that held them back, and, where
// a queue takes each message once (QUE-37), with the key of another message in the queue.
#include <algorithm>
#include <cstring>

#include "node/queues/queue/dispatcher.h"

namespace warren::broker {

/// A message that was held back goes alone. The former leader of its queue may have sent it, too.
bool Dispatcher::came_again(const PublishBatch& batch, std::span<const RecordRef> records) const {
  return records.size() == 1 &&
         ledger_.repeats().has_come(MessageView(batch.block->data() + records.front().offset));
}

/// A message that came again is as safe as when it came first.
LogIndex Dispatcher::as_safe_as_all() {
  ledger_.hurry();
  return ledger_.last_index();
}

/// While keys are still read, publishes wait, in their order. A policy may turn deduplication on or
/// off at any time: the next publish notices that, and has the keys of the queue's messages read.
bool Dispatcher::holds_up(PublishBatch& batch, std::span<const RecordRef> records) {
  if (!reading_ && !settings_->deduplicates) [[likely]]
    return false;
  if (!reading_) {
    reading_ = std::make_unique<Reading>();
    begin_reading_again();
    wants_pump_ = true;
  }
  if (reading_->held_up.empty()) {
    if (!settings_->deduplicates && !settings_->delays) reading_.reset();
    if (!settings_->deduplicates || reading_->unread.end == 0) return false;
  }
  reading_->held_up.push_back({PublishBatchRef(&batch), {records.begin(), records.end()}});
  return true;
}

std::vector<Dispatcher::HeldUp> Dispatcher::take_held_up(bool all) {
  if (!reading_ || (reading_->unread.end != 0 && !all)) return {};
  return std::exchange(reading_->held_up, {});
}

std::vector<RecordRef> Dispatcher::without_duplicates(const PublishBatch& batch,
                                                      std::span<const RecordRef> records) {
  std::vector<RecordRef> left;
  std::set<MessageKey> here;
  for (const RecordRef& record : records) {
    const MessageKey key = host_.key_of(queue_, MessageView(batch.block->data() + record.offset));
    if (key == MessageKey() || (!ledger_.repeats().keys().contains(key) && here.insert(key).second))
      left.push_back(record);
  }
  return left;
}

// ---- keys that an exchange remembers behind their messages --------------------------------------

/// A message without its body: it stays when the message has gone to its queues.
void Dispatcher::remember(const MessageView& m) {
  if (host_.key_of(queue_, m) == MessageKey()) return;  // it was here for its delay alone
  RecordHeader header = m.header();
  header.body_size = 0;
  header.flags |= kRemembered;
  const BlockRef block =
      Block::make(record_bytes(m.exchange().size(), m.routing_key().size(), m.props().size(), 0));
  append_record(*block, header, m.exchange(), m.routing_key(), m.props());
  delays()->to_remember.emplace_back(block->bytes());
}

/// Those of this turn, in one record of the log.
void Dispatcher::log_remembered() {
  const auto keys = std::exchange(delays()->to_remember, {});
  if (keys.empty()) return;
  std::size_t bytes = 0;
  for (const std::string& key : keys) bytes += key.size();
  const PublishBatchRef batch(new PublishBatch(nullptr));
  batch->block = Block::make(bytes);
  std::vector<RecordRef> records;
  for (const std::string& key : keys) {
    records.push_back({batch->count++, static_cast<std::uint32_t>(batch->block->size())});
    std::memcpy(batch->block->append(key.size()), key.data(), key.size());
  }
  LogIndex index = 0;
  add_run(*batch, records, index, true);
  while (delays()->remembered.size() > static_cast<std::uint64_t>(settings_->remembers))
    forget(delays()->remembered.oldest());
}

void Dispatcher::forget(Position p) {
  delays()->remembered.remove(p);
  ready_.take(*ready_.next_from(p));
  if (ledger_.logged(p)) persistent_.sub(1, 0);
  ledger_.remove(p, 0);
}

}  // namespace warren::broker

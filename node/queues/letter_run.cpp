#include "node/queues/letter_run.h"

#include <algorithm>
#include <cstring>
#include <string>
#include <utility>

#include "base/bound.h"
#include "base/plumbing/hashes.h"
#include "node/message/copy_record.h"

namespace warren::broker {
namespace {

/// Waits for the answer of one target queue.
class DeadLetterReceipt final : public Publisher {
 public:
  explicit DeadLetterReceipt(std::function<void()> done) : done_(std::move(done)) {}
  void on_settled(PublishBatch& /*batch*/) override { done_(); }

 private:
  std::function<void()> done_;
};

}  // namespace

/// A queue that is declared again inherits the line. Former dead letters have their own, because a
/// hold does not stop a message that returns to its queue.
std::uint64_t line_of(const metadata::QueueDef& target, const MessageView& message) {
  const bool has_died = (message.flags() & kDeadLettered) != 0;
  // The line is logged, so it must never change.
  return fnv1a_64(target.name) ^ (target.delays ? 1U : 0U) ^ (has_died ? 2U : 0U);
}

std::uint64_t line_of(const metadata::QueueDef& target, const Departure& way) {
  return line_of(target, MessageView(way.block->data()));
}

bool lacks_body(const Departure& way) {
  return !way.targets.empty() && is_large_body(MessageView(way.block->data()).body_size());
}

bool LetterRun::has_room_for(const Departure& way, const TransferTicket* ticket) const {
  static constexpr Bound<std::size_t> kMostLetters{"letters of a run", 512, 1};
  static constexpr Bound<std::size_t> kMostBytes{"bytes of a run of letters", 128 << 10, 8 << 10};
  if (is_copying() || lacks_body(way)) return false;
  return letters_.size() < kMostLetters &&
         tenure() == (ticket == nullptr ? 0 : ticket->original.id.tenure) &&
         bytes_ + (way.block ? way.block->size() : 0) <= kMostBytes;
}

void LetterRun::add_number(const TransferTicket& ticket) {
  const TransferId id = ticket.original.id;
  const TransferNumbers& numbers = ticket.outbox.numbers();
  if (!terms_) terms_ = std::make_shared<PublishTerms>(PublishTerms{numbers.describe(id.tenure)});
  WARREN_ASSERT(numbers.is_open(id) && terms_->transfer->tenure == id.tenure);
  terms_->transfer->numbers.push_back(id.number);
  has_unlogged_ |= !ticket.original.is_logged;
}

void LetterRun::add_parcel(Position position, OpenParcel parcel, std::optional<Transfer> transfer,
                           const TransferHost& host) {
  using enum PublishTerms::Limits;
  terms_ = std::make_shared<PublishTerms>(PublishTerms{
      .transfer = std::move(transfer), .limits = parcel.waits_for_room ? all_or_none : waived});
  letters_.push_back({position});
  records_.push_back(std::move(parcel.block));
  record_count_ = parcel.count;
  traits_ = parcel.traits;
  for (auto& [uid, records] : parcel.parts)
    parts_.emplace_hint(parts_.end(), uid,
                        Part{host.find_target(uid), std::move(records), nullptr, uid, true});
}

void LetterRun::add(Letter letter, const Departure& way, const TransferTicket* ticket) {
  if (ticket != nullptr) add_number(*ticket);
  const RecordRef record{record_count_++, static_cast<std::uint32_t>(bytes_)};
  letters_.push_back(letter);
  if (way.targets.empty()) return;
  records_.push_back(way.block);
  bytes_ += way.block->size();
  for (const auto& target : way.targets) {
    Part& part = parts_.try_emplace(parts_.end(), target->def().uid)->second;
    if (!part.target)
      part = {target, {}, nullptr, line_of(target->def(), way), target->def().outlasts_clients()};
    has_stream_ |= target->def().type == metadata::QueueType::stream;
    part.records.push_back(record);
  }
}

void LetterRun::copy_later(BlockRef original, std::string_view body) {
  char* const record = records_.front()->data();
  copy_to_ = record + (MessageView(record).body().data() - record);
  original_ = std::move(original);
  uncopied_ = body;
}

std::size_t LetterRun::copy_some() {
  static constexpr Bound<std::size_t> kPieceBytes{"piece of a letter", 256 << 10, 4'096};
  const std::string_view piece = uncopied_.substr(0, kPieceBytes);
  std::memcpy(copy_to_, piece.data(), piece.size());
  copy_to_ += piece.size();
  uncopied_.remove_prefix(piece.size());
  if (uncopied_.empty()) original_.reset();
  return piece.size();
}

/// A large letter is alone in its run, and is not copied again.
BlockRef LetterRun::take_block() {
  const std::vector<BlockRef> records = std::exchange(records_, {});
  if (records.size() == 1) return records.front();
  BlockRef block = Block::make(bytes_, kEntryFront);
  for (const BlockRef& record : records)
    std::memcpy(block->append(record->size()), record->data(), record->size());
  return block;
}

void LetterRun::seal(const Settled& settled) {
  next_ = parts_.begin();
  if (parts_.empty()) return;
  const BlockRef block = take_block();
  for (auto& [uid, part] : parts_) {
    part.batch.reset(new PublishBatch(std::make_shared<DeadLetterReceipt>(
        [settled, target = uid, count = part.records.size()] { settled(target, count); })));
    part.batch->block = block;
    part.batch->terms = terms_;
    part.batch->count = record_count_;
    part.batch->traits = traits_;
  }
}

void LetterRun::publish_next() {
  Part& part = next_++->second;
  part.batch->expect();
  if (part.target) std::exchange(part.target, nullptr)->publish(*part.batch, part.records);
  part.batch->answered();
}

void LetterRun::fail_refused(metadata::QueueUid target) {
  Part& part = parts_.at(target);
  std::ranges::sort(part.batch->rejected);
  std::erase_if(part.records, [&](const RecordRef& record) {
    const bool is_refused = std::ranges::binary_search(part.batch->rejected, record.number);
    letters_[record.number].has_failed |= is_refused;
    return is_refused;
  });
}

}  // namespace warren::broker

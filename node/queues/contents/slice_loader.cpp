#include "node/queues/contents/slice_loader.h"

#include <array>
#include <string>

#include "base/bound.h"
#include "node/queues/contents/queue_loader.h"
#include "node/queues/contents/stream_loader.h"

namespace warren::broker {

namespace {

constexpr Bound<int> kRecordsLoadedPerStep{"records of a load", 32, 1};
constexpr std::array<RecordRef, 1> kReceiptRecords{};

/// A batch of one persistent message, which is never enqueued.
PublishBatchRef make_load_receipt() {
  const std::string_view no_properties("\0\0", 2);
  PublishBatchRef batch(new PublishBatch(nullptr));
  batch->block = Block::make(record_bytes(0, 0, no_properties.size(), 0));
  RecordHeader header{};
  header.flags = kPersistent;
  append_record(*batch->block, header, "", "", no_properties);
  batch->count = 1;
  return batch;
}

/// Without an oldest tenure, it makes the queue forget nothing.
codec::TransferReceipt receipt_for_log(const SliceTransfers::Receipt& carried) {
  codec::TransferReceipt receipt{
      .source = carried.source, .tenure = carried.tenure, .keeps_all_ranges = true};
  for (const auto& [first, end] : carried.numbers) receipt.numbers.push_back({first, end});
  return receipt;
}

}  // namespace

SliceWalk::SliceWalk(const ContentsSlice& slice) : slice_(slice) {
  if (!at_end()) position_ = stretch().first;
}

void SliceWalk::advance() {
  position_ += message().positions();
  offset_ += message().record_size();
  if (position_ != stretch().first + stretch().count) return;
  ++stretch_;
  if (!at_end()) position_ = stretch().first;
}

void SliceWalk::skip_below(Position p) {
  while (!at_end() && position_ < p) advance();
}

Result<std::unique_ptr<SliceLoader>> SliceLoader::make(ServedQueue& queue, LoadRequest request) {
  auto* const stream = dynamic_cast<StreamQueue*>(&queue);
  if (request.slice && request.slice->stream != (stream != nullptr))
    return make_error(Errc::invalid_argument,
                      stream ? "the messages of a queue cannot be loaded into a stream"
                             : "the messages of a stream can be loaded only into a stream");
  if (stream) return std::unique_ptr<SliceLoader>(new StreamLoader(*stream, std::move(request)));
  return std::unique_ptr<SliceLoader>(
      new QueueLoader(dynamic_cast<Queue&>(queue), std::move(request)));
}

Error SliceLoader::diverged(std::string_view why) {
  return make_error(Errc::conflict, "the queue has to be copied anew: " + std::string(why));
}

/// A new leader counts from 0.
bool SliceLoader::protects_messages(std::uint64_t published) const {
  return request_.protects &&
         (!request_.unused_at || (published != 0 && published != *request_.unused_at));
}

Error SliceLoader::would_remove_messages() {
  return make_error(Errc::conflict,
                    "it has reached its limit, and more restored messages would remove messages "
                    "that clients have published; consume those first, or raise the limit");
}

Result<ContentsStep> SliceLoader::step(ContentsSource* own, bool may_add) {
  if (phase_ == Phase::confirm) {
    if (!receipt_->settled()) return ContentsStep::waits;
    if (receipt_->lost) return make_error(Errc::unavailable, "the queue's leader has changed");
    if (receipt_->rejected.empty()) return ContentsStep::done;
    return make_error(Errc::unavailable, "the queue has fewer discs than min-confirm-discs");
  }
  if (auto ready = check_queue(); !ready || *ready == ContentsStep::waits) return ready;
  if (request_.mirror)
    if (const auto checked = check_mirror(); !checked) return checked.error();
  if (phase_ == Phase::check) return check(own);
  if (phase_ == Phase::add) return add(may_add);
  auto removed = follow_removals(*own);
  if (!removed && removed.error().code == Errc::unavailable) return ContentsStep::waits;
  if (!removed || *removed != ContentsStep::done) return removed;
  phase_ = Phase::add;
  return ContentsStep::more;
}

/// Nothing is changed before all checks have passed.
Result<ContentsStep> SliceLoader::check(ContentsSource* own) {
  receipt_ = make_load_receipt();
  outcome_.gap = request_.slice && slice().from > loaded();
  if (!request_.slice || outcome_.gap) return await_log();
  if (request_.mirror)
    if (auto same = check_history(*own); !same || *same == ContentsStep::waits) return same;
  if (!request_.mirror && log() != nullptr)
    for (const SliceTransfers::Receipt& carried : slice().transfers.receipts)
      add_receipt(receipt_for_log(carried));
  walk_.emplace(slice());
  phase_ = request_.mirror ? Phase::remove : Phase::add;
  return ContentsStep::more;
}

/// A source that has lost the end of its log gives those positions to other messages, and the
/// messages that the lost records removed come back.
Result<ContentsStep> SliceLoader::check_history(ContentsSource& own) {
  const Position known = loaded();
  if (own.summary().end < known) return ContentsStep::waits;  // an earlier load is not committed
  if (slice().source_end < slice().from) return diverged("its source has lost messages");
  for (const ContentsSlice::Positions& range : slice().live)
    if (const Range here = own.live_from(range.first);
        here.first != range.first || here.end < range.end)
      return diverged("its source has messages that are not here");
  Position anchor = slice().anchor;
  MessageView repeated;  // the last message of the slice that has been loaded before
  for (SliceWalk walk(slice()); !walk.at_end() && walk.position() < known; walk.advance()) {
    anchor = walk.position();
    repeated = walk.message();
  }
  const std::uint64_t wanted = repeated ? fingerprint_of(repeated) : slice().anchor_fingerprint;
  if (anchor == 0 || wanted == 0) return ContentsStep::done;
  if (own.live_from(anchor).first != anchor) {
    if (slice().stream && anchor < slice().source_first) return ContentsStep::done;
    return diverged("its source has messages that are not here");
  }
  const auto fingerprint = fingerprint_at(own, anchor);
  if (!fingerprint && fingerprint.error().code == Errc::unavailable) return ContentsStep::waits;
  if (!fingerprint) return fingerprint.error();
  if (*fingerprint != wanted)
    return diverged("its source has other messages at the same positions");
  return ContentsStep::done;
}

Result<ContentsStep> SliceLoader::add(bool may_add) {
  walk_->skip_below(loaded());  // another load of the same slice may run at the same time
  if (!walk_->at_end() && !may_add)
    return make_error(Errc::exhausted, "a resource alarm is in effect");
  if (!walk_->at_end() && log() != nullptr && !log()->takes(*receipt_, kReceiptRecords))
    return make_error(Errc::unavailable, "the queue has fewer discs than min-confirm-discs");
  std::size_t bytes = 0;
  for (int n = 0; !walk_->at_end(); ++n) {
    if (n == kRecordsLoadedPerStep || bytes >= kRecordBytes / 2) return ContentsStep::more;
    const auto added = add_record(*walk_);
    if (!added) return added.error();
    bytes += *added;
  }
  return await_log();
}

/// A load that adds nothing waits too: what it reports may stem from a load that nobody waited for.
ContentsStep SliceLoader::await_log() {
  phase_ = Phase::confirm;
  outcome_.next = loaded();
  receipt_->expect();
  outcome_.messages = confirm(*receipt_, kReceiptRecords);
  return ContentsStep::more;
}

}  // namespace warren::broker

#include "node/queues/atomic_commit.h"

#include <algorithm>
#include <cstring>
#include <utility>

#include "base/bound.h"
#include "base/plumbing/hashes.h"
#include "cluster/metadata/remainder.h"
#include "node/queues/queues.h"

namespace warren::broker {
namespace {

// A piece has at most this much, or one larger message.
constexpr Bound<std::size_t> kPieceBytesMax{"bytes of a commit's piece", 512 << 10, 4 << 10};
// The same for unsorted messages of several priorities.
constexpr std::size_t kMixedPieceBytesMax = 128 << 10;
constexpr Bound<std::size_t> kPieceCopiesMax{"copies of a commit's piece", kParcelMessagesMax, 2};
constexpr Bound<std::size_t> kPieceDeliveriesMax{"deliveries of a commit's piece", 2'048, 1};

/// split_mix() is a bijection, so the commits of one process never collide.
std::uint64_t commit_id(const Origin& node, HolderId heir) {
  return std::max<std::uint64_t>(1, split_mix(split_mix(node.member) + node.incarnation) + heir);
}

bool is_small_message(const RoutedMessage& message) {
  constexpr std::size_t kSmallBytes = 2'048;
  return message.block->size() < kSmallBytes;
}

}  // namespace

class AtomicCommit::Receipt final : public Publisher {
 public:
  explicit Receipt(std::shared_ptr<AtomicCommit> commit) : commit_(std::move(commit)) {}
  void on_settled(PublishBatch& batch) override { commit_->on_answer(batch); }

 private:
  std::shared_ptr<AtomicCommit> commit_;
};

void AtomicCommit::add(BlockRef block, std::span<const metadata::QueueUid> targets) {
  const std::size_t body_bytes = MessageView(block->data()).body_size();
  for (const metadata::QueueUid uid : targets) {
    Load& load = targets_[uid];
    ++load.count;
    load.body_bytes += body_bytes;
    load.largest_record = std::max(load.largest_record, block->size());
  }
  const bool is_alike =
      !messages_.empty() && std::ranges::equal(*messages_.back().targets, targets);
  messages_.push_back({std::move(block), is_alike
                                             ? messages_.back().targets
                                             : std::make_shared<std::vector<metadata::QueueUid>>(
                                                   targets.begin(), targets.end())});
}

void AtomicCommit::settle(const std::shared_ptr<QueueEndpoint>& source,
                          std::vector<CommitSettlement> settlements, bool is_by_operator) {
  source_ = source;
  settlements_ = std::move(settlements);
  is_by_operator_ = is_by_operator;
}

std::shared_ptr<QueueEndpoint> AtomicCommit::find_queue(metadata::QueueUid uid) const {
  auto queue = links_.queues.endpoint(uid);
  return queue && metadata::is_remainder(queue->def()) ? nullptr : queue;
}

metadata::QueueUid AtomicCommit::protected_target() const {
  if (!guard_) return 0;
  for (const auto& [uid, load] : targets_)
    if (const auto target = find_queue(uid); target && guard_->protects(target->def())) return uid;
  return 0;
}

/// Each piece costs several syncs, so the messages of a level should be neighbours. Their order may
/// change only if all targets have the same levels, and none depends on the order between levels.
void AtomicCommit::sort_by_level() {
  const auto level_of = [this](const RoutedMessage& message) {
    return levels_->level_of(MessageView(message.block->data()));
  };
  const auto priority_of = [](const RoutedMessage& message) {
    return MessageView(message.block->data()).priority();
  };
  if (std::ranges::adjacent_find(messages_, std::not_equal_to(), priority_of) == messages_.end())
    return;
  for (const auto& [uid, load] : targets_) {
    const auto target = find_queue(uid);
    if (!target) continue;
    const QueueSettings settings = links_.settings_for(target->def());
    const PriorityLevels levels = PriorityLevels::of(target->def(), settings.max_priority);
    const bool needs_order =
        settings.grouping || settings.deduplicates || settings.deduplication_window_ms != 0;
    if (levels != levels_.value_or(levels) || (needs_order && levels.top != 0))
      return levels_.reset();
    levels_ = levels;
  }
  if (levels_ && levels_->top != 0) std::ranges::stable_sort(messages_, std::greater(), level_of);
}

/// A piece becomes one log entry of a target, which stays on disc as long as any of its messages.
/// Messages of different levels leave at different times, so they share one only if all are small.
std::size_t AtomicCommit::end_of_piece() const {
  const auto level_at = [this](std::size_t n) {
    const MessageView message(messages_[n].block->data());
    return levels_ ? levels_->level_of(message) : message.priority();
  };
  std::size_t end = sent_.messages;
  bool has_large = false, is_mixed = false;
  for (std::size_t bytes = 0, copies = 0; end < messages_.size(); ++end) {
    bytes += messages_[end].block->size();
    copies += messages_[end].targets->size();
    has_large |= !is_small_message(messages_[end]);
    is_mixed |= level_at(end) != level_at(sent_.messages);
    if (end != sent_.messages &&
        (bytes > kPieceBytesMax || copies > kPieceCopiesMax ||
         (has_large && is_mixed && (levels_ || bytes > kMixedPieceBytesMax))))
      break;
  }
  return end;
}

/// The guard judges a late batch by its queue, so a protected target is preferred. Otherwise the
/// oldest queue that does not end by itself is the least likely to be deleted amid the commit.
std::shared_ptr<QueueEndpoint> AtomicCommit::choose_anchor() const {
  if (auto guarded = find_queue(targets_.size() == 1 ? 0 : protected_target());
      guarded && takes_part(guarded->def()))
    return guarded;
  std::shared_ptr<QueueEndpoint> chosen;
  for (const auto& [uid, load] : targets_) {
    auto target = find_queue(uid);
    if (!target || !takes_part(target->def())) continue;
    if (!target->def().auto_delete) return target;
    if (!chosen) chosen = std::move(target);
  }
  return chosen;
}

bool AtomicCommit::lacks_anchor() const {
  return settlements_.empty() && !choose_anchor() &&
         std::ranges::any_of(
             targets_, [this](const auto& target) { return find_queue(target.first) != nullptr; });
}

/// The messages cannot be matched with the deliveries if one of them had no route.
void AtomicCommit::note_origins() {
  std::vector<Position> origins;
  for (const CommitSettlement& settlement : settlements_)
    origins.insert(origins.end(), settlement.positions.begin(), settlement.positions.end());
  if (origins.size() != messages_.size()) return;
  for (std::size_t n = 0; n < origins.size(); ++n)
    if (messages_[n].targets->size() == 1) messages_[n].origin = origins[n];
}

void AtomicCommit::start(Done done) {
  done_ = std::move(done);
  const TransferHost& host = links_.queues;
  if ((is_move_ || is_by_operator_) && host.has_lasting_transfers()) note_origins();
  if (!std::ranges::all_of(messages_, is_small_message)) sort_by_level();
  const auto anchor = settlements_.empty() ? choose_anchor() : source_.lock();
  anchor_ = anchor;
  const bool is_one_record =
      settlements_.empty() && targets_.size() == 1 && end_of_piece() == messages_.size();
  if (do_parts_wait_) return send_piece();
  anchor&& is_one_record ? send_whole(*anchor) : ask_for_room();
}

// ---- before the decision ------------------------------------------------------------------------

/// A target that may be unavailable is asked too, so that no commit is decided for one that stays
/// so.
void AtomicCommit::ask_for_room() {
  unanswered_rooms_ = 1;
  for (const auto& [uid, load] : targets_) {
    const auto target = find_queue(uid);
    if (!target) continue;
    if (!takes_part(target->def()) && load.largest_record > kCopiedRecordMax)
      room_ = CommitResult::full;
    const QueueSettings settings = links_.settings_for(target->def());
    const bool may_refuse = settings.overflow != Overflow::drop_head &&
                            (settings.max_length || settings.max_length_bytes);
    if (!may_refuse && !links_.queues.leaderless().contains(uid) &&
        !links_.needs_discs(target->def()))
      continue;
    ++unanswered_rooms_;
    target->request(
        kNodeHolder, may_refuse ? RoomQuery{load.count, load.body_bytes} : RoomQuery{0, 0},
        [self = shared_from_this()](const LeaderReply& reply) { self->on_room(reply); });
  }
  if (--unanswered_rooms_ == 0) send_piece();
}

void AtomicCommit::on_room(const LeaderReply& reply) {
  if (reply.error == QueueError::none && !reply.has_room) room_ = CommitResult::full;
  if (reply.error != QueueError::none && reply.error != QueueError::gone &&
      room_ == CommitResult::stored)
    room_ = CommitResult::unavailable;
  if (--unanswered_rooms_ == 0) later(&AtomicCommit::send_piece);
}

// ---- the pieces ---------------------------------------------------------------------------------

/// One record of one queue is atomic by itself, and takes one round.
void AtomicCommit::send_whole(QueueEndpoint& target) {
  std::size_t bytes = 0;
  std::vector<RecordRef> records;
  records.reserve(messages_.size());
  for (const RoutedMessage& message : messages_) {
    records.push_back(
        {static_cast<std::uint32_t>(records.size()), static_cast<std::uint32_t>(bytes)});
    bytes += message.block->size();
  }
  const bool is_alone = messages_.size() == 1;
  BlockRef block = is_alone ? messages_.front().block : Block::make(bytes, kEntryFront);
  if (!is_alone)
    for (const RoutedMessage& message : messages_)
      std::memcpy(block->append(message.block->size()), message.block->data(),
                  message.block->size());
  for (const RecordRef& record : records)
    set_arrival(block->data() + record.offset, static_cast<std::uint64_t>(links_.clock.wall_ms()));
  has_sent_decision_ = true;
  send(target, std::move(block), records, {.limits = PublishTerms::Limits::all_or_none});
}

std::vector<CommitSettlement> AtomicCommit::take_settlements() {
  std::vector<CommitSettlement> part;
  for (std::size_t room = kPieceDeliveriesMax;
       room > 0 && sent_.settlements < settlements_.size();) {
    const auto& [holder, how, all] = settlements_[sent_.settlements];
    const auto rest = std::span(all).subspan(sent_.positions);
    const auto positions = rest.first(std::min(room, rest.size()));
    part.push_back({holder, how, {positions.begin(), positions.end()}});
    room -= positions.size();
    sent_.positions += positions.size();
    if (sent_.positions != all.size()) continue;
    sent_.positions = 0;
    ++sent_.settlements;
  }
  return part;
}

/// The settlements go with the last pieces, so an interrupted commit rarely holds deliveries up.
void AtomicCommit::send_piece() {
  if (room_ != CommitResult::stored) return finish(room_);
  auto anchor = anchor_.lock();
  if (!anchor || !find_queue(anchor->def().uid)) {
    if (sent_.pieces != 0 || do_parts_wait_) return finish(CommitResult::deleted);
    settlements_.clear();  // The deliveries of a deleted queue need none.
    for (RoutedMessage& message : messages_) message.origin = 0;
    anchor_ = anchor = choose_anchor();
    if (!anchor) return finish(lacks_anchor() ? CommitResult::deleted : CommitResult::stored);
  }
  const std::size_t first = std::exchange(sent_.messages, end_of_piece());
  BlockRef block = pack_parcel(std::span(messages_).subspan(first, sent_.messages - first), traits_,
                               links_.clock.wall_ms(), do_parts_wait_);
  links_.work.budget().pay(kMicrosecondOfWork + std::ssize(block->bytes()) / 4);
  for (std::size_t n = first; n < sent_.messages; ++n) messages_[n].block.reset();
  CommitPiece piece{commit_id(links_.node, links_.heir), sent_.pieces++, false, is_by_operator_,
                    links_.heir};
  if (sent_.messages == messages_.size()) piece.settlements = take_settlements();
  has_sent_decision_ = piece.decides =
      sent_.messages == messages_.size() && sent_.settlements == settlements_.size();
  const RecordRef record{0, 0};
  using enum PublishTerms::Limits;
  send(*anchor, std::move(block), {&record, 1},
       {.commit = std::move(piece), .limits = do_parts_wait_ ? all_or_none : each});
}

void AtomicCommit::send(QueueEndpoint& queue, BlockRef block, std::span<const RecordRef> records,
                        PublishTerms terms) {
  const PublishBatchRef batch(new PublishBatch(std::make_shared<Receipt>(shared_from_this())));
  batch->block = std::move(block);
  batch->count = static_cast<std::uint32_t>(records.size());
  batch->terms = std::make_shared<const PublishTerms>(std::move(terms));
  batch->traits = traits_;
  batch->begun_ms = links_.clock.steady_ms();
  if (has_sent_decision_) batch->order_guard = guard_;
  anchor_uid_ = queue.def().uid;
  batch->expect();
  queue.publish(*batch, records);
  batch->answered();
}

/// Only a refusal with one of two reasons is certain. Any other may follow a lost answer.
void AtomicCommit::on_answer(const PublishBatch& batch) {
  if (batch.rejected.empty() && !batch.lost)
    return has_sent_decision_ ? finish(CommitResult::stored) : later(&AtomicCommit::send_piece);
  const TransferHost& host = links_.queues;
  for (const Refusal& refusal : batch.refusals) {
    // A sealed anchor refuses the commit before its deletion is applied.
    if (refusal.reason == RefusalReason::unavailable && refusal.queue == anchor_uid_ &&
        batch.terms->commit && host.has_lasting_transfers())
      return finish(CommitResult::deleted);
    if (refusal.reason == RefusalReason::maxlen) return finish(CommitResult::full);
    if (refusal.reason == RefusalReason::not_held) return finish(CommitResult::not_held);
  }
  // An anchor that is being dropped answers while it still has an endpoint.
  if (!find_queue(anchor_uid_) || host.is_deleted(anchor_uid_))
    return finish(CommitResult::deleted);
  finish(has_sent_decision_ ? CommitResult::unknown : CommitResult::unavailable);
}

/// A queue that is giving its answer must not be called.
void AtomicCommit::later(void (AtomicCommit::*step)()) {
  links_.work.add([self = shared_from_this(), step] {
    ((*self).*step)();
    return false;
  });
}

// ---- the end ------------------------------------------------------------------------------------

void AtomicCommit::hand_over() {
  done_ = nullptr;
  const auto source = source_.lock();
  if (!source || has_ended_) return;
  is_handed_over_ = true;
  for (const auto& [holder, how, positions] : settlements_)
    source->request(holder, HandOver{links_.heir, positions}, {});
}

void AtomicCommit::release_heir() {
  if (const auto source = source_.lock()) source->release(links_.heir);
}

void AtomicCommit::finish(CommitResult result) {
  has_ended_ = true;
  if (is_handed_over_) later(&AtomicCommit::release_heir);
  if (done_) std::exchange(done_, nullptr)(result);
}

}  // namespace warren::broker

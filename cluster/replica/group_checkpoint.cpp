// Checkpoints, the floor of the log, and snapshots to other members.
#include "base/assert.h"
#include "base/plumbing/probe.h"
#include "cluster/raft/mutant.h"
#include "cluster/replica/body_exchange.h"
#include "cluster/replica/copy_repair.h"
#include "cluster/replica/group.h"
#include "cluster/replica/snapshots/snapshot_offer.h"
#include "cluster/replica/snapshots/snapshot_receiver.h"

#include <algorithm>
#include <utility>

namespace warren::replica {

using raft::Index;

namespace {

/// A body that is not sent again still costs both nodes some work.
std::uint64_t rebuild_cost(GroupContext& context, raft::NodeId to, const raft::Slice& piece) {
  const std::uint64_t known = context.bodies == nullptr ? 0 : context.bodies->bytes_known_to(to, piece);
  return piece.size() - known + known / 8;
}

/// Counts the bytes towards the node's budget for snapshots while the result lives.
std::shared_ptr<void> take_transfer_budget(GroupContext& context, std::uint64_t bytes) {
  context.transfer_bytes += bytes;
  return {nullptr, [total = &context.transfer_bytes, bytes](void*) { *total -= bytes; }};
}

/// The answer to a piece waits for up to three of the member's syncs, so a slow disc must not be taken for a loss.
Millis piece_resend_ms(const GroupContext& context, raft::NodeId to) {
  const Millis answer_ms = 3 * context.peers.disc_ms(to) + context.peers.round_trip_ms(to);
  return context.options.chunk_resend_ms + std::min(answer_ms, context.options.transfer_give_up_ms / 3);
}

}  // namespace

/// Returns true if the machine is preparing a checkpoint, and needs another call.
Result<bool> Group::maybe_checkpoint(Turn& turn) {
  if (checkpoint_inflight_ || install_ || failure_ || SnapshotReceiver(*this).holds_checkpoints_up()) return false;
  if (transfers_.empty() && kept_.has_served(*core_, record_.base.index)) compact();
  const GroupOptions& options = context_.options;
  Index applied = core_->applied_index();
  // Half of the next command would give this checkpoint another digest than the other copies have at its index.
  if (applied <= record_.base.index || machine_->unfinished()) return false;
  if (machine_->has_failed() || is_replaying()) return false;
  if (!checkpoint_wanted_ && applied - record_.base.index < options.checkpoint_entries &&
      bytes_since_checkpoint_ < options.checkpoint_bytes) {
    return false;
  }
  WARREN_ASSERT(applied <= last_written_);  // A checkpoint reaches the disc behind the entries that it covers.
  BatchRows rows(turn.batch, record_.log_uid);
  if (!machine_->prepare_checkpoint(rows)) return true;
  if (const auto may = may_overwrite_rows(); !may) {
    if (!is_repaired(may.error()) || !context_.repair->on_rows_unreadable(*this)) return may.error();
    abandon_transfers();
  } else if (!*may) {
    return false;
  }
  // The store wants the room back: keep just what a member a moment behind may ask for.
  const Index few = (applied - record_.base.index) / 128 + 1;
  kept_.set_trailing(checkpoint_wanted_ ? std::min(options.trailing_entries, few) : options.trailing_entries);
  checkpoint_wanted_ = false;
  machine_->checkpoint(rows);
  if (machine_->has_failed()) return false;
  auto live = live_entries(*machine_, applied);
  record_.base = raft::describe(*core_, WARREN_MUTANT(13) ? core_->commit_index() : applied);
  const Index first_live = live ? live->next(1) : 0;
  record_.terms.compact(first_live == 0 ? applied : first_live - 1);
  put_record(turn);
  checkpoint_inflight_ = true;
  bytes_since_checkpoint_ = 0;
  if (WARREN_MUTANT(22)) context_.store.set_floor(record_.log_uid, {applied, live ? live->some : nullptr});
  turn.durable.push_back([this, uid = record_.log_uid, live] { on_checkpoint_durable(uid, live); });
  return false;
}

void Group::on_checkpoint_durable(storage::GroupUid log_uid, std::shared_ptr<const LiveEntries> live) {
  WARREN_ASSERT(checkpoint_inflight_);
  checkpoint_inflight_ = false;
  if (log_uid == record_.log_uid && !install_) {
    durable_live_ = std::move(live);
    compact();
  }
  context_.budget.enforce();
}

/// Requires: no checkpoint is in flight. Snapshots on their way need the entries that live in them, and their receivers
/// need the entries behind them.
void Group::compact(Keep keep) {
  if (keep == Keep::nothing) abandon_transfers();
  const Index base = record_.base.index;
  // The core's base is ahead of the record from the end of a received snapshot until the next turn installs it.
  if (transfers_.empty() && base <= core_->applied_index() && core_->log().base_index() <= base) {
    Index to = kept_.shorten(*core_, context_.peers, base, keep, context_.options.laggard_entries);
    // What the machine reads is there anyway: a member that was away for long gets only what it lacks.
    if (durable_live_) to = durable_live_->floor(to);
    if (to > core_->log().base_index()) core_->compact(to);
    set_floor(core_->log().base_index());  // entries before the log may have been consumed since the last time
  }
  kept_.count(*this, base, durable_live_.get());
}

/// After a start the core knows only what is behind the checkpoint; the machine may still read what is before.
void Group::set_floor(Index upto) {
  if (durable_live_) upto = durable_live_->floor(upto);
  const auto some = durable_live_ ? durable_live_->some : nullptr;
  const auto set = durable_live_ ? durable_live_->set : nullptr;
  if (!some || some->back() <= upto) return context_.store.set_floor(record_.log_uid, {upto, some, set});
  auto end = std::upper_bound(some->begin(), some->end(), upto);
  auto live = std::make_shared<const std::vector<Index>>(some->begin(), end);
  context_.store.set_floor(record_.log_uid, {upto, std::move(live), set});
}

bool Group::want_checkpoint() {
  // The store gets its answer with the checkpoint that is in flight, and flushes all entries that this one keeps.
  if (checkpoint_inflight_) kept_.set_trailing(std::min<Index>(context_.options.trailing_entries, 1));
  checkpoint_wanted_ = core_->applied_index() > record_.base.index;
  return checkpoint_wanted_;
}

void Group::begin_transfer(raft::NodeId to, Millis now) {
  const raft::Progress* progress = core_->progress(to);
  const bool is_partial = progress != nullptr && progress->next() > 1;
  transfers_.insert_or_assign(to, Transfer{context_.next_ticket++, now, is_partial ? kUnknownEnd : 0});
}

Result<void> Group::drive_transfers(Turn& turn, Millis now) {
  if (transfers_.empty()) return {};
  const GroupOptions& options = context_.options;
  const auto ended = transfers_.erase_if([&](auto& item) {
    const raft::Progress* progress = core_->progress(item.first);
    if (!progress || progress->state() != raft::Progress::State::snapshot) return true;
    const auto& from = item.second.from;
    const bool wastes_room = context_.budget.disc_is_short() && from && from->is_mostly_consumed(durable_live_.get());
    if (!wastes_room && now - item.second.progress_ms < options.transfer_give_up_ms) return false;
    core_->snapshot_failed(item.first);
    return true;
  });
  if (ended != 0 && transfers_.empty() && !checkpoint_inflight_) compact();
  for (auto& [to, transfer] : transfers_) {
    if (!transfer.from) pin(transfer);
    if (!transfer.from) continue;
    // Not heard_ms: that speaks of groups which the member leads, and may lack for other reasons.
    if (context_.peers.silent_for(to, options.transfer_silence_ms, now)) {
      transfer.put_back();  // others may need the room; what is on the other's disc stays there
      continue;
    }
    if (context_.repair == nullptr || !context_.repair->holds_snapshots_up(uid_))
      if (auto read = read_pieces(to, transfer, now); !read) return read;
    if (transfer.pieces.empty()) transfer.progress_ms = now;  // waits for its turn, not for the peer
    // On a slow link they wait here: sent again they would fill it.
    bool resend = !transfer.pieces.empty() && transfer.pieces.front().sent_ms != 0 && !context_.peers.crowded(to) &&
                  now - transfer.pieces.front().sent_ms >= piece_resend_ms(context_, to);
    if (resend) WARREN_PROBE("pieces of a snapshot are sent again");
    std::uint64_t number = transfer.first;
    for (Transfer::Piece& piece : transfer.pieces) {
      raft::SnapshotChunk chunk{transfer.id, number++, piece.last, transfer.from->base(), piece.body};
      if (piece.sent_ms != 0 && !resend) continue;
      piece.sent_ms = now;
      turn.mail.push_back(
          {uid_, raft::Message{core_->self(), to, core_->term(), std::move(chunk)}});
    }
  }
  return {};
}

/// Fills the window. Memory: bounded for all groups together, but each may always have one piece
/// as soon as nobody has more than that. Whoever has a vote already is waited for, and gets all at once; so does a member
/// that needs the cluster's metadata, and the second copy of a queue: until then one disc has everything.
Result<void> Group::read_pieces(raft::NodeId to, Transfer& transfer, Millis now) {
  const GroupOptions& options = context_.options;
  std::size_t window = std::min<std::size_t>(options.chunks_inflight, raft::kMaxChunksInFlight);
  if (context_.patient_raft->yields_catch_up && !machine_->followers_wait()) {
    const std::uint64_t bytes = raft::catch_up_window(context_.peers.round_trip_ms(to), core_->uncommitted_bytes());
    window = std::min<std::size_t>(window, bytes / options.chunk_bytes + 1);
  }
  if (transfer.is_offering()) window = 1;
  const auto& config = core_->config();
  const auto stands_in = [&](raft::NodeId node) { return node != to && !context_.peers.suspected(node); };
  // A new copy may vote before it has anything. Nobody waits for it while the others are a majority.
  const bool needless = !config.is_voter(to) ||
                        (core_->progress(to)->next() == 1 && core_->effective() && raft::has_quorum(config, stands_in));
  const bool rebuilds = !machine_->followers_wait() && needless && config.voters.size() > 1;
  for (;;) {
    if (!transfer.reading.is_started()) {
      if (transfer.all_read || transfer.pieces.size() >= window || context_.transfer_bytes >= options.transfer_bytes ||
          (rebuilds && !context_.rebuild.has_room(options.rebuild_bytes_per_s, now)))
        return {};
      transfer.reading_budget = take_transfer_budget(context_, options.chunk_bytes);
      transfer.reads_stored_rows = is_among_rows(transfer.position) && !transfer.from->has_saved_rows();
      auto work = transfer.from->piece_job(transfer.position, transfer.held_to, options.chunk_bytes, bodies_to_send(context_.bodies));
      transfer.reading.start(context_.store.reader(), std::move(work), waker());
    }
    if (!transfer.reading.is_ready()) return {};
    auto piece = transfer.reading.take();
    transfer.reading_budget.reset();
    if (!piece && is_repaired(piece.error()) && context_.repair->on_rows_unreadable(*this)) return {};
    if (!piece) return piece.error();
    if (piece->unreadable != 0) {
      if (context_.repair == nullptr) return make_error(Errc::corruption, "log: a live entry cannot be read");
      context_.repair->on_unreadable(*this, piece->unreadable, true);
      return {};
    }
    std::uint64_t bytes = piece->body.size();
    if (rebuilds) context_.rebuild.take(rebuild_cost(context_, to, piece->body));
    if (transfer.first + transfer.pieces.size() >= transfer.read_to) kept_.snapshot_advanced(bytes);
    transfer.add(std::move(*piece), take_transfer_budget(context_, bytes));
  }
}

/// The next checkpoint waits for that, too, so that no snapshot waits for a moment without one.
void Group::pin(Transfer& transfer) {
  if (checkpoint_inflight_) return;
  if (machine_->has_failed()) return;  // It may not have said which entries its checkpoint needs.
  for (const auto& [to, other] : transfers_)
    if (other.from && other.from->base().index == record_.base.index) transfer.from = other.from;
  if (!transfer.from) transfer.from = std::make_shared<Pinned>(context_.store, record_, durable_live_);
  if (!transfer.from->has_entries_up_to(transfer.held_to)) transfer.held_to = 0;
}

/// A snapshot needs the rows of its checkpoint until the receiver has stored them.
Result<bool> Group::may_overwrite_rows() {
  for (auto& [to, transfer] : transfers_)
    if (auto released = transfer.release_rows(context_.options.pinned_bytes, waker()); !released || !*released) return released;
  return true;
}

/// The members get new snapshots, of a later checkpoint.
void Group::abandon_transfers() {
  for (const auto& [to, transfer] : transfers_) core_->snapshot_failed(to);
  transfers_.clear();
}

void Group::on_snapshot_reply(const raft::Message& m, const raft::SnapshotReply& reply, Millis now) {
  auto found = transfers_.find(m.from);
  if (found == transfers_.end() || m.term != core_->term()) return;
  Transfer& transfer = found->second;
  if (reply.transfer != transfer.id) return;
  if ((reply.next & kSnapshotDeclined) != 0 && transfer.held_to != 0) {
    transfer = Transfer{context_.next_ticket++, now, std::min(reply.next & ~kSnapshotDeclined, transfer.held_to - 1)};
  } else if (reply.next == 0 && transfer.is_offering()) {
    transfer.progress_ms = now;  // The member is still checking the offer.
  } else if (reply.next > transfer.first && reply.next <= transfer.read_to) {
    if (reply.next <= transfer.stored) return;
    transfer.stored = reply.next;
    transfer.progress_ms = now;
    transfer.drop_stored();
  } else if (reply.next == 0 && transfer.first > 0) {
    // The other side forgot what it had.
    WARREN_PROBE("the receiver of a snapshot has lost its pieces");
    transfer = Transfer{context_.next_ticket++, transfer.progress_ms, transfer.held_to == 0 ? 0 : kUnknownEnd};
  }
}

}  // namespace warren::replica

#include "node/queues/queue/once/commit_intake.h"

#include <algorithm>
#include <utility>

#include "node/queues/queue/once/outbox.h"

namespace warren::broker {
namespace {

/// A return is only checked. The client's node sends it after the commit, and it happens in any
/// case if that node fails.
bool is_final_settlement(Settle how) { return how == Settle::ack || is_rejection(how); }

}  // namespace

LogIndex CommitIntake::take(PublishBatch& batch, std::span<const RecordRef> records) {
  const CommitPiece& piece = *batch.terms->commit;
  OpenCommits& commits = state_.unready.commits();
  const bool lacks_room = state_.leads && commits.lacks_room_for(batch);
  const bool is_able = state_.leads && records.size() == 1 && !commits.is_full() && !lacks_room;
  std::vector<Taken> taken;
  if (is_able && commits.expects(piece.commit, piece.index) && take_deliveries(piece, taken))
    return log(batch, records.front(), taken);
  commits.drop(piece.commit);
  if (batch.origin.sequence != 0) state_.ledger.repeats().producers().refused(batch.origin);
  using enum RefusalReason;
  batch.reject(records, state_.queue.def().uid, is_able ? not_held : lacks_room ? maxlen : outage);
  return 0;
}

bool CommitIntake::take_deliveries(const CommitPiece& piece, std::vector<Taken>& taken) {
  HolderTable& holders = state_.unready.holders();
  bool has_all = true;
  for (const auto& [named, how, positions] : piece.settlements) {
    Holder* const candidates[] = {holders.find(named), holders.find(piece.heir)};
    for (const Position p : positions) {
      const std::size_t before = taken.size();
      for (Holder* const holder : candidates)
        if (holder != nullptr && taken.size() == before)
          if (const auto held = holder->held.take(p)) taken.push_back({*held, holder->id, how});
      has_all &= taken.size() != before;
    }
  }
  std::erase_if(taken, [&](const Taken& one) {
    const bool stays = !has_all || !is_final_settlement(one.how);
    if (stays) holders.find(one.from)->held.add(one.held);
    return stays;
  });
  return has_all;
}

codec::ReturnedMessages CommitIntake::marks_of(const std::vector<Taken>& taken,
                                               Position parcel) const {
  codec::ReturnedMessages marks;
  for (const auto& [held, from, how] : taken) {
    codec::Returns mark =
        codec::Returns::of_commit(state_.ledger.failures(held.position),
                                  static_cast<std::uint8_t>(how), held.body_bytes, parcel);
    marks.push_back({held.position, std::move(mark)});
  }
  std::ranges::sort(marks, {}, &codec::ReturnedRun::first);
  return marks;
}

LogIndex CommitIntake::log(PublishBatch& batch, const RecordRef& record,
                           const std::vector<Taken>& taken) {
  constexpr WorkUnits kMarkCost = 400;
  const CommitPiece& piece = *batch.terms->commit;
  const Position p = state_.ledger.next();
  const Scan scan = scan_records(*batch.block, {&record, 1});
  OpenCommits::Parcel parcel{piece.commit,
                             static_cast<std::uint32_t>(scan.bodies.bytes),
                             state_.outbox().numbers().decide(),
                             {},
                             piece.is_by_operator};
  codec::RecordAnnex annex{.marks = marks_of(taken, p)};
  annex.marks.push_back({p, codec::Returns::of_parcel(piece.commit, parcel.bytes, piece.decides)});
  annex.marks.back().returns.set_transfer(p, parcel.transfer);
  const LogIndex index =
      state_.ledger.append(batch, {&record, 1}, scan, {}, 0, batch.origin, {}, {}, &annex);
  state_.pay(std::ssize(taken) * kMarkCost);
  for (const auto& [held, from, how] : taken) {
    state_.unready.hold(kCommitHolder, held, MessageState::held);
    if (parcel.settlements.empty() || parcel.settlements.back().how != how)
      parcel.settlements.push_back({kCommitHolder, how, {}});
    parcel.settlements.back().positions.push_back(held.position);
  }
  // An empty settlement renews the credit of a consumer, and ends an idle holder.
  for (const CommitSettlement& settlement : piece.settlements)
    queue_.settle(settlement.holder, {}, Settle::ack);
  queue_.settle(piece.heir, {}, Settle::ack);
  OpenCommits& commits = state_.unready.commits();
  commits.add(p, std::move(parcel), piece.decides, index,
              record.offset == 0 ? batch.block : nullptr);
  if (piece.decides) commits.await(piece.commit, batch);
  return index;
}

void CommitIntake::hand_over(HolderId holder, const HandOver& request) {
  const HolderId heir = holder - holder % kHoldersPerSession + request.heir;
  for (const Position p : request.positions)
    if (const auto held = state_.unready.holders().take(p, holder, holder + 1))
      state_.unready.hold(heir, *held, MessageState::held);
  queue_.settle(heir, {}, Settle::interrupted);  // The client has done its work on these.
  queue_.settle(holder, {}, Settle::ack);
}

}  // namespace warren::broker

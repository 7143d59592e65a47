#include "node/queues/queue/once/commit_outbox.h"

#include <algorithm>
#include <utility>

#include "node/queues/queue/once/transfer_numbers.h"
#include "node/queues/queue/unready/unready_messages.h"

namespace warren::broker {
namespace {

/// The node of a staged commit has failed if no piece comes for this long.
constexpr Millis kStagedPatienceMs = 15'000;

}  // namespace

CommitOutbox::Open& CommitOutbox::open() {
  if (!open_) open_ = std::make_unique<Open>(state_);
  return *open_;
}

// ---- commits come -------------------------------------------------------------------------------

bool CommitOutbox::expects(std::uint64_t commit, std::uint32_t piece) const {
  if (!open_ || !open_->commits.contains(commit)) return piece == 0;
  const Commit& known = open_->commits.at(commit);
  return known.stage == Stage::staged && known.parcels.size() == piece;
}

bool CommitOutbox::is_full() const {
  constexpr std::uint64_t kWaitingCommitsMax = 8'192, kDecidedCommitsMax = 65'536;
  return open_ && (waiting_commits() >= kWaitingCommitsMax || open_->decided >= kDecidedCommitsMax);
}

void CommitOutbox::add(Position p, Parcel parcel, bool decides, LogIndex index) {
  Open& all = open();
  const std::uint64_t id = parcel.commit;
  all.bytes += parcel.bytes;
  all.parcels.insert_or_assign(all.parcels.end(), p, std::move(parcel));
  Commit& commit = all.commits[id];
  commit.parcels.push_back(p);
  state_.wants_pump = true;
  if (!decides) return void(all.staged[id] = state_.host.steady_ms() + kStagedPatienceMs);
  all.staged.erase(id);
  commit.stage = Stage::decided;
  ++all.decided;
  std::vector<ParcelCourier::Parcel> parcels;
  parcels.reserve(commit.parcels.size());
  for (const Position each : commit.parcels)
    parcels.push_back({each, all.parcels.at(each).transfer});
  all.courier.add(std::move(parcels), index);
}

void CommitOutbox::drop(std::uint64_t commit) {
  if (open_ && open_->staged.erase(commit) != 0) end(commit, Stage::dropped);
}

bool CommitOutbox::await(std::uint64_t commit, PublishBatch& batch) {
  if (!open_) return false;
  const auto found = open_->commits.find(commit);
  if (found == open_->commits.end() ||
      (found->second.stage != Stage::decided && found->second.stage != Stage::arrived))
    return false;
  batch.expect();
  found->second.waiting.emplace_back(&batch);
  return true;
}

// ---- a take-over --------------------------------------------------------------------------------

void CommitOutbox::inherit_delivery(Position p, const codec::Returns& mark) {
  auto& settlements = open().parcels[mark.before].settlements;
  const auto how = static_cast<Settle>(mark.committed_settlement());
  if (settlements.empty() || settlements.back().how != how)
    settlements.push_back({kCommitHolder, how, {}});
  settlements.back().positions.push_back(p);
}

void CommitOutbox::inherit_parcel(Position p, const codec::Returns& mark) {
  const std::uint32_t bytes = mark.dead_bytes();
  state_.ready_bytes -= std::min<std::uint64_t>(bytes, state_.ready_bytes);
  state_.persistent.sub(1, bytes);
  --state_.history().account.initial;
  add(p, {mark.commit_id(), bytes, mark.transfer_at(p), std::move(open().parcels[p].settlements)},
      mark.decides_commit(), 0);
}

/// A parcel is removed only when all targets have its messages, or when its deliveries have lost
/// their marks. Deliveries without a parcel therefore belong to a commit that has arrived.
void CommitOutbox::end_take_over() {
  if (!open_) return;
  std::erase_if(open_->parcels, [this](const auto& entry) {
    if (entry.second.commit == 0) settle(entry.second, true);
    return entry.second.commit == 0;
  });
}

// ---- commits end --------------------------------------------------------------------------------

void CommitOutbox::pump() {
  if (!open_) return;
  Open& all = *open_;
  auto [arrived, delayed] = all.courier.pump();
  for (const Position last : delayed) answer(all.commits.at(all.parcels.at(last).commit), false);
  for (auto& [last, returned] : arrived) {
    const std::uint64_t id = all.parcels.at(last).commit;
    if (!returned.empty()) return_deliveries(all.commits.at(id), std::move(returned));
    end(id, Stage::arrived);
  }
  std::erase_if(all.staged, [this](const auto& entry) {
    if (entry.second <= state_.now_steady) end(entry.first, Stage::dropped);
    return entry.second <= state_.now_steady;
  });
  remove_ended();
}

void CommitOutbox::end(std::uint64_t id, Stage stage) {
  open_->commits.at(id).stage = stage;
  open_->ending.push_back(id);
  state_.wants_pump = true;
}

/// The deliveries lose their marks before any parcel is removed, so no later leader settles them.
void CommitOutbox::return_deliveries(Commit& commit, std::vector<Position> origins) {
  std::ranges::sort(origins);
  std::vector<Position> returned;
  for (const Position parcel : commit.parcels)
    for (CommitSettlement& settlement : open_->parcels.at(parcel).settlements)
      std::erase_if(settlement.positions, [&](Position p) {
        const bool returns = std::ranges::binary_search(origins, p);
        if (returns) returned.push_back(p);
        return returns;
      });
  commit.has_returned = !returned.empty();
  settle({.settlements = {{kCommitHolder, Settle::requeue, std::move(returned)}}}, false);
}

void CommitOutbox::answer(Commit& commit, bool has_arrived) {
  for (PublishBatchRef& batch : std::exchange(commit.waiting, {})) {
    if (!has_arrived) batch->reject(0, state_.queue.def().uid, RefusalReason::outage);
    open_->answers.push_back(std::move(batch));
  }
}

/// The deciding parcel goes last, so a next leader still knows that the others are decided.
void CommitOutbox::remove_ended() {
  Open& all = *open_;
  for (bool is_first = true; !all.ending.empty() && (is_first || state_.has_time());
       is_first = false) {
    const auto commit = all.commits.find(all.ending.front());
    const bool has_arrived = commit->second.stage == Stage::arrived;
    const auto parcel = all.parcels.extract(commit->second.parcels[commit->second.removed++]);
    settle(parcel.mapped(), has_arrived);
    all.bytes -= parcel.mapped().bytes;
    state_.ledger.remove_range(parcel.key(), parcel.key() + 1, parcel.mapped().bytes);
    state_.transfer_numbers().finish(parcel.mapped().transfer);
    if (commit->second.removed != commit->second.parcels.size()) continue;
    if (has_arrived) --all.decided;
    answer(commit->second, !commit->second.has_returned);
    all.commits.erase(commit);
    all.ending.pop_front();
  }
}

void CommitOutbox::settle(const Parcel& parcel, bool takes_effect) {
  constexpr WorkUnits kParcelEndCost = 500, kSettledCost = 100;
  state_.pay(kParcelEndCost);
  UnreadyMessages& unready = state_.unready;
  Holder* const holder = unready.holders().find(kCommitHolder);
  if (holder == nullptr) return;
  holder->idle_since = state_.host.steady_ms();
  for (const auto& [from, how, positions] : parcel.settlements) {
    state_.pay(std::ssize(positions) * kSettledCost);
    if (!takes_effect)
      for (const Position p : positions)
        state_.ledger.set_failures(p, {.count = state_.ledger.failures(p).count});
    else if (parcel.is_by_operator && how == Settle::ack)
      state_.history().operator_acks += positions.size();
    takes_effect&& how == Settle::ack
        ? unready.acknowledge(*holder, positions)
        : unready.give_back(*holder, positions, takes_effect ? how : Settle::requeue, {});
  }
  unready.holders().drop_if_idle(kCommitHolder);
}

void CommitOutbox::flush_open() {
  open_->courier.flush(false);
  for (const PublishBatchRef& batch : std::exchange(open_->answers, {})) batch->answered();
}

Millis CommitOutbox::next_due() const {
  if (!open_) return kNeverDue;
  Millis due = open_->courier.next_due();
  for (const auto& [id, until] : open_->staged) due = std::min(due, until);
  return due;
}

/// The other targets of a deleted queue's commit still get their part if one of them has.
void CommitOutbox::close(QueueError why) {
  const std::unique_ptr<Open> all = std::move(open_);
  if (!all) return;
  const bool has_next_leader = why == QueueError::home_down;
  has_next_leader ? all->courier.withdraw() : all->courier.flush(true);
  for (const auto& [id, commit] : all->commits)
    for (const PublishBatchRef& batch : commit.waiting) {
      batch->lost |= has_next_leader;
      if (!has_next_leader) batch->reject(0, state_.queue.def().uid);
      all->answers.push_back(batch);
    }
  for (const PublishBatchRef& batch : all->answers) batch->answered();
}

// ---- upkeep -------------------------------------------------------------------------------------

std::uint64_t CommitOutbox::decided_below(Position end, bool with_refused) const {
  if (!open_ || open_->decided == 0) return 0;
  return static_cast<std::uint64_t>(std::ranges::count_if(open_->commits, [&](const auto& entry) {
    const Position last = entry.second.parcels.back();
    return entry.second.stage == Stage::decided && last < end &&
           (with_refused || !open_->courier.was_refused(last));
  }));
}

std::size_t CommitOutbox::memory_bytes() const {
  constexpr std::size_t kParcelBytes = 640;  // with its commit and its lanes
  return open_ ? sizeof(Open) + count() * kParcelBytes : 0;
}

void CommitOutbox::shrink() {
  if (open_ && open_->commits.empty() && open_->answers.empty() &&
      !open_->courier.expects_deletion())
    open_.reset();
}

/// The rest stays for close().
void CommitOutbox::dispose(Remains& remains) {
  if (open_) remains.take(open_->parcels);
}

}  // namespace warren::broker

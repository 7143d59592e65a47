#include "node/queues/queue/once/open_commits.h"

#include <algorithm>
#include <utility>

#include "base/bound.h"
#include "base/plumbing/probe.h"
#include "node/queues/queue/unready/unready_messages.h"

namespace warren::broker {
namespace {

/// The node of a staged commit has failed if no piece comes for this long.
constexpr Millis kStagedPatienceMs = 15'000;
/// A client waits this long for a target that refuses its part without being unavailable.
constexpr Bound<Millis> kRefusalPatienceMs{"patience with a refusal", 10'000, 2'000};
constexpr Bound<std::uint64_t> kWaitingCommitsMax{"waiting commits", 8'192, 256};
constexpr Bound<std::uint64_t> kDecidedCommitsMax{"decided commits", 65'536, 1'024};
constexpr Bound<std::size_t> kWaitingDeliveriesMax{"deliveries of waiting parts", 65'536, 64};

/// See AtomicCommit::let_parts_wait.
bool lets_parts_wait(const PublishBatch& batch) {
  return batch.terms->limits == PublishTerms::Limits::all_or_none;
}

}  // namespace

OpenCommits::Open& OpenCommits::open() {
  if (!open_) open_ = std::make_unique<Open>();
  return *open_;
}

// ---- commits come -------------------------------------------------------------------------------

bool OpenCommits::expects(std::uint64_t commit, std::uint32_t piece) const {
  if (!open_ || !open_->commits.contains(commit)) return piece == 0;
  const Commit& known = open_->commits.at(commit);
  return known.stage == Stage::staged && known.parcels.size() == piece;
}

bool OpenCommits::is_full() const {
  return open_ && (waiting_commits() >= kWaitingCommitsMax || open_->decided >= kDecidedCommitsMax);
}

bool OpenCommits::lacks_room_for(const PublishBatch& batch) const {
  if (!lets_parts_wait(batch)) return false;
  const Holder* const holder = state_.unready.holders().find(kCommitHolder);
  return is_full() || (batch.terms->commit->index == 0 && holder != nullptr &&
                       holder->held.size() >= kWaitingDeliveriesMax);
}

void OpenCommits::add(Position p, Parcel parcel, bool decides, LogIndex index, BlockRef block) {
  Open& all = open();
  const std::uint64_t id = parcel.commit;
  all.bytes += parcel.bytes;
  all.parcels.insert_or_assign(all.parcels.end(), p, std::move(parcel));
  Commit& commit = all.commits[id];
  commit.parcels.push_back(p);
  state_.wants_pump = true;
  if (!decides) return void(all.deadlines[id] = state_.host.steady_ms() + kStagedPatienceMs);
  all.deadlines.erase(id);
  commit.stage = Stage::decided;
  ++all.decided;
  commit.decided_at = index;
  commit.decision = std::move(block);
  for (const Position each : commit.parcels) lines().add(each, static_cast<Millis>(p), {});
  all.due.insert(all.due.end(), p);
}

void OpenCommits::drop(std::uint64_t commit) {
  if (!open_ || !open_->deadlines.contains(commit) ||
      open_->commits.at(commit).stage != Stage::staged)
    return;
  open_->deadlines.erase(commit);
  end(commit, Stage::dropped);
}

bool OpenCommits::await(std::uint64_t commit, PublishBatch& batch) {
  if (!open_) return false;
  const auto found = open_->commits.find(commit);
  if (found == open_->commits.end() ||
      (found->second.stage != Stage::decided && found->second.stage != Stage::arrived))
    return false;
  batch.expect();
  found->second.waiting.emplace_back(&batch);
  limit_wait(commit, found->second);
  return true;
}

void OpenCommits::limit_wait(std::uint64_t id, const Commit& commit) {
  if (commit.stage != Stage::decided || !commit.refused_at || commit.waiting.empty()) return;
  open_->deadlines[id] = *commit.refused_at;
  if (!lets_parts_wait(*commit.waiting.front())) open_->deadlines[id] += kRefusalPatienceMs;
  state_.wants_pump = true;
}

// ---- a take-over --------------------------------------------------------------------------------

void OpenCommits::inherit_delivery(Position p, const codec::Returns& mark) {
  auto& settlements = open().parcels[mark.before].settlements;
  const auto how = static_cast<Settle>(mark.committed_settlement());
  if (settlements.empty() || settlements.back().how != how)
    settlements.push_back({kCommitHolder, how, {}});
  settlements.back().positions.push_back(p);
}

void OpenCommits::inherit_parcel(Position p, const codec::Returns& mark) {
  const std::uint32_t bytes = mark.dead_bytes();
  state_.ready_bytes -= std::min<std::uint64_t>(bytes, state_.ready_bytes);
  state_.persistent.sub(1, bytes);
  --state_.history().account.initial;
  add(p, {mark.commit_id(), bytes, mark.transfer_at(p), std::move(open().parcels[p].settlements)},
      mark.decides_commit(), 0);
}

/// A parcel is removed only when all targets have its messages, or when its deliveries have lost
/// their marks. Deliveries without a parcel therefore belong to a commit that has arrived.
void OpenCommits::end_take_over() {
  if (!open_) return;
  std::erase_if(open_->parcels, [this](const auto& entry) {
    if (entry.second.commit == 0) settle(entry.second, true);
    return entry.second.commit == 0;
  });
}

// ---- parcels leave ------------------------------------------------------------------------------

/// One parcel leaves in each pump, even if the deliveries have used up its time.
void OpenCommits::flush_open() {
  while (send_next() && state_.has_time()) continue;
  for (const PublishBatchRef& batch : std::exchange(open_->answers, {})) batch->answered();
}

/// The lines go first, so that they end. Later commits wait behind one that is being read, so that
/// a target gets them in their order.
bool OpenCommits::send_next() {
  Open& all = *open_;
  if (const auto again = lines().next(state_.host.steady_ms(), 1); !again.empty())
    return send(again.front(), false);
  if (all.due.empty()) return false;
  const Position last = *all.due.begin();
  const Commit& commit = commit_of(last);
  if (!send(commit.parcels[commit.attempted], true)) return false;
  all.due.erase(last);
  return true;
}

bool OpenCommits::send(Position p, bool is_first_attempt) {
  Commit& commit = commit_of(p);
  Ledger& ledger = state_.ledger;
  if (ledger.failed() || commit.decided_at > ledger.durable() || !ledger.may_leave()) {
    state_.waits = true;
    return false;
  }
  std::optional<Outgoing> parcel;
  if (p == commit.parcels.back() && commit.decision) {
    const MessageView message(commit.decision->data());
    parcel = Outgoing{p, {}, std::move(commit.decision), message};
  } else {
    const Run* const run = ledger.open(open_->cursor, p);
    ledger.pager().set_spared(run == nullptr);
    parcel = state_.outbox().open(p, {}, run, open_->cursor);
    if (!parcel) return false;
  }
  parcel->id = open_->parcels.at(p).transfer;
  const bool is_prompt = is_first_attempt && commit.decided_at != 0;
  if (state_.outbox().send_parcel(*parcel, {commit.returned, is_prompt})) return true;
  state_.wants_pump = state_.had_its_turn = true;
  return false;
}

void OpenCommits::on_answer(Position p, bool has_arrived) {
  Open& all = *open_;
  const std::uint64_t id = all.parcels.at(p).commit;
  Commit& commit = all.commits.at(id);
  WARREN_ASSERT(commit.stage == Stage::decided);
  const std::size_t count = commit.parcels.size();
  if (commit.attempted < count && commit.parcels[commit.attempted] == p &&
      ++commit.attempted < count)
    all.due.insert(commit.parcels.back());
  if (has_arrived) {
    if (++commit.arrived < count) return;
    if (commit.refused_at) --all.refused;
    all.deadlines.erase(id);
    return end(id, Stage::arrived);
  }
  if (!commit.refused_at) {
    commit.refused_at = state_.host.steady_ms();
    ++all.refused;
  }
  lines().awaits_unavailable(p) ? answer(commit, false) : limit_wait(id, commit);
}

// ---- commits end --------------------------------------------------------------------------------

void OpenCommits::pump() {
  if (!open_) return;
  std::erase_if(open_->deadlines, [this](const auto& entry) {
    if (entry.second > state_.now_steady) return false;
    Commit& commit = open_->commits.at(entry.first);
    commit.stage == Stage::staged ? end(entry.first, Stage::dropped) : answer(commit, false);
    return true;
  });
  remove_ended();
}

void OpenCommits::end(std::uint64_t id, Stage stage) {
  open_->commits.at(id).stage = stage;
  open_->ending.push_back(id);
  state_.wants_pump = true;
}

/// The deliveries lose their marks before any parcel is removed, so no later leader settles them.
void OpenCommits::return_deliveries(Commit& commit) {
  std::vector<Position> origins = std::exchange(commit.returned, {});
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
  if (commit.has_returned) WARREN_PROBE("a moved message returns to its source");
  settle({.settlements = {{kCommitHolder, Settle::requeue, std::move(returned)}}}, false);
}

void OpenCommits::answer(Commit& commit, bool has_arrived) {
  commit.decision.reset();
  for (PublishBatchRef& batch : std::exchange(commit.waiting, {})) {
    if (!has_arrived && !lets_parts_wait(*batch))
      batch->reject(0, state_.queue.def().uid, RefusalReason::outage);
    open_->answers.push_back(std::move(batch));
  }
}

/// The deciding parcel goes last, so a next leader still knows that the others are decided.
void OpenCommits::remove_ended() {
  Open& all = *open_;
  for (bool is_first = true; !all.ending.empty() && (is_first || state_.has_time());
       is_first = false) {
    const auto commit = all.commits.find(all.ending.front());
    const bool has_arrived = commit->second.stage == Stage::arrived;
    if (!commit->second.returned.empty()) return_deliveries(commit->second);
    const auto parcel = all.parcels.extract(commit->second.parcels[commit->second.removed++]);
    settle(parcel.mapped(), has_arrived);
    all.bytes -= parcel.mapped().bytes;
    state_.ledger.remove_range(parcel.key(), parcel.key() + 1, parcel.mapped().bytes);
    state_.outbox().numbers().finish(parcel.mapped().transfer);
    if (commit->second.removed != commit->second.parcels.size()) continue;
    if (has_arrived) --all.decided;
    answer(commit->second, !commit->second.has_returned);
    all.commits.erase(commit);
    all.ending.pop_front();
  }
}

void OpenCommits::settle(const Parcel& parcel, bool takes_effect) {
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

/// A line that is due already waits for a body, for the lease or for a turn, and needs no timer.
Millis OpenCommits::next_due() const {
  if (!open_) return kNeverDue;
  const Millis now = state_.host.steady_ms();
  Millis due = lines().next_time().value_or(kNeverDue);
  if (due <= now && (state_.waits || state_.had_its_turn)) due = kNeverDue;
  if (state_.ledger.failed()) return kNeverDue;
  for (const auto& [id, until] : open_->deadlines) due = std::min(due, until);
  return due;
}

void OpenCommits::close(QueueError why) {
  const std::unique_ptr<Open> all = std::move(open_);
  if (!all) return;
  const bool has_next_leader = why == QueueError::home_down;
  for (const auto& [id, commit] : all->commits)
    for (const PublishBatchRef& batch : commit.waiting) {
      batch->lost |= has_next_leader;
      if (!has_next_leader) batch->reject(0, state_.queue.def().uid);
      all->answers.push_back(batch);
    }
  for (const PublishBatchRef& batch : all->answers) batch->answered();
}

// ---- upkeep -------------------------------------------------------------------------------------

std::uint64_t OpenCommits::decided_below(Position end, bool with_refused) const {
  if (!open_ || open_->decided == 0) return 0;
  return static_cast<std::uint64_t>(std::ranges::count_if(open_->commits, [&](const auto& entry) {
    const Position last = entry.second.parcels.back();
    return entry.second.stage == Stage::decided && last < end &&
           (with_refused || !entry.second.refused_at);
  }));
}

std::size_t OpenCommits::memory_bytes() const {
  constexpr std::size_t kParcelBytes = 448;  // with its commit
  return open_ ? sizeof(Open) + count() * kParcelBytes : 0;
}

void OpenCommits::shrink() {
  if (open_ && open_->commits.empty() && open_->answers.empty()) open_.reset();
}

/// The rest stays for close().
void OpenCommits::dispose(Remains& remains) {
  if (open_) remains.take(open_->parcels);
}

void OpenCommits::check_invariants() const {
  if (!open_) return;
  std::uint64_t parcels = 0, decided = 0, refused = 0;
  for (const auto& [id, commit] : open_->commits) {
    const std::size_t size = commit.parcels.size();
    WARREN_ASSERT(commit.arrived <= commit.attempted && commit.attempted <= size);
    WARREN_ASSERT((commit.stage == Stage::arrived) == (commit.arrived == size));
    WARREN_ASSERT(commit.stage != Stage::staged ||
                  (commit.attempted == 0 && open_->deadlines.contains(id)));
    parcels += size - commit.removed;
    decided += commit.stage == Stage::decided || commit.stage == Stage::arrived ? 1 : 0;
    refused += commit.stage == Stage::decided && commit.refused_at ? 1 : 0;
  }
  WARREN_ASSERT(parcels == count() && decided == open_->decided && refused == open_->refused);
}

}  // namespace warren::broker

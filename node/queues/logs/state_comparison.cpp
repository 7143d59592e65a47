#include "node/queues/logs/state_comparison.h"

#include <algorithm>
#include <utility>

namespace warren::queue_logs {

namespace {

/// One busy queue makes its range differ, because its copies are at different indexes.
constexpr std::size_t kQueuesPerRange = 16;

/// However slow the processor is, the pauses let a pass cover 640 queues a second.
Millis longest_pause_for_states(std::size_t queues) {
  return static_cast<Millis>(queues * 1'000 / 640);
}

std::vector<StateDigest> state_digests_in(const NumberList& numbers) {
  std::vector<StateDigest> digests;
  for (std::size_t at = 0; at + 3 <= numbers.size(); at += 3)
    digests.push_back({numbers[at], numbers[at + 1], numbers[at + 2]});
  return digests;
}

}  // namespace

StateComparison::StateComparison(std::shared_ptr<ComparisonHost> host, Millis interval, Links links)
    : host_(std::move(host)), interval_(interval), links_(std::move(links)), pace_(*host_) {
  host_->after(0, [this] { step(); });
}

void StateComparison::step() {
  constexpr Millis kRebuildWaitMs = 100;
  if (links_.is_rebuilding()) return host_->after(kRebuildWaitMs, [this] { step(); });
  const ComparisonPace::Charge charge(&pace_);
  unsettled_.empty() ? hash_slice() : ask_for_digests();
}

void StateComparison::hash_slice() {
  const std::set<std::uint64_t> peers = host_->peers();
  if (peers.empty() && visited_to_ == 0) return pause_after(0);
  for (std::size_t n = 0; n < kCopiesPerSlice; ++n) {
    if (batch_.visited == kStatesPerRangeRequest) return ask_for_ranges();
    visited_to_ = host_->next_copy(visited_to_);
    if (visited_to_ == 0) return ask_for_ranges();
    ++batch_.visited;
    const metadata::QueueDef* def = host_->queue(visited_to_);
    if (def == nullptr || !def->has_copy(host_->self().value)) continue;
    RangeVotes votes{.copies = def->replicas.size()};
    for (const std::uint64_t id : def->replicas) {
      if (!peers.contains(id)) continue;
      batch_.shared[id].push_back(batch_.copies.size());
      ++votes.asked;
    }
    if (votes.asked != 0)
      batch_.copies.push_back({visited_to_, state_hash(*host_, visited_to_), votes});
  }
  host_->after(0, [this] { step(); });
}

void StateComparison::ask_for_ranges() {
  RequestsByPeer requests;
  NumberList uids, hashes;
  for (const auto& [peer, shared] : batch_.shared) {
    DigestRequest& request = requests[peer];
    request.kind = DigestRequest::Kind::state_ranges;
    for (const std::size_t at : shared) {
      uids.push_back(batch_.copies[at].uid);
      hashes.push_back(batch_.copies[at].hash);
      if (uids.size() < kQueuesPerRange && at != shared.back()) continue;
      append_range(request.lists.emplace_back(), uids);
      batch_.hashes[peer].push_back(range_hash(hashes));
      uids.clear();
      hashes.clear();
    }
  }
  ask_peers(*host_, requests, std::bind_front(&StateComparison::judge_ranges, this));
}

void StateComparison::judge_ranges(const AnswersByPeer& answers) {
  const ComparisonPace::Charge charge(&pace_);
  Batch batch = std::exchange(batch_, {});
  for (const auto& [peer, answer] : answers) {
    const std::vector<std::size_t>& shared = batch.shared.at(peer);
    const NumberList& hashes = batch.hashes.at(peer);
    for (std::size_t n = 0; n < shared.size(); ++n)
      if (has_range_hash(answer, n / kQueuesPerRange, hashes[n / kQueuesPerRange]))
        ++batch.copies[shared[n]].votes.equal;
  }
  for (const Hashed& copy : batch.copies)
    if (!copy.votes.agree()) unsettled_.push_back(copy.uid);
  links_.on_agreed(batch.copies.size() - unsettled_.size());
  settled_ = batch.visited - unsettled_.size();
  largest_batch_ = std::max(largest_batch_, batch.visited);
  pause_after(0);
}

void StateComparison::ask_for_digests() {
  const std::set<std::uint64_t> peers = host_->peers();
  std::vector<Examined> own;
  NumberList uids;
  RequestsByPeer requests;
  for (; !unsettled_.empty() && own.size() < kStatesPerRequest; unsettled_.pop_front()) {
    const metadata::QueueUid uid = unsettled_.front();
    uids.push_back(uid);
    own.push_back({uid, host_->copy(uid), state_digests(*host_, uid)});
    if (const metadata::QueueDef* def = host_->queue(uid))
      for (const std::uint64_t id : def->replicas)
        if (peers.contains(id)) requests.try_emplace(id);
  }
  for (auto& [peer, request] : requests) request = {DigestRequest::Kind::states, {uids}};
  ask_peers(*host_, requests,
            std::bind_front(&StateComparison::judge_digests, this, std::move(own)));
}

void StateComparison::judge_digests(const std::vector<Examined>& own,
                                    const AnswersByPeer& answers) {
  const ComparisonPace::Charge charge(&pace_);
  for (std::size_t n = 0; n < own.size(); ++n) {
    const metadata::QueueDef* def = host_->queue(own[n].uid);
    if (def == nullptr || !def->has_copy(host_->self().value) ||
        host_->copy(own[n].uid) != own[n].copy)
      continue;
    std::vector<std::vector<StateDigest>> theirs;
    for (const auto& [peer, answer] : answers)
      if (def->has_copy(peer) && n < answer.size()) theirs.push_back(state_digests_in(answer[n]));
    const CopyVerdict verdict = judge_copy(own[n].digests, theirs, def->replicas.size());
    if (verdict == CopyVerdict::agrees)
      links_.on_agreed(1);
    else if (verdict != CopyVerdict::unknown)
      links_.on_difference(*def, verdict);
  }
  pause_after(own.size());
}

void StateComparison::pause_after(std::size_t queues) {
  if (unsettled_.empty()) queues += std::exchange(settled_, 0);
  Millis pause = queues == 0 ? 0 : pace_.take_pause(longest_pause_for_states(queues));
  // A queue may be settled at the start of its batch in one pass, and at the end in the next one.
  if (unsettled_.empty() && visited_to_ == 0)
    pause = std::max(interval_ / 2, pause + interval_ -
                                        longest_pause_for_states(std::exchange(largest_batch_, 0)));
  host_->after(pause, [this] { step(); });
}

}  // namespace warren::queue_logs

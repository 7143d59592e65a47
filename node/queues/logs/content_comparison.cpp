#include "node/queues/logs/content_comparison.h"

#include <algorithm>
#include <map>
#include <utility>

namespace warren::queue_logs {

namespace {

/// However slow the processor is, the pause for the amount of kEntriesPerRequest is no longer.
constexpr Millis kContentPauseMs = 50;
/// A queue gets this many times that amount in a round, so that it does not hold up the others.
constexpr int kRequestsPerQueue = 17;

NumberList entry_list(metadata::QueueUid uid, const std::vector<ContentCursor>& entries) {
  NumberList list{uid};
  for (const ContentCursor& entry : entries)
    list.push_back(entry.is_large ? entry.index | kLargeEntryBit : entry.index);
  return list;
}

/// The number of full requests that these entries would take one by one. `request` is the open one.
Millis count_requests(const NumberList& digests, ContentBudget& request) {
  Millis count = 0;
  for (const std::uint64_t digest : digests) {
    request.spend_on(digest);
    if (!request.is_spent()) continue;
    request = kEntriesPerRequest;
    ++count;
  }
  return count;
}

}  // namespace

ContentComparison::ContentComparison(std::shared_ptr<ComparisonHost> host, Millis interval,
                                     OnDifference on_difference)
    : host_(std::move(host)),
      interval_(interval),
      on_difference_(std::move(on_difference)),
      pace_(*host_) {
  host_->after(0, [this] { step(); });
}

void ContentComparison::step() {
  const ComparisonPace::Charge charge(&pace_);
  peers_ = host_->peers();
  if (!unsettled_.empty()) return collect_entries();
  peers_.empty() && visited_to_ == 0 ? pause(0) : collect_ranges();
}

void ContentComparison::pause(Millis longest) {
  asked_.clear();
  if (unsettled_.empty()) longest += std::exchange(earned_ms_, 0);
  Millis ms = longest == 0 ? 0 : pace_.take_pause(longest);
  if (unsettled_.empty() && visited_to_ == 0)
    ms = std::exchange(has_advanced_, false) ? std::max(ms, kContentPauseMs) : interval_;
  host_->after(ms, [this] { step(); });
}

/// The result has no entries if nothing can be compared at present.
ContentComparison::Asked ContentComparison::next_entries(metadata::QueueUid uid, std::size_t most) {
  Asked asked{uid, {}, {}, {}};
  CopyMachine* copy = host_->copy(uid);
  const metadata::QueueDef* def = host_->queue(uid);
  if (copy == nullptr || def == nullptr) return asked;
  for (const std::uint64_t id : def->replicas)
    if (peers_.contains(id)) asked.peers.push_back(id);
  if (asked.peers.empty() && copy->messages() != 0) return asked;
  asked.entries = entries_to_compare(*copy, most);
  if (asked.entries.empty()) copy->mark_all_compared();
  copy->comparison().is_begun = true;
  return asked;
}

/// Null if the copy has gone, or if its comparison has had to start again since next_entries().
CopyMachine* ContentComparison::unchanged_copy(metadata::QueueUid uid) {
  CopyMachine* copy = host_->queue(uid) == nullptr ? nullptr : host_->copy(uid);
  return copy != nullptr && copy->comparison().is_begun ? copy : nullptr;
}

/// Fills in the digests of `asked_`, as far as the budget goes.
void ContentComparison::read_own(ContentBudget budget, void (ContentComparison::*then)()) {
  NumberLists lists;
  lists.reserve(asked_.size());
  for (const Asked& one : asked_) lists.push_back(entry_list(one.uid, one.entries));
  read_entry_digests(host_, std::move(lists), budget, &pace_, [this, then](NumberLists digests) {
    for (std::size_t n = 0; n < digests.size(); ++n) asked_[n].digests = std::move(digests[n]);
    (this->*then)();
  });
}

// ---- ranges -------------------------------------------------------------------------------------

void ContentComparison::collect_ranges() {
  constexpr std::size_t kPerQueue = kRequestsPerQueue * kEntriesPerRequest.entries;
  constexpr Millis kVisitsPerMs = 10;
  const std::set<metadata::QueueUid>& uncompared = host_->uncompared();
  std::size_t room = kEntriesPerRangeRequest.entries;
  for (std::size_t n = 0; n < kCopiesPerSlice && room >= kPerQueue; ++n) {
    const auto next = uncompared.upper_bound(visited_to_);
    visited_to_ = next == uncompared.end() ? 0 : *next;
    if (visited_to_ == 0) break;
    Asked asked = next_entries(visited_to_, kPerQueue);
    if (asked.entries.empty()) continue;
    room -= asked.entries.size();
    // A queue without a range goes straight to the comparison of single entries.
    if (asked.entries.front().is_large || host_->copy(asked.uid)->comparison().is_stalled)
      asked.entries.clear();
    asked_.push_back(std::move(asked));
  }
  earned_ms_ = Millis{kCopiesPerSlice} / kVisitsPerMs;
  read_own(kEntriesPerRangeRequest, &ContentComparison::ask_for_ranges);
}

void ContentComparison::ask_for_ranges() {
  RequestsByPeer requests;
  for (std::size_t n = 0; n < asked_.size(); ++n) {
    Asked& one = asked_[n];
    // The next request begins with the queue for which the budget has not sufficed.
    if (n != 0 && one.digests.size() < one.entries.size()) {
      visited_to_ = asked_[n - 1].uid;
      asked_.resize(one.digests.empty() ? n : n + 1);
      if (asked_.size() == n) break;
    }
    one.entries.resize(one.digests.size());
    if (range_hash(one.digests) == 0) one.peers.clear();
    const NumberList list = entry_list(one.uid, one.entries);
    NumberList range{one.uid};
    append_range(range, std::span(list).subspan(1));
    for (const std::uint64_t peer : one.peers) {
      requests[peer].kind = DigestRequest::Kind::entry_ranges;
      requests[peer].lists.push_back(range);
    }
  }
  ask_peers(*host_, requests, std::bind_front(&ContentComparison::judge_ranges, this));
}

void ContentComparison::judge_ranges(const AnswersByPeer& answers) {
  const ComparisonPace::Charge charge(&pace_);
  std::map<std::uint64_t, std::size_t> next_range;
  ContentBudget request = kEntriesPerRequest;
  Millis requests = 0;
  for (const Asked& one : asked_) {
    const std::uint64_t hash = range_hash(one.digests);
    RangeVotes votes{.asked = one.peers.size()};
    for (const std::uint64_t peer : one.peers)
      if (has_range_hash(answers.at(peer), next_range[peer]++, hash)) ++votes.equal;
    CopyMachine* copy = unchanged_copy(one.uid);
    if (copy == nullptr) continue;
    votes.copies = host_->queue(one.uid)->replicas.size();
    if (votes.agree()) {
      copy->comparison().equal_to = one.entries.back();
      has_advanced_ = true;
      requests += count_requests(one.digests, request);
      const std::vector<ContentCursor> next = entries_to_compare(*copy, 1);
      if (next.empty()) copy->mark_all_compared();
      if (next.empty() || !next.front().is_large) continue;
    }
    unsettled_.push_back(one.uid);
  }
  earned_ms_ = std::max(earned_ms_, requests * kContentPauseMs);
  pause(0);
}

// ---- single entries -----------------------------------------------------------------------------

void ContentComparison::collect_entries() {
  std::size_t room = kEntriesPerRequest.entries;
  for (auto uid = unsettled_.begin(); uid != unsettled_.end() && room != 0; ++uid) {
    Asked asked = next_entries(*uid, room);
    room -= asked.entries.size();
    if (!asked.entries.empty()) asked_.push_back(std::move(asked));
  }
  if (!asked_.empty()) return read_own(kEntriesPerRequest, &ContentComparison::ask_for_digests);
  unsettled_.clear();
  repeats_ = waits_ = 0;
  pause(0);
}

void ContentComparison::ask_for_digests() {
  std::erase_if(asked_, [](const Asked& one) { return one.digests.empty(); });
  DigestRequest request{DigestRequest::Kind::entries, {}};
  for (Asked& one : asked_) {
    one.entries.resize(one.digests.size());
    request.lists.push_back(entry_list(one.uid, one.entries));
  }
  RequestsByPeer requests;
  for (const Asked& one : asked_)
    for (const std::uint64_t peer : one.peers) requests.try_emplace(peer, request);
  ask_peers(*host_, requests, std::bind_front(&ContentComparison::judge_digests, this));
}

void ContentComparison::judge_digests(const AnswersByPeer& answers) {
  constexpr int kWaitsMax = 1'200;
  const ComparisonPace::Charge charge(&pace_);
  const NumberList pending{kDigestPending};
  bool last_has_advanced = false, is_reading = false;
  for (std::size_t n = 0; n < asked_.size(); ++n) {
    const Asked& one = asked_[n];
    last_has_advanced = false;
    CopyMachine* copy = unchanged_copy(one.uid);
    if (copy == nullptr) continue;
    const metadata::QueueDef& def = *host_->queue(one.uid);
    NumberLists theirs;
    for (const auto& [peer, answer] : answers)
      if (def.has_copy(peer) && n < answer.size()) theirs.push_back(answer[n]);
    is_reading = one.digests == pending || std::ranges::count(theirs, pending) != 0;
    if (is_reading) continue;
    const auto [equal, next] = judge_contents(one.digests, theirs, def.replicas.size());
    if (equal != 0) copy->comparison().equal_to = one.entries[equal - 1];
    copy->comparison().is_stalled = equal < one.entries.size();
    if (next == CopyVerdict::outvoted || next == CopyVerdict::undecided)
      on_difference_(def, next, one.entries[equal]);
    last_has_advanced = equal != 0;
    has_advanced_ = has_advanced_ || last_has_advanced;
  }
  const metadata::QueueUid last = asked_.back().uid;
  if (last != unsettled_.front()) repeats_ = 0;
  // A large entry is the last one of its request. It is asked for until all nodes have read it.
  waits_ = is_reading && waits_ < kWaitsMax ? waits_ + 1 : 0;
  if (waits_ == 0) repeats_ = last_has_advanced ? (repeats_ + 1) % kRequestsPerQueue : 0;
  unsettled_.erase(unsettled_.begin(), std::ranges::find(unsettled_, last));
  if (repeats_ == 0 && waits_ == 0) unsettled_.pop_front();
  pause(kContentPauseMs);
}

}  // namespace warren::queue_logs

#include "node/queues/logs/digest_exchange.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "cluster/raft/quorum.h"

namespace warren::queue_logs {

namespace {

/// Undoes append_range() in each list, behind `prefix` other numbers. The result ends before a list
/// that is malformed, or that takes the total beyond `most` numbers.
NumberLists expand_ranges(const NumberLists& ranges, std::size_t prefix, std::size_t most) {
  NumberLists all;
  for (const NumberList& range : ranges) {
    if (range.size() <= prefix || (range.size() - prefix) % 2 != 0) return all;
    NumberList list(range.data(), range.data() + prefix);
    for (std::size_t at = prefix; at < range.size(); at += 2) {
      const std::uint64_t count = range[at + 1];
      if (count == 0 || count > most) return all;
      most -= count;
      for (std::uint64_t n = 0; n < count; ++n) list.push_back(range[at] + n);
    }
    all.push_back(std::move(list));
  }
  return all;
}

std::uint64_t hash_of_copy(ComparisonHost& host, metadata::QueueUid uid, CopyMachine* copy) {
  if (copy == nullptr) return 0;
  const StateDigest now = current_digest(*host.replica().core(uid), *copy);
  return now.index == 0 ? 0 : digest_with(uid, {now.index, now.term, now.value});
}

/// The pending timer owns this object.
struct StateRangeJob : std::enable_shared_from_this<StateRangeJob> {
  std::shared_ptr<ComparisonHost> host;
  NumberLists ranges;
  ComparisonHost::Answer done;
  NumberList hashes, digests;

  void run() {
    for (std::size_t n = 0; hashes.size() < ranges.size(); ++n) {
      if (n == kCopiesPerSlice) return host->after(0, [self = shared_from_this()] { self->run(); });
      const NumberList& uids = ranges[hashes.size()];
      const metadata::QueueUid uid = uids[digests.size()];
      digests.push_back(hash_of_copy(*host, uid, host->copy(uid)));
      if (digests.size() < uids.size()) continue;
      hashes.push_back(range_hash(digests));
      digests.clear();
    }
    done({hashes});
  }
};

/// The pending timer or the reader's job owns this object.
struct EntryDigestJob : std::enable_shared_from_this<EntryDigestJob> {
  static constexpr ContentBudget kSlice{320, std::size_t{256} << 10};

  std::shared_ptr<ComparisonHost> host;
  NumberLists entries;
  ContentBudget budget;
  ComparisonPace* pace{nullptr};
  ComparisonHost::Answer done;
  NumberLists digests;
  std::optional<replica::EntryLoader> loader;

  /// Moves on to the list of the next entry. Returns false at the end.
  bool has_next() {
    if (budget.is_spent()) return false;
    while (digests.empty() || digests.back().size() + 1 >= entries[digests.size() - 1].size()) {
      if (digests.size() == entries.size()) return false;
      digests.emplace_back();
    }
    return true;
  }

  /// Tells the loader of the entries behind the one that it has missed.
  void request_following() {
    std::size_t left = std::min(kSlice.entries, budget.entries) - 1;
    std::size_t at = digests.back().size() + 2;
    for (std::size_t n = digests.size() - 1; n < entries.size() && left != 0; ++n, at = 1)
      for (const NumberList& list = entries[n]; at < list.size() && left != 0; ++at, --left)
        if (host->copy(list[0]) != nullptr && is_applied(host->replica(), list[0], list[at]))
          (void)host->replica().entry(list[0], list[at], *loader);
  }

  std::optional<std::uint64_t> next_digest() {
    const NumberList& list = entries[digests.size() - 1];
    const raft::Index index = list[digests.back().size() + 1];
    if (host->copy(list[0]) == nullptr) return 0;
    if ((index & kLargeEntryBit) == 0)
      return content_digest(host->replica(), list[0], index, *loader);
    budget.bytes = 0;
    return host->large_digest(list[0], index & ~kLargeEntryBit);
  }

  void run() {
    if (!host->is_running()) return;
    const ComparisonPace::Charge charge(pace);
    const auto again = [self = shared_from_this()] { self->run(); };
    if (!loader) loader.emplace(replica::EntryLoader::Mode::runs);
    for (ContentBudget slice = kSlice; has_next();) {
      if (slice.is_spent()) {
        loader.reset();  // A timer may outlive the store.
        return host->after(0, again);
      }
      const auto digest = next_digest();
      if (!digest) {
        loader->release_used();
        request_following();
        loader->load(again, std::min(kSlice.bytes, budget.bytes));
        return;
      }
      digests.back().push_back(*digest);
      slice.spend_on(*digest);
      budget.spend_on(*digest);
    }
    done(std::move(digests));
  }
};

NumberLists answer_states(ComparisonHost& host, const NumberList& uids) {
  NumberLists all(std::min(uids.size(), kStatesPerRequest));
  for (std::size_t n = 0; n < all.size(); ++n)
    for (const StateDigest& digest : state_digests(host, uids[n]))
      all[n].insert(all[n].end(), {digest.index, digest.term, digest.value});
  return all;
}

}  // namespace

void append_range(NumberList& list, std::span<const std::uint64_t> numbers) {
  for (std::size_t n = 0; n < numbers.size(); ++n) {
    if (n == 0 || numbers[n] != numbers[n - 1] + 1) list.insert(list.end(), {numbers[n], 0});
    ++list.back();
  }
}

std::uint64_t range_hash(std::span<const std::uint64_t> digests) {
  std::uint64_t hash = 0;
  for (const std::uint64_t digest : digests) {
    if (digest == 0) return 0;
    hash = digest_with(hash, {digest});
  }
  return hash;
}

std::uint64_t state_hash(ComparisonHost& host, metadata::QueueUid uid) {
  CopyMachine* copy = host.copy(uid);
  // The digest that a resting copy remembers would hide a later change in its memory.
  const bool is_resting = copy != nullptr && !copy->is_stream() && !copy->ledger();
  if (is_resting) copy->guard([copy] { copy->queue().next_position(); });  // This loads the ledger.
  const std::uint64_t hash = hash_of_copy(host, uid, copy);
  if (is_resting) copy->on_rest();
  return hash;
}

std::vector<StateDigest> state_digests(ComparisonHost& host, metadata::QueueUid uid) {
  CopyMachine* copy = host.copy(uid);
  if (copy == nullptr) return {};
  return digests_of(*host.replica().core(uid), *copy);
}

void read_entry_digests(std::shared_ptr<ComparisonHost> host, NumberLists entries,
                        ContentBudget budget, ComparisonPace* pace, ComparisonHost::Answer done) {
  const auto job = std::make_shared<EntryDigestJob>();
  job->host = std::move(host);
  job->entries = std::move(entries);
  job->budget = budget;
  job->pace = pace;
  job->done = std::move(done);
  job->run();
}

void answer_digest_request(std::shared_ptr<ComparisonHost> host, DigestRequest request,
                           ComparisonHost::Answer done) {
  using enum DigestRequest::Kind;
  if (request.lists.empty()) return done({});
  if (request.kind == states) return done(answer_states(*host, request.lists.front()));
  if (request.kind == entries)
    return read_entry_digests(std::move(host), std::move(request.lists), kEntriesPerRequest,
                              nullptr, std::move(done));
  if (request.kind == entry_ranges)
    return read_entry_digests(
        std::move(host), expand_ranges(request.lists, 1, kEntriesPerRangeRequest.entries),
        kEntriesPerRangeRequest, nullptr, [done = std::move(done)](const NumberLists& digests) {
          NumberList hashes(digests.size());
          std::ranges::transform(digests, hashes.begin(), range_hash);
          done({hashes});
        });
  const auto job = std::make_shared<StateRangeJob>();
  job->host = std::move(host);
  job->ranges = expand_ranges(request.lists, 0, kStatesPerRangeRequest);
  job->done = std::move(done);
  job->run();
}

void ask_peers(ComparisonHost& host, const RequestsByPeer& requests,
               std::function<void(const AnswersByPeer&)> done) {
  if (requests.empty()) return done({});
  struct Pending {
    std::size_t count;
    std::function<void(const AnswersByPeer&)> done;
    AnswersByPeer answers;
  };
  const auto pending = std::make_shared<Pending>(Pending{requests.size(), std::move(done), {}});
  for (const auto& [peer, request] : requests)
    host.ask(peer, request, [pending, from = peer](NumberLists answer) {
      pending->answers[from] = std::move(answer);
      if (pending->answers.size() == pending->count) pending->done(pending->answers);
    });
}

bool has_range_hash(const NumberLists& answer, std::size_t n, std::uint64_t hash) {
  return hash != 0 && !answer.empty() && n < answer.front().size() && answer.front()[n] == hash;
}

bool RangeVotes::agree() const {
  return equal != 0 && (equal == asked || raft::is_majority(equal + 1, copies));
}

}  // namespace warren::queue_logs

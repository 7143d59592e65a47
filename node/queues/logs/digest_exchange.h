#pragma once
// Computes the digests and the hashes of ranges that nodes exchange, in slices of bounded work.
// Other nodes compare these numbers, so a change of their definition needs a new kind of request.

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <span>
#include <vector>

#include "node/queues/logs/comparison_host.h"
#include "node/queues/logs/comparison_pace.h"

namespace warren::queue_logs {

/// The limits of each kind of request. A node leaves the excess unanswered.
inline constexpr std::size_t kStatesPerRequest = 64, kStatesPerRangeRequest = 4'096;
inline constexpr ContentBudget kEntriesPerRequest{16, std::size_t{128} << 10};
inline constexpr ContentBudget kEntriesPerRangeRequest{1'024, 17 * kEntriesPerRequest.bytes};

/// The number of copies that are examined in one turn of the loop.
inline constexpr std::size_t kCopiesPerSlice = 128;
/// A request sets this bit in the index of a large entry, which is alone in the last list.
inline constexpr std::uint64_t kLargeEntryBit = std::uint64_t{1} << 63;
/// Stands for the digest of a large entry that is being read. No entry has this digest.
inline constexpr std::uint64_t kDigestPending = 1;

/// Appends `numbers` to `list` as pairs of a first number and a count.
void append_range(NumberList& list, std::span<const std::uint64_t> numbers);
/// Returns 0 if there are no digests, or if one of them is 0.
std::uint64_t range_hash(std::span<const std::uint64_t> digests);
/// Covers the applied index and the state of the copy. Returns 0 if it has no digest at present.
std::uint64_t state_hash(ComparisonHost& host, metadata::QueueUid uid);
/// As digests_of(); none without a copy.
std::vector<StateDigest> state_digests(ComparisonHost& host, metadata::QueueUid uid);

/// Gives the digests of `entries`, in the shapes of DigestRequest::Kind::entries, until the budget
/// is spent. `done` may run at once. `pace` is null, or lives as long as the host runs.
void read_entry_digests(std::shared_ptr<ComparisonHost> host, NumberLists entries,
                        ContentBudget budget, ComparisonPace* pace, ComparisonHost::Answer done);

/// Answers the request of another node, which may be malformed. `done` may run at once.
void answer_digest_request(std::shared_ptr<ComparisonHost> host, DigestRequest request,
                           ComparisonHost::Answer done);

using RequestsByPeer = std::map<std::uint64_t, DigestRequest>;
using AnswersByPeer = std::map<std::uint64_t, NumberLists>;

/// Calls `done` with an answer for each request, and at once if there are no requests.
void ask_peers(ComparisonHost& host, const RequestsByPeer& requests,
               std::function<void(const AnswersByPeer&)> done);
/// Whether the n-th range in the answer has this hash.
bool has_range_hash(const NumberLists& answer, std::size_t n, std::uint64_t hash);

/// The result of comparing one copy by the hashes of ranges.
struct RangeVotes {
  std::size_t copies{0};  ///< of the queue
  std::size_t asked{0}, equal{0};
  /// Whether judge_copy() would find that the copy agrees. If not, the digests must decide.
  bool agree() const;
};

}  // namespace warren::queue_logs

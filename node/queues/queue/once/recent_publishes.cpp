#include "node/queues/queue/once/recent_publishes.h"

#include <algorithm>

namespace warren::broker {
namespace {

constexpr std::size_t kFingerprintsMax = 1 << 20, kForgottenTogether = 1'024;
constexpr std::size_t kFingerprintBucketsMax = 1 << 17, kTableGrowth = 8;
constexpr WorkUnits kFingerprintCost = 60;
/// One record makes the copies forget at most so many.
constexpr std::size_t kForgottenAtOnce = 32'768;

}  // namespace

RecentPublishes::RecentPublishes(QueueState& state)
    : state_(state), buckets_(kFirstBuckets), unloaded_(logged_count()) {
  if (unloaded_ == 0) return;
  const std::size_t blanks = state_.ledger.recorded().fingerprints.blanks();
  unloaded_ -= blanks;
  state_.history().account.forgotten_early += blanks;
}

std::size_t RecentPublishes::logged_count() const {
  return state_.ledger.is_copy() ? state_.ledger.recorded().fingerprints.size() : 0;
}

Millis RecentPublishes::window_start() const {
  const Millis window = state_.settings->deduplication_window_ms;
  return window == 0 ? kNeverDue : state_.host.wall_ms() - window;
}

/// No record changes the log's fingerprints meanwhile, because publishes wait.
bool RecentPublishes::load_some() {
  static constexpr Bound<std::size_t> kLoadedAtOnce{"loaded fingerprints", 1'024, 1};
  for (bool is_first = true; unloaded_ != 0 && (is_first || state_.has_time()); is_first = false) {
    const FingerprintLog& log = state_.ledger.recorded().fingerprints;
    for (std::size_t left = kLoadedAtOnce; left > 0 && unloaded_ != 0; --left)
      add(log.at(log.size() - unloaded_--));
    forget_some();
  }
  return is_loaded();
}

/// A chain is cut short, so that chosen messages cannot make the search slow.
template <class Matches>
const RecentPublishes::Entry* RecentPublishes::search(Chain chain, std::uint64_t hash,
                                                      const Matches& matches) const {
  constexpr int kChainMax = 64;
  std::uint64_t next = buckets_[hash % buckets_.size()][chain];
  for (int n = 0; n < kChainMax && next > entries_.front_id(); ++n) {
    const Entry& entry = entries_.at(next - 1);
    if (matches(entry)) return entry.fingerprint.at >= window_start() ? &entry : nullptr;
    next = entry.previous[chain] == 0 ? 0 : next - entry.previous[chain];
  }
  return nullptr;
}

const codec::Fingerprint* RecentPublishes::find(const codec::Fingerprint& wanted) const {
  const Entry* const found = search(kByContent, wanted.high, [&wanted](const Entry& entry) {
    return entry.fingerprint.high == wanted.high && entry.fingerprint.low == wanted.low;
  });
  return found == nullptr ? nullptr : &found->fingerprint;
}

bool RecentPublishes::has_id(std::uint32_t id, std::uint32_t id_rest) const {
  const auto matches = [id, id_rest](const Entry& entry) {
    return entry.fingerprint.id / 2 == id / 2 && (entry.id_rest == 0 || entry.id_rest == id_rest);
  };
  return search(kById, id / 2, matches) != nullptr;
}

void RecentPublishes::link(std::uint64_t id) {
  Entry& entry = entries_.at(id);
  for (const Chain chain : {kByContent, kById}) {
    const std::uint64_t hash = chain == kById ? entry.fingerprint.id / 2 : entry.fingerprint.high;
    const std::uint64_t latest = std::exchange(buckets_[hash % buckets_.size()][chain], id + 1);
    entry.previous[chain] =
        latest > entries_.front_id() ? static_cast<std::uint32_t>(id + 1 - latest) : 0;
  }
}

void RecentPublishes::resize_table(std::size_t buckets) {
  buckets_ = std::vector<Bucket>(buckets);
  for (std::uint64_t id = entries_.front_id(); id < entries_.end_id(); ++id) link(id);
}

/// The table grows eightfold, so the last growth links only 32,768 entries again. It waits while
/// the larger table would take the memory of fingerprints.
void RecentPublishes::add(const codec::Fingerprint& fingerprint, std::uint32_t id_rest) {
  entries_.push_back({fingerprint, id_rest});
  link(entries_.end_id() - 1);
  state_.pay(kFingerprintCost);
  if (entries_.size() < 2 * buckets_.size() || buckets_.size() >= kFingerprintBucketsMax) return;
  const MemoryAccount* const account = state_.host.fingerprints_account();
  const std::size_t grown = buckets_.size() * kTableGrowth;
  if (account == nullptr || account->room() >= 4 * grown * sizeof(Bucket) ||
      entries_.size() >= grown)
    resize_table(grown);
}

std::size_t RecentPublishes::index_bytes() const {
  return (entries_.size() + ChunkRing<Entry>::kChunk) * sizeof(Entry) +
         buckets_.size() * sizeof(Bucket);
}

/// A queue leaves as much of the account to the others as it takes. Its log counts as if it had
/// already forgotten what the index has.
bool RecentPublishes::is_over_memory() const {
  if (entries_.size() > kFingerprintsMax) return true;
  const MemoryAccount* const account = state_.host.fingerprints_account();
  if (account == nullptr || entries_.empty()) return false;
  const std::size_t in_log =
      state_.ledger.is_copy() ? state_.ledger.recorded().fingerprints.memory_bytes() : 0;
  const std::uint64_t of_others =
      account->used() - std::min<std::uint64_t>(account->used(), charge_.bytes() + in_log);
  return of_others + 2 * (index_bytes() + entries_.size() * sizeof(codec::Fingerprint)) >
         account->share();
}

bool RecentPublishes::has_outdated() const {
  return (!entries_.empty() && entries_.front().fingerprint.at < window_start()) ||
         is_over_memory() || logged_count() > entries_.size();
}

/// Returns the number of fingerprints that have left the index.
std::size_t RecentPublishes::forget_some() {
  const Millis start = window_start();
  std::size_t count = 0;
  for (; count < kForgottenAtOnce && !entries_.empty(); ++count, entries_.pop_front()) {
    if (buckets_.size() > kFirstBuckets && entries_.size() <= buckets_.size() / kTableGrowth)
      resize_table(std::max<std::size_t>(buckets_.size() / kTableGrowth, kFirstBuckets));
    if (entries_.front().fingerprint.at < start) continue;
    if (!is_over_memory()) break;
    ++state_.history().account.forgotten_early;
  }
  state_.pay(static_cast<WorkUnits>(count) * kFingerprintCost / 4);
  if (MemoryAccount* account = state_.host.fingerprints_account())
    charge_.set(*account, index_bytes());
  return count;
}

bool RecentPublishes::trim() {
  const std::size_t count = forget_some();
  trim_log();
  return count == kForgottenAtOnce;
}

/// The copies follow in steps, so that a busy queue does not append a record in every turn.
void RecentPublishes::trim_log() {
  Ledger& ledger = state_.ledger;
  if (logged_count() == 0 || forgotten_at_ > ledger.recorded().index) return;
  const std::size_t due =
      entries_.empty() ? logged_count()
                       : std::max(ledger.recorded().fingerprints.count_before(window_start()),
                                  logged_count() - std::min(logged_count(), entries_.size()));
  if (due < std::min(kForgottenTogether, (logged_count() + 7) / 8)) return;
  forgotten_at_ = ledger.log()->append_lazy(codec::encode_forget(std::min(due, kForgottenAtOnce)));
}

}  // namespace warren::broker

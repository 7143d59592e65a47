#include "node/queues/queue/once/recent_publishes.h"

#include <algorithm>

namespace warren::broker {
namespace {

constexpr std::size_t kFingerprintsMax = 1 << 20, kAssuredFingerprints = 1'024;
constexpr std::size_t kFingerprintBucketsMax = 1 << 17;
constexpr WorkUnits kFingerprintCost = 60;
/// One record makes the copies forget at most so many.
constexpr std::size_t kForgottenAtOnce = 32'768;

}  // namespace

RecentPublishes::RecentPublishes(QueueState& state)
    : state_(state), buckets_(kFirstBuckets), unloaded_(logged_count()) {}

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
  }
  return is_loaded();
}

/// A chain is cut short, so that chosen messages cannot make the search slow.
const codec::Fingerprint* RecentPublishes::find(const codec::Fingerprint& wanted) const {
  constexpr int kChainMax = 64;
  std::uint64_t next = buckets_[wanted.high % buckets_.size()];
  for (int n = 0; n < kChainMax && next > entries_.front_id(); ++n) {
    const Entry& entry = entries_.at(next - 1);
    if (entry.fingerprint.high == wanted.high && entry.fingerprint.low == wanted.low)
      return entry.fingerprint.at >= window_start() ? &entry.fingerprint : nullptr;
    next = entry.previous == 0 ? 0 : next - entry.previous;
  }
  return nullptr;
}

void RecentPublishes::link(std::uint64_t id) {
  Entry& entry = entries_.at(id);
  const std::uint64_t latest =
      std::exchange(buckets_[entry.fingerprint.high % buckets_.size()], id + 1);
  entry.previous = latest > entries_.front_id() ? static_cast<std::uint32_t>(id + 1 - latest) : 0;
}

/// The table grows eightfold, so the last growth links only 32,768 entries again.
void RecentPublishes::add(const codec::Fingerprint& fingerprint) {
  entries_.push_back({fingerprint});
  link(entries_.end_id() - 1);
  state_.pay(kFingerprintCost);
  if (entries_.size() < 2 * buckets_.size() || buckets_.size() >= kFingerprintBucketsMax) return;
  buckets_.assign(buckets_.size() * 8, 0);
  for (std::uint64_t id = entries_.front_id(); id < entries_.end_id(); ++id) link(id);
}

bool RecentPublishes::is_over_memory() const {
  if (entries_.size() <= kAssuredFingerprints) return false;
  const MemoryAccount* const account = state_.host.fingerprints_account();
  // A queue leaves as much of the account to the others as it takes.
  return entries_.size() > kFingerprintsMax ||
         (account != nullptr &&
          2 * entries_.size() * kChargedBytes > account->room() + charge_.bytes());
}

bool RecentPublishes::has_outdated() const {
  return (!entries_.empty() && entries_.front().fingerprint.at < window_start()) ||
         is_over_memory() || logged_count() > entries_.size();
}

bool RecentPublishes::trim() {
  const Millis start = window_start();
  std::size_t left = kForgottenAtOnce;
  for (; left > 0 && !entries_.empty(); --left, entries_.pop_front()) {
    if (entries_.front().fingerprint.at < start) continue;
    if (!is_over_memory()) break;
    ++state_.history().account.forgotten_early;
  }
  state_.pay(static_cast<WorkUnits>(kForgottenAtOnce - left) * kFingerprintCost / 4);
  if (MemoryAccount* account = state_.host.fingerprints_account())
    charge_.set(*account, entries_.size() * kChargedBytes + buckets_.size() * sizeof buckets_[0]);
  trim_log();
  return left == 0;
}

/// The copies follow in steps, so that a busy queue does not append a record in every turn.
void RecentPublishes::trim_log() {
  Ledger& ledger = state_.ledger;
  if (logged_count() == 0 || forgotten_at_ > ledger.recorded().index) return;
  const std::size_t due =
      entries_.empty() ? logged_count()
                       : std::max(ledger.recorded().fingerprints.count_before(window_start()),
                                  logged_count() - std::min(logged_count(), entries_.size()));
  if (due < std::min(kAssuredFingerprints, (logged_count() + 7) / 8)) return;
  forgotten_at_ = ledger.log()->append_lazy(codec::encode_forget(std::min(due, kForgottenAtOnce)));
}

}  // namespace warren::broker

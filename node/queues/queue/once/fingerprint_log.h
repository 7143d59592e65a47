#pragma once
// The fingerprints of the recent publishes that a queue's log has committed. Every copy has them.
// Owned by a queue's Ledger.

#include <boost/container/deque.hpp>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/memory/memory_account.h"
#include "base/result.h"
#include "node/queues/queue/log_codec.h"

namespace warren::broker {

/// The fingerprints leave in the order of their arrival, and only by a record of the log. A copy
/// that lacks memory replaces the oldest ones with *blanks*, which it only counts. A blank matches
/// no publish, and has the time 0. An empty object takes two pointers.
class FingerprintLog {
 public:
  static constexpr char kRowPrefix = 'f';
  using Rows = std::vector<std::pair<std::string, std::optional<std::string>>>;

  /// The account must outlive this object. Without one, the memory has no limit.
  void set_account(MemoryAccount* account) { account_ = account; }

  std::size_t size() const { return all_ ? all_->blanks + all_->entries.size() : 0; }
  std::size_t blanks() const { return all_ ? all_->blanks : 0; }
  /// Counts from the oldest. The newest one is never a blank.
  codec::Fingerprint at(std::size_t n) const {
    return n < all_->blanks ? codec::Fingerprint() : all_->entries[n - all_->blanks];
  }
  /// The number of the oldest fingerprints that were made before this wall time.
  std::size_t count_before(Millis time) const;

  void add(std::span<const codec::Fingerprint> fingerprints);
  /// Applies a record of codec::Kind::forget. Errors: corruption.
  Result<void> replay_forget(std::string_view record);

  /// Whether it has neither fingerprints nor rows that a checkpoint must erase.
  bool is_blank() const { return !all_; }
  void add_changed_rows(Rows& rows);
  void add_all_rows(std::vector<std::pair<std::string, std::string>>& rows) const;
  /// Order: by ascending key. Errors: corruption, unsupported.
  Result<void> restore(std::string_view row);
  std::size_t memory_bytes() const {
    return all_ ? kEmptyBytes + all_->entries.size() * sizeof(codec::Fingerprint) : 0;
  }

 private:
  static constexpr std::uint64_t kEntriesPerRow = 2'048;
  static constexpr std::size_t kEmptyBytes = 1'024;
  struct All {
    boost::container::deque<codec::Fingerprint> entries;
    std::size_t blanks{0};   ///< which precede the entries
    std::uint64_t first{0};  ///< the number of the oldest blank or entry
    std::set<std::uint64_t> changed_rows;
    MemoryCharge charge;
  };

  void blank_oldest(std::size_t count);
  void fit_into_account(std::size_t added);
  void touch(std::uint64_t first, std::uint64_t end);
  std::optional<std::string> encode_row(std::uint64_t row) const;

  std::unique_ptr<All> all_;
  MemoryAccount* account_{nullptr};
};

}  // namespace warren::broker

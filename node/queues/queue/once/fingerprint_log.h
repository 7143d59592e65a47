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

#include "base/result.h"
#include "node/queues/queue/log_codec.h"

namespace warren::broker {

/// The fingerprints leave in the order of their arrival, and only by a record of the log. An empty
/// object takes one pointer.
class FingerprintLog {
 public:
  static constexpr char kRowPrefix = 'f';
  using Rows = std::vector<std::pair<std::string, std::optional<std::string>>>;

  std::size_t size() const { return all_ ? all_->entries.size() : 0; }
  /// Counts from the oldest.
  const codec::Fingerprint& at(std::size_t n) const { return all_->entries[n]; }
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
  std::size_t memory_bytes() const { return size() * sizeof(codec::Fingerprint); }

 private:
  static constexpr std::uint64_t kEntriesPerRow = 2'048;
  struct All {
    boost::container::deque<codec::Fingerprint> entries;
    std::uint64_t first{0};  ///< the number of the oldest entry
    std::set<std::uint64_t> changed_rows;
  };

  void touch(std::uint64_t first, std::uint64_t end);
  std::optional<std::string> encode_row(std::uint64_t row) const;

  std::unique_ptr<All> all_;
};

}  // namespace warren::broker

#pragma once
// One number for each reference of the stream protocol: the offsets that consumers have stored, or
// the highest publishing ids of publishers. Owner: a StreamIndex.

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/memory/memory_account.h"
#include "base/result.h"

namespace warren::broker {

/// Beyond kMost references, those written longest ago are dropped, unless kept_references.h
/// applies.
class TrackedNumbers {
 public:
  static constexpr std::size_t kMost = 10'000;
  using Rows = std::vector<std::pair<std::string, std::optional<std::string>>>;
  struct Number {
    std::uint64_t value{0};
    std::uint64_t entry{0};       ///< the log entry that wrote it
    std::uint64_t arrived_ms{0};  ///< see StoredOffset
  };
  using All = std::map<std::string, Number, std::less<>>;

  /// The keys of the checkpoint rows begin with `prefix`.
  explicit TrackedNumbers(char prefix) : prefix_(prefix) {}

  /// Sets the number of a reference, or erases it. Returns how many others were dropped for it.
  std::size_t set(std::string_view reference, std::optional<std::uint64_t> value,
                  std::uint64_t entry, std::uint64_t arrived_ms = 0);
  std::optional<std::uint64_t> find(std::string_view reference) const;
  /// Returns 0 for an unknown reference.
  std::uint64_t arrived_ms(std::string_view reference) const;
  const All& all() const { return all_; }
  std::size_t memory_bytes() const;
  /// The account in which the stream's machine counts these numbers, or null.
  MemoryAccount* account() const { return account_; }
  void set_account(MemoryAccount* account) { account_ = account; }

  /// Adds the rows that have changed since the previous call.
  void add_changed_rows(Rows& rows);
  bool owns(std::string_view key) const { return key.starts_with(prefix_); }
  /// Requires: owns(key). Errors: corruption, unsupported.
  Result<void> restore(std::string_view key, std::string_view value);

 private:
  char prefix_;
  MemoryAccount* account_{nullptr};
  All all_;
  std::size_t long_name_bytes_{0};  ///< by which the references in `all_` exceed a typical one
  std::set<std::string, std::less<>> changed_;
};

struct TrackedOffsets : TrackedNumbers {
  /// The wall time of the last change of an offset, or 0 if that is unknown.
  std::uint64_t changed_ms(std::string_view reference) const {
    return find(reference) ? arrived_ms(reference) : erasures.find(reference).value_or(0);
  }

  TrackedNumbers erasures;  ///< the wall time at which each offset was last erased
};

}  // namespace warren::broker

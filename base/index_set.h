#pragma once
// A compressed set of log indexes that grows at its upper end and shrinks at its lower end. Pure.

#include <array>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace warren {

/// Memory: a gap takes a few bits, and none if it repeats the gap and the run before it. A copy
/// shares all full pages with its original, and another thread may read it.
class IndexSet {
 public:
  /// Numbered rows that together hold the set. A row without a value is erased.
  using Rows = std::vector<std::pair<std::uint64_t, std::optional<std::string>>>;

  /// Adds `count` consecutive indexes. The call is ignored unless `first` is above last().
  void add(std::uint64_t first, std::uint64_t count = 1);
  void drop_before(std::uint64_t index);

  /// The lowest member that is at least `index`, or 0.
  std::uint64_t next(std::uint64_t index) const;
  /// The highest member that is below `index`, or 0.
  std::uint64_t previous(std::uint64_t index) const;
  /// A member near the middle that is above `low` and below `end`, or `low` if there is none.
  std::uint64_t between(std::uint64_t low, std::uint64_t end) const;
  /// The highest index that was added, or 0.
  std::uint64_t last() const { return newest_.repeats == 0 ? 0 : newest_.end() - 1; }
  /// The number of members in [from, to].
  std::uint64_t count(std::uint64_t from, std::uint64_t to) const;
  std::size_t memory_bytes() const;

  /// Returns the rows that may have changed since the previous call.
  Rows changed_rows();
  /// Call for each row in ascending order. Returns false if the row is damaged.
  bool restore(std::uint64_t row, std::string_view value);

 private:
  /// From `start` on, `gap` absent indexes and `length` members alternate `repeats` times.
  struct Pattern {
    std::uint64_t start{0};
    std::uint64_t rank{0};  ///< the number of members before `start`
    std::uint64_t gap{0}, length{0}, repeats{0};

    std::uint64_t end() const { return start + (gap + length) * repeats; }
    /// The empty pattern that begins at the end of this one.
    Pattern successor() const { return {end(), rank + length * repeats}; }
    bool is_valid() const;
  };
  /// Consecutive patterns in Elias gamma code, followed by zeros.
  struct Leaf {
    std::uint64_t start{0}, rank{0};
    std::array<std::uint64_t, 8> code{};
  };
  using Page = std::vector<Leaf>;

  void encode_repeated();
  Pattern pattern_at(std::uint64_t index) const;
  std::uint64_t rank_of(std::uint64_t index) const;
  bool restore_page(std::uint64_t number, std::string_view value);
  bool restore_end(std::string_view value);
  std::uint64_t open_page_number() const { return front_page_ + full_pages_.size(); }

  // These four hold the members, in this order.
  std::vector<std::shared_ptr<const Page>> full_pages_;
  Page open_page_;
  Pattern repeated_;  ///< may still be repeated
  Pattern newest_;    ///< a single run, which may still grow

  std::size_t used_bits_{0};  ///< of the last leaf
  std::uint64_t lowest_{0};   ///< all indexes below it are dropped
  std::uint64_t front_page_{0};
  std::uint64_t saved_front_page_{0}, saved_open_page_{0};  ///< as the rows have them
};

}  // namespace warren

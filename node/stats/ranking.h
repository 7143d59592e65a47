#pragma once
// Selects the first rows of a sort order without sorting all rows. Rows are added one by one, and a
// row that cannot be among the first is dropped at once. Pure.

#include <compare>
#include <cstddef>
#include <cstdint>
#include <iterator>
#include <set>
#include <string>
#include <string_view>
#include <utility>

namespace warren::server {

/// The sort key of a row. Rows without a key come first, then numbers, then texts.
struct SortKey {
  enum class Kind : std::uint8_t { none, number, text };
  Kind kind{Kind::none};
  double number{0};
  std::string text;

  static SortKey of(double number) { return {Kind::number, number, {}}; }
  static SortKey of(std::string text) { return {Kind::text, 0, std::move(text)}; }
  std::weak_ordering operator<=>(const SortKey& other) const {
    if (kind != other.kind) return kind <=> other.kind;
    if (number < other.number) return std::weak_ordering::less;
    if (number > other.number) return std::weak_ordering::greater;
    return text <=> other.text;
  }
  bool operator==(const SortKey& other) const { return std::is_eq(*this <=> other); }
};

/// The tie-breaker for rows with equal keys.
struct Place {
  std::string vhost, name;

  auto operator<=>(const Place&) const = default;  // NOLINT(modernize-use-nullptr)
};

/// Rows with equal keys are ordered by Place, then by insertion order.
template <class Row>
class Ranking {
 public:
  Ranking(std::size_t wanted, bool reverse) : wanted_(wanted), entries_(Before{reverse}) {}

  void add(SortKey key, Place place, Row row) {
    Entry entry{std::move(key), std::move(place), ++count_, std::move(row)};
    const bool full = entries_.size() >= wanted_;
    if (full && (entries_.empty() || !entries_.key_comp()(entry, *entries_.rbegin()))) return;
    entries_.insert(std::move(entry));
    if (full) entries_.erase(std::prev(entries_.end()));
  }
  /// Whether a row with this key could be kept, regardless of its Place.
  bool takes(const SortKey& key) const {
    if (entries_.size() < wanted_) return true;
    if (entries_.empty()) return false;
    const SortKey& last = entries_.rbegin()->key;
    return entries_.key_comp().reverse ? key >= last : key <= last;
  }
  /// Whether add() would keep such a row. Call it before building the row, because most rows are
  /// dropped.
  bool takes(const SortKey& key, std::string_view vhost, std::string_view name) const {
    if (entries_.size() < wanted_) return true;
    if (entries_.empty()) return false;
    const Entry& last = *entries_.rbegin();
    std::weak_ordering order = key <=> last.key;
    if (std::is_eq(order)) order = vhost <=> std::string_view(last.place.vhost);
    if (std::is_eq(order)) order = name <=> std::string_view(last.place.name);
    return entries_.key_comp().reverse ? std::is_gteq(order) : std::is_lt(order);
  }

  bool empty() const { return entries_.empty(); }
  std::size_t size() const { return entries_.size(); }
  struct Taken {
    SortKey key;
    Place place;
    Row row;
  };
  /// Removes and returns the first row. Requires: not empty.
  Taken take() {
    auto first = entries_.extract(entries_.begin());
    return {std::move(first.value().key), std::move(first.value().place),
            std::move(first.value().row)};
  }

 private:
  struct Entry {
    SortKey key;
    Place place;
    std::uint64_t number;
    Row row;
  };
  struct Before {
    bool reverse;
    bool operator()(const Entry& one, const Entry& other) const {
      const Entry& a = reverse ? other : one;
      const Entry& b = reverse ? one : other;
      if (const auto order = a.key <=> b.key; std::is_neq(order)) return std::is_lt(order);
      if (const auto order = a.place <=> b.place; std::is_neq(order)) return std::is_lt(order);
      return a.number < b.number;
    }
  };
  const std::size_t wanted_;
  std::uint64_t count_{0};
  std::set<Entry, Before> entries_;
};

}  // namespace warren::server

#pragma once
// The bodies that the entries in one frame share. An entry names its body by its number here.

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <string_view>
#include <utility>

#include "cluster/raft/types.h"

namespace warren::raft {

/// Finds the number of a tail by its identity, which is its address and size. The order of
/// addresses has no effect on the result.
class BodyTable {
 public:
  explicit BodyTable(std::span<const Slice> bodies) {
    std::uint32_t number = 0;
    for (const Slice& body : bodies) numbers_.emplace(key_of(body.bytes), number++);
  }
  std::optional<std::uint32_t> number_of(std::string_view tail) const {
    const auto found = numbers_.find(key_of(tail));
    return found == numbers_.end() ? std::nullopt : std::optional(found->second);
  }

 private:
  using Key = std::pair<std::uintptr_t, std::size_t>;
  static Key key_of(std::string_view bytes) {
    return {reinterpret_cast<std::uintptr_t>(bytes.data()), bytes.size()};
  }
  std::map<Key, std::uint32_t> numbers_;
};

}  // namespace warren::raft

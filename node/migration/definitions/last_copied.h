#pragma once
// Remembers the definitions that both brokers have had, each with a digest of its last common
// value. This tells a new object from a deleted one, and shows which broker has changed it. Pure.

#include <array>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "node/migration/core/record.h"

namespace warren::migration {

class LastCopied {
 public:
  /// The entries are spread over several notes, so that a new object rewrites only a few of them.
  /// An entry has 24 hexadecimal digits: 6 for the virtual host, 10 for the identity, and 8 for the
  /// digest.
  using Notes = std::array<std::string, 16>;
  /// The digest of an object whose values have never been equal.
  static constexpr std::uint32_t kNeverEqual = 0;

  static Notes stored_notes(const metadata::Catalogue& catalogue);

  LastCopied() = default;
  explicit LastCopied(const Notes& notes);

  bool empty() const { return digests_.empty(); }
  /// `vhost` is empty for users and global parameters.
  std::optional<std::uint32_t> find(std::string_view vhost, std::string_view identity) const;
  void set(std::string_view vhost, std::string_view identity, std::uint32_t digest);
  /// The entries of the virtual hosts that the scope does not include.
  LastCopied outside_of(const Scope& scope) const;
  /// The commands that replace `stored` with these entries.
  std::vector<metadata::Command> updates(const Notes& stored) const;

 private:
  std::map<std::uint64_t, std::uint32_t> digests_;
};

}  // namespace warren::migration

#pragma once
// The sessions whose users have logged out. A cookie is valid on every node, so the catalogue keeps
// a record of each until the cookie expires. Pure.

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "cluster/metadata/catalogue.h"

namespace warren::http {

/// A view of one user's records. It must not outlive a change of the catalogue.
class Logouts {
 public:
  /// Beyond this number, the user's oldest record ends all sessions that expire no later.
  static constexpr std::size_t kPerUserMax = 64;

  Logouts(const metadata::Catalogue& catalogue, std::string_view user);

  /// `cookie` is a verified value that expires at `until_s`.
  bool has_ended(std::string_view cookie, std::int64_t until_s) const;
  /// Every session that expires up to this time has ended.
  std::int64_t all_ended_until_s() const;
  /// Returns the commands that end the session. The first one does that, and the others remove
  /// records that are no longer needed. They may fail, because another node may be quicker.
  std::vector<metadata::Command> end(std::string_view cookie, std::int64_t until_s,
                                     std::int64_t now_s) const;

 private:
  std::string name_of(std::int64_t until_s, std::string_view session) const;
  /// The names of the user's records, the earliest expiry first.
  std::vector<std::string_view> own_records() const;

  const metadata::Catalogue& catalogue_;
  const std::string prefix_;
};

}  // namespace warren::http

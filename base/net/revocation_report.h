#pragma once
// The state of a node's revocation lists, for its operator. Plain data.

#include <cstdint>
#include <ctime>
#include <optional>
#include <set>
#include <string>
#include <vector>

namespace warren::net {

enum class ListState : std::uint8_t {
  in_force,
  superseded,
  outdated,
  not_yet_valid,
  unused,     ///< it vouches for no certificate
  unreadable  ///< the row is about a file, and has only a reason
};

struct ListReport {
  std::string file;
  ListState state{ListState::unreadable};
  std::string reason{};  ///< why it is unused or unreadable
  std::string issuer{}, number{};
  bool is_delta{false};
  /// The authority has a current list for the same certificates, which may be this one.
  bool is_covered{false};
  std::size_t entries{0};
  std::time_t this_update{0};
  std::optional<std::time_t> next_update{};
};

struct RevocationReport {
  std::vector<ListReport> lists;
  /// The issuers of the certificates that were recently refused because no list covers them.
  std::set<std::string> lacking_issuers;
};

}  // namespace warren::net

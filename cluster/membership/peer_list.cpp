#include "cluster/membership/peer_list.h"

#include <fmt/format.h>

#include <algorithm>
#include <cctype>
#include <set>
#include <sstream>

#include "base/text.h"
#include "cluster/membership/discovery.h"

namespace warren::membership {
namespace {

constexpr std::size_t kListedNameBytesMax = 255, kListedPeersMax = 1'000;

bool is_part_of_node_name(std::string_view part) {
  return !part.empty() && std::ranges::all_of(part, [](unsigned char c) {
    return std::isalnum(c) != 0 || c == '-' || c == '_' || c == '.' || c == ':';
  });
}

bool is_node_or_host(std::string_view word) {
  const std::size_t at = word.find('@');
  return word.size() <= kListedNameBytesMax && is_part_of_node_name(word.substr(0, at)) &&
         (at == word.npos || is_part_of_node_name(word.substr(at + 1)));
}

}  // namespace

Result<std::vector<std::string>> peers_in_list(std::string_view text, const std::string& self) {
  std::set<std::string> names;
  std::vector<std::string> hosts;
  std::istringstream words{std::string(text)};
  for (std::string word; words >> word;) {
    if (!is_node_or_host(word))
      return make_error(Errc::invalid_argument,
                        fmt::format("has printed '{}', which is not the name of a node or a host",
                                    printable(word.substr(0, kListedNameBytesMax))));
    if (word.find('@') == word.npos)
      hosts.push_back(word);
    else
      names.insert(word);
  }
  for (const std::string& name : peers_on_hosts(hosts, self)) names.insert(name);
  if (names.size() > kListedPeersMax)
    return make_error(Errc::invalid_argument,
                      fmt::format("has printed more than {} names", kListedPeersMax));
  return std::vector<std::string>(names.begin(), names.end());
}

}  // namespace warren::membership

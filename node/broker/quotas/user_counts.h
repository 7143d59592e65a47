#pragma once
// Counts the open connections and channels of each user on this node, so that the check of a limit
// does not depend on the number of clients. Pure.

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <string_view>

namespace warren::broker {

class UserCounts {
 public:
  struct Open {
    std::uint64_t connections{0}, channels{0};
  };

  void add_connection(std::uint64_t client, const std::string& user);
  /// Also removes its channels. This and the next two ignore a client that is not counted.
  void remove_connection(std::uint64_t client);
  void add_channel(std::uint64_t client);
  void remove_channel(std::uint64_t client);

  Open of(std::string_view user) const;

 private:
  using ByUser = std::map<std::string, Open, std::less<>>;
  struct Connection {
    ByUser::iterator user;
    std::uint64_t channels{0};
  };

  ByUser users_;
  std::map<std::uint64_t, Connection> connections_;
};

}  // namespace warren::broker

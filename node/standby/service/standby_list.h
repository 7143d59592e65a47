#pragma once
// The standbys that a primary has heard from, with the lag that each reported.

#include <boost/json/array.hpp>
#include <cstddef>
#include <map>
#include <optional>
#include <string>

#include "node/standby/link/roles.h"

namespace warren::server {

/// Owner: the standby service.
class StandbyList {
 public:
  static constexpr std::size_t kStandbysMax = 16;  ///< beyond it, the longest silent one goes
  static constexpr Millis kConnectedMs = 5000;

  /// A standby has reported to this node.
  void heard(const standby::Hello& standby, const boost::json::object& report, Millis now);
  /// The reports that came to this node since the last call, for the other members.
  boost::json::array take_news();
  void add_news(const boost::json::array& news, Millis now);
  /// The field `standbys` of the status.
  boost::json::array rows(Millis now) const;

 private:
  struct Entry {
    std::string name;
    std::optional<Millis> lag_ms;
    std::optional<std::uint64_t> lag_messages;
    Millis heard_at{0};
    bool is_news{false};
  };
  Entry& put(const std::string& id, const boost::json::object& report, Millis now);

  std::map<std::string, Entry> entries_;
};

}  // namespace warren::server

#pragma once
// Adds up the results of the calls that make one search of a queue. The API and the tool share it.

#include <boost/json.hpp>
#include <cstdint>

#include "base/plumbing/json_reader.h"

namespace warren {

struct SearchTally {
  std::uint64_t examined{0}, left{0};
  /// For each reason, the number of messages that were not searched in full.
  boost::json::object unread;

  void add(const boost::json::object& result) {
    examined += number_in(result, "examined");
    left = number_in(result, "left");
    for (const auto& [reason, count] : object_in(result, "unread"))
      unread[reason] = number_in(unread, reason) + natural_of(count);
  }
};

}  // namespace warren

#pragma once
// Adds up the results of the calls that make one search of a queue. The API and the tool share it.

#include <boost/json.hpp>
#include <cstdint>

namespace warren {

struct SearchTally {
  std::uint64_t examined{0}, left{0};
  /// For each reason, the number of messages that were not searched in full.
  boost::json::object unread;
  /// False if a leader of a release before 0.8.0 has answered. It counts nothing, and searches only
  /// the first 64 KiB of each body, as they are stored.
  bool is_counted{true};

  void add(const boost::json::object& result) {
    const auto number = [](const boost::json::value* value) {
      boost::system::error_code none;
      return value == nullptr ? 0 : value->to_number<std::uint64_t>(none);
    };
    is_counted = is_counted && result.contains("examined");
    examined += number(result.if_contains("examined"));
    left = number(result.if_contains("left"));
    if (const auto* reasons = result.if_contains("unread"); reasons && reasons->is_object())
      for (const auto& [reason, count] : reasons->get_object())
        unread[reason] = number(unread.if_contains(reason)) + number(&count);
  }
};

}  // namespace warren

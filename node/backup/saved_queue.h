#pragma once
// A queue, a stream or the delayed messages of an exchange, as a backup names them. Pure.

#include <boost/json/value.hpp>
#include <compare>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>

namespace warren::backup {

/// A delayed exchange and a queue may have the same name.
struct QueueName {
  std::string vhost{};
  std::string name{};
  bool delayed{false};
  // NOLINTNEXTLINE(modernize-use-nullptr): clang-tidy 14 mistakes the generated comparison with 0.
  auto operator<=>(const QueueName&) const = default;
};

/// "queue 'orders' in vhost '/'"
std::string describe(const QueueName& queue);

struct SavedQueue {
  QueueName id{};
  std::string type{};  ///< classic, quorum, stream or delayed
  /// The object of the definitions that declares the queue or the exchange.
  boost::json::value definition{};
};

/// The queues and the delayed exchanges of a definitions document. The values point into it.
std::map<QueueName, const boost::json::value*> declared_queues(const boost::json::value& document);

}  // namespace warren::backup

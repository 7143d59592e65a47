#pragma once
// A queue, a stream or the store of an exchange that delays or deduplicates, as a backup names
// them. Pure.

#include <boost/json/value.hpp>
#include <compare>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>

namespace warren::backup {

/// An exchange and a queue may have the same name.
struct QueueName {
  std::string vhost{};
  std::string name{};
  bool delayed{false};  ///< it names an exchange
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
  std::uint64_t uid{0};  ///< in the saved cluster, whose receipts name it; 0 if it is unknown
};

/// All queues and exchanges of a definitions document. The values point into it. Only a catalogue
/// or a backup's queue sections say which of the exchanges keep messages.
std::map<QueueName, const boost::json::value*> declared_objects(const boost::json::value& document);

}  // namespace warren::backup

#pragma once
// Counts what became of the dead letters that were to be sent back. Pure.

#include <boost/json.hpp>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <utility>

namespace warren::server {

/// A message stays in the dead-letter queue unless it is `sent` or `missing`.
enum class LetterOutcome : std::uint8_t {
  sent,
  missing,
  no_history,
  forbidden,
  no_queue,
  unreachable,
  blocked,
  full,
  refused,
  unconfirmed,
};

std::string_view outcome_name(LetterOutcome outcome);
/// An unknown name counts as `unconfirmed`.
LetterOutcome outcome_named(std::string_view name);

class SendBackReport {
 public:
  /// Further queues are counted under the name "", since publishers can make up any number.
  static constexpr std::size_t kRowsMax = 100;

  void add(const std::string& queue, LetterOutcome outcome, std::uint64_t messages = 1);
  /// The number of messages that have any outcome.
  std::uint64_t counted() const;
  /// Shape: {sent, kept, missing, queues: [{queue, outcome, messages, description}]}.
  boost::json::object to_json() const;

 private:
  std::map<std::pair<LetterOutcome, std::string>, std::uint64_t> rows_;
  std::uint64_t missing_{0};
};

}  // namespace warren::server

#pragma once
// The filters of a link that reads a stream: where it starts, and which messages it gets. Pure.

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "base/field_table.h"
#include "node/message/message.h"
#include "node/wire/amqp10/types/value.h"

namespace warren::amqp10 {

/// Returns the name of the first filter in the set that asks for something. A filter that is null
/// or empty does not. A malformed set gives an empty name.
std::optional<std::string> first_filter_name(const Value& filter_set);

/// Owner: its link.
class StreamFilter {
 public:
  /// `filter_set` is the filter field of the source, a map or null. A filter that is unknown or
  /// not valid is left out, and unusable() names it.
  explicit StreamFilter(const Value& filter_set);
  StreamFilter(StreamFilter&&) noexcept;
  StreamFilter& operator=(StreamFilter&&) noexcept;
  ~StreamFilter();

  /// The encoded filter set for the answering attach, which names the filters in effect.
  const std::string& in_effect() const { return in_effect_; }
  /// The name of the first filter that was left out although it asks for something.
  const std::optional<std::string>& unusable() const { return unusable_; }
  /// The consumer's arguments: x-stream-offset, x-stream-filter and x-stream-match-unfiltered.
  const FieldTable& consumer_arguments() const { return arguments_; }

  /// False if every message matches, so that matches() need not be called.
  bool selects() const { return expressions_ != nullptr; }
  /// Whether matches() can take about a millisecond even for a short message.
  bool is_costly() const;
  /// Applies the property filters or the SQL filter. `now_ms` is the value of UTC().
  bool matches(const broker::MessageView& message, std::int64_t now_ms);

 private:
  struct Expressions;
  bool take(std::string_view name, const Value& filter);
  bool take_expression(const Value& filter);

  std::string in_effect_;
  std::optional<std::string> unusable_;
  FieldTable arguments_;
  std::unique_ptr<Expressions> expressions_;
};

}  // namespace warren::amqp10

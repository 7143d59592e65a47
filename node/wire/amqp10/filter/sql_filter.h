#pragma once
// The filter amqp:sql-filter. It follows the three-valued logic of SQL, in which null is "unknown".
// Pure.

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "node/wire/amqp10/filter/sql_parser.h"

namespace warren::amqp10 {

inline constexpr std::uint64_t kSqlFilter = 0x120;

class SqlFilter {
 public:
  /// All LIKE operators together compare at most so many bytes of one message. Beyond that their
  /// result is unknown.
  static constexpr std::size_t kLikeStepsMax = 256 << 10;
  /// The same limit for the comparisons and IN tests of texts and binaries.
  static constexpr std::size_t kComparedBytesMax = 4 << 20;

  /// Returns nothing if the expression is not valid.
  static std::optional<SqlFilter> parse(std::string_view expression);
  /// Returns true only if the expression is true. `now_ms` is the value of UTC().
  bool matches(const FilteredMessage& message, std::int64_t now_ms);
  /// Whether a LIKE pattern searches its text, so that a short message can take kLikeStepsMax.
  bool searches() const { return searches_; }

 private:
  struct Evaluation {
    const FilteredMessage& message;
    std::int64_t now_ms;
    std::size_t like_steps, compared_bytes;
  };

  void inspect(const SqlNode& node);
  Operand evaluate(const SqlNode& node, Evaluation& state) const;
  Operand evaluate_operator(const SqlNode& node, Evaluation& state) const;

  SqlNode root_;
  bool searches_{false};
  // The application properties that the expression names, with their values in the last message.
  std::map<std::string, Operand, std::less<>> named_;
};

}  // namespace warren::amqp10

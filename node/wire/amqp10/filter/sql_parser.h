#pragma once
// Parses an SQL filter expression into a tree. Pure.
// Source: OASIS AMQP Filter Expressions 1.0, section 6; the part that RabbitMQ 4.2 supports.

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "node/wire/amqp10/filter/like_pattern.h"
#include "node/wire/amqp10/filter/operand.h"

namespace warren::amqp10 {

enum class SqlOperation : std::uint8_t {
  // Without arguments.
  literal,
  application_property,
  property,
  priority,
  now,
  // With one argument.
  logical_not,
  plus,
  minus,
  is_null,
  like,
  // With two arguments.
  logical_and,
  logical_or,
  equal,
  unequal,
  less,
  less_or_equal,
  greater,
  greater_or_equal,
  add,
  subtract,
  multiply,
  divide,
  remainder,
  // The first argument is looked for among the others.
  in,
};

struct SqlNode {
  SqlOperation operation{SqlOperation::literal};
  std::vector<SqlNode> arguments{};
  Operand literal{};   ///< without its bytes
  std::string text{};  ///< the bytes of a literal, or the name of an application property
  Property property{};
  LikePattern pattern{};
};

/// Returns nothing if the expression is not valid, or exceeds the limits of sql_tokens.h.
std::optional<SqlNode> parse_sql(std::string_view expression);

}  // namespace warren::amqp10

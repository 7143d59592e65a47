#include "node/wire/amqp10/filter/sql_filter.h"

#include <algorithm>
#include <cmath>
#include <compare>
#include <utility>

namespace warren::amqp10 {

namespace {

/// Counts `budget` down by the bytes that may have to be read. The result is unknown if it runs
/// out.
Operand compared(SqlOperation operation, const Operand& left, const Operand& right,
                 std::size_t& budget) {
  const std::size_t bytes = std::min(left.bytes.size(), right.bytes.size());
  if (bytes > budget) return {};
  budget -= bytes;
  if (operation == SqlOperation::equal) return Operand::truth(left.equals(right));
  if (operation == SqlOperation::unequal) return Operand::truth(!left.equals(right));
  std::partial_ordering order = std::partial_ordering::unordered;
  if (left.is_number() && right.is_number())
    order = left.number <=> right.number;
  else if (left.kind == Operand::Kind::bytes && right.kind == Operand::Kind::bytes)
    order = left.bytes <=> right.bytes;
  switch (operation) {
    case SqlOperation::less: return Operand::truth(std::is_lt(order));
    case SqlOperation::less_or_equal: return Operand::truth(std::is_lteq(order));
    case SqlOperation::greater: return Operand::truth(std::is_gt(order));
    default: return Operand::truth(std::is_gteq(order));
  }
}

template <class Number>
Number calculate(SqlOperation operation, Number left, Number right) {
  switch (operation) {
    case SqlOperation::add: return left + right;
    case SqlOperation::subtract: return left - right;
    case SqlOperation::multiply: return left * right;
    case SqlOperation::divide: return left / right;
    default: return std::fmod(left, right);
  }
}

/// A division gives a real number, and so does an integer result beyond 64 bits, which would not be
/// exact. Only integers have a remainder. A result beyond the range of a double is unknown.
Operand calculated(SqlOperation operation, const Operand& left, const Operand& right) {
  const bool divides = operation == SqlOperation::divide || operation == SqlOperation::remainder;
  if (!left.is_number() || !right.is_number() || (divides && right.number == 0)) return {};
  if (left.kind == Operand::Kind::integer && right.kind == Operand::Kind::integer &&
      operation != SqlOperation::divide) {
    const long double exact = calculate(operation, left.number, right.number);
    if (std::fabs(exact) <= static_cast<long double>(UINT64_MAX)) return Operand::integer(exact);
  }
  if (operation == SqlOperation::remainder) return {};
  const double real =
      calculate(operation, static_cast<double>(left.number), static_cast<double>(right.number));
  return std::isfinite(real) ? Operand{Operand::Kind::real, real, {}} : Operand();
}

}  // namespace

std::optional<SqlFilter> SqlFilter::parse(std::string_view expression) {
  auto root = parse_sql(expression);
  if (!root) return std::nullopt;
  SqlFilter filter;
  filter.root_ = std::move(*root);
  filter.inspect(filter.root_);
  return filter;
}

void SqlFilter::inspect(const SqlNode& node) {
  if (node.operation == SqlOperation::application_property) named_.try_emplace(node.text);
  if (node.pattern.searches()) searches_ = true;
  for (const SqlNode& argument : node.arguments) inspect(argument);
}

bool SqlFilter::matches(const FilteredMessage& message, std::int64_t now_ms) {
  for (auto& entry : named_) entry.second = {};
  for (Reader entries = message.application_properties.items();
       !named_.empty() && !entries.at_end();) {
    const Value key = entries.next(), value = entries.next();
    if (const auto found = named_.find(key.payload()); key.as_text() && found != named_.end())
      found->second = Operand::of(value);
  }
  Evaluation state{message, now_ms, kLikeStepsMax, kComparedBytesMax};
  return evaluate(root_, state).is(true);
}

Operand SqlFilter::evaluate(const SqlNode& node, Evaluation& state) const {
  switch (node.operation) {
    case SqlOperation::literal: return {node.literal.kind, node.literal.number, node.text};
    case SqlOperation::application_property: return named_.find(node.text)->second;
    case SqlOperation::property: return state.message.property(node.property);
    case SqlOperation::priority: return Operand::integer(state.message.priority);
    case SqlOperation::now: return Operand::integer(static_cast<long double>(state.now_ms));
    case SqlOperation::is_null: return Operand::truth(evaluate(node.arguments[0], state).is_null());
    case SqlOperation::logical_and:
    case SqlOperation::logical_or: {
      const bool decisive = node.operation == SqlOperation::logical_or;
      const Operand left = evaluate(node.arguments[0], state);
      if (left.is(decisive)) return left;
      const Operand right = evaluate(node.arguments[1], state);
      return right.is(decisive) || (left.is(!decisive) && right.is(!decisive)) ? right : Operand();
    }
    default: return evaluate_operator(node, state);
  }
}

/// The result of these operators is unknown if their first argument is.
Operand SqlFilter::evaluate_operator(const SqlNode& node, Evaluation& state) const {
  const Operand left = evaluate(node.arguments[0], state);
  if (left.is_null()) return {};
  switch (node.operation) {
    case SqlOperation::logical_not:
      return left.kind == Operand::Kind::boolean ? Operand::truth(left.is(false)) : Operand();
    case SqlOperation::plus: return left.is_number() ? left : Operand();
    case SqlOperation::minus:
      return left.is_number() ? Operand{left.kind, -left.number, {}} : Operand();
    case SqlOperation::like: {
      if (left.kind != Operand::Kind::bytes) return {};
      const auto matched = node.pattern.matches(left.bytes, state.like_steps);
      return matched ? Operand::truth(*matched) : Operand();
    }
    case SqlOperation::in:
      for (std::size_t i = 1; i < node.arguments.size(); ++i) {
        const Operand element = evaluate(node.arguments[i], state);
        const Operand equal = compared(SqlOperation::equal, left, element, state.compared_bytes);
        if (!equal.is(false)) return equal;
      }
      return Operand::truth(false);
    default: break;
  }
  const Operand right = evaluate(node.arguments[1], state);
  if (right.is_null()) return {};
  return node.operation >= SqlOperation::add
             ? calculated(node.operation, left, right)
             : compared(node.operation, left, right, state.compared_bytes);
}

}  // namespace warren::amqp10

#include "node/wire/amqp10/filter/sql_parser.h"

#include <cstddef>
#include <span>
#include <utility>

#include "base/text.h"
#include "node/wire/amqp10/filter/sql_tokens.h"

namespace warren::amqp10 {

namespace {

struct SqlOperator {
  std::string_view word;
  SqlOperation operation;
};
constexpr SqlOperator kSqlComparisons[] = {{"=", SqlOperation::equal},
                                           {"<>", SqlOperation::unequal},
                                           {"!=", SqlOperation::unequal},
                                           {"<", SqlOperation::less},
                                           {"<=", SqlOperation::less_or_equal},
                                           {">", SqlOperation::greater},
                                           {">=", SqlOperation::greater_or_equal}};
constexpr SqlOperator kSqlOr[] = {{"OR", SqlOperation::logical_or}};
constexpr SqlOperator kSqlAnd[] = {{"AND", SqlOperation::logical_and}};
constexpr SqlOperator kSqlSums[] = {{"+", SqlOperation::add}, {"-", SqlOperation::subtract}};
constexpr SqlOperator kSqlProducts[] = {
    {"*", SqlOperation::multiply}, {"/", SqlOperation::divide}, {"%", SqlOperation::remainder}};

SqlNode applied(SqlOperation operation, SqlNode argument) {
  SqlNode node{operation};
  node.arguments.push_back(std::move(argument));
  return node;
}

/// A recursive descent, with one function for each level of precedence. After a failure no token
/// matches any more, so every function returns soon.
class SqlParser {
 public:
  explicit SqlParser(std::span<const SqlToken> tokens) : rest_(tokens) {}

  std::optional<SqlNode> parse() {
    SqlNode root = disjunction();
    if (failed_ || !rest_.empty()) return std::nullopt;
    return root;
  }

 private:
  using Kind = SqlToken::Kind;

  SqlNode disjunction() { return chain(kSqlOr, &SqlParser::conjunction); }
  SqlNode conjunction() { return chain(kSqlAnd, &SqlParser::negation); }
  SqlNode negation() {
    return accept("NOT") ? applied(SqlOperation::logical_not, negation()) : predicate();
  }
  SqlNode sum() { return chain(kSqlSums, &SqlParser::product); }
  SqlNode product() { return chain(kSqlProducts, &SqlParser::signed_primary); }
  SqlNode signed_primary() {
    if (accept("+")) return applied(SqlOperation::plus, primary());
    return accept("-") ? applied(SqlOperation::minus, primary()) : primary();
  }

  SqlNode chain(std::span<const SqlOperator> operators, SqlNode (SqlParser::*operand)()) {
    SqlNode left = (this->*operand)();
    while (const auto operation = accept(operators)) {
      left = applied(*operation, std::move(left));
      left.arguments.push_back((this->*operand)());
    }
    return left;
  }

  SqlNode predicate() {
    SqlNode node = sum();
    if (const auto comparison = accept(kSqlComparisons)) {
      node = applied(*comparison, std::move(node));
      node.arguments.push_back(sum());
      return node;
    }
    const bool tests_null = accept("IS");
    const bool negated = accept("NOT");
    if (tests_null) {
      expect("NULL");
      node = applied(SqlOperation::is_null, std::move(node));
    } else if (accept("LIKE")) {
      node = applied(SqlOperation::like, std::move(node));
      node.pattern = pattern();
    } else if (accept("IN")) {
      node = applied(SqlOperation::in, std::move(node));
      expect("(");
      do node.arguments.push_back(sum());
      while (accept(","));
      expect(")");
    } else if (negated) {
      fail();
    }
    if (negated) return applied(SqlOperation::logical_not, std::move(node));
    return node;
  }

  LikePattern pattern() {
    const std::string_view text = string();
    std::string_view escape;
    if (accept("ESCAPE")) {
      escape = string();
      if (escape.empty() || utf8_length(escape) != escape.size()) fail();
    }
    auto parsed = LikePattern::parse(text, escape);
    if (parsed) return std::move(*parsed);
    fail();
    return {};
  }

  SqlNode primary() {
    if (accept("(")) {
      SqlNode inner = disjunction();
      expect(")");
      return inner;
    }
    if (accept("UTC")) {
      expect("(");
      expect(")");
      return {SqlOperation::now};
    }
    if (accept("TRUE")) return literal(Operand::truth(true));
    if (accept("FALSE")) return literal(Operand::truth(false));
    if (rest_.empty()) return fail();
    const SqlToken& token = take();
    switch (token.kind) {
      case Kind::integer: return literal(Operand::integer(token.number));
      case Kind::real: return literal({Operand::Kind::real, token.number, {}});
      case Kind::string:
      case Kind::binary: return literal({Operand::Kind::bytes, 0, {}}, token.text);
      case Kind::delimited_name: return application_property(token.text);
      case Kind::name: return field(token.text);
      default: return fail();
    }
  }

  SqlNode field(std::string_view name) {
    const std::size_t dot = name.find('.');
    if (dot == std::string_view::npos) return application_property(name);
    const std::string_view section = name.substr(0, dot);
    name.remove_prefix(dot + 1);
    if (section == "a" || section == "application_properties") return application_property(name);
    if ((section == "h" || section == "header") && name == "priority")
      return {SqlOperation::priority};
    const auto property = property_named(name, '_');
    if (!property || (section != "p" && section != "properties")) return fail();
    return {.operation = SqlOperation::property, .property = *property};
  }

  static SqlNode literal(const Operand& value, std::string text = {}) {
    return {.literal = value, .text = std::move(text)};
  }
  static SqlNode application_property(std::string_view name) {
    return {.operation = SqlOperation::application_property, .text = std::string(name)};
  }

  std::string_view string() {
    if (!rest_.empty() && rest_[0].kind == Kind::string) return take().text;
    fail();
    return {};
  }
  const SqlToken& take() { return std::exchange(rest_, rest_.subspan(1))[0]; }
  bool accept(std::string_view word) {
    const bool found = !rest_.empty() && rest_[0].kind == Kind::word && rest_[0].text == word;
    if (found) take();
    return found;
  }
  std::optional<SqlOperation> accept(std::span<const SqlOperator> operators) {
    for (const SqlOperator& each : operators)
      if (accept(each.word)) return each.operation;
    return std::nullopt;
  }
  void expect(std::string_view word) {
    if (!accept(word)) fail();
  }
  SqlNode fail() {
    failed_ = true;
    rest_ = {};
    return {};
  }

  std::span<const SqlToken> rest_;
  bool failed_{false};
};

}  // namespace

std::optional<SqlNode> parse_sql(std::string_view expression) {
  const auto tokens = sql_tokens(expression);
  if (!tokens) return std::nullopt;
  return SqlParser(*tokens).parse();
}

}  // namespace warren::amqp10

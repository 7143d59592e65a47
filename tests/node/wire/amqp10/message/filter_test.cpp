// SQL expressions. tests/conformance checks the filter set of a link and the property filters.

#include <gtest/gtest.h>

#include <string>

#include "node/wire/amqp10/filter/sql_filter.h"
#include "node/wire/amqp10/types/writer.h"

namespace warren::amqp10 {
namespace {

/// Returns "true", "false", "unknown" or "invalid".
std::string sql_result(const std::string& expression, const std::string& text = "a_c") {
  std::string bytes;
  Writer w(bytes);
  const auto fields = w.begin_list();
  w.ulong(UINT64_MAX).binary("\x0a\xff").null().string("order.new").end_fields(fields);
  const auto map = w.begin_map();
  w.string("s").string(text).string("n").byte(-3).string("r").float_(0.5F).string("b").boolean(
      true);
  w.string("a ]b").symbol("é").string("void").null().string("t").timestamp(900).end_map(map);
  Reader reader(bytes);
  FilteredMessage message;
  message.properties = reader.next();
  message.application_properties = reader.next();
  auto filter = SqlFilter::parse(expression);
  if (!filter) return "invalid";
  if (filter->matches(message, 1000)) return "true";
  auto negation = SqlFilter::parse("NOT (" + expression + ")");
  return negation && negation->matches(message, 1000) ? "false" : "unknown";
}

TEST(Amqp10Sql, TrueExpressions) {
  for (const char* expression : {"b",
                                 "s = 'a_c' AND n < 0",
                                 "a.n = -3.0",
                                 "1 + 2 * 3 - 4 - 1 = 2",
                                 "n / 2 = -1.5",
                                 "n % 2 = -1",
                                 "r * 1.0E2 = 50",
                                 "h.priority = 4",
                                 "p.subject LIKE 'order.%'",
                                 "properties.user_id = 0x0AFF",
                                 "p.message_id = 18446744073709551615",
                                 "p.message_id - 1 <> p.message_id",
                                 "[a ]]b] LIKE '_'",
                                 "s LIKE '%!_%c' ESCAPE '!'",
                                 "s NOT LIKE 'a'",
                                 "'it''s' = \"it's\"",
                                 "s > 'a'",
                                 "n IN ('x', 1 - 4)",
                                 "void IS NULL AND p.group_id IS NULL AND s IS NOT NULL",
                                 "UTC() - t = 100",
                                 "missing OR b",
                                 "b OR b AND FALSE",
                                 "NOT n = 1 AND b"})
    EXPECT_EQ(sql_result(expression), "true") << expression;
}

TEST(Amqp10Sql, FalseAndUnknownExpressions) {
  for (const char* expression : {"s = 1", "b = 1", "s > 1", "b > FALSE", "missing AND FALSE",
                                 "n NOT IN (-3)", "s LIKE 'a_'", "s LIKE '%b%'", "S IS NOT NULL"})
    EXPECT_EQ(sql_result(expression), "false") << expression;
  for (const char* expression : {"missing = missing", "void <> 1", "missing OR FALSE", "1 / 0 = 1",
                                 "r % 2 = 0", "s + 1 = 1", "n LIKE '%'", "missing IN (1)", "n"})
    EXPECT_EQ(sql_result(expression), "unknown") << expression;
}

TEST(Amqp10Sql, InvalidExpressions) {
  for (const char* expression : {"",
                                 "n =",
                                 "(b",
                                 "b b",
                                 "b and b",
                                 "n NOT 1",
                                 "1 < 2 < 3",
                                 "'open",
                                 "5. > 0",
                                 "5E2 > 0",
                                 "s = 0x1",
                                 "s = 0xab",
                                 "m.x = 1",
                                 "p.nothing = 1",
                                 "h.ttl = 1",
                                 "_x",
                                 "UTC(1)",
                                 "n IN ()",
                                 "s LIKE s",
                                 "s LIKE 'a!' ESCAPE '!'",
                                 "s LIKE 'a' ESCAPE 'ab'",
                                 "s LIKE '\n'",
                                 "s = '\xff'"})
    EXPECT_EQ(sql_result(expression), "invalid") << expression;
  EXPECT_EQ(sql_result(std::string(99, '(') + "b" + std::string(99, ')')), "true");
  EXPECT_EQ(sql_result(std::string(100, '(') + "b" + std::string(100, ')')), "invalid");
  EXPECT_EQ(sql_result("b" + std::string(4096, ' ')), "invalid");
}

TEST(Amqp10Sql, AnOverflowGivesNoWrongNumber) {
  EXPECT_EQ(sql_result("(p.message_id - 1 + 1) % 10 = 5"), "true");
  EXPECT_EQ(sql_result("p.message_id * p.message_id > p.message_id"), "true");
  EXPECT_EQ(sql_result("(p.message_id + 2) % 2 = 0"), "unknown");
  EXPECT_EQ(sql_result("1.0E308 * 10 - 1.0E308 * 10 <> 0"), "unknown");
  EXPECT_EQ(sql_result("1 NOT IN (missing)"), "true");
}

TEST(Amqp10Sql, CostlyComparisonsEndAsUnknown) {
  const std::string text(SqlFilter::kComparedBytesMax / 2, 'a');
  EXPECT_EQ(sql_result("s = s AND s IN (s)", text), "true");
  EXPECT_EQ(sql_result("s = s AND s = s AND s <= s", text), "unknown");
  EXPECT_EQ(sql_result("s = s AND s = s AND s IN (s)", text), "unknown");
}

TEST(Amqp10Sql, ACostlyLikeEndsAsUnknown) {
  const std::string expression = "s LIKE '%" + std::string(1000, 'a') + "b'";
  EXPECT_EQ(sql_result(expression, std::string(1010, 'a') + "b"), "true");
  EXPECT_EQ(sql_result(expression, std::string(100000, 'a') + "b"), "unknown");
}

}  // namespace
}  // namespace warren::amqp10

// Merging the nodes' reports of leader changes, so that each change appears once.

#include "node/stats/failover_rows.h"

#include <gtest/gtest.h>

namespace warren::server {
namespace {

namespace json = boost::json;

json::object change(std::int64_t time, const char* to, std::int64_t term,
                    const char* seen_by = "") {
  json::object row{{"time", time}, {"vhost", "/"}, {"name", "q"}, {"to", to}, {"term", term}};
  if (*seen_by != '\0') row["seen_by"] = seen_by;
  return row;
}

TEST(FailoverRows, TheNodeThatTookOverKnowsBest) {
  const auto rows =
      merge_failovers({change(11, "n2", 3, "n1"), change(10, "n2", 3), change(12, "n2", 3, "n3")});
  ASSERT_EQ(rows.size(), 1U);
  EXPECT_EQ(rows[0], change(10, "n2", 3));
}

TEST(FailoverRows, OthersSpeakForWhoForgotIt) {
  const auto rows = merge_failovers({change(11, "n2", 3, "n1"), change(10, "n2", 3, "n3"),
                                     change(20, "n3", 4), change(30, "n2", 5)});
  ASSERT_EQ(rows.size(), 3U);
  EXPECT_EQ(rows[0], change(30, "n2", 5));
  EXPECT_EQ(rows[1], change(20, "n3", 4));
  EXPECT_EQ(rows[2], change(11, "n2", 3, "n1"));
}

TEST(FailoverRows, RowsOfAnEarlierReleaseAreKept) {
  json::object old = change(10, "n2", 0), older = change(5, "n2", 0);
  old.erase("term");
  older.erase("term");
  EXPECT_EQ(merge_failovers({older, old}), (std::vector{old, older}));
}

}  // namespace
}  // namespace warren::server

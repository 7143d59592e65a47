#include "node/stats/cluster_totals.h"

#include <gtest/gtest.h>

#include <boost/json.hpp>

#include "node/stats/sample_json.h"

namespace warren::server {
namespace {

using Figures = std::vector<std::int64_t>;
constexpr std::size_t kPublished =
    std::size_t{TotalColumns::first_counter} + MessageColumns::publish;
constexpr std::int64_t kGap = kUnknownFigure;

TotalValues part(std::int64_t ready, std::int64_t published) {
  TotalValues values{};
  values[TotalColumns::ready] = ready;
  values[kPublished] = published;
  return values;
}

class ClusterTotalsTest : public ::testing::Test {
 protected:
  /// The members that have a part in the first virtual host are those that answer.
  void round(const std::map<std::string, ClusterTotals::Parts>& vhosts, bool known = true,
             bool majority = true) {
    std::set<std::string> answering;
    for (const auto& [member, values] : vhosts.begin()->second) answering.insert(member);
    totals.begin_round((now_s += 5) * 1000, answering, majority);
    for (const auto& [name, parts] : vhosts) totals.add(name, parts, known);
    totals.end_round(1);
  }
  /// The oldest first.
  Figures history(const Track& track, std::size_t column) const {
    const auto values = track.samples(column, {now_s - 1005, 5}, now_s).values;
    return {values.rbegin(), values.rend()};
  }

  ClusterTotals totals;
  std::int64_t now_s{1000};
};

TEST_F(ClusterTotalsTest, KeepsEarlierSamplesAndHasAGapWhileAQueueIsAway) {
  round({{"/", {{"a", part(1, 0)}, {"b", part(100, 0)}}}});
  round({{"/", {{"a", part(1, 0)}}}}, false);
  round({{"/", {{"a", part(101, 0)}}}});
  EXPECT_EQ(history(totals.all(), TotalColumns::ready), (Figures{101, kGap, 101}));
  EXPECT_EQ(totals.all().rate(TotalColumns::ready), 0);
}

TEST_F(ClusterTotalsTest, CountersNeitherFallNorJumpWhenAMemberGoesOrRestarts) {
  round({{"/", {{"a", part(0, 10)}, {"b", part(0, 1000)}}}});
  round({{"/", {{"a", part(0, 20)}}}});
  round({{"/", {{"a", part(0, 30)}}}});
  round({{"/", {{"a", part(0, 40)}, {"b", part(0, 5000)}}}});
  round({{"/", {{"a", part(0, 50)}, {"b", part(0, 5001)}}}});
  round({{"/", {{"a", part(0, 60)}, {"b", part(0, 2)}}}});
  round({{"/", {{"a", part(0, 70)}, {"b", part(0, 2)}}}}, true, false);
  EXPECT_EQ(history(totals.all(), kPublished), (Figures{1010, kGap, 1030, kGap, 1051, 1063, kGap}));
}

TEST_F(ClusterTotalsTest, ADeletedVhostStaysInThePastAndANewOneWasEmpty) {
  round({{"/", {{"a", part(1, 1)}}}, {"old", {{"a", part(50, 50)}}}});
  round({{"/", {{"a", part(1, 1)}}}, {"young", {{"a", part(7, 7)}}}});
  EXPECT_EQ(history(totals.all(), TotalColumns::ready), (Figures{51, 8}));
  EXPECT_EQ(history(totals.all(), kPublished), (Figures{51, 58}));
  EXPECT_EQ(totals.vhost("old"), nullptr);
  EXPECT_EQ(history(*totals.vhost("young"), TotalColumns::ready), (Figures{0, 7}));
}

TEST(SampleJson, TimesAtWhichTheNodeTookNoSamplesAreGaps) {
  SampledTimes times;
  times.note(1020, 5);
  times.note(1061, 5);
  boost::json::object details;
  put_samples(details, {1060, {50, 10, 10, 10}}, {60, 20}, times);
  Figures shown;
  for (const auto& one : details.at("samples").as_array())
    shown.push_back(one.at("sample").is_null() ? kGap : one.at("sample").as_int64());
  EXPECT_EQ(shown, (Figures{50, kGap, 10, kGap}));
  EXPECT_EQ(details.at("avg"), 30.0);
  EXPECT_EQ(details.at("avg_rate"), 1.0);
}

}  // namespace
}  // namespace warren::server

// The log and the checkpoints keep all that is known of a returned message.
#include <gtest/gtest.h>

#include "node/message/added_headers.h"
#include "node/message/return_counts.h"
#include "node/queues/queue/log_codec.h"
#include "node/queues/queue/returns/return_table.h"

namespace warren::broker::codec {
namespace {

ReturnedMessages returns_of_each_form() {
  constexpr Millis kLater = 1'766'000'000'000;
  const std::uint32_t failed = ReturnCounts{3, 2}.encode();
  Returns dead = Returns::of_dead(failed, true, 100);
  dead.headers = "pairs";
  dead.route = SharedRoute("route");
  return {{1, {2, 0}}, {2, {1, kLater}}, {3, {failed, kLater}}, {4, {1, 0, "pairs"}}, {5, dead}};
}

TEST(ReturnsCodecTest, HeadersAndFailedDeliveriesSurviveTheLogAndACheckpoint) {
  const ReturnedMessages all = returns_of_each_form();
  const auto record = decode_returned(encode_returned(all));
  ASSERT_TRUE(record.has_value());
  EXPECT_TRUE(record->counts == all);
  EntryRow row;
  row.index = row.first = 1;
  row.count = 5;
  row.counts = all;
  const auto rows = decode_chunk_row(encode_chunk_row({row}));
  ASSERT_TRUE(rows.has_value());
  EXPECT_TRUE(rows->at(0).counts == all);
}

TEST(ReturnsCodecTest, CutOrOversizedHeadersAreDamage) {
  const std::string record = encode_returned(returns_of_each_form());
  for (std::size_t size = 2; size < record.size(); ++size)
    EXPECT_FALSE(decode_returned(record.substr(0, size)).has_value()) << size;
  const Returns oversized{1, 0, std::string(kAddedHeadersBytesMax + 1, 'x')};
  EXPECT_FALSE(decode_returned(encode_returned({{1, oversized}})).has_value());
}

constexpr std::size_t kLongRouteBytes = 50'000;

/// Each call makes new bytes.
Returns with_long_route(char letter, std::uint32_t count = 0) {
  return {.count = count, .route = SharedRoute(std::string(kLongRouteBytes, letter))};
}

TEST(ReturnsCodecTest, ARecordAndACheckpointRowHaveEachRouteOnce) {
  ReturnedMessages all;
  std::vector<EntryRow> entries;
  for (Position p = 1; p < 100; p += 4) {
    all.push_back({p, with_long_route(p % 8 == 1 ? 'a' : 'b'), 3});
    entries.push_back({p, p, 4, 1, {}, {}, {}, {all.back()}});
  }
  const std::string record = encode_returned(all), row = encode_chunk_row(entries);
  EXPECT_LT(std::max(record.size(), row.size()), 3 * kLongRouteBytes);
  EXPECT_TRUE(decode_returned(record)->counts == all);
  EXPECT_TRUE(decode_chunk_row(row)->back().counts == entries.back().counts);
}

TEST(ReturnsCodecTest, ATableChargesEachRouteOnceForAsLongAsAMessageHasIt) {
  MemoryAccount account;
  ReturnTable table;
  table.set({1, 3'000}, with_long_route('a'), &account);
  for (Position p = 2; p < 100; p += 2) table.set({p, p + 1}, with_long_route('a', 1), &account);
  table.set({3'000, 3'001}, with_long_route('b'), &account);
  table.set({3'000, 3'001}, with_long_route('b', 1), &account);
  EXPECT_EQ(account.used() / kLongRouteBytes, 2U);
  EXPECT_EQ(table.memory_bytes() / kLongRouteBytes, 2U);
  table.set({1, 200}, with_long_route('a'), &account);
  table.erase({1, 2'999});
  EXPECT_EQ(account.used() / kLongRouteBytes, 2U);
  table.set({2'999, 3'000}, {1}, &account);
  EXPECT_EQ(account.used() / kLongRouteBytes, 1U);
}

TEST(ReturnsCodecTest, AFullQueueKeepsHeadersButTakesNoneForFurtherMessages) {
  const auto kept = [](const char* earlier, const char* now, std::size_t returned) {
    Returns returns{2, 0, now};
    returns.keep_headers_of({1, 0, earlier}, returned);
    return returns.headers;
  };
  EXPECT_EQ(kept("old", "", 1), "old");
  EXPECT_EQ(kept("", "new", kReturnedWithHeadersMax - 1), "new");
  EXPECT_EQ(kept("", "new", kReturnedWithHeadersMax), "");
  EXPECT_EQ(kept("old", "new", kReturnedWithHeadersMax), "new");
}

}  // namespace
}  // namespace warren::broker::codec

// The log and the checkpoints keep all that is known of a returned message.
#include <gtest/gtest.h>

#include "node/message/added_headers.h"
#include "node/message/return_counts.h"
#include "node/queues/queue/log_codec.h"

namespace warren::broker::codec {
namespace {

ReturnedMessages returns_of_each_form() {
  constexpr Millis kLater = 1'766'000'000'000;
  const std::uint32_t failed = ReturnCounts{3, 2}.encode();
  Returns dead = Returns::of_dead(failed, true, 100);
  dead.headers = "pairs";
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

#include "node/backup/departure_count.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <tuple>
#include <vector>

#include "node/backup/json_fields.h"

namespace warren::backup {
namespace {

constexpr std::uint64_t kRestoredAtMs = 1'000'000;

/// Counts messages of ten bytes that arrived so many milliseconds before the restore.
DepartureCounts count_aged(const TargetLimits& limits, const std::vector<std::uint64_t>& ages) {
  std::string records;
  for (const std::uint64_t age : ages) {
    const BlockRef block = Block::make(256);
    broker::RecordHeader header{};
    header.body_size = 10;
    header.timestamp_ms = kRestoredAtMs - age;
    header.expiration_ms = broker::kNoExpiration;
    char* const body = broker::append_record(*block, header, "", "", std::string(2, '\0'));
    std::string(10, 'b').copy(body, 10);
    records += broker::MessageView(body - broker::record_bytes(0, 0, 2, 0)).record();
  }
  broker::ContentsSlice slice;
  slice.stretches = {{1, static_cast<std::uint32_t>(ages.size()), records.size()}};
  slice.records = records;
  DepartureCounter counter(limits, false, {ages.size(), 10 * ages.size()}, kRestoredAtMs);
  counter.add(slice);
  return counter.finish();
}

TEST(DepartureCount, ALengthLimitDropsOnlyTheExcessThatHasNotExpired) {
  const DepartureCounts counts =
      count_aged({.ttl_ms = 100'000, .max_bytes = 25, .dead_letters = true},
                 {100'000, 99'999, 99'000, 50'000, 0});
  EXPECT_EQ(std::tuple(counts.expired, counts.dropped, counts.dead_lettered),
            std::tuple(1U, 2U, 3U));
  EXPECT_EQ(counts.forwarded.messages, 4U) << "one more expires within a minute";
  EXPECT_FALSE(count_aged({.max_length = 2}, {kRestoredAtMs, 0}).any());
}

TEST(DepartureCount, RetentionDropsWholeSegmentsButNeverTheLast) {
  broker::ContentsSlice slice;
  slice.stream = true;
  slice.stretches = {{1, 2, 100, 0}, {3, 3, 100, kRestoredAtMs}, {6, 4, 100, kRestoredAtMs}};
  DepartureCounter counter({.max_age_ms = 1'000, .max_bytes = 1, .segment_bytes = 100}, false,
                           {9, 300}, kRestoredAtMs);
  counter.add(slice);
  const DepartureCounts counts = counter.finish();
  EXPECT_EQ(std::tuple(counts.expired, counts.dropped), std::tuple(2U, 3U));
}

TEST(TargetLimits, DeadLettersAreFollowedThroughQueuesThatPassThemOn) {
  const json::value definitions = parse_object(R"({"queues": [
    {"vhost": "/", "name": "a", "arguments": {"x-dead-letter-exchange": "", "x-dead-letter-routing-key": "b"}},
    {"vhost": "/", "name": "b", "arguments": {"x-dead-letter-exchange": "", "x-dead-letter-routing-key": "c"}}]})");
  Forwarding forwarding(definitions, {});
  for (const bool inert : {false, true}) {
    LimitsByQueue limits;
    limits[{"/", "b"}] = {.ttl_ms = 1, .dead_letters = true, .inert = inert};
    std::map<QueueName, Volume> arrivals;
    add_forwarded({"/", "a"}, {3, 30}, limits, forwarding, arrivals);
    EXPECT_EQ((arrivals[{"/", "c"}].messages), inert ? 0U : 3U);
  }
}

TEST(TargetLimits, OnlyLiveMessagesThatWouldBeRemovedAreAReasonToRefuse) {
  using testing::HasSubstr;
  EXPECT_EQ(removal_reason({.max_length = 5}, {2, 0}, {3, 0}), "");
  EXPECT_THAT(removal_reason({.max_length = 5}, {2, 0}, {4, 0}), HasSubstr("limit of 5 messages"));
  EXPECT_EQ(removal_reason({.max_length = 5}, {0, 0}, {9, 0}), "");
  EXPECT_EQ(removal_reason({.max_bytes = 5, .segment_bytes = 100}, {1, 9}, {1, 9}), "");
  EXPECT_EQ(removal_reason({.max_length = 5, .tightened = {"max-length"}}, {5, 0}, {}), "");
  EXPECT_THAT(removal_reason({.ttl_ms = 5, .tightened = {"message-ttl"}}, {1, 0}, {}),
              HasSubstr("message-ttl of a policy"));
}

}  // namespace
}  // namespace warren::backup

// The bytes that release 0.8.0 writes and reads on a pipe. A new field needs a flag or a new
// operation, and must not change these bytes.

#include <gtest/gtest.h>

#include <string>

#include "node/queues/pipe/wire.h"

namespace warren::broker::test {
namespace {

/// Expects that `take` reads all of the bytes, and that `put` writes the same bytes again.
auto read_released_form(const std::string& released, auto take, auto put) {
  pipe::In in(released);
  auto value = take(in);
  EXPECT_TRUE(in.ok());
  EXPECT_EQ(in.remaining(), 0U);
  std::string written;
  pipe::Out out(written);
  put(out, value);
  EXPECT_EQ(written, released);
  return value;
}

TEST(ReleasedFormsTest, AReportKeepsItsBytes) {
  const Attachment report = read_released_form({9, 0, 1, 1, 1, 2, 5, 20, 3, 5, 21, 4, 0, 0, 2, 0},
                                               pipe::take_report, pipe::put_report);
  ASSERT_EQ(report.holdings.size(), 2U);
  EXPECT_EQ(report.holdings[1].position, 21U);
  EXPECT_EQ(report.holdings[1].counts, 1U);
}

TEST(ReleasedFormsTest, AListOfConsumersKeepsItsBytes) {
  const auto infos =
      read_released_form({1, 5, 1, 't', 2, 3, 10, 0, 1, 'c', 1, 'u', 6, 2, 1, 2, 'u', 'p', 7},
                         pipe::take_infos, pipe::put_infos);
  ASSERT_EQ(infos.size(), 1U);
  EXPECT_EQ(infos[0].spec.prefetch, 10U);
  EXPECT_EQ(infos[0].unacked, 7U);
}

TEST(ReleasedFormsTest, EachRequestKeepsItsBytes) {
  for (const std::string& bytes : {std::string{0, 3, 1, 'r'}, std::string{1},
                                   std::string{2, 1, 'p', 2, 8, 2}, std::string{3, 1, 8}})
    EXPECT_EQ(read_released_form(bytes, pipe::take_request, pipe::put_request).index(),
              static_cast<std::size_t>(bytes[0]));
}

TEST(ReleasedFormsTest, TheHeadOfADeliveryKeepsItsBytes) {
  const Delivery delivery =
      read_released_form({20, 7, 3, 2}, pipe::take_delivery_head, pipe::put_delivery_head);
  EXPECT_EQ(delivery.failed_count, 2U);
}

TEST(ReleasedFormsTest, StatisticsKeepTheirBytes) {
  const std::string levels{1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11}, state{1, 12, 0, 0, 1, 's', 13};
  const std::string counters{14, 15, 16, 17, 18, 19, 20, 21, 22, 23, 24, 25, 26};
  const QueueStats stats =
      read_released_form(levels + state + counters, pipe::take_stats, pipe::put_stats);
  EXPECT_EQ(stats.consumers, 11U);
  EXPECT_EQ(stats.counters.ack, 21U);
}

TEST(ReleasedFormsTest, AHelloOffersTheOperationsOfVersionNine) {
  const std::string incarnation(8, '\0');
  EXPECT_EQ(pipe::encode_frame({.ask = true}),
            "\x01\x01\xfd" + incarnation + '\0' + incarnation + std::string({0, 9, 0}));
}

}  // namespace
}  // namespace warren::broker::test

// Breaks each check of a stream's history once.
#include "tests/simulation/protocols/stream_history.h"

#include <gtest/gtest.h>

#include "tests/simulation/world/world.h"

namespace warren::simulation {
namespace {

std::string invariant_broken_by_reading(std::uint64_t offset, const std::string& body) {
  StreamHistory history("stream", false);
  for (const char* each : {"a", "b", "c"}) history.published("writer", each, false);
  history.read(5, "b");
  try {
    history.read(offset, body);
  } catch (const Violation& violation) {
    return violation.invariant;
  }
  return "";
}

TEST(StreamHistoryTest, ARecordHasOneOffsetInItsPublishersOrder) {
  EXPECT_EQ(invariant_broken_by_reading(5, "b"), "");
  EXPECT_EQ(invariant_broken_by_reading(6, "c"), "");
  EXPECT_EQ(invariant_broken_by_reading(6, "b"), "stored-once");
  EXPECT_EQ(invariant_broken_by_reading(5, "c"), "position-once");
  EXPECT_EQ(invariant_broken_by_reading(6, "a"), "fifo");
  EXPECT_EQ(invariant_broken_by_reading(4, "c"), "fifo");
  EXPECT_EQ(invariant_broken_by_reading(6, "x"), "delivered-was-published");
}

TEST(StreamHistoryTest, NoRecordIsStoredWithoutItsPublishersEarlierOnes) {
  StreamHistory history("stream", false);
  for (const char* each : {"a", "b", "c"}) history.published("writer", each, false);
  history.published("other", "x", false);
  history.read(0, "a");
  history.read(2, "c");  // Offset 1 may still turn out to hold "b".
  try {
    history.read(1, "x");
    ADD_FAILURE() << "the gap was not noticed";
  } catch (const Violation& violation) {
    EXPECT_EQ(std::string(violation.invariant), "no-gap");
  }
}

TEST(StreamHistoryTest, AConfirmedRecordMustBeRead) {
  StreamHistory history("stream", false);
  history.published("writer", "blue", false);
  history.published("writer", "red", true);
  EXPECT_EQ(history.missing({}, false), "");
  history.confirmed("blue");
  history.confirmed("red");
  EXPECT_EQ(history.missing({"red"}, false), "blue");
  EXPECT_EQ(history.missing({"red"}, true), "");
  EXPECT_EQ(history.missing({"blue"}, true), "red");
}

}  // namespace
}  // namespace warren::simulation

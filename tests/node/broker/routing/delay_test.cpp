// The parsing of x-delay, by type and value.
#include "node/broker/routing/delay.h"

#include <gtest/gtest.h>

#include <limits>

#include "base/field_table.h"

namespace warren::broker::routing {
namespace {

template <class T>
std::uint32_t delay(T value) {
  FieldTable headers;
  headers.set("a", FieldValue("other"));
  headers.set("x-delay", FieldValue(std::move(value)));
  return delay_of(headers.encode());
}

TEST(Delay, IsReadFromEveryKindOfNumber) {
  EXPECT_EQ(delay(std::int8_t{5}), 5U);
  EXPECT_EQ(delay(std::uint8_t{200}), 200U);
  EXPECT_EQ(delay(std::int16_t{5'000}), 5'000U);
  EXPECT_EQ(delay(std::int32_t{5'000}), 5'000U);
  EXPECT_EQ(delay(std::int64_t{4'294'967'295}), 4'294'967'295U);
  EXPECT_EQ(delay(1500.9), 1'500U);
  EXPECT_EQ(delay(1500.5F), 1'500U);
  EXPECT_EQ(delay(std::string("2500")), 2'500U);
}

TEST(Delay, WhatCannotBeWaitedForIsNoDelay) {
  EXPECT_EQ(delay_of(""), 0U);
  EXPECT_EQ(delay(std::int32_t{0}), 0U);
  EXPECT_EQ(delay(std::int32_t{-5'000}), 0U);
  EXPECT_EQ(delay(std::int64_t{4'294'967'296}), 0U);
  EXPECT_EQ(delay(0.5), 0U);
  EXPECT_EQ(delay(1e18), 0U);
  EXPECT_EQ(delay(std::numeric_limits<double>::quiet_NaN()), 0U);
  EXPECT_EQ(delay(true), 0U);
  for (const char* text : {"", "soon", "-5", "5s", "99999999999999999999999"})
    EXPECT_EQ(delay(std::string(text)), 0U) << text;
}

}  // namespace
}  // namespace warren::broker::routing

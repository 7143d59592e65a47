#include "node/app/resource_monitor.h"

#include <gtest/gtest.h>

namespace warren::server {
namespace {

ResourceMonitor monitor_with_limit(std::int64_t bytes) {
  config::AlarmSettings settings;
  settings.memory_total = bytes;
  return {settings, "."};
}

TEST(ResourceMonitorTest, TheMemoryOfClientsRaisesTheDefaultAlarmByAtMostAFifthOfTheLimit) {
  ResourceMonitor monitor = monitor_with_limit(1000);
  EXPECT_EQ(monitor.memory_alarm_level(), 400U);
  monitor.set_client_memory(150, 1);
  EXPECT_EQ(monitor.memory_alarm_level(), 550U);
  monitor.set_client_memory(500, 2);
  EXPECT_EQ(monitor.memory_alarm_level(), 600U);
  EXPECT_EQ(monitor.memory_limit(), 400U);
}

TEST(ResourceMonitorTest, ClientsThatLeaveLowerTheAlarmOnlyWhenTheirPagesCanHaveReturned) {
  ResourceMonitor monitor = monitor_with_limit(1000);
  monitor.set_client_memory(150, 1'000);
  monitor.set_client_memory(0, 1'100);
  EXPECT_EQ(monitor.memory_alarm_level(), 550U);
  monitor.set_client_memory(0, 3'000);
  EXPECT_EQ(monitor.memory_alarm_level(), 400U);
}

TEST(ResourceMonitorTest, AWatermarkThatAnOperatorHasSetCountsTheMemoryOfClients) {
  ResourceMonitor monitor = monitor_with_limit(1000);
  monitor.set_client_memory(150, 1);
  monitor.set_memory_limit(0.5, std::nullopt);
  EXPECT_EQ(monitor.memory_alarm_level(), 500U);
  monitor.set_memory_limit(std::nullopt, 0);
  EXPECT_EQ(monitor.memory_alarm_level(), 0U);
}

}  // namespace
}  // namespace warren::server

// Tests and simulators that fill no settings run with the shipped values.
#include "node/config/settings.h"

#include <gtest/gtest.h>

namespace warren::config {
namespace {

TEST(DefaultSettingsTest, StructuresStartWithTheDefaultsOfTheOptionTable) {
  const Settings shipped = make_settings(Config());
  EXPECT_TRUE(shipped.tls == TlsSettings{});
  EXPECT_TRUE(shipped.sockets == SocketSettings{});
  EXPECT_TRUE(shipped.connections == ConnectionSettings{});
  EXPECT_TRUE(shipped.alarms == AlarmSettings{});
  EXPECT_TRUE(shipped.queues == QueueSettings{});
  EXPECT_TRUE(shipped.storage == StorageSettings{});
  EXPECT_TRUE(shipped.cluster == ClusterSettings{});
}

}  // namespace
}  // namespace warren::config

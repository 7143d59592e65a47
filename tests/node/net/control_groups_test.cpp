#include "node/net/control_groups.h"

#include <gtest/gtest.h>
#include <unistd.h>

#include <fstream>
#include <string>

namespace warren::server {
namespace {

class ControlGroupsTest : public testing::Test {
 protected:
  void TearDown() override { std::filesystem::remove_all(root); }
  void put(const std::string& file, const std::string& text) const {
    std::filesystem::create_directories((root / file).parent_path());
    std::ofstream(root / file) << text << '\n';
  }

  const std::filesystem::path root = testing::TempDir() + "groups-" + std::to_string(::getpid());
};

TEST_F(ControlGroupsTest, TheLowestMemoryLimitOfAGroupAndItsAncestorsApplies) {
  EXPECT_EQ(cgroup_memory_limit(root), std::nullopt);
  put("proc/self/cgroup", "0::/system.slice/warren.service");
  put("sys/fs/cgroup/system.slice/other.service/memory.max", "1");
  put("sys/fs/cgroup/system.slice/warren.service/memory.max", "max");
  EXPECT_EQ(cgroup_memory_limit(root), std::nullopt);
  put("sys/fs/cgroup/system.slice/warren.service/memory.max", "4000");
  EXPECT_EQ(cgroup_memory_limit(root), 4000U);
  put("sys/fs/cgroup/system.slice/warren.service/memory.high", "3000");
  EXPECT_EQ(cgroup_memory_limit(root), 3000U);
  put("sys/fs/cgroup/system.slice/memory.max", "2000");
  EXPECT_EQ(cgroup_memory_limit(root), 2000U);
  put("sys/fs/cgroup/memory.max", "1000");
  EXPECT_EQ(cgroup_memory_limit(root), 1000U);
}

TEST_F(ControlGroupsTest, VersionOneHasItsOwnHierarchyForMemory) {
  put("proc/self/cgroup", "5:cpu,cpuacct:/other\n4:memory:/pods/one\n0::/");
  put("sys/fs/cgroup/memory/other/memory.limit_in_bytes", "1");
  put("sys/fs/cgroup/memory/pods/one/memory.limit_in_bytes", "9223372036854771712");
  EXPECT_EQ(cgroup_memory_limit(root), std::nullopt);
  put("sys/fs/cgroup/memory/pods/memory.limit_in_bytes", "2000");
  EXPECT_EQ(cgroup_memory_limit(root), 2000U);
}

TEST_F(ControlGroupsTest, AContainerWithVersionOneInheritsTheLimitOfHiddenGroups) {
  put("proc/self/cgroup", "4:memory:/docker/abc");
  put("sys/fs/cgroup/memory/memory.limit_in_bytes", "3000");
  EXPECT_EQ(cgroup_memory_limit(root), 3000U);
  put("sys/fs/cgroup/memory/memory.stat", "cache 1\nhierarchical_memory_limit 2000\nrss 2");
  EXPECT_EQ(cgroup_memory_limit(root), 2000U);
}

}  // namespace
}  // namespace warren::server

#include "node/net/usable_cores.h"

#include <gtest/gtest.h>
#include <sched.h>
#include <unistd.h>

#include <fstream>
#include <thread>

namespace warren::server {
namespace {

class UsableCoresTest : public testing::Test {
 protected:
  void TearDown() override { std::filesystem::remove_all(root); }
  void put(const std::string& file, const std::string& text) const {
    std::filesystem::create_directories((root / file).parent_path());
    std::ofstream(root / file) << text << '\n';
  }

  const std::filesystem::path root = testing::TempDir() + "cores-" + std::to_string(::getpid());
};

TEST_F(UsableCoresTest, TheLowestQuotaOfAGroupAndItsAncestorsApplies) {
  EXPECT_EQ(cgroup_cores(root), std::nullopt);
  put("proc/self/cgroup", "0::/system.slice/warren.service");
  put("sys/fs/cgroup/system.slice/warren.service/cpu.max", "max 100000");
  EXPECT_EQ(cgroup_cores(root), std::nullopt);
  put("sys/fs/cgroup/system.slice/warren.service/cpu.max", "800000 100000");
  EXPECT_EQ(cgroup_cores(root), 8U);
  put("sys/fs/cgroup/system.slice/cpu.max", "250000 100000");
  EXPECT_EQ(cgroup_cores(root), 2U);
  put("sys/fs/cgroup/cpu.max", "50000 100000");
  EXPECT_EQ(cgroup_cores(root), 1U);
}

TEST_F(UsableCoresTest, AContainerWithVersionOneHasItsQuotaAtTheMountPoint) {
  put("proc/self/cgroup", "5:cpuset:/other\n4:cpu,cpuacct:/docker/abc");
  put("sys/fs/cgroup/cpu/cpu.cfs_period_us", "100000");
  put("sys/fs/cgroup/cpu/cpu.cfs_quota_us", "-1");
  EXPECT_EQ(cgroup_cores(root), std::nullopt);
  put("sys/fs/cgroup/cpu/cpu.cfs_quota_us", "400000");
  EXPECT_EQ(cgroup_cores(root), 4U);
}

TEST_F(UsableCoresTest, TheAffinityMaskLimitsTheCores) {
  std::thread([] {
    cpu_set_t one{};
    CPU_SET(static_cast<std::size_t>(::sched_getcpu()), &one);
    ASSERT_EQ(::sched_setaffinity(0, sizeof one, &one), 0);
    EXPECT_EQ(usable_cores(), 1U);
  }).join();
}

TEST_F(UsableCoresTest, TwoCoresGetNoIoThreadAndManyCoresGetFour) {
  EXPECT_EQ(default_io_threads(2), 0U);
  EXPECT_EQ(default_io_threads(3), 1U);
  EXPECT_EQ(default_io_threads(4), 2U);
  EXPECT_EQ(default_io_threads(64), 4U);
}

}  // namespace
}  // namespace warren::server

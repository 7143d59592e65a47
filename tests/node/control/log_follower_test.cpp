// Following a log file as `log_tail_stream` does.

#include "node/control/host/log_follower.h"

#include <gtest/gtest.h>
#include <unistd.h>

#include <cstdio>
#include <filesystem>
#include <fstream>
#include <vector>

namespace warren::server {
namespace {

using Lines = std::vector<std::string>;

class LogFollowerTest : public ::testing::Test {
 protected:
  void SetUp() override {
    std::string name = ::testing::TempDir() + "follow-XXXXXX";
    ASSERT_NE(::mkdtemp(name.data()), nullptr);
    folder_ = name;
    path_ = folder_ + "/node.log";
    write("old\n");
  }
  void TearDown() override { std::filesystem::remove_all(folder_); }

  void write(const std::string& text) { std::ofstream(path_, std::ios::app) << text; }
  static Lines read(LogFollower& log) {
    Lines lines;
    log.read([&](std::string_view line) { lines.emplace_back(line); });
    return lines;
  }

  std::string folder_, path_;
};

TEST_F(LogFollowerTest, OBS10_WholeLinesFromNowOn) {
  auto log = LogFollower::open(path_);
  ASSERT_TRUE(log);
  EXPECT_EQ(read(*log), Lines{});
  write("one\n\ntw");
  EXPECT_EQ(read(*log), (Lines{"one", ""}));
  write("o\n");
  EXPECT_EQ(read(*log), Lines{"two"});
  EXPECT_FALSE(LogFollower::open(folder_ + "/none"));
}

TEST_F(LogFollowerTest, OBS10_BeyondARotation) {
  auto log = LogFollower::open(path_);
  write("last of the old\n");
  std::filesystem::rename(path_, path_ + ".0");
  EXPECT_EQ(read(*log), Lines{"last of the old"});
  EXPECT_EQ(read(*log), Lines{}) << "there is no new file yet";
  write("first of the new\n");
  EXPECT_EQ(read(*log), Lines{"first of the new"});
  std::filesystem::resize_file(path_, 0);
  EXPECT_EQ(read(*log), Lines{});
  write("after it was emptied\n");
  EXPECT_EQ(read(*log), Lines{"after it was emptied"});
}

TEST_F(LogFollowerTest, OBS10_ALineWithoutEndComesInPieces) {
  auto log = LogFollower::open(path_);
  write(std::string(LogFollower::kReadMax + 10, 'x') + "\n");
  EXPECT_EQ(read(*log), Lines{std::string(LogFollower::kReadMax, 'x')});
  EXPECT_EQ(read(*log), Lines{std::string(10, 'x')});
}

}  // namespace
}  // namespace warren::server

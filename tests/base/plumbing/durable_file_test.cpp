#include "base/plumbing/durable_file.h"

#include <gtest/gtest.h>
#include <sys/stat.h>
#include <unistd.h>

#include <filesystem>

#include "base/regular_file.h"

namespace warren {
namespace {

class DurableFileTest : public testing::Test {
 protected:
  void SetUp() override {
    ASSERT_NE(::mkdtemp(directory_.data()), nullptr);
    path_ = directory_ + "/file";
  }
  void TearDown() override { std::filesystem::remove_all(directory_); }
  struct stat status() const {
    struct stat found {};
    EXPECT_EQ(::lstat(path_.c_str(), &found), 0);
    return found;
  }

  std::string directory_{testing::TempDir() + "durable-XXXXXX"}, path_;
};

TEST_F(DurableFileTest, ReplacesTheContentsAndLeavesNoOtherFile) {
  ASSERT_TRUE(replace_file(path_, "a longer text", 0644));
  ASSERT_TRUE(replace_file(path_, "short", 0600));
  EXPECT_EQ(*read_regular_file(path_), "short");
  EXPECT_EQ(status().st_mode & 0777, 0600U);
  EXPECT_FALSE(std::filesystem::exists(path_ + ".new"));
}

TEST_F(DurableFileTest, DoesNotWriteThroughALinkThatWasLeftBehind) {
  ASSERT_TRUE(replace_file(directory_ + "/other", "kept", 0600));
  std::filesystem::create_symlink(directory_ + "/other", path_ + ".new");
  ASSERT_TRUE(replace_file(path_, "new", 0600));
  EXPECT_EQ(*read_regular_file(directory_ + "/other"), "kept");
  EXPECT_EQ(*read_regular_file(path_), "new");
}

TEST_F(DurableFileTest, AFailureKeepsTheOldContentsAndNamesTheCause) {
  ASSERT_TRUE(replace_file(path_, "old", 0600));
  std::filesystem::create_directory(path_ + ".new");
  EXPECT_EQ(replace_file(path_, "new", 0600).error().text,
            "cannot write " + path_ + ": File exists");
  EXPECT_EQ(*read_regular_file(path_), "old");
}

TEST_F(DurableFileTest, AFailedRenameLeavesNoTemporaryFile) {
  std::filesystem::create_directory(path_);
  EXPECT_EQ(replace_file(path_, "new", 0600).error().text,
            "cannot write " + path_ + ": Is a directory");
  EXPECT_FALSE(std::filesystem::exists(path_ + ".new"));
}

TEST_F(DurableFileTest, AMissingDirectoryCannotBeSynced) {
  EXPECT_TRUE(sync_directory(directory_));
  EXPECT_EQ(sync_directory(path_).error().code, Errc::io);
}

TEST_F(DurableFileTest, RootGivesTheFileToTheChosenOwner) {
  constexpr uid_t kService = 12'345;
  if (::chown(directory_.c_str(), kService, kService) != 0)
    GTEST_SKIP() << "needs root, to give a file away";
  ASSERT_TRUE(replace_file(path_, "a", 0600, FileOwner::of_directory));
  EXPECT_EQ(status().st_uid, kService);
  ASSERT_TRUE(replace_file(path_, "b", 0600, FileOwner::unchanged));
  EXPECT_EQ(status().st_uid, kService);
  ASSERT_TRUE(replace_file(path_, "c", 0600));
  EXPECT_EQ(status().st_uid, 0U);
}

}  // namespace
}  // namespace warren

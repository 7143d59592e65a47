#include "node/runtime/data_owner.h"

#include <gtest/gtest.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cstdlib>
#include <filesystem>

namespace warren::server {
namespace {

namespace fs = std::filesystem;

TEST(DataOwnerTest, IsThatOfTheNearestFolder) {
  std::string top = (fs::temp_directory_path() / "owner.XXXXXX").string();
  ASSERT_NE(::mkdtemp(top.data()), nullptr);
  EXPECT_EQ(owner_of(top)->user, ::geteuid());
  EXPECT_EQ(owner_of(top + "/not/there/yet")->user, ::geteuid());
  EXPECT_EQ(owner_of("/no-such-folder/x")->user, 0u);
  EXPECT_FALSE(owner_of("nowhere"));
  fs::remove_all(top);
}

/// Runs in a child process, because switching the user cannot be undone.
TEST(DataOwnerTest, RootActsAsTheOwner) {
  if (::geteuid() != 0) GTEST_SKIP() << "only root can become another user";
  constexpr uid_t kUser = 64999;
  std::string top = (fs::temp_directory_path() / "owner.XXXXXX").string();
  ASSERT_NE(::mkdtemp(top.data()), nullptr);
  for (const bool foreign : {false, true}) {
    const uid_t owner = foreign ? kUser : 0;
    ASSERT_EQ(::chown(top.c_str(), owner, owner), 0);
    const pid_t child = ::fork();
    if (child == 0) {
      ::setenv("RABBITMQ_MNESIA_BASE", top.c_str(), 1);
      const bool done = static_cast<bool>(act_as_owner({}));
      ::_exit(done && ::geteuid() == owner && ::getuid() == owner && (!foreign || ::setuid(0) != 0)
                  ? 0
                  : 1);
    }
    int status = -1;
    ::waitpid(child, &status, 0);
    EXPECT_EQ(status, 0) << (foreign ? "another user's data" : "root's own data");
  }
  fs::remove_all(top);
}

}  // namespace
}  // namespace warren::server

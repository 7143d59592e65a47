#include "cluster/transport/sockets/node_registry.h"

#include <sys/stat.h>
#include <unistd.h>

#include <cstdlib>
#include <map>
#include <optional>

#include "tests/cluster/transport/support.h"

namespace warren::transport {
namespace {

NodeEntry entry(const std::string& name, std::uint16_t port) {
  NodeEntry e;
  e.name = name;
  e.port = port;
  e.pid = ::getpid();
  e.cookie_file = "/x/.erlang.cookie";
  return e;
}

TEST(NodeRegistryTest, AnEntryIsFoundWhileItsNodeLives) {
  const TempDir dir;
  const std::vector<std::string> where{dir.path("run")};
  EXPECT_FALSE(find_node("rabbit@a", where));
  {
    auto held = NodeRegistration::publish(entry("rabbit@a", 25672), where);
    ASSERT_TRUE(held) << held.error().text;
    auto other = NodeRegistration::publish(entry("hare@a", 25673), where);
    ASSERT_TRUE(other);
    const auto found = find_node("rabbit@a", where);
    ASSERT_TRUE(found);
    EXPECT_EQ(found->port, 25672);
    EXPECT_EQ(found->cookie_file, "/x/.erlang.cookie");
    ASSERT_EQ(list_nodes(where).size(), 2u);
    EXPECT_EQ(list_nodes(where)[0].name, "hare@a");
  }
  EXPECT_FALSE(find_node("rabbit@a", where));
}

TEST(NodeRegistryTest, ANameIsHeldOnce) {
  const TempDir dir;
  const std::vector<std::string> where{dir.path("run")};
  auto held = NodeRegistration::publish(entry("rabbit@a", 25672), where);
  ASSERT_TRUE(held);
  const auto second = NodeRegistration::publish(entry("rabbit@a", 25673), where);
  ASSERT_FALSE(second);
  EXPECT_EQ(second.error().code, Errc::already_exists);
  EXPECT_NE(second.error().text.find(std::to_string(::getpid())), std::string::npos);
}

TEST(NodeRegistryTest, FilesOfDeadNodesAndGarbageAreNotEntries) {
  const TempDir dir;
  const std::vector<std::string> where{dir.path("run")};
  {
    auto held = NodeRegistration::publish(entry("rabbit@dead", 25672), where);
    std::filesystem::copy_file(held->file(), held->file() + ".keep");
  }
  std::filesystem::rename(dir.path("run/rabbit@dead.node.keep"), dir.path("run/rabbit@dead.node"));
  dir.write("run/rabbit@odd.node", "{{{{");
  EXPECT_FALSE(find_node("rabbit@dead", where));
  EXPECT_TRUE(list_nodes(where).empty());
  EXPECT_TRUE(NodeRegistration::publish(entry("rabbit@dead", 25672), where))
      << "a stale file is taken over";
}

TEST(NodeRegistryTest, StrangeNamesStayInTheDirectory) {
  const TempDir dir;
  const std::vector<std::string> where{dir.path("run")};
  auto held = NodeRegistration::publish(entry("../../evil@a", 25672), where);
  ASSERT_TRUE(held);
  EXPECT_EQ(std::filesystem::path(held->file()).parent_path(), dir.path("run"));
  EXPECT_TRUE(find_node("../../evil@a", where));
}

TEST(NodeRegistryTest, EntriesAreForTheToolsOfEveryUser) {
  const TempDir dir;
  const mode_t before = ::umask(077);
  const auto held = NodeRegistration::publish(entry("rabbit@a", 1), {dir.path("run")});
  ::umask(before);
  ASSERT_TRUE(held);
  struct stat info {};
  ASSERT_EQ(::stat(dir.path("run").c_str(), &info), 0);
  EXPECT_EQ(info.st_mode & 0777, 0755u);
  ASSERT_EQ(::stat(held->file().c_str(), &info), 0);
  EXPECT_EQ(info.st_mode & 0777, 0644u);
}

TEST(NodeRegistryTest, DirectoriesAnyoneMayWriteAreNotTrusted) {
  const TempDir dir;
  std::filesystem::create_directory(dir.path("run"));
  ::chmod(dir.path("run").c_str(), 0777);
  const auto held = NodeRegistration::publish(entry("rabbit@a", 1), {dir.path("run")});
  ASSERT_FALSE(held);
  EXPECT_EQ(held.error().code, Errc::io);
  auto fallback =
      NodeRegistration::publish(entry("rabbit@a", 1), {dir.path("run"), dir.path("second")});
  ASSERT_TRUE(fallback);
  EXPECT_TRUE(fallback->file().starts_with(dir.path("second")));
}

/// Entries of other users below /tmp, as root sees them.
class OtherUsersNodes : public ::testing::Test {
 protected:
  static constexpr uid_t kUser = 61'234;

  void SetUp() override {
    if (::geteuid() != 0) GTEST_SKIP() << "needs root";
    keep("WARREN_RUN_DIR");
    keep("HOME");
    ::unsetenv("WARREN_RUN_DIR");
    ::setenv("HOME", dir_.path("").c_str(), 1);
    make(theirs_);
    auto held = NodeRegistration::publish(entry("rabbit@theirs", 25999), {theirs_});
    ASSERT_TRUE(held) << held.error().text;
    held_ = std::move(*held);
  }
  void TearDown() override {
    held_ = {};
    std::filesystem::remove_all(theirs_);
    for (const auto& [name, value] : before_) {
      if (value) ::setenv(name.c_str(), value->c_str(), 1);
      else ::unsetenv(name.c_str());
    }
  }
  void keep(const std::string& name) {
    const char* value = std::getenv(name.c_str());
    before_[name] = value == nullptr ? std::nullopt : std::optional<std::string>(value);
  }
  static void make(const std::string& directory) {
    std::filesystem::create_directory(directory);
    ASSERT_EQ(::chown(directory.c_str(), kUser, kUser), 0);
  }

  const TempDir dir_;
  const std::string theirs_{"/tmp/warren-nodes-" + std::to_string(kUser)};
  std::map<std::string, std::optional<std::string>> before_;
  NodeRegistration held_;
};

TEST_F(OtherUsersNodes, RootDoesNotBelieveAnybody) {
  EXPECT_FALSE(find_node("rabbit@theirs", registry_directories()));
  for (const NodeEntry& each : list_nodes(registry_directories())) EXPECT_NE(each.name, "rabbit@theirs");
}

TEST_F(OtherUsersNodes, RootFindsNodesOfTheUserWhoseCookieItReads) {
  dir_.write(".erlang.cookie", "COOKIECOOKIECOOKIE12");
  ASSERT_EQ(::chown(dir_.path(".erlang.cookie").c_str(), kUser, kUser), 0);
  EXPECT_TRUE(find_node("rabbit@theirs", registry_directories()));
}

TEST_F(OtherUsersNodes, ADirectoryThatRootGaveToAUserIsBelieved) {
  // As systemd makes /run/warren for the service's user.
  const std::string given = "/run/warren-test-" + std::to_string(::getpid());
  make(given);
  {
    const auto held = NodeRegistration::publish(entry("rabbit@service", 25998), {given});
    EXPECT_TRUE(held);
    EXPECT_TRUE(find_node("rabbit@service", {given}));
  }
  std::filesystem::remove_all(given);
  // The same below a directory that anybody can write may be somebody's trap.
  make("/tmp" + given.substr(4));
  EXPECT_FALSE(NodeRegistration::publish(entry("rabbit@service", 25998), {"/tmp" + given.substr(4)}));
  std::filesystem::remove_all("/tmp" + given.substr(4));
}

}  // namespace
}  // namespace warren::transport

// A folder with RabbitMQ's data is never used. If its definitions are available, it is moved aside.

#include "node/runtime/foreign_data.h"

#include <gtest/gtest.h>

#include <cstdlib>
#include <filesystem>
#include <fstream>

namespace warren::server {
namespace {

namespace fs = std::filesystem;

class ForeignDataTest : public ::testing::Test {
 protected:
  void SetUp() override {
    std::string name = (fs::temp_directory_path() / "foreign.XXXXXX").string();
    ASSERT_NE(::mkdtemp(name.data()), nullptr);
    top = name;
    folder = top / "mnesia" / "rabbit@h";
    aside = folder.string() + "-rabbitmq-3.10";
    fs::create_directories(folder);
  }
  void TearDown() override { fs::remove_all(top); }
  static void write(const fs::path& file, const std::string& text = "x") {
    std::ofstream(file) << text;
  }
  Result<Succession> succeed(std::vector<std::string> definitions = {}) const {
    return succeed_rabbitmq({folder, std::move(definitions)});
  }

  fs::path top, folder, aside;
};

TEST_F(ForeignDataTest, IsRefusedWithTheWayOut) {
  write(folder / "schema.DAT");
  const auto refused = succeed();
  ASSERT_FALSE(refused);
  for (const std::string& part :
       {folder.string(), "export_definitions " + (top / "definitions.json").string()})
    EXPECT_NE(refused.error().text.find(part), std::string::npos) << refused.error().text;
  EXPECT_EQ(std::distance(fs::directory_iterator(folder), {}), 1) << "nothing was written there";
  EXPECT_FALSE(fs::exists(aside));
}

TEST_F(ForeignDataTest, IsMovedAsideWhenItsDefinitionsAreThere) {
  write(folder / "schema.DAT");
  write(top / "definitions.json", "{}");
  auto done = succeed();
  ASSERT_TRUE(done) << done.error().text;
  EXPECT_EQ(done->moved_to, aside);
  EXPECT_EQ(done->definitions, top / "definitions.json");
  EXPECT_TRUE(fs::exists(aside / "schema.DAT"));
  EXPECT_FALSE(fs::exists(folder / "schema.DAT"));
  // Every start loads the definitions until they have been imported once.
  done = succeed();
  EXPECT_EQ(done->definitions, top / "definitions.json");
  EXPECT_EQ(done->moved_to, "");
  forget_succession(folder);
  EXPECT_EQ(succeed()->definitions, "");
}

TEST_F(ForeignDataTest, ACrashBetweenTheMovesIsMadeGood) {
  write(folder / "schema.DAT");
  write(top / "definitions.json", "{}");
  ASSERT_TRUE(succeed());
  fs::rename(folder, folder.string() + ".new");
  const auto done = succeed();
  ASSERT_TRUE(done);
  EXPECT_EQ(done->definitions, top / "definitions.json");
  EXPECT_TRUE(fs::exists(folder));
}

TEST_F(ForeignDataTest, DefinitionsOfTheSettingsDoAsWell) {
  write(folder / "schema.DAT");
  const auto done = succeed({"/etc/rabbitmq/definitions.json"});
  ASSERT_TRUE(done) << done.error().text;
  EXPECT_EQ(done->moved_to, aside);
  EXPECT_EQ(done->definitions, "") << "they are loaded anyway";
}

TEST_F(ForeignDataTest, NothingMovedBeforeIsOverwritten) {
  write(folder / "schema.DAT");
  write(top / "definitions.json", "{}");
  fs::create_directories(aside);
  EXPECT_FALSE(succeed());
  EXPECT_TRUE(fs::exists(folder / "schema.DAT"));
}

TEST_F(ForeignDataTest, OurOwnFoldersAreEntered) {
  EXPECT_TRUE(succeed());
  write(folder / "schema.DAT");
  write(folder / "cluster.json", "{}");  // a release that did not look began to use it
  const auto done = succeed();
  ASSERT_TRUE(done);
  EXPECT_EQ(done->moved_to, "");
  EXPECT_TRUE(fs::exists(folder / "schema.DAT"));
  fs::remove_all(folder);
  EXPECT_TRUE(succeed()) << "a first start";
}

}  // namespace
}  // namespace warren::server

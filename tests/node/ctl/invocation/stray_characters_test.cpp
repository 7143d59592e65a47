#include <gmock/gmock.h>

#include "tests/node/ctl/harness.h"

namespace warren::ctl {
namespace {

using ::testing::HasSubstr;
using ::testing::Not;
using StrayCharactersTest = CtlTest;

const std::string kFileMark = "\xEF\xBB\xBF";

TEST_F(StrayCharactersTest, IdsFromAnyFileAreThoseOfACleanOne) {
  const json::array clean{"7-1", "7-2", "7-3", "7-4"};
  for (const char* command : {"move_messages", "send_back_dead_letters"}) {
    node_.on(command);
    std::vector<std::string> words{command, "failed"};
    if (words[0] == "move_messages") words.emplace_back("jobs");
    words.insert(words.end(), {kFileMark + "7-1\r", "\r", " 7-2 ", "7-3\r\n7-4\r"});
    const Printed printed = run(words);
    EXPECT_EQ(printed.exit, 0) << printed.err;
    EXPECT_EQ(node_.args_of(command).at("ids"), clean);
  }
}

TEST_F(StrayCharactersTest, AWrongIdIsNamedBeforeAnythingMoves) {
  std::vector<std::string> words{"move_messages", "failed", "jobs"};
  words.resize(1'500, "7-1");
  words.emplace_back("id\r");
  const Printed printed = run(words);
  EXPECT_EQ(printed.exit, 65);
  EXPECT_THAT(printed.err, HasSubstr("'id' is not a message id"));
  EXPECT_EQ(node_.call_count(), 0U);
}

TEST_F(StrayCharactersTest, NumbersJsonAndNodesAreCleaned) {
  node_.on("set_policy");
  const Printed printed = run({"-n", "rabbit@localhost\r", "set_policy", "p", "^q",
                               kFileMark + "{}\r", "--priority", "5\r"});
  EXPECT_EQ(printed.exit, 0);
  EXPECT_EQ(printed.err, "");
  EXPECT_EQ(node_.args_of("set_policy").at("priority"), 5);
}

TEST_F(StrayCharactersTest, ANameIsKeptAndPointedOut) {
  node_.on("add_user");
  const Printed added = run({"add_user", kFileMark + "ann", "s3cret\r"});
  EXPECT_EQ(node_.args_of("add_user").at("username"), json::value(kFileMark + "ann"));
  EXPECT_THAT(added.err, HasSubstr("<username> 'ann' begins with a byte order mark"));
  EXPECT_THAT(added.err, HasSubstr("<password> ends with a carriage return"));
  EXPECT_THAT(added.err, Not(HasSubstr("s3cret")));
  EXPECT_EQ(run({"add_user", "ann ", "p"}).err, "");
  node_.on("purge_queue", {.error = make_error(Errc::not_found, "no queue")});
  EXPECT_THAT(run({"purge_queue", "jobs "}).err, HasSubstr("'jobs' begins or ends with white"));
}

}  // namespace
}  // namespace warren::ctl

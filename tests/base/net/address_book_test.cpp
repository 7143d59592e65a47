#include "base/net/address_book.h"

#include <gtest/gtest.h>
#include <sys/stat.h>
#include <unistd.h>

#include <filesystem>
#include <fstream>
#include <future>

#include "tests/base/net/fake_names.h"

namespace warren::net {
namespace {

class AddressBookTest : public testing::Test {
 protected:
  ~AddressBookTest() override { std::filesystem::remove(file.path); }

  std::future<bool> look_up(const std::string& host) {
    const auto resolved = std::make_shared<std::promise<bool>>();
    auto future = resolved->get_future();
    book->look_up(host, book, [resolved](const AddressBook::Answer& answer) {
      resolved->set_value(answer.has_value());
    });
    return future;
  }

  FakeNames names;
  std::shared_ptr<AddressBook> book{names.book()};
  AddressFile file{testing::TempDir() + "addresses-" + std::to_string(::getpid()), "rabbit@a"};
};

TEST_F(AddressBookTest, RepeatedDialsShareOneLookUpAndDelayNoOtherName) {
  for (int i = 0; i < 100; ++i) book->look_up("slow", {}, {});
  auto slow = look_up("slow");
  names.answer("quick", {"127.0.0.2"});
  EXPECT_TRUE(look_up("quick").get());
  names.answer("slow", {"127.0.0.3"});
  EXPECT_TRUE(slow.get());
  EXPECT_EQ(names.questions(), 2);
}

TEST_F(AddressBookTest, AnAnswerIsKeptUntilTheNameIsDeleted) {
  names.answer("b", {"127.0.0.2"});
  EXPECT_TRUE(look_up("b").get());
  names.fail("b", Errc::unavailable);
  EXPECT_FALSE(look_up("b").get());
  EXPECT_EQ(book->known("b", "").answer, std::vector<std::string>{"127.0.0.2"});
  names.fail("b", Errc::not_found);
  EXPECT_FALSE(look_up("b").get());
  EXPECT_TRUE(book->known("b", "").empty());
}

TEST_F(AddressBookTest, ManyBrokersDisplaceNoMember) {
  book->note_reached("rabbit@b", {"127.0.0.2", 1});
  for (std::size_t i = 0; i < AddressBook::kEntriesMax; ++i)
    book->note_reached("broker:" + std::to_string(i), {"127.0.0.3", 1});
  EXPECT_FALSE(book->known("", "rabbit@b").empty());
  EXPECT_TRUE(book->known("", "broker:0").empty());
}

TEST_F(AddressBookTest, OnlyItsOwnerReadsTheFile) {
  ASSERT_TRUE(file.write({{"rabbit@b", {"::1", 7}}}));
  book->keep_in(file);
  EXPECT_EQ(book->known("b", "rabbit@b").last_good, (Endpoint{"::1", 7}));
  file.owner = "rabbit@copy";
  EXPECT_TRUE(file.read().empty());
}

TEST_F(AddressBookTest, DamageCostsOnlyTheDamagedLines) {
  std::ofstream(file.path)
      << "rabbit@a\n\xff\n\nb name 1\nc ::1 65536\nd ::1 1x\ne ::1 5\nf ::1 25";
  EXPECT_EQ(file.read(), (AddressFile::Entries{{"e", {"::1", 5}}}));
  std::filesystem::remove(file.path);
  ASSERT_EQ(::mkfifo(file.path.c_str(), 0600), 0);
  EXPECT_TRUE(file.read().empty());
  EXPECT_TRUE(file.write({}));
}

}  // namespace
}  // namespace warren::net

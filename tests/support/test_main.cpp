// The main function of the test programs. A program can hold the tests of many folders. If it is
// called through a link such as raft_test, it runs only the tests of that name's folders.

#include <gtest/gtest.h>

#include <algorithm>
#include <filesystem>
#include <iterator>
#include <string>
#include <string_view>

namespace {

struct TestFolder {
  std::string_view program;
  std::string_view path;
};

constexpr TestFolder kTestFolders[] = {
#include "tests/support/test_folders.inc"
};

bool belongs_to(const std::string& program, const testing::TestInfo& test) {
  const std::string folder = std::filesystem::path(test.file()).parent_path();
  return std::any_of(std::begin(kTestFolders), std::end(kTestFolders), [&](const TestFolder& row) {
    return row.program == program && folder.ends_with(row.path);
  });
}

/// Returns the names of the tests that belong to other programs, each after a colon.
std::string tests_of_other_programs(const std::string& program) {
  std::string names;
  const testing::UnitTest& all = *testing::UnitTest::GetInstance();
  for (int i = 0; i < all.total_test_suite_count(); ++i) {
    const testing::TestSuite& suite = *all.GetTestSuite(i);
    for (int j = 0; j < suite.total_test_count(); ++j) {
      const testing::TestInfo& test = *suite.GetTestInfo(j);
      if (!belongs_to(program, test)) names += std::string(":") + suite.name() + "." + test.name();
    }
  }
  return names;
}

/// Keeps GoogleTest from printing the long filter, which it does before the first test.
class FilterRestorer : public testing::EmptyTestEventListener {
  void OnTestProgramStart(const testing::UnitTest&) override { GTEST_FLAG_SET(filter, filter_); }

  std::string filter_ = GTEST_FLAG_GET(filter);
};

}  // namespace

int main(int argc, char** argv) {
  const std::string program = std::filesystem::path(argv[0]).filename();
  testing::InitGoogleTest(&argc, argv);
  if (std::any_of(std::begin(kTestFolders), std::end(kTestFolders),
                  [&](const TestFolder& row) { return row.program == program; })) {
    testing::UnitTest::GetInstance()->listeners().Append(new FilterRestorer);
    const std::string filter = GTEST_FLAG_GET(filter);
    const bool has_negative_part = filter.find('-') != std::string::npos;
    GTEST_FLAG_SET(filter,
                   filter + (has_negative_part ? "" : "-") + tests_of_other_programs(program));
  }
  return RUN_ALL_TESTS();
}

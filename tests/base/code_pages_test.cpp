#include "base/memory/code_pages.h"

#include <gtest/gtest.h>
#include <sys/mman.h>

#include <array>
#include <cstddef>

#include "base/memory/free_pages.h"

namespace warren {
namespace {

constexpr std::size_t kLargestPage = std::size_t{64} << 10;
alignas(kLargestPage) constexpr std::array<char, 64 * kLargestPage> kReadOnlyData{1};

char read_only_byte(std::size_t at) {
  const volatile char* const bytes = kReadOnlyData.data();
  return bytes[at];
}

TEST(CodePagesTest, UnchangedPagesAreReleasedAndCanBeReadAgain) {
  for (std::size_t at = 0; at < kReadOnlyData.size(); at += 4096) read_only_byte(at);
  const auto before = measure_process_memory().code;
  release_code_pages();
  EXPECT_LT(measure_process_memory().code + kReadOnlyData.size() / 2, before);
  EXPECT_EQ(read_only_byte(0), 1);
}

TEST(CodePagesTest, APageThatADebuggerHasChangedIsKept) {
  char* const page = const_cast<char*>(kReadOnlyData.data() + kLargestPage);
  ASSERT_EQ(::mprotect(page, kLargestPage, PROT_READ | PROT_WRITE), 0);
  *static_cast<volatile char*>(page) = 7;
  ASSERT_EQ(::mprotect(page, kLargestPage, PROT_READ), 0);
  release_code_pages();
  EXPECT_EQ(read_only_byte(kLargestPage), 7);
}

}  // namespace
}  // namespace warren

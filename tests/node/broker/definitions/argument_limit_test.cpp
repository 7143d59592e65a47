// An import keeps the limit on the number of arguments, and a restore brings back what exceeds it.

#include "node/broker/policies/argument_limit.h"

#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "node/broker/definitions/definitions.h"

namespace warren::broker {
namespace {

class ImportedArgumentCount : public testing::Test {
 protected:
  ImportedArgumentCount() {
    EXPECT_TRUE(catalogue_.apply(metadata::PutCluster{{std::string(16, 'c'), "own", {}}}));
  }

  /// Imports a queue, an exchange and a binding with so many arguments. Returns the refusal.
  std::string load(std::size_t count, const ImportOptions& options, std::string_view extra = "") {
    std::string arguments(extra);
    for (std::size_t n = 0; n < count; ++n)
      arguments += fmt::format(R"({}"a{}": 1)", n == 0 ? "" : ",", n);
    const std::string document = fmt::format(
        R"({{"vhosts": [{{"name": "/"}}],
            "queues": [{{"vhost": "/", "name": "q", "arguments": {{{0}}}}}],
            "exchanges": [{{"vhost": "/", "name": "x", "type": "headers", "arguments": {{{0}}}}}],
            "bindings": [{{"vhost": "/", "source": "x", "destination": "q",
                           "arguments": {{{0}}}}}]}})",
        arguments);
    const auto commands = import_definitions(document, catalogue_, options);
    if (!commands) return commands.error().text;
    for (const metadata::Command& command : *commands) EXPECT_TRUE(catalogue_.apply(command));
    return "";
  }

  metadata::Catalogue catalogue_;
};

TEST_F(ImportedArgumentCount, OnlyARestoreCreatesObjectsBeyondTheLimit) {
  constexpr std::size_t kCount = 2 * kArgumentCountMax;
  EXPECT_THAT(load(kCount, {}), testing::HasSubstr("the limit is 1024"));
  ImportOptions restore;
  restore.ignores_argument_limit = true;
  ASSERT_EQ(load(kCount, restore), "");
  EXPECT_EQ(catalogue_.find_queue("/", "q")->arguments.size(), kCount);
  EXPECT_EQ(load(kCount, {}), "") << "the objects exist";
}

TEST_F(ImportedArgumentCount, TheTypeThatAnExportAddsIsNotCounted) {
  EXPECT_EQ(load(kArgumentCountMax, {}, R"("x-queue-type": "classic",)"), "");
}

}  // namespace
}  // namespace warren::broker

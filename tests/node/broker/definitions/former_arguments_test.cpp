// Definitions carry the former arguments of an altered queue.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "node/broker/definitions/definitions.h"

namespace warren::broker {
namespace {

class AlteredDefinitions : public testing::Test {
 protected:
  AlteredDefinitions() { reset(); }

  void reset() {
    catalogue_ = metadata::Catalogue();
    EXPECT_EQ(load(R"({"vhosts": [{"name": "/"}]})"), "");
  }
  /// Returns the refusal.
  std::string load(const std::string& document) {
    const auto commands = import_definitions(document, catalogue_, {});
    if (!commands) return commands.error().text;
    for (const metadata::Command& command : *commands)
      EXPECT_TRUE(catalogue_.apply(*metadata::decode_command(metadata::encode_command(command))));
    return "";
  }
  std::string load_queue(const std::string& fields) {
    return load(R"({"queues": [{"vhost": "/", "name": "q", )" + fields + "}]}");
  }
  void alter_to_quorum() {
    ASSERT_EQ(load_queue(original_), "");
    EXPECT_THAT(export_definitions(catalogue_, {}), testing::Not(testing::HasSubstr("former")));
    metadata::AlterQueue alter{queue().uid, 0, metadata::QueueType::quorum};
    alter.former.push_back({queue().type, queue().arguments, 1000, 2000});
    ASSERT_TRUE(catalogue_.apply(alter));
  }
  const metadata::QueueDef& queue() const { return *catalogue_.find_queue("/", "q"); }

  const std::string original_{R"("arguments": {"x-message-ttl": 5})"};
  metadata::Catalogue catalogue_;
};

TEST_F(AlteredDefinitions, KeepTheTypeAndTheFormerArgumentsThroughAnExport) {
  alter_to_quorum();
  const metadata::QueueDef altered = queue();
  const std::string document = export_definitions(catalogue_, {});
  reset();
  ASSERT_EQ(load(document), "");
  EXPECT_EQ(queue().type, metadata::QueueType::quorum);
  EXPECT_EQ(*queue().former, *altered.former);
}

TEST_F(AlteredDefinitions, AreNotUndoneByAnOlderFile) {
  alter_to_quorum();
  const std::string before = export_definitions(catalogue_, {});
  ASSERT_EQ(load_queue(original_), "");
  EXPECT_EQ(export_definitions(catalogue_, {}), before);
}

TEST_F(AlteredDefinitions, GetDistinctTimesIfTheFileHasNone) {
  ASSERT_EQ(load_queue(R"("former_arguments": [{"type": "classic"}, {"type": "quorum"}])"), "");
  EXPECT_LT((*queue().former).at(0).replaced_ms, (*queue().former).at(1).replaced_ms);
}

TEST_F(AlteredDefinitions, AreRefusedWithMalformedFormerArguments) {
  for (const auto& [value, refusal] : std::vector<std::pair<std::string, std::string>>{
           {"5", "not a list"},
           {"[5]", "not a list"},
           {"[{},{},{},{},{},{},{},{},{}]", "at most 8"},
           {"[{}]", "'type'"},
           {R"([{"type": "stream"}])", "classic or quorum"},
           {R"([{"type": "classic", "arguments": 5}])", "'arguments'"},
           {R"([{"type": "classic", "replaced_ms": 9223372036854775807}])", "Unix time"},
           {R"([{"type": "classic"}], "type": "stream")", "a stream cannot"}})
    EXPECT_THAT(load_queue(R"("former_arguments": )" + value), testing::HasSubstr(refusal));
}

}  // namespace
}  // namespace warren::broker

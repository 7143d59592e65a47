#include "cluster/metadata/repetition.h"

#include <vector>

#include "tests/cluster/metadata/support.h"

namespace warren::metadata {
namespace {

/// Each command makes or replaces one definition, and `value` is a part of that definition.
std::vector<Command> definitions_with(const std::string& value) {
  PutVhost vhost;
  vhost.def.name = "other";
  vhost.def.description = value;
  PutUser user;
  user.def.name = "ann";
  user.def.tags = {value};
  PutPermission permission;
  PutTopicPermission topic;
  permission.def.user = topic.def.user = "ann";
  permission.def.read = topic.def.read = value;
  PutPolicy policy;
  PutParameter parameter, global;
  policy.def.name = parameter.def.name = global.def.name = parameter.def.component = "p";
  policy.def.pattern = parameter.def.value = global.def.value = value;
  permission.def.vhost = topic.def.vhost = policy.def.vhost = parameter.def.vhost = "/";
  PutPolicy of_operator = policy;
  of_operator.def.is_operator = true;
  const Bind bind{binding("amq.direct", "q", value)};
  return {vhost, user, permission, topic, policy, of_operator, parameter, global, bind};
}

TEST(RepetitionTest, ACommandIsARepetitionExactlyIfItChangesNothing) {
  Node node = node_with_vhost();
  node.must(DeclareQueue{queue("q")});
  for (const char* value : {"1", "2"})
    for (const Command& command : definitions_with(value)) {
      EXPECT_FALSE(is_repetition(node.catalogue, command)) << command.index();
      EXPECT_FALSE(node.must(command).rows.empty()) << command.index();
      EXPECT_TRUE(is_repetition(node.catalogue, command)) << command.index();
      EXPECT_TRUE(node.must(command).rows.empty()) << command.index();
    }
}

TEST(RepetitionTest, AUserThatMustBeNewIsNoRepetition) {
  Node node;
  node.must(put_user("ann"));
  EXPECT_FALSE(is_repetition(node.catalogue, PutUser{*node.catalogue.find_user("ann"), true}));
}

TEST(RepetitionTest, ABindingThatWaitsForTheSweepIsNoRepetition) {
  Node node = node_with_vhost();
  node.must(DeclareQueue{queue("q")});
  for (const char* key : {"a", "b", "c"}) node.must(Bind{binding("amq.direct", "q", key)});
  ASSERT_TRUE(node.catalogue.apply(DeleteQueue{"/", "q"}, {.parts = 0}));
  ASSERT_TRUE(node.catalogue.is_sweeping());
  EXPECT_FALSE(is_repetition(node.catalogue, Bind{binding("amq.direct", "q", "c")}));
}

}  // namespace
}  // namespace warren::metadata

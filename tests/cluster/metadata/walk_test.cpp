#include "cluster/metadata/walk.h"

#include <string>
#include <vector>

#include "tests/cluster/metadata/support.h"

namespace warren::metadata {
namespace {

class BindingWalkTest : public ::testing::Test {
 protected:
  using Names = std::vector<std::string>;

  BindingWalkTest() {
    for (const char* name : {"a", "b", "c"}) {
      node_.must(DeclareExchange{exchange(name)});
      node_.must(DeclareQueue{queue(name)});
    }
    for (const char* source : {"a", "b", "c"}) {
      for (const char* destination : {"a", "b", "c"})
        node_.must(Bind{binding(source, destination, "k")});
      node_.must(Bind{binding(source, "b", "e", false)});
    }
    node_.must(Bind{binding("b", "b", "")});
    BindingDef with_arguments = binding("b", "b", "k");
    with_arguments.arguments.set("x", FieldValue(true));
    node_.must(Bind{with_arguments});
  }

  /// Expects one step for each binding that the walk shows.
  Names shown_by(BindingWalk& walk) const {
    Names names;
    std::size_t steps = 0;
    while (walk.some(node_.catalogue, 1, [&](const BindingDef& def) {
      names.push_back(def.source + ">" + def.destination + ":" + def.routing_key);
    }))
      ++steps;
    EXPECT_EQ(steps, names.size());
    return names;
  }
  Names shown_by(BindingWalk&& walk) const { return shown_by(walk); }

  Node node_ = node_with_vhost();
};

TEST_F(BindingWalkTest, VisitsOnlyTheBindingsOfItsEnds) {
  EXPECT_EQ(shown_by(BindingWalk::from("/", "b")),
            (Names{"b>a:k", "b>b:e", "b>b:", "b>b:k", "b>b:k", "b>c:k"}));
  EXPECT_EQ(shown_by(BindingWalk::to("/", {"b", true})),
            (Names{"a>b:k", "b>b:", "b>b:k", "b>b:k", "c>b:k"}));
  EXPECT_EQ(shown_by(BindingWalk::to("/", {"b", false})), (Names{"a>b:e", "b>b:e", "c>b:e"}));
  EXPECT_EQ(shown_by(BindingWalk::between("/", "b", {"b", true})),
            (Names{"b>b:", "b>b:k", "b>b:k"}));
  EXPECT_EQ(shown_by(BindingWalk::between("/", "b", {"b", true}, "k")), (Names{"b>b:k", "b>b:k"}));
  EXPECT_EQ(shown_by(BindingWalk::between("/", "b", {"b", true}, "")), Names{"b>b:"});
}

TEST_F(BindingWalkTest, FindsNothingForAMissingEnd) {
  EXPECT_EQ(shown_by(BindingWalk::from("/", "")), Names{});
  EXPECT_EQ(shown_by(BindingWalk::from("other", "a")), Names{});
  EXPECT_EQ(shown_by(BindingWalk::to("/", {"a", false})), Names{});
}

TEST_F(BindingWalkTest, GoesOnAfterTheLastShownBindingIsRemoved) {
  BindingWalk walk = BindingWalk::to("/", {"a", true});
  ASSERT_TRUE(walk.some(node_.catalogue, 1, [](const BindingDef&) {}));
  node_.must(Unbind{binding("a", "a", "k")});
  EXPECT_EQ(shown_by(walk), (Names{"b>a:k", "c>a:k"}));
}

}  // namespace
}  // namespace warren::metadata

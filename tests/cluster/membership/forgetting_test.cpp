// What queues lose when a member is forgotten.

#include "cluster/membership/forgetting.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <map>

#include "cluster/membership/local_state.h"

namespace warren::membership {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;

class Forgetting : public testing::Test {
 protected:
  static metadata::MemberDef member(int n) {
    const std::string id(16, static_cast<char>('0' + n));
    return {member_number(id), id, "rabbit@n" + std::to_string(n)};
  }

  void SetUp() override {
    for (const int n : {1, 2, 3}) ASSERT_TRUE(catalogue_.apply(metadata::PutMember{member(n), 0}));
    metadata::PutVhost vhost;
    vhost.def.name = "/";
    ASSERT_TRUE(catalogue_.apply(vhost));
  }

  metadata::QueueUid declare(const std::string& name, const std::vector<int>& copies,
                             bool durable = true) {
    metadata::QueueDef def;
    def.vhost = "/";
    def.name = name;
    def.durable = durable;
    def.home = member(copies.front()).id;
    if (durable)
      for (const int n : copies) def.replicas.push_back(member(n).id);
    EXPECT_TRUE(catalogue_.apply(metadata::DeclareQueue{def}));
    return catalogue_.find_queue("/", name)->uid;
  }

  /// The costs of forgetting member 1. Member 2 leads the queues that are not in `leaders`.
  ForgetImpact costs(const std::map<metadata::QueueUid, std::uint64_t>& leaders,
                     bool can_start) const {
    const auto leader_of = [&](metadata::QueueUid uid) {
      return leaders.contains(uid) ? leaders.at(uid) : member(2).id;
    };
    return forgetting_costs(catalogue_, leader_of, member(1), can_start);
  }

  metadata::Catalogue catalogue_;
};

TEST_F(Forgetting, queues_that_go_on_or_are_elsewhere_cost_nothing) {
  declare("led", {1, 2, 3});
  declare("transient", {1}, false);
  const ForgetImpact found = costs({{declare("elsewhere", {2, 3}), 0}}, true);
  EXPECT_FALSE(found.leaves_queues_down);
  EXPECT_THAT(found.refusal, IsEmpty());
  EXPECT_THAT(found.warnings, IsEmpty());
}

TEST_F(Forgetting, a_member_that_can_start_is_kept_for_a_queue_without_another_leader) {
  const auto uid = declare("q", {1, 2});
  const auto refused = HasSubstr("no leader for queue 'q' in vhost '/'");
  EXPECT_THAT(costs({{uid, 0}}, true).refusal, refused);
  EXPECT_THAT(costs({{uid, member(1).id}}, true).refusal, refused) << "it has just stopped";
  ASSERT_TRUE(catalogue_.apply(
      metadata::ChangeReplica{uid, member(1).id, metadata::ChangeReplica::What::remove}));
  EXPECT_THAT(costs({{uid, 0}}, true).refusal, refused) << "its copy has not gone yet";
}

TEST_F(Forgetting, a_member_that_is_gone_is_forgotten_with_warnings) {
  const auto a = declare("a", {1, 2}), b = declare("b", {1, 2, 3}), only = declare("only", {1});
  const ForgetImpact found = costs({{a, 0}, {b, 0}, {only, 0}}, false);
  EXPECT_THAT(found.refusal, IsEmpty());
  EXPECT_THAT(found.warnings,
              ElementsAre(HasSubstr("no leader for queue 'a' in vhost '/' and 1 more"),
                          HasSubstr("deleted queue 'only'")));
}

}  // namespace
}  // namespace warren::membership

// The verdicts on the failure of a node while copies of a queue are out of service.
#include "cluster/membership/fault_tolerance.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "cluster/membership/member_table.h"
#include "cluster/metadata/catalogue.h"
#include "tests/cluster/replica/bench_nodes.h"

namespace warren::membership {
namespace {

using ::testing::AllOf;
using ::testing::HasSubstr;
using ::testing::Not;

/// Three members have a copy of one queue each. The first gives the verdicts.
class CopiesOutOfServiceTest : public ::testing::Test {
 protected:
  void SetUp() override {
    for (std::uint64_t id = 1; id <= 3; ++id)
      ASSERT_TRUE(catalogue_.apply(metadata::PutMember{
          {id, std::string(16, static_cast<char>(id)), "r@" + std::to_string(id)}, 0}));
    metadata::PutVhost vhost;
    vhost.def.name = "/";
    ASSERT_TRUE(catalogue_.apply(vhost));
    metadata::QueueDef def;
    def.vhost = "/";
    def.name = "q";
    def.durable = true;
    def.home = 1;
    def.replicas = {1, 2, 3};
    ASSERT_TRUE(catalogue_.apply(metadata::DeclareQueue{def}));
    uid_ = catalogue_.find_queue("/", "q")->uid;
    nodes_.found(uid_, 3);
    nodes_.run(3'000);
  }

  FailedCopy failed(std::uint64_t node) const { return {uid_, raft::NodeId(node)}; }
  FailedCopy closed(std::uint64_t node) const { return {uid_, raft::NodeId(node), true}; }

  std::string verdict_with(const std::vector<FailedCopy>& copies) {
    const MemberTable table({.self = raft::NodeId(1),
                             .clock = nodes_.clock,
                             .replica = nodes_.replica(1),
                             .catalogue = [this]() -> const auto& { return catalogue_;
  }
  , .reported = {}, .failed_copies = [&](std::uint64_t) { return copies; }});
return quorum_critical_verdict(table).text;
}  // namespace

private:
replica::testing::Nodes nodes_{3};
metadata::Catalogue catalogue_;
metadata::QueueUid uid_{0};
};  // namespace warren::membership

TEST_F(CopiesOutOfServiceTest, AFailedCopyVotesButAClosedOneDoesNot) {
  EXPECT_EQ(verdict_with({}), "");
  EXPECT_EQ(verdict_with({failed(3)}), "");
  EXPECT_THAT(verdict_with({closed(3)}), AllOf(HasSubstr("1 queues would lose their majority"),
                                               HasSubstr("r@3 has a damaged copy")));
}

TEST_F(CopiesOutOfServiceTest, ANodeWhoseOwnCopyIsClosedIsNotNeeded) {
  EXPECT_EQ(verdict_with({closed(1)}), "");
}

TEST_F(CopiesOutOfServiceTest, ARetryIsAdvisedOnlyForCopiesThatAreNotDamaged) {
  const auto retry = HasSubstr("retry_queue"), repair = HasSubstr("repair_queue");
  EXPECT_THAT(verdict_with({failed(2), failed(3)}), AllOf(retry, Not(repair)));
  EXPECT_THAT(verdict_with({closed(2), closed(3)}), AllOf(Not(retry), repair));
  EXPECT_THAT(verdict_with({failed(2), closed(3)}), AllOf(retry, repair));
}

}  // namespace
}  // namespace warren::membership

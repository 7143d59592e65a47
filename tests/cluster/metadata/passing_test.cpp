// Which changes of the catalogue a lone node may forget when it loses power.

#include "cluster/metadata/batch.h"
#include "cluster/metadata/machine.h"
#include "tests/cluster/metadata/support.h"

namespace warren::metadata {
namespace {

class Owner final : public CatalogueOwner {
 public:
  const Catalogue& catalogue() const override { return catalogue_; }
  Result<Applied> commit(const Command& command, bool) override {
    return catalogue_.apply(command);
  }
  void replace(Catalogue next) override { catalogue_ = std::move(next); }

 private:
  Catalogue catalogue_;
};

QueueDef reply_queue(const char* name) {
  QueueDef def = queue(name);
  def.exclusive = true;
  def.owner_connection = 1;
  return def;
}

TEST(PassingTest, ChangesOfTransientObjectsMayBeForgotten) {
  Owner owner;
  const Machine machine(owner, raft::NodeId(1), 1, {});
  const auto passes = [&](const std::vector<Command>& commands) {
    return machine.passes(
        raft::Slice::of(encode_head({.origin = 1, .incarnation = 1, .sequence = 1}) +
                        encode_part(1, commands).bytes));
  };
  for (const Command& command : {put_vhost("/"), Command(DeclareQueue{queue("lasting")}),
                                 Command(DeclareQueue{reply_queue("reply")}),
                                 Command(DeclareQueue{queue("transient", false)})})
    ASSERT_TRUE(owner.commit(command, true));

  EXPECT_TRUE(passes({DeclareQueue{reply_queue("r2")}}));
  EXPECT_TRUE(passes({DeclareQueue{queue("t2", false)}}));
  EXPECT_TRUE(passes(
      {Bind{binding("amq.direct", "reply", "k")}, Bind{binding("amq.topic", "transient", "k")}}));
  EXPECT_TRUE(passes({DeleteQueue{"/", "reply"}}));

  ASSERT_TRUE(owner.commit(Command(DeclareExchange{exchange("short", true, true)}), true));
  EXPECT_FALSE(passes({Bind{binding("short", "reply")}}))
      << "the exchange goes with its last binding";
  EXPECT_FALSE(passes({put_vhost("v")}));
  EXPECT_FALSE(passes({DeclareQueue{queue("q")}}));
  EXPECT_FALSE(passes({Bind{binding("amq.direct", "lasting", "k")}}));
  EXPECT_FALSE(passes({Bind{binding("amq.direct", "amq.topic", "k", false)}}));
  EXPECT_FALSE(passes({DeleteQueue{"/", "lasting"}}));
  EXPECT_FALSE(passes({DeclareQueue{reply_queue("r2")}, DeclareQueue{queue("q")}}))
      << "one of them stays";
  EXPECT_FALSE(machine.passes(raft::Slice::of("no batch")));
}

}  // namespace
}  // namespace warren::metadata

#include "node/queues/group/leaderships.h"

#include <gtest/gtest.h>

namespace warren::broker {
namespace {

class Host final : public LeadershipHost {
 public:
  Millis steady_ms() const override { return now; }
  std::vector<pipe::MemberId> heard() const override { return {2}; }
  void tell_leads(metadata::QueueUid, std::uint64_t) override {}
  void tell_serves(pipe::MemberId, metadata::QueueUid, std::uint64_t) override {}
  std::shared_ptr<ServedQueue> make_queue(metadata::QueueUid, std::uint64_t,
                                          std::vector<Holding>&) override {
    ++made;
    return nullptr;
  }
  void served(ServedQueue&, std::uint64_t) override {}

  Millis now{5'000};
  int made{0};
};

TEST(LeadershipsTest, AnotherNodeIsWaitedForAsLongAsWasSet) {
  for (const Millis wait : {0, 300, 4'000}) {
    Host host;
    QueueOptions options;
    options.holders_wait_ms = wait;
    WorkLine work([] {});
    Leaderships leaderships(host, work, 1, options);
    leaderships.won(7, 1);
    leaderships.on_attach(1, 7, 1, {});
    EXPECT_EQ(host.made, 0) << "member 2 has not said what its clients hold";
    if (wait > 0) {
      host.now += wait - 1;
      leaderships.tick();
      EXPECT_EQ(host.made, 0);
      ++host.now;
    }
    leaderships.tick();
    EXPECT_EQ(host.made, 1);
  }
}

}  // namespace
}  // namespace warren::broker

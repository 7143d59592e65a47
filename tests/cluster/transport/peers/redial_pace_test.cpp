// The pauses between dials, with a simulated clock and a real port on loopback.

#include "cluster/transport/peers/redial_pace.h"

#include <gtest/gtest.h>

#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/tcp.hpp>

namespace warren::transport {
namespace {

/// The peer's port is reserved, but closed until a test listens on it.
struct RedialPaceTest : testing::Test {
  RedialPaceTest() { port.bind({boost::asio::ip::address_v4::loopback(), 0}); }

  Millis fail_dial() {
    return pace.next_pause(now, 20, 1'000, {{"127.0.0.1", port.local_endpoint().port()}});
  }
  int dials_within(Millis span) {
    int dials = 0;
    for (const Millis end = now + span; now < end; now += 50) dials += pace.tick(now) ? 1 : 0;
    return dials;
  }
  /// The clock stands still while the kernel answers the probe.
  bool next_probe_causes_dial() {
    now += RedialPace::kProbeIntervalMs;
    for (int looks = 0; looks < 10'000'000; ++looks)
      if (pace.tick(now)) return true;
    return false;
  }
  void stay_absent() {
    fail_dial();
    EXPECT_EQ(dials_within(RedialPace::kLongAbsenceMs), 0);
    EXPECT_EQ(fail_dial(), RedialPace::kRarePauseMs);
  }

  boost::asio::io_context io;
  boost::asio::ip::tcp::acceptor port{io, boost::asio::ip::tcp::v4()};
  RedialPace pace;
  Millis now{1};
};

TEST_F(RedialPaceTest, ASignOfLifeRestoresTheShortPauses) {
  stay_absent();
  pace.reset();
  for (const Millis pause : {20, 40, 80, 160, 320, 640, 1'000, 1'000})
    EXPECT_EQ(fail_dial(), pause);
}

TEST_F(RedialPaceTest, AClosedPortIsDialledOnceAndAgainWhenItOpens) {
  stay_absent();
  EXPECT_TRUE(next_probe_causes_dial());
  EXPECT_EQ(fail_dial(), RedialPace::kRarePauseMs);
  EXPECT_EQ(dials_within(20'000), 0);
  port.listen();
  EXPECT_TRUE(next_probe_causes_dial());
  EXPECT_LE(fail_dial(), 1'000);
}

TEST_F(RedialPaceTest, ThePausesStayShortWithoutAnAddressOrWithoutTicks) {
  stay_absent();
  EXPECT_LE(pace.next_pause(now, 20, 1'000, {}), 1'000);
  now += 5'000;
  EXPECT_LE(fail_dial(), 1'000);
}

}  // namespace
}  // namespace warren::transport

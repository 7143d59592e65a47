// The timers of a connection, alone and in a session of AMQP 0-9-1.

#include "node/clients/connection_timers.h"

#include "tests/node/broker/broker_fixture.h"

namespace warren::broker::test {
namespace {

class ConnectionTimersTest : public testing::Test, public SessionDriver {
 protected:
  using Due = ConnectionTimers::Due;

  void want_write() override {}
  void want_read() override {}
  std::size_t unread_bytes() const override { return unread; }

  void log_in(Millis send_ms, Millis silence_ms) {
    timers.end_step();
    timers.set_heartbeats(now, send_ms, silence_ms);
  }
  Due tick(Millis after = ConnectionTimers::kTickMs) {
    return timers.tick(now += after, state, *this);
  }
  /// Ticks until `wanted` is due, and returns the time that has passed. Gives up after a minute.
  Millis time_until(Due wanted) {
    const Millis began = now;
    while (tick() != wanted && now - began < kNever) continue;
    return now - began;
  }

  static constexpr Millis kNever = 60'000;
  Millis now{1'000};
  std::size_t unread{0};
  ConnectionTimers::State state{false, 0, 1'000};
  ConnectionTimers timers{now, 10'000};
};

TEST_F(ConnectionTimersTest, InputDoesNotExtendTheTimeForALogin) {
  tick();
  timers.heard(now);
  EXPECT_EQ(time_until(Due::deadline), 9'500);
}

TEST_F(ConnectionTimersTest, ALoginThatWaitsForTheNodeDoesNotTimeOut) {
  state.held = true;
  EXPECT_EQ(time_until(Due::deadline), kNever);
  state.held = false;
  unread = 20;
  EXPECT_EQ(time_until(Due::deadline), kNever);
  unread = 0;
  EXPECT_LE(time_until(Due::deadline), 2'000);
}

TEST_F(ConnectionTimersTest, AFloodDoesNotProlongALogin) {
  for (int i = 0; i < 1'000; ++i) timers.heard(now);
  unread = 20;
  state.held = true;
  EXPECT_EQ(time_until(Due::deadline), 10'000);
}

TEST_F(ConnectionTimersTest, APauseOfTheNodeCountsAsOneTick) {
  EXPECT_EQ(tick(30'000), Due::nothing);
  EXPECT_EQ(time_until(Due::deadline), 9'500);
  log_in(0, 3'000);
  EXPECT_EQ(tick(30'000), Due::nothing);
  EXPECT_EQ(time_until(Due::silence), 2'500);
}

TEST_F(ConnectionTimersTest, ANodeThatIsAlwaysLateStillFindsASilentClient) {
  log_in(0, 3'000);
  for (int i = 0; i < 5; ++i) EXPECT_EQ(tick(2'000), Due::nothing);
  EXPECT_EQ(tick(2'000), Due::silence);
}

TEST_F(ConnectionTimersTest, AClientThatIsNotReadIsNotSilent) {
  log_in(0, 3'000);
  unread = 2;
  EXPECT_EQ(time_until(Due::silence), kNever);
  unread = 0;
  state.held = true;
  EXPECT_EQ(time_until(Due::silence), kNever);
  state.held = false;
  EXPECT_EQ(time_until(Due::silence), 3'000);
}

TEST_F(ConnectionTimersTest, AClientWithBackedUpOutputMustReadOrSend) {
  log_in(0, 3'000);
  state.unsent = 2'000;
  for (int i = 0; i < 20; ++i) {
    timers.sent(now, state);
    ASSERT_EQ(tick(), Due::nothing);
  }
  for (int i = 0; i < 20; ++i) {
    unread += 8;
    ASSERT_EQ(tick(), Due::nothing);
  }
  EXPECT_LE(time_until(Due::silence), 6'000);
}

TEST_F(ConnectionTimersTest, AHeartbeatIsDueWhenNothingElseWasSent) {
  log_in(10'000, 0);
  EXPECT_EQ(time_until(Due::heartbeat), 5'000);
  tick();
  timers.sent(now, state);
  EXPECT_EQ(time_until(Due::heartbeat), 5'000);
  state.unsent = 1;
  EXPECT_EQ(time_until(Due::heartbeat), kNever);
}

TEST_F(ConnectionTimersTest, ZeroTurnsHeartbeatsAndTheSilenceCheckOff) {
  log_in(0, 0);
  for (int i = 0; i < 1'000; ++i) ASSERT_EQ(tick(), Due::nothing);
}

class SessionTimersTest : public BrokerTest, public SessionDriver {
 protected:
  void want_write() override {}
  void want_read() override {}

  /// Opens a session and sends the first `steps` of a handshake with a heartbeat of 10 s.
  void shake_hands(std::size_t steps) {
    amqp::ConnectionStartOk start;
    start.mechanism = "PLAIN";
    start.response.text = std::string_view("\0guest\0secret", 13);
    amqp::ConnectionOpen open;
    open.virtual_host = "/";
    const std::vector<std::string> all{
        std::string(amqp::kProtocolHeader), amqp::encode_frame(0, start),
        amqp::encode_frame(0, amqp::ConnectionTuneOk{2047, 131072, 10}),
        amqp::encode_frame(0, open)};
    session.emplace(*broker_, *this, TestClient::peer(), amqp::ConnectionLimits{});
    for (std::size_t i = 0; i < steps; ++i) session->on_bytes(all[i], env_.steady_ms());
    session->output().clear();
  }
  void pass(Millis time) {
    for (; time > 0; time -= ConnectionTimers::kTickMs) {
      env_.clock.advance(ConnectionTimers::kTickMs);
      session->tick();
    }
  }

  std::optional<Session> session;
};

TEST_F(SessionTimersTest, AnUnfinishedHandshakeEndsTheConnection) {
  for (const std::size_t steps : {0, 1, 2, 3}) {
    shake_hands(steps);
    pass(9'500);
    EXPECT_FALSE(session->finished()) << steps;
    pass(500);
    EXPECT_TRUE(session->finished()) << steps;
  }
}

TEST_F(SessionTimersTest, HeartbeatsAreSentAndTwoSilentIntervalsEndTheConnection) {
  shake_hands(4);
  pass(5'000);
  EXPECT_EQ(amqp::test::take_output(static_cast<amqp::Output&>(session->output())),
            amqp::test::raw_frame(amqp::kFrameHeartbeat, 0, ""));
  pass(14'500);
  session->on_bytes("\x08", env_.steady_ms());  // a part of a frame is a sign of life
  pass(19'500);
  EXPECT_FALSE(session->finished());
  pass(500);
  EXPECT_TRUE(session->finished());
}

}  // namespace
}  // namespace warren::broker::test

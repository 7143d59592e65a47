// An HTTP request meets the same brakes as a connection.
#include "node/clients/publish_admission.h"

#include "tests/node/broker/broker_fixture.h"

namespace warren::broker::test {
namespace {

class RequestAdmissionTest : public BrokerTest {
 protected:
  PublishAdmission::RequestCallback count_answer() {
    return [this](bool repeats) { ++(repeats ? repeated_ : refused_); };
  }
  WaitReason ask_body() { return PublishAdmission::request_body(*broker_, "/", 1, count_answer()); }
  WaitReason ask_message() {
    return PublishAdmission::request_message(*broker_, "guest", "/", count_answer());
  }
  void set_in_flight(std::uint64_t bytes) {
    env_.in_flight = bytes;
    broker_->end_turn();
  }

  std::size_t repeated_{0}, refused_{0};
};

TEST_F(RequestAdmissionTest, ABoundedNumberOfRequestsWaitsWhileTooMuchIsInFlight) {
  EXPECT_EQ(ask_body(), WaitReason::none);
  set_in_flight(1 << 30);
  for (std::size_t count = 0; count <= PublishAdmission::kWaitingRequestsMax; ++count)
    ASSERT_EQ(ask_body(), WaitReason::in_flight);
  turn();
  EXPECT_EQ(refused_, 1U);
  EXPECT_EQ(repeated_, 0U);
  set_in_flight(0);
  EXPECT_EQ(repeated_, PublishAdmission::kWaitingRequestsMax);
}

TEST_F(RequestAdmissionTest, AnAlarmRefusesARequestWithoutAWait) {
  EXPECT_EQ(ask_message(), WaitReason::none);
  set_in_flight(1 << 30);
  broker_->alarms().set("other", "disk", true);
  EXPECT_EQ(ask_body(), WaitReason::none);
  EXPECT_EQ(ask_message(), WaitReason::alarm);
  broker_->alarms().set("other", "disk", false);
  set_in_flight(0);
  EXPECT_EQ(repeated_ + refused_, 0U);
}

}  // namespace
}  // namespace warren::broker::test

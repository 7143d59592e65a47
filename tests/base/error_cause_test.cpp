#include "base/error_cause.h"

#include <gtest/gtest.h>

#include <vector>

namespace warren {
namespace {

TEST(ErrorCauseTest, TheErrorsOfReleasedNodesGetTheirCauses) {
  const std::vector<Error> sent{
      {Errc::unavailable, "app_not_running: the broker is stopped", Cause::app_not_running},
      {Errc::conflict, "app_running: stop the broker on this node first", Cause::app_running},
      {Errc::conflict, "online_node_offline_flag: You set", Cause::node_not_offline},
      {Errc::conflict, "cannot_cluster_node_with_itself: rabbit@a", Cause::join_to_itself},
      {Errc::timeout, "target_unreachable: rabbit@a: no answer", Cause::join_target_unreachable},
      {Errc::conflict, "put back in time: the process of rabbit@a", Cause::put_back_in_time},
      {Errc::unavailable, "the authorisation backend has not answered yet", Cause::backend_pending},
      {Errc::not_found, "User \"u\" does not exist", Cause::no_such_user},
      {Errc::not_found, "Virtual host 'v' does not exist", Cause::no_such_vhost},
      {Errc::invalid_argument, "Validation failed\n\nno source", Cause::validation_failed},
      {Errc::conflict, "queue 'q' in vhost '/' is in use", Cause::in_use},
      {Errc::conflict, "queue 'q' in vhost '/' is not empty", Cause::not_empty},
      {Errc::unavailable, "queue 'q' in vhost '/': no messages are added while a node is full",
       Cause::load_refused_by_alarm}};
  for (const Error& error : sent) {
    const Error received = received_error(error.code, error.text, "");
    EXPECT_EQ(received.cause, error.cause) << error.text;
    EXPECT_EQ(received.code, error.code);
    EXPECT_EQ(received.text, error.text);
  }
}

TEST(ErrorCauseTest, TheSameWordsWithAnotherCodeOrInANameAreNoCause) {
  EXPECT_EQ(received_error(Errc::already_exists, "User \"u\" exists", "").cause,
            Cause::unspecified);
  EXPECT_EQ(received_error(Errc::not_found, "no queue 'User x'", "").cause, Cause::unspecified);
  EXPECT_EQ(received_error(Errc::conflict, "queue 'x in use' differs", "").cause,
            Cause::unspecified);
}

TEST(ErrorCauseTest, ACauseTravelsWithAnyTextUnlessItConcernsOnlyTheSender) {
  for (int number = 0; number <= static_cast<int>(Cause::being_read); ++number) {
    const auto sent = static_cast<Cause>(number);
    const bool is_local = sent == Cause::port_closed || sent == Cause::other_node_answered ||
                          sent == Cause::bad_certificate || sent == Cause::being_read;
    EXPECT_EQ(received_error(Errc::conflict, "queue in use", wire_name(sent)).cause,
              is_local ? Cause::unspecified : sent)
        << number;
  }
}

TEST(ErrorCauseTest, ACauseOfALaterReleaseIsUnspecified) {
  EXPECT_EQ(received_error(Errc::conflict, "queue in use", "later").cause, Cause::unspecified);
}

TEST(ErrorCauseTest, AnUnreachableTargetWithAnotherTextKeepsThatText) {
  EXPECT_EQ(unreachable_target_of({Errc::io, "x", Cause::join_target_unreachable}).why.text, "x");
}

TEST(ErrorCauseTest, AnUnreachableTargetTravelsInTheReleasedForm) {
  const Error sent = to_error(UnreachableTarget{"rabbit@a", {Errc::timeout, "port 1: no answer"}});
  EXPECT_EQ(sent.text, "target_unreachable: rabbit@a: port 1: no answer");
  const UnreachableTarget target = unreachable_target_of(received_error(sent.code, sent.text, ""));
  EXPECT_EQ(target.node, "rabbit@a");
  EXPECT_EQ(target.why.code, Errc::timeout);
  EXPECT_EQ(target.why.text, "port 1: no answer");
}

}  // namespace
}  // namespace warren

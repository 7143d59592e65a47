#include "base/error_cause.h"

#include <gtest/gtest.h>

namespace warren {
namespace {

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

TEST(ErrorCauseTest, AnUnknownOrMissingCauseIsUnspecified) {
  EXPECT_EQ(received_error(Errc::conflict, "queue in use", "later").cause, Cause::unspecified);
  EXPECT_EQ(received_error(Errc::conflict, "queue in use", "").cause, Cause::unspecified);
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

// Small histories that break or keep the rules for alarms and for the operator's tools.
#include "tests/simulation/combined/history_fixture.h"

namespace warren::simulation::combined {
namespace {

using OperatorRulesTest = HistoryCheckerTest;

TEST_F(OperatorRulesTest, AConfirmAmidAnAlarmNeedsTheCreditOfALink) {
  set_fault(Fault::Kind::alarm, {2}, 1, 10);
  publish(5);
  deliver(0, 6);
  EXPECT_EQ(broken(), "alarm-blocks-publishers");
  history.connections[0].has_link_credit = true;
  EXPECT_EQ(broken(), "");
}

}  // namespace

}  // namespace warren::simulation::combined

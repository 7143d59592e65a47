#pragma once
// An owner for the copies that a test makes.

#include <gtest/gtest.h>

#include <optional>

#include "node/queues/queue/queue_machine.h"

namespace warren::broker::test {

/// The owner of replicas that can read all their records.
class ReadingOwner final : public CopyOwner {
 public:
  void on_leadership(metadata::QueueUid, const replica::Leadership&) override {}
  void on_unreadable(const Error& error) override { ADD_FAILURE() << error.text; }
  void on_overruled(metadata::QueueUid) override {}
  TurnBudget* turn_budget() override {
    if (slice) budget_.grant(*slice);
    return &budget_;
  }

  std::optional<WorkUnits> slice;  ///< the budget of each call of a machine

 private:
  TurnBudget budget_;
};

}  // namespace warren::broker::test

#pragma once
// An owner for the copies that a test makes.

#include <gtest/gtest.h>

#include "node/queues/queue/queue_machine.h"

namespace warren::broker::test {

/// The owner of replicas that can read all their records.
class ReadingOwner final : public CopyOwner {
 public:
  void on_leadership(metadata::QueueUid, const replica::Leadership&) override {}
  void on_unreadable(const Error& error) override { ADD_FAILURE() << error.text; }
  void on_overruled(metadata::QueueUid) override {}
};

}  // namespace warren::broker::test

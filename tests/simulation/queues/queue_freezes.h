#pragma once
// The faults that only the world of the moving devices has.

#include <string>

#include "tests/simulation/queues/queues.h"

namespace warren::simulation {

class Queues::Freezes {
 public:
  Freezes(Queues& all, bool loses_owners) : all_(all), loses_owners_(loses_owners) {}

  /// May freeze the leader of an expiring queue between two steps of the queue's deletion.
  void on_deletion_prepared(const Host& host);
  /// With Setback::lost_owners, makes the announcements of client ids in a frame meaningless.
  void censor(std::string& frame) const;

 private:
  Queues& all_;
  const bool loses_owners_;
  QueueUid last_prepared_{0};
};

}  // namespace warren::simulation

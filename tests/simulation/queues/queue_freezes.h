#pragma once
// The reaction of the other hosts to a host that is frozen for long, when devices move.

#include <string>

#include "tests/simulation/queues/queues.h"

namespace warren::simulation {

class Queues::Freezes {
 public:
  Freezes(Queues& all, bool loses_owners) : all_(all), loses_owners_(loses_owners) {}

  /// The others give the host up if it is still paused after a while, as AbsenceWatch does.
  void paused(const Host& host);
  /// May freeze the leader of an expiring queue between two steps of the queue's deletion.
  void on_deletion_proposed(const Host& host);
  /// With Setback::lost_owners, makes the announcements of client ids in a frame meaningless.
  void censor(std::string& frame) const;

 private:
  Queues& all_;
  const bool loses_owners_;
};

}  // namespace warren::simulation

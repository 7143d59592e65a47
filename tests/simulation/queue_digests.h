#pragma once
// The hosts compare the digests of their copies, and rebuild a copy that is outvoted, in the steps
// of server::CopyComparison. Only a copy that was made to drop a removal may ever differ.

#include <string>
#include <vector>

#include "node/queues/logs/copy_audit.h"
#include "tests/simulation/queues.h"

namespace warren::simulation {

class Queues::Digests {
 public:
  explicit Digests(Queues& all) : all_(all) { pass(); }

  /// A follower of a queue with three or more copies will not carry out its next removal. Answers
  /// false when there is no such queue. Requires: no more faults come, so that it does not lead.
  bool spoil_a_follower();
  /// Asked for every record that a host is about to apply.
  bool drops(const Host& host, QueueUid uid, std::string_view record);
  /// Ends spoil_a_follower(), in case that the queue had no removal.
  void disarm() { stage_ = Stage::sound; }
  /// Says what the spoiled copy still waits for; "" when it is sound and votes again.
  std::string pending() const;

 private:
  enum class Stage { sound, armed, differs, outvoted, renewed };

  static std::vector<queue_logs::StateDigest> digests_on(const Host& host, QueueUid uid);
  void pass();
  void compare(const Host& host, QueueUid uid, const std::vector<queue_logs::StateDigest>& own);
  void rebuild();

  Queues& all_;
  Stage stage_{Stage::sound};
  Host* spoiled_{nullptr};
  QueueUid uid_{0};  ///< of the spoiled copy
};

}  // namespace warren::simulation

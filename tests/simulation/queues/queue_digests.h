#pragma once
// The hosts run the server's comparisons of copies, and rebuild a copy that is outvoted. Only a
// copy that was made to drop a removal may ever differ.

#include <map>
#include <memory>
#include <string>

#include "node/queues/logs/copy_audit.h"
#include "tests/simulation/queues/queues.h"

namespace warren::simulation {

class Queues::Digests {
 public:
  explicit Digests(Queues& all) : all_(all) { start_comparisons(); }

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

  class Comparer;
  struct Running;

  void start_comparisons();
  void on_different_state(const Host& host, QueueUid uid, queue_logs::CopyVerdict verdict);
  void rebuild();

  Queues& all_;
  std::map<int, std::shared_ptr<Running>> running_;  ///< by slot
  Stage stage_{Stage::sound};
  Host* spoiled_{nullptr};
  QueueUid uid_{0};  ///< of the spoiled copy
};

}  // namespace warren::simulation

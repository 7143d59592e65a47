#pragma once
// Makes the results of a client's transactions in AMQP 0-9-1, and sends and records its commits.

#include <optional>
#include <string>
#include <vector>

#include "node/shovel/client.h"
#include "tests/simulation/combined/clients/client.h"

namespace warren::simulation::combined {

class Committer {
 public:
  Committer(Scene& scene, const Flow& flow) : scene_(scene), flow_(flow) {}

  /// Publishes new results, and commits them with the answers that were sent for these deliveries.
  void commit(shovel::Client& amqp, ConnectionId connection, std::vector<std::size_t> settled);
  /// Publishes a result, and rolls the transaction back.
  void roll_back(shovel::Client& amqp, ConnectionId connection);
  void on_new_connection() { unanswered_.reset(); }
  void on_error(const std::string& why);
  /// A client waits for a while after a refusal, because the target is probably still full.
  bool is_pausing() const { return scene_.world.now() < pauses_until_; }

 private:
  std::size_t draw_result_count(bool settles);
  std::vector<QueueId> draw_route(bool settles);
  int draw_key(const Commit& commit);
  /// Records and sends the message.
  MessageId publish(shovel::Client& amqp, Message message, const std::vector<QueueId>& route);

  Scene& scene_;
  const Flow& flow_;
  std::optional<CommitId> unanswered_;
  Micros pauses_until_{0};
};

}  // namespace warren::simulation::combined

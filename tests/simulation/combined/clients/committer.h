#pragma once
// Makes the results of a client's transactions, and records its commits. It also sends those of
// AMQP 0-9-1.

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "node/shovel/client.h"
#include "tests/simulation/combined/clients/client.h"

namespace warren::simulation::combined {

class Committer {
 public:
  using Send =
      std::function<void(const std::string& queue, const amqp::BasicProperties&, MessageId)>;

  /// A client without the header CC can send a result to only one queue.
  Committer(Scene& scene, const Flow& flow, bool has_cc = true)
      : scene_(scene), flow_(flow), has_cc_(has_cc) {}

  /// Records a commit and sends its results. Returns the function that takes its success.
  std::function<void()> prepare_commit(const Send& send, ConnectionId connection,
                                       std::vector<std::size_t> settled);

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
  MessageId publish(const Send& send, Message message, const std::vector<QueueId>& route);

  Scene& scene_;
  const Flow& flow_;
  const bool has_cc_;
  std::optional<CommitId> unanswered_;
  Micros pauses_until_{0};
};

}  // namespace warren::simulation::combined

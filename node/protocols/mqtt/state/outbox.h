#pragma once
// Routes messages exactly once, even if the node dies meanwhile. A message is first written to the
// catalogue, together with the change that causes it. It is then published with a MessageSource, so
// that a queue drops a repetition, and finally erased. Owner: Sessions.

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "node/protocols/mqtt/state/entries.h"
#include "node/protocols/mqtt/state/refused_wills.h"

namespace warren::broker::mqtt_state {

/// Routes a message whose connection has closed, at most once and without writing to the catalogue.
void publish_unconfirmed(Broker& broker, const std::string& vhost, MessageView message);

/// Invariant: fewer attempts than a queue remembers of one source (Transfers::kKept) follow an
/// attempt whose outcome the catalogue lacks. A queue thus still knows any message that another
/// node repeats to it.
class Outbox {
 public:
  /// The share of those attempts that new messages may use. The rest is for refused wills.
  static constexpr std::size_t kWindow = 256;
  /// Reports whether a queue took the message. Errors: resource_refused.
  using Done = std::function<void(const Result<bool>&)>;

  explicit Outbox(Broker& broker);

  /// Adds the message to the change, and its retained message if it has one. With a `packet_key`,
  /// it also adds that entry. Returns the key to pass to send() once the change is committed.
  std::string add(Change& change, const StoredMessage& message, const std::string& packet_key = {});
  /// Publishes an entry and erases it. `done` may be empty. Repeat: only adds `done`.
  void send(const std::string& vhost, const std::string& key, Done done);
  /// Repeats the changes of entries that have failed, and the wills that were refused.
  void tick();

 private:
  using Id = std::pair<std::string, std::string>;  ///< the virtual host and the key
  struct Job {
    std::vector<Done> waiting;
    std::vector<metadata::Command> erasure;
    std::optional<Result<bool>> outcome;  ///< set once it may be reported
    std::vector<std::uint64_t> attempts;  ///< its part of `open_attempts_`
    AwaitedQueues awaited;                ///< of a refused will
    bool is_storing{false};
  };

  bool has_room(std::size_t window) const;
  std::uint64_t open_attempt();
  void close_attempts(Job& job, std::size_t count);
  void pump();
  void publish(const Id& id);
  void publish_will(const PublishBatchRef& batch, QueueEndpoint& queue,
                    const std::shared_ptr<std::vector<metadata::QueueUid>>& refusing);
  /// Returns false if the will is not sent again.
  bool keep_will(const Id& id, const BlockRef& record, std::span<const metadata::QueueUid> queues);
  PublishBatchRef repeat_will(const Id& id, const BlockRef& record, QueueEndpoint& queue);
  void on_will_repeated(const Id& id, std::uint64_t attempt, std::uint64_t queue, bool is_taken);
  void store_awaited(const Id& id);
  /// Null once the message has an outcome.
  Job* find_open_job(const Id& id);
  void refused(const Id& id, const std::string& packet_key, std::uint64_t revision,
               const Refusal& refusal);
  void settled(const Id& id, bool routed);
  void erase(const Id& id, const Result<bool>& outcome);
  void report(const Id& id, const Result<bool>& outcome);

  Broker& broker_;
  std::uint64_t source_{0};  ///< names this run of the node; drawn at the first use
  std::uint64_t sequence_{0};
  std::map<Id, Job> jobs_;
  std::deque<Id> queued_;
  std::vector<std::pair<Id, Result<bool>>> unerased_;
  std::vector<Id> unstored_;  ///< refused wills whose awaited queues could not be stored
  RefusedWills refused_wills_;
  std::uint64_t next_attempt_{0};
  std::set<std::uint64_t> open_attempts_;  ///< those whose outcome the catalogue lacks
  bool pumping_{false};
  std::shared_ptr<char> alive_{std::make_shared<char>()};
};

}  // namespace warren::broker::mqtt_state

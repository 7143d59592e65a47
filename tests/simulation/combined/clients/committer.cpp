#include "tests/simulation/combined/clients/committer.h"

#include <algorithm>
#include <span>
#include <utility>

#include "node/message/properties.h"

namespace warren::simulation::combined {
namespace {

Committer::Send sender_in_amqp(shovel::Client& amqp, const History& history) {
  return [&](const std::string& queue, const amqp::BasicProperties& properties, MessageId id) {
    amqp.publish({0, "", queue, false, false}, amqp::encode_properties(properties),
                 body_of(history, id), {});
  };
}

}  // namespace

/// In the finish, a job gives one result, which cannot be refused and is no further job.
std::size_t Committer::draw_result_count(bool settles) {
  Prng& prng = scene_.world.prng;
  if (scene_.phase != Phase::traffic) return 1;
  if (flow_.has_bulk_commits && prng.chance(1, 20)) return kBulkResults;
  if (prng.chance(1, flow_.has_large_commits ? 2 : 30)) return 15;
  return settles ? pick<std::size_t>(prng, {0, 1, 1, 1, 2, 3}) : pick<std::size_t>(prng, {1, 2, 3});
}

std::vector<QueueId> Committer::draw_route(bool settles) {
  Prng& prng = scene_.world.prng;
  if (scene_.phase != Phase::traffic) return {flow_.result_queues.front()};
  std::vector<QueueId> route;
  for (int count = has_cc_ ? pick(prng, {1, 1, 1, 2, 3}) : 1; count > 0; --count) {
    const QueueId queue = prng.chance(1, flow_.has_large_commits ? 100
                                         : settles               ? 12
                                                                 : 6)
                              ? flow_.queues.front().id
                              : pick(prng, flow_.result_queues);
    if (std::ranges::count(route, queue) == 0) route.push_back(queue);
  }
  return route;
}

/// The checker expects the messages of a key in the order in which they were made. That holds for
/// the results of one connection. It also holds for the results of one message group with a window
/// of 1, because a job keeps its message group busy until all targets have its results.
int Committer::draw_key(const Commit& commit) {
  constexpr int kKeysOfConnection = 1'000, kKeysOfGeneration = 10;
  const History& history = scene_.history;
  if (!commit.settled.empty()) {
    const Delivery& job = history.deliveries[commit.settled.front()];
    const Queue& queue = history.queues[job.queue];
    const Message& message = history.messages[job.message];
    if (queue.has_message_groups && queue.group_window == 1 && message.is_persistent &&
        job.answer == Delivery::Answer::acknowledged)
      return message.key + kKeysOfGeneration;
  }
  return static_cast<int>((commit.connection + 1) * kKeysOfConnection + scene_.world.prng.below(2));
}

MessageId Committer::publish(const Send& send, Message message, const std::vector<QueueId>& route) {
  History& history = scene_.history;
  const MessageId id = history.messages.size();
  amqp::BasicProperties properties = basic_properties_of(flow_, message);
  FieldArray further_queues;
  for (const QueueId queue : std::span(route).subspan(1))
    further_queues.emplace_back(history.queues[queue].name);
  if (!further_queues.empty()) properties.headers->set("CC", FieldValue(std::move(further_queues)));
  const std::string& first_queue = history.queues[route.front()].name;
  history.messages.push_back(std::move(message));
  send(first_queue, properties, id);
  return id;
}

std::function<void()> Committer::prepare_commit(const Send& send, ConnectionId connection,
                                                std::vector<std::size_t> settled) {
  World& world = scene_.world;
  History& history = scene_.history;
  const CommitId id = history.commits.size();
  const PublisherPlan& style = flow_.publishers.front();
  Commit commit{.connection = connection, .sent_at = world.now(), .settled = std::move(settled)};
  const bool settles = !commit.settled.empty();
  for (const std::size_t delivery : commit.settled) history.deliveries[delivery].commit = id;
  const std::size_t count = draw_result_count(settles);
  const bool is_bulk = count == kBulkResults;
  for (std::size_t n = 0; n < count; ++n) {
    const auto route = is_bulk ? std::vector{flow_.result_queues.front()} : draw_route(settles);
    Message result{route, {{connection, world.now()}}, draw_key(commit)};
    // The first result shows whether the commit has taken effect, so no crash may lose it.
    result.is_persistent =
        commit.results.empty() || !world.prng.chance(style.transient_percent, 100);
    if (style.sets_message_ids) result.message_id = "result";
    if (flow_.has_large_commits) result.priority = pick<std::uint8_t>(world.prng, {0, 5});
    if (is_bulk) {
      result.priority = static_cast<std::uint8_t>(n % 2 * 5);
      result.body_bytes = kLargeBodyBytes;
    }
    result.commit = id;
    commit.results.push_back(publish(send, std::move(result), route));
  }
  world.trace("c{} commits {} answers and {} results", connection, commit.settled.size(),
              commit.results.size());
  history.commits.push_back(std::move(commit));
  unanswered_ = id;
  return [this, id, connection] {
    scene_.world.trace("c{} gets commit-ok", connection);
    scene_.history.commits[id].succeeded_at = scene_.world.now();
    unanswered_.reset();
  };
}

void Committer::commit(shovel::Client& amqp, ConnectionId connection,
                       std::vector<std::size_t> settled) {
  const auto on_success =
      prepare_commit(sender_in_amqp(amqp, scene_.history), connection, std::move(settled));
  amqp.call<amqp::TxCommitOk>(amqp::TxCommit{}, [on_success](const auto&) { on_success(); });
}

void Committer::roll_back(shovel::Client& amqp, ConnectionId connection) {
  const Message result{
      .queues = {}, .publishes = {{connection, scene_.world.now()}}, .wants_confirm = false};
  publish(sender_in_amqp(amqp, scene_.history), result, draw_route(false));
  amqp.call<amqp::TxRollbackOk>(amqp::TxRollback{}, [](const auto&) {});
}

void Committer::on_error(const std::string& why) {
  if (!unanswered_) return;
  Commit& commit = scene_.history.commits[*unanswered_];
  unanswered_.reset();
  commit.failure = why;
  if (commit.is_refused()) pauses_until_ = scene_.world.now() + kSecond;
}

}  // namespace warren::simulation::combined

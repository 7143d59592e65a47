// It follows node/control/messages/admin_messages.cpp and dead_letter_batches.cpp.
#include <algorithm>

#include "node/clients/transaction_commit.h"
#include "node/queues/contents/served_contents.h"
#include "node/queues/queue/queue.h"
#include "tests/simulation/combined/tools/tools.h"

namespace warren::simulation::combined {
namespace {

/// The work on one message at its queue's leader. It goes on when its client has left.
class MessageTransfer final : public broker::Publisher,
                              public std::enable_shared_from_this<MessageTransfer> {
 public:
  MessageTransfer(ApiCallRef call, const std::shared_ptr<broker::Queue>& source,
                  broker::Position position)
      : call_(std::move(call)),
        broker_(call_->app.broker()),
        source_(source),
        position_(position) {}

  /// Takes the message, and adds it to the history's removals. Returns `reading` to be called
  /// again.
  broker::Peeked take(QueueId queue) {
    const auto source = source_.lock();
    if (!source || !broker::ServedContents::can_read(*source) ||
        source->browser().next_ready(position_) != position_)
      return broker::Peeked::none;
    const std::span positions(&position_, 1);
    if (!broker::ServedContents::open_first(*source, positions)) return broker::Peeked::reading;
    std::string body;
    const broker::Peeked result = source->browser().take(
        holder_, position_, [&body](const auto& one) { body = one.message.body(); });
    broker::ServedContents::free_bodies(*source, positions);
    if (result != broker::Peeked::shown) return result;
    index_ = call_->history.removals.size();
    call_->history.removals.push_back({queue, message_of(call_->history, body)});
    call_->world.trace("c{} takes m{}", call_->connection, removal().message);
    return result;
  }

  void drop() { settle(true); }

  /// The target gets the copy before the message leaves, or both happen in one commit.
  void send(broker::QueueEndpoint& target, MessageId copy, BlockRef record) {
    const auto source = source_.lock();
    copy_ = copy;
    removal().copy = copy;
    removal().is_atomic = broker::AtomicCommit::takes_part(source->def()) &&
                          broker::AtomicCommit::can_receive(broker_.queues(), target.def());
    if (removal().is_atomic) return commit(source, target.def().uid, std::move(record));
    const broker::PublishBatchRef batch(new broker::PublishBatch(shared_from_this()));
    batch->block = std::move(record);
    batch->count = 1;
    batch->traits.role = broker::PublisherTraits::Role::mover;
    const broker::RecordRef only{0, 0};
    batch->expect();
    target.publish(*batch, {&only, 1});
    batch->answered();
  }

 private:
  Removal& removal() { return call_->history.removals[index_]; }

  void commit(const std::shared_ptr<broker::Queue>& source, metadata::QueueUid target,
              BlockRef record) {
    const auto commit = broker::make_atomic_commit(broker_);
    commit->add(std::move(record), {&target, 1});
    commit->settle(source, {{holder_, broker::Settle::ack, {position_}}}, true);
    commit->start([self = shared_from_this()](broker::CommitResult result) {
      self->on_answer(result == broker::CommitResult::stored, result == broker::CommitResult::full);
    });
  }

  void on_settled(broker::PublishBatch& batch) override {
    on_answer(batch.rejected.empty() && !batch.lost, !batch.rejected.empty());
  }

  void on_answer(bool is_stored, bool is_refused) {
    Publish& publish = call_->history.messages[copy_].publishes.back();
    if (is_stored) publish.confirmed_at = call_->world.now();
    if (is_refused) publish.refused_at = call_->world.now();
    call_->later(0, [self = shared_from_this(), is_stored] { self->settle(is_stored); });
  }

  void settle(bool removes) {
    const auto source = source_.lock();
    if (source) source->browser().settle(holder_, position_, removes);
    if (!source || !removes) return void(call_->answer());
    source->ask_settled([self = shared_from_this()](const broker::Asked<bool>& settled) {
      if (settled.error == broker::QueueError::none)
        self->removal().succeeded_at = self->call_->world.now();
      self->call_->answer();
    });
  }

  const ApiCallRef call_;
  broker::Broker& broker_;
  const std::weak_ptr<broker::Queue> source_;
  const broker::Position position_;
  const broker::HolderId holder_{broker_.next_holder()};
  std::size_t index_{0};
  MessageId copy_{0};
};

class MessageMover final : public ApiUser {
 public:
  MessageMover(Scene& scene, QueueId queue)
      : ApiUser(scene, scene.history.queues[queue].name + "-mover"), id_(queue) {
    for (QueueId other = 0; other < history_.queues.size(); ++other) {
      const Queue& target = history_.queues[other];
      if (other == id_ || target.lifetime != Queue::Lifetime::permanent ||
          target.type == Queue::Type::mqtt_session || scene.plan.plan_of(other).keys.empty() ||
          !scene.plan.flow_of(other).result_queues.empty() ||
          (scene.plan.is_operated && &scene.plan.flow_of(other) != &scene.plan.flow_of(id_)))
        continue;
      targets_.push_back(other);
      if (target.dead_letter_queue == id_) origin_ = other;
    }
  }

 private:
  void hurry() override {
    if (scene_.plan.is_operated && !line_.is_busy()) work();
  }

  void work() override {
    rest(3 * kSecond);
    const auto serves = [this](broker::Broker& broker) {
      return served_queue(broker, history_.queues[id_]) != nullptr;
    };
    if (const Machine* leader = has_traffic() ? line_.choose_node(serves) : nullptr)
      line_.send(*leader, [this](const ApiCallRef& call) { begin(call); });
  }

  void begin(const ApiCallRef& call) {
    const auto source = std::dynamic_pointer_cast<broker::Queue>(
        served_queue(call->app.broker(), history_.queues[id_]));
    if (!source) return void(call->answer());
    broker::Browser browser = source->browser();
    const auto first = browser.next_ready(1);
    if (!first) return void(call->answer());
    const broker::Position position =
        browser.next_ready(*first + world_.prng.below(4)).value_or(*first);
    const auto transfer = std::make_shared<MessageTransfer>(call, source, position);
    run_steps(call, [this, call, transfer] { return step(*call, *transfer); });
  }

  bool step(ApiCall& call, MessageTransfer& transfer) {
    std::optional<QueueId> target = world_.prng.chance(2, 3) ? origin_ : std::nullopt;
    if (!target && !targets_.empty() && world_.prng.chance(2, 3))
      target = pick(world_.prng, targets_);
    const auto endpoint =
        target ? call.app.broker().endpoint("/", history_.queues[*target].name) : nullptr;
    const bool may_begin =
        !target || (endpoint && endpoint->reachable() && !call.app.broker().alarms().any());
    const broker::Peeked taken = may_begin ? transfer.take(id_) : broker::Peeked::none;
    if (taken == broker::Peeked::none) call.answer();
    if (taken != broker::Peeked::shown) return taken == broker::Peeked::reading;
    if (!target) {
      transfer.drop();
      return false;
    }
    const MessageId copy = history_.messages.size();
    constexpr int kFirstKeyOfCopies = 100'000'000;
    // In an operated run, a dead letter is routed by its key, and the order is not checked.
    const int key = scene_.plan.is_operated ? 0 : kFirstKeyOfCopies + static_cast<int>(copy);
    history_.messages.push_back({{*target}, {{call.connection, world_.now()}}, key});
    world_.trace("{} sends m{} to {}", name(), copy, history_.queues[*target].name);
    transfer.send(*endpoint, copy, make_record(copy, call.app.wall_ms()));
    return false;
  }

  BlockRef make_record(MessageId id, Millis now) const {
    const Message& message = history_.messages[id];
    const Flow& flow = scene_.plan.flow_of(message.queues.front());
    const std::string key = flow.routing_key(message.key), body = body_of(id, message.is_huge);
    const std::string properties = amqp::encode_properties(basic_properties_of(flow, message));
    BlockRef block =
        Block::make(broker::record_bytes(0, key.size(), properties.size(), body.size()));
    const broker::RecordHeader header{.body_size = static_cast<std::uint32_t>(body.size()),
                                      .flags = broker::kPersistent,
                                      .timestamp_ms = static_cast<std::uint64_t>(now),
                                      .expiration_ms = broker::kNoExpiration};
    std::ranges::copy(body, broker::append_record(*block, header, "", key, properties));
    return block;
  }

  const QueueId id_;
  std::vector<QueueId> targets_;
  std::optional<QueueId> origin_;  ///< of its dead letters
};

}  // namespace

std::unique_ptr<ApiUser> make_mover(Scene& scene, QueueId queue) {
  return std::make_unique<MessageMover>(scene, queue);
}

}  // namespace warren::simulation::combined

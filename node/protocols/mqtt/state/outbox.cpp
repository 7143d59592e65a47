#include "node/protocols/mqtt/state/outbox.h"

#include <algorithm>

#include "base/bytes.h"
#include "base/plumbing/hashes.h"
#include "node/broker/broker.h"
#include "node/broker/message_stamps.h"
#include "node/broker/routing/mqtt_bindings.h"
#include "node/broker/turn/fan_outs.h"
#include "node/message/conversion.h"
#include "node/message/copy_record.h"
#include "node/message/properties.h"
#include "node/protocols/mqtt/state/budgets.h"
#include "node/queues/queue/transfers.h"
#include "node/wire/mqtt/section.h"

namespace warren::broker::mqtt_state {

namespace {

std::vector<metadata::QueueUid> queues_of_record(VhostRuntime& vhost, MessageView message) {
  std::vector<metadata::QueueUid> uids;
  amqp::PropertiesScan scan;
  if (!amqp::scan_properties(message.props(), scan)) return uids;
  const RoutingProperties routed(message.props(), scan.headers, native_of(message));
  const auto section =
      message.has_native() ? mqtt::decode_section(message.native().bytes) : std::nullopt;
  const bool has_topic = section && !section->topic.empty();
  vhost.router.route(message.exchange(), message.routing_key(), {}, routed.headers(), uids,
                     routed.props(), routing::Hold::all,
                     has_topic ? section->topic : routing::kMqttTopicOfKey);
  return uids;
}

AwaitedQueues as_awaited_queues(Broker& broker, std::span<const metadata::QueueUid> uids) {
  AwaitedQueues awaited;
  for (const metadata::QueueUid uid : uids)
    if (const auto queue = broker.queues().endpoint(uid))
      awaited.push_back(fnv1a_64(queue->def().name));
  std::ranges::sort(awaited);
  return awaited;
}

void keep_awaited_queues(Broker& broker, const AwaitedQueues& awaited,
                         std::vector<metadata::QueueUid>& uids) {
  if (awaited.empty()) return;
  std::erase_if(uids, [&](metadata::QueueUid uid) {
    const auto queue = broker.queues().endpoint(uid);
    return !queue || !std::ranges::binary_search(awaited, fnv1a_64(queue->def().name));
  });
}

/// Returns no queue if a refusal names none.
AwaitedQueues queues_that_refused(Broker& broker, const PublishBatch& batch) {
  std::vector<metadata::QueueUid> uids;
  uids.reserve(batch.refusals.size());
  for (const auto& refusal : batch.refusals) uids.push_back(refusal.queue);
  const bool names_all = uids.size() == batch.rejected.size() && std::ranges::count(uids, 0) == 0;
  return names_all ? as_awaited_queues(broker, uids) : AwaitedQueues();
}

/// The interceptors apply here, because no MessageWriter sees the messages of the outbox.
BlockRef stamped_copy(const Broker& broker, MessageView message, RecordChanges changes) {
  std::string props;
  if (broker.options().stamp_time || broker.options().stamp_node) {
    changes.props = props = with_stamps(broker, message.props());
    changes.set_flags = kHasHeaders;
  }
  return copy_record(message, changes);
}

/// Whether a job's command would still erase its entry, or free its packet id.
bool is_outstanding(const Broker& broker, const metadata::Command& command) {
  const auto& change = std::get<Change>(command);
  if (change.expect.empty())
    return find_entry(broker, change.vhost, change.erase.front()) != nullptr;
  const auto& [packet_key, revision] = change.expect.front();
  const Entry* packet = find_entry(broker, change.vhost, packet_key);
  return packet != nullptr && packet->revision == revision;
}

class BatchAnswer final : public Publisher {
 public:
  explicit BatchAnswer(std::function<void(const PublishBatch&)> then) : then_(std::move(then)) {}
  void on_settled(PublishBatch& batch) override { then_(batch); }

 private:
  std::function<void(const PublishBatch&)> then_;
};

constexpr RecordRef kOnlyRecord{0, 0};

/// The caller must call answered() when it has given the batch to all its queues.
PublishBatchRef open_batch(BlockRef record, std::function<void(const PublishBatch&)> then) {
  PublishBatchRef batch(new PublishBatch(std::make_shared<BatchAnswer>(std::move(then))));
  batch->block = std::move(record);
  batch->count = 1;
  batch->expect();
  return batch;
}

PublishBatchRef publish_record(QueueEndpoint& queue, BlockRef record,
                               std::function<void(const PublishBatch&)> then) {
  PublishBatchRef batch = open_batch(std::move(record), std::move(then));
  queue.publish(*batch, {&kOnlyRecord, 1});
  batch->answered();
  return batch;
}

/// Counts the open batch's message, and calls `send` for each queue. Requires: the vhost exists.
void send_to_queues(Broker& broker, const std::string& vhost, PublishBatch& batch,
                    std::span<const metadata::QueueUid> uids,
                    const std::function<void(QueueEndpoint&)>& send) {
  const std::string_view exchange = MessageView(batch.block->data()).exchange();
  const auto counts = broker.catalogue().find_exchange(vhost, exchange) != nullptr
                          ? broker.vhost(vhost)->exchange_counts(exchange)
                          : nullptr;
  if (counts) counts->add(uids.size());
  for (const metadata::QueueUid uid : uids)
    if (const auto target = broker.queues().endpoint(uid)) {
      if (counts && !target->def().delays) broker.totals.queue_exchanges.add(uid, counts, 1);
      send(*target);
    }
  batch.answered();
  broker.env().want_turn();
}

}  // namespace

void publish_unconfirmed(Broker& broker, const std::string& vhost, MessageView message) {
  VhostRuntime* runtime = broker.vhost(vhost);
  if (runtime == nullptr) return;
  const PublishBatchRef batch = open_batch(
      stamped_copy(broker, message, {.timestamp_ms = static_cast<std::uint64_t>(broker.wall_ms())}),
      [](const PublishBatch&) {});
  const auto uids = queues_of_record(*runtime, MessageView(batch->block->data()));
  send_to_queues(broker, vhost, *batch, uids, [&](QueueEndpoint& queue) {
    broker.flow().fan_outs().publish({*batch, uids.size()}, queue, {&kOnlyRecord, 1});
  });
}

Outbox::Outbox(Broker& broker) : broker_(broker), refused_wills_(broker) {}

std::string Outbox::add(Change& change, const StoredMessage& message,
                        const std::string& packet_key) {
  constexpr std::uint64_t kNoQueue = std::uint64_t{1} << 63;  // no queue has such a uid
  if (source_ == 0) source_ = kNoQueue | new_revision(broker_);
  const auto now = static_cast<std::uint64_t>(broker_.wall_ms());
  std::string key(1, kOutbox);
  ByteWriter(key).u64(source_);
  ByteWriter(key).u64(++sequence_);
  MessageSource source{source_, sequence_, now};
  AwaitedQueues awaited;
  if (const Entry* packet = find_entry(broker_, change.vhost, packet_key))
    if (const auto refusal = decode_refusal(packet->value);
        refusal && is_repetition(message.view(), *refusal)) {
      source = refusal->source;
      // Without DUP, this may be a new message with the same content, even days later.
      if (message.is_resent) awaited = refusal->awaited;
    }
  const BlockRef copy =
      stamped_copy(broker_, message.view(), {.timestamp_ms = now, .source = source});
  const std::uint64_t revision = new_revision(broker_);
  const OutboxRecord outgoing{std::string(MessageView(copy->data()).record()), packet_key,
                              std::move(awaited)};
  change.put.push_back(
      {.key = key, .revision = revision, .holder = own_holder(broker_), .value = encode(outgoing)});
  if (!packet_key.empty())
    change.put.push_back({.key = packet_key, .revision = revision, .value = key});
  if (message.retain) {
    std::string record = message.record;
    set_arrival(record.data(), now);
    const bool is_will = packet_key.empty();
    Change retaining{change.vhost};
    add_retained(broker_, is_will ? retaining : change, message.topic, MessageView(record.data()));
    if (is_will) add_if_room(broker_, std::move(retaining), change);
  }
  return key;
}

void Outbox::send(const std::string& vhost, const std::string& key, Done done) {
  const auto [at, is_new] = jobs_.try_emplace({vhost, key});
  if (const auto outcome = at->second.outcome) return done ? done(*outcome) : void();
  if (done) at->second.waiting.push_back(std::move(done));
  if (!is_new) return;
  queued_.push_back(at->first);
  pump();
}

bool Outbox::has_room(std::size_t window) const {
  return open_attempts_.empty() || next_attempt_ - *open_attempts_.begin() < window;
}

std::uint64_t Outbox::open_attempt() {
  open_attempts_.insert(open_attempts_.end(), next_attempt_);
  return next_attempt_++;
}

/// Closes the job's first attempts.
void Outbox::close_attempts(Job& job, std::size_t count) {
  for (const std::uint64_t attempt : std::span(job.attempts).first(count))
    open_attempts_.erase(attempt);
  job.attempts.erase(job.attempts.begin(),
                     job.attempts.begin() + static_cast<std::ptrdiff_t>(count));
}

void Outbox::pump() {
  if (std::exchange(pumping_, true)) return;
  while (has_room(kWindow) && !queued_.empty()) {
    const Id id = std::move(queued_.front());
    queued_.pop_front();
    jobs_.at(id).attempts.push_back(open_attempt());
    publish(id);
  }
  pumping_ = false;
}

void Outbox::publish(const Id& id) {
  const Entry* entry = find_entry(broker_, id.first, id.second);
  VhostRuntime* vhost = broker_.vhost(id.first);
  const auto outgoing = entry == nullptr ? std::nullopt : decode_outbox(entry->value);
  // Without an entry, another node has finished the work. The packet's entry shows a refusal.
  if (!outgoing || vhost == nullptr) return settled(id, true);
  auto uids = queues_of_record(*vhost, MessageView(outgoing->record.data()));
  const std::size_t routed = uids.size();
  keep_awaited_queues(broker_, outgoing->awaited, uids);
  const bool is_will = outgoing->packet_key.empty();
  const BlockRef block = Block::copy_of(outgoing->record);
  // A message to very many queues is paced only if it is one batch, whose answer names no queue.
  const bool is_split = is_will && uids.size() <= WaitingQueues::kWindow;
  const auto refusing = std::make_shared<std::vector<metadata::QueueUid>>();
  if (is_will && !is_split) *refusing = uids;
  const auto then = [this, alive = std::weak_ptr<char>(alive_), id, block, is_will, is_split,
                     refusing, routed, packet_key = outgoing->packet_key,
                     revision = entry->revision](const PublishBatch& answer) {
    if (alive.expired()) return;
    if (answer.rejected.empty()) return settled(id, routed != 0);
    if (!is_split)
      std::erase_if(*refusing, [this](metadata::QueueUid uid) {
        const auto queue = broker_.queues().endpoint(uid);
        return !queue || queue->reachable();
      });
    if (is_will && keep_will(id, block, *refusing)) return;
    Refusal refusal = refusal_of(MessageView(block->data()));
    // A message that no queue has taken follows the bindings of its next attempt.
    if (answer.rejected.size() < routed && has_lasting_transfers(broker_))
      refusal.awaited = queues_that_refused(broker_, answer);
    refused(id, packet_key, revision, refusal);
  };
  const PublishBatchRef batch = open_batch(block, then);
  send_to_queues(broker_, id.first, *batch, uids, [&](QueueEndpoint& queue) {
    refused_wills_.send_first(queue.def().uid);
    FanOuts& fan_outs = broker_.flow().fan_outs();
    if (!is_split) return fan_outs.publish({*batch, uids.size()}, queue, {&kOnlyRecord, 1});
    fan_outs.complete(queue.def().uid);
    publish_will(batch, queue, refusing);
  });
}

/// Each queue gets a batch of its own, so that only the queues that refuse get the will again.
void Outbox::publish_will(const PublishBatchRef& batch, QueueEndpoint& queue,
                          const std::shared_ptr<std::vector<metadata::QueueUid>>& refusing) {
  const auto then = [batch, refusing, uid = queue.def().uid](const PublishBatch& answer) {
    if (!answer.rejected.empty()) {
      refusing->push_back(uid);
      batch->reject(0);
    }
    batch->answered();
  };
  batch->expect();
  publish_record(queue, batch->block, then);
}

/// The will's entry stays meanwhile, so another node finishes the work if this one dies.
bool Outbox::keep_will(const Id& id, const BlockRef& record,
                       std::span<const metadata::QueueUid> queues) {
  if (queues.empty()) {
    broker_.log().warning(LogArea::queue, "a queue in vhost '{}' has refused an MQTT will",
                          id.first);
    return false;
  }
  const auto repeat = [this, id, record](QueueEndpoint& queue) {
    return repeat_will(id, record, queue);
  };
  const auto done = [this, id] {
    if (find_open_job(id) != nullptr) settled(id, true);
  };
  if (!refused_wills_.keep({id.first, id.second, record->size(), repeat, done}, queues))
    return false;
  jobs_.at(id).awaited = as_awaited_queues(broker_, queues);
  store_awaited(id);
  return true;
}

PublishBatchRef Outbox::repeat_will(const Id& id, const BlockRef& record, QueueEndpoint& queue) {
  if (!has_room(Transfers::kKept)) return nullptr;
  const auto then = [this, alive = std::weak_ptr<char>(alive_), id, attempt = open_attempt(),
                     name = fnv1a_64(queue.def().name)](const PublishBatch& answer) {
    if (alive.expired()) return;
    // The answer may come while RefusedWills walks its lines.
    broker_.work().add([this, alive, id, attempt, name, is_taken = answer.rejected.empty()] {
      if (!alive.expired()) on_will_repeated(id, attempt, name, is_taken);
      return false;
    });
  };
  PublishBatchRef batch = publish_record(queue, record, then);
  broker_.env().want_turn();
  return batch;
}

void Outbox::on_will_repeated(const Id& id, std::uint64_t attempt, std::uint64_t queue,
                              bool is_taken) {
  const auto job = jobs_.find(id);
  if (!is_taken || job == jobs_.end()) {
    open_attempts_.erase(attempt);
    return pump();
  }
  job->second.attempts.push_back(attempt);
  if (job->second.outcome) return;  // The erasure closes the attempt.
  AwaitedQueues& awaited = job->second.awaited;
  if (const auto at = std::ranges::find(awaited, queue); at != awaited.end()) awaited.erase(at);
  awaited.empty() ? settled(id, true) : store_awaited(id);
}

/// The queues that have taken a waiting will may forget it once its entry leaves them out.
void Outbox::store_awaited(const Id& id) {
  Job* const job = find_open_job(id);
  if (job == nullptr || job->is_storing || job->attempts.empty()) return;
  const Entry* const entry = find_entry(broker_, id.first, id.second);
  auto outgoing = entry == nullptr ? std::nullopt : decode_outbox(entry->value);
  if (!outgoing || !has_lasting_transfers(broker_)) {
    close_attempts(*job, job->attempts.size());
    return pump();
  }
  outgoing->awaited = job->awaited;
  Change change{.vhost = id.first, .expect = {{id.second, entry->revision}}, .put = {*entry}};
  change.put.front().value = encode(*outgoing);
  job->is_storing = true;
  broker_.apply(change, [this, alive = std::weak_ptr<char>(alive_), id,
                         count = job->attempts.size()](const Result<void>& stored) {
    Job* const open = alive.expired() ? nullptr : find_open_job(id);
    if (open == nullptr || !std::exchange(open->is_storing, false)) return;
    if (!stored) return unstored_.push_back(id);
    close_attempts(*open, count);
    store_awaited(id);
    pump();
  });
}

Outbox::Job* Outbox::find_open_job(const Id& id) {
  const auto found = jobs_.find(id);
  return found == jobs_.end() || found->second.outcome ? nullptr : &found->second;
}

/// The packet id of a refused message is freed, so that the client can use it again. That is also
/// needed if another node has finished the message meanwhile, and has erased its entry.
void Outbox::refused(const Id& id, const std::string& packet_key, std::uint64_t revision,
                     const Refusal& refusal) {
  auto& erasure = jobs_.at(id).erasure;
  erasure.emplace_back(Change{.vhost = id.first, .erase = {id.second}});
  if (!packet_key.empty())
    erasure.emplace_back(Change{
        .vhost = id.first,
        .expect = {{packet_key, revision}},
        .put = {{.key = packet_key, .revision = new_revision(broker_), .value = encode(refusal)}}});
  erase(id, make_error(resource_refused, "a queue has refused the message"));
}

void Outbox::settled(const Id& id, bool routed) {
  jobs_.at(id).erasure.emplace_back(Change{.vhost = id.first, .erase = {id.second}});
  report(id, routed);
  erase(id, routed);
}

void Outbox::erase(const Id& id, const Result<bool>& outcome) {
  // The captured copy must not be const: Boost turns a moved const result<bool> into its truth
  // value.
  broker_.apply_all(jobs_.at(id).erasure, [this, alive = std::weak_ptr<char>(alive_), id,
                                           outcome = outcome](const Result<void>& erased) {
    if (alive.expired()) return;
    const auto is_left = [this](const auto& command) { return is_outstanding(broker_, command); };
    if (!erased && std::ranges::any_of(jobs_.at(id).erasure, is_left))
      return void(unerased_.emplace_back(id, outcome));
    report(id, outcome);
    close_attempts(jobs_.at(id), jobs_.at(id).attempts.size());
    jobs_.erase(id);
    pump();
  });
}

void Outbox::report(const Id& id, const Result<bool>& outcome) {
  Job& job = jobs_.at(id);
  job.outcome = outcome;
  for (const Done& done : std::exchange(job.waiting, {})) done(outcome);
}

void Outbox::tick() {
  for (const auto& [id, outcome] : std::exchange(unerased_, {})) erase(id, outcome);
  for (const Id& id : std::exchange(unstored_, {})) store_awaited(id);
  refused_wills_.tick();
}

}  // namespace warren::broker::mqtt_state

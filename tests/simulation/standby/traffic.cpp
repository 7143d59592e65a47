#include "tests/simulation/standby/traffic.h"

#include <utility>
#include <vector>

#include "cluster/metadata/inert.h"

namespace warren::simulation::sites {
namespace {

constexpr std::string_view kNoProperties("\0\0", 2);

void append_message(Block& block, const std::string& body) {
  broker::RecordHeader header{};
  header.body_size = static_cast<std::uint32_t>(body.size());
  header.flags = broker::kPersistent;
  header.expiration_ms = broker::kNoExpiration;
  body.copy(broker::append_record(block, header, "", "q", kNoProperties), body.size());
}

}  // namespace

void declare_queues(Cluster& site) {
  for (const std::string_view name : kQueueNames) {
    metadata::QueueDef def;
    def.vhost = "/";
    def.name = name;
    def.type = name == "jobs"     ? metadata::QueueType::classic
               : name == "events" ? metadata::QueueType::stream
                                  : metadata::QueueType::quorum;
    if (name == "inert") def.arguments.set(std::string(metadata::kInertArgument), FieldValue(true));
    if (name == "retry" || name == "inert") {
      def.arguments.set("x-message-ttl", FieldValue(std::int64_t{300}));
      def.arguments.set("x-dead-letter-exchange", FieldValue(std::string()));
      def.arguments.set("x-dead-letter-routing-key", FieldValue(std::string("orders")));
      def.arguments.set("x-dead-letter-strategy", FieldValue(std::string("at-least-once")));
      def.arguments.set("x-overflow", FieldValue(std::string("reject-publish")));
    }
    site.commit(metadata::DeclareQueue{std::move(def)});
  }
}

std::string Promises::missing(const std::set<std::string>& bodies) const {
  for (const auto& [body, at] : confirmed)
    if (!bodies.contains(body) && !acknowledged.contains(body)) return body;
  return "";
}

void publish_bulk(App& node, const std::string& queue, std::uint32_t count) {
  constexpr std::size_t kBodyBytes = 1024;
  const broker::PublishBatchRef batch(new broker::PublishBatch(nullptr));
  batch->block = Block::make(count * broker::record_bytes(0, 1, kNoProperties.size(), kBodyBytes));
  std::vector<broker::RecordRef> records(count);
  for (broker::RecordRef& record : records) {
    record = {batch->count++, static_cast<std::uint32_t>(batch->block->size())};
    std::string body = fmt::format("{}-{}", node.machine().site.world.now(), batch->count);
    body.resize(kBodyBytes);
    append_message(*batch->block, body);
  }
  batch->expect();
  node.broker().endpoint("/", queue)->publish(*batch, records);
  batch->answered();
  node.want_turn();
}

Client::Client(App& node, Promises& promises)
    : node_(node),
      promises_(promises),
      holder_(node.broker().next_holder()),
      source_(
          node.broker().endpoint("/", kQueueNames.at(node.machine().site.world.prng.below(2)))) {}

Client::~Client() {
  for (const auto& [number, batch] : unconfirmed_) batch->abandon();
  source_->release(holder_);
  node_.want_turn();
}

void Client::act() {
  Prng& prng = node_.machine().site.world.prng;
  node_.want_turn();
  if (prng.chance(1, 2)) return consume();
  publish(*node_.broker().endpoint("/", kQueueNames.at(prng.below(kQueueNames.size()))));
}

void Client::publish(broker::QueueEndpoint& queue) {
  const std::uint64_t number = ++promises_.published;
  const std::string body = fmt::format("{}-{}", queue.def().name, number);
  const broker::PublishBatchRef batch(new broker::PublishBatch(this));
  batch->block = Block::make(broker::record_bytes(0, 1, kNoProperties.size(), body.size()));
  append_message(*batch->block, body);
  batch->count = 1;
  batch->first_seq = number;
  unconfirmed_.emplace(number, batch);
  const broker::RecordRef only{0, 0};
  batch->expect();
  queue.publish(*batch, {&only, 1});
  batch->answered();
}

void Client::on_settled(broker::PublishBatch& batch) try {
  const auto kept = unconfirmed_.extract(batch.first_seq);
  if (!batch.rejected.empty() || batch.lost) return;
  const std::string body(broker::MessageView(batch.block->data()).body());
  node_.machine().site.world.trace("{} confirms {}", node_.machine().host, body);
  if (promises_.replaced == &node_.machine().site)
    throw Violation{"former-primary-is-silent",
                    fmt::format("{} confirms {}", node_.machine().host, body)};
  promises_.confirmed.emplace(body, node_.wall_ms());
} catch (const Violation& violation) {
  node_.machine().site.world.throw_later(violation);
}

void Client::consume() {
  if (const auto held = std::exchange(getter_->held, std::nullopt)) {
    promises_.acknowledged.insert(held->body);
    return source_->settle(holder_, {&held->position, 1}, broker::Settle::ack);
  }
  if (std::exchange(getter_->waits, true)) return;
  source_->get(holder_, false, [getter = getter_](const broker::GetResult& got) {
    getter->waits = false;
    if (got.delivery)
      getter->held = Held{got.delivery->position, std::string(got.delivery->message.body())};
  });
}

}  // namespace warren::simulation::sites

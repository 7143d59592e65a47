#include "node/broker/super_stream.h"

#include <fmt/format.h>

#include <memory>
#include <set>
#include <string>
#include <utility>

#include "node/access/limit_names.h"
#include "node/broker/attribution.h"
#include "node/broker/memory/definition_room.h"
#include "node/broker/object_limits.h"
#include "node/broker/policies/queue_arguments.h"

namespace warren::broker {

namespace {

/// Owner: the callback for which it waits.
struct SuperStreamCreation : std::enable_shared_from_this<SuperStreamCreation> {
  SuperStreamCreation(Broker& in, Actor by) : broker(in), actor(std::move(by)) {}

  /// Notes the names, and checks what would otherwise be refused half-way.
  Result<void> prepare(const std::vector<metadata::Command>& commands) {
    const metadata::QueueDef* last = nullptr;
    for (const metadata::Command& command : commands) {
      if (const auto* declare = std::get_if<metadata::DeclareExchange>(&command)) {
        vhost = declare->def.vhost;
        exchange = declare->def.name;
      } else if (const auto* stream = std::get_if<metadata::DeclareQueue>(&command)) {
        last = &stream->def;
        if (last->name.size() > kMaxNameBytes)
          return make_error(Errc::invalid_argument,
                            "the name of a partition is longer than 255 bytes");
        if (!streams.insert(last->name).second)
          return make_error(Errc::invalid_argument,
                            fmt::format("the partition '{}' is named twice", last->name));
      }
    }
    if (auto room = check_limits(broker, commands); !room) return room;
    for (const metadata::Command& command : commands)
      if (auto room = reserve_definition(broker, command); !room) return room;
    const metadata::Vhost* in = broker.catalogue().find_vhost(vhost);
    if (in == nullptr || last == nullptr) return {};
    const auto limit = access::limit_of(in->def.limits, access::kMaxQueues);
    if (!limit || in->queues.size() + streams.size() <= *limit) return {};
    return make_error(Errc::exhausted,
                      metadata::full_vhost_text(*last, static_cast<std::int64_t>(*limit)));
  }

  /// Deletes one stream after the other, and then the exchange unless a stream is still bound.
  void undo(const Error& refusal) {
    while (!streams.empty()) {
      const auto stream = broker.endpoint(vhost, streams.extract(streams.begin()).value());
      if (!stream || stream->def().type != metadata::QueueType::stream) continue;
      return undo_declaration_as(
          broker, actor, stream,
          [self = shared_from_this(), refusal](const QueueDeletion&) { self->undo(refusal); });
    }
    const auto* made = broker.catalogue().find_exchange(vhost, exchange);
    if (made == nullptr || made->arguments.find("x-super-stream") == nullptr) return done(refusal);
    Actor unawaited = actor;
    unawaited.requester = {};
    apply_as(broker, unawaited, metadata::DeleteExchange{vhost, exchange, true},
             [self = shared_from_this(), refusal](const Result<void>&) { self->done(refusal); });
  }

  Broker& broker;
  const Actor actor;
  std::string vhost, exchange;
  std::set<std::string> streams;
  std::function<void(Result<void>)> done;
};

}  // namespace

Result<std::vector<metadata::Command>> super_stream_declarations(
    const metadata::Catalogue& catalogue, const std::string& vhost, const std::string& name,
    const std::vector<std::string>& keys, const FieldTable& arguments) {
  if (name.empty() || name.starts_with("amq."))
    return make_error(Errc::invalid_argument,
                      fmt::format("'{}' is no name for a super stream", name));
  if (catalogue.find_exchange(vhost, name) != nullptr)
    return make_error(Errc::already_exists,
                      fmt::format("There is already an exchange '{}' in vhost '{}'", name, vhost));
  metadata::ExchangeDef exchange{vhost, name, "direct"};
  exchange.arguments.set("x-super-stream", FieldValue(true));
  std::vector<metadata::Command> commands{metadata::DeclareExchange{exchange}};
  for (std::size_t i = 0; i < keys.size(); ++i) {
    metadata::QueueDef stream{vhost, fmt::format("{}-{}", name, keys[i])};
    stream.type = metadata::QueueType::stream;
    stream.arguments = arguments;
    if (auto valid = validate_queue_arguments(stream); !valid) return valid.error();
    if (catalogue.find_queue(vhost, stream.name) != nullptr)
      return make_error(
          Errc::already_exists,
          fmt::format("There is already a queue '{}' in vhost '{}'", stream.name, vhost));
    metadata::BindingDef binding{vhost, name, stream.name, true, keys[i]};
    binding.arguments.set("x-stream-partition-order", FieldValue(static_cast<std::int64_t>(i)));
    stream.level = catalogue.cluster().level;
    commands.emplace_back(metadata::DeclareQueue{std::move(stream)});
    commands.emplace_back(metadata::Bind{std::move(binding)});
  }
  return commands;
}

Result<std::vector<metadata::Command>> super_stream_deletions(const metadata::Catalogue& catalogue,
                                                              const std::string& vhost,
                                                              const std::string& name) {
  const auto* exchange = catalogue.find_exchange(vhost, name);
  if (exchange == nullptr || exchange->arguments.find("x-super-stream") == nullptr)
    return make_error(Errc::not_found,
                      fmt::format("no super stream '{}' in vhost '{}'", name, vhost));
  std::vector<metadata::Command> commands;
  for (const metadata::BindingDef& binding : catalogue.bindings_from(vhost, name)) {
    const auto* queue =
        binding.to_queue ? catalogue.find_queue(vhost, binding.destination) : nullptr;
    if (queue != nullptr && queue->type == metadata::QueueType::stream)
      commands.emplace_back(metadata::DeleteQueue{vhost, queue->name, queue->uid});
  }
  commands.emplace_back(metadata::DeleteExchange{vhost, name, false});
  return commands;
}

void create_super_stream(Broker& broker, std::vector<metadata::Command> commands,
                         const Actor& actor, std::function<void(Result<void>)> done) {
  const auto creation = std::make_shared<SuperStreamCreation>(broker, actor);
  if (auto possible = creation->prepare(commands); !possible) return done(std::move(possible));
  creation->done = std::move(done);
  broker.apply_all(
      std::move(commands),
      [creation](Result<void> result) {
        // After any other refusal, the names may be those of another client's objects.
        if (result || result.error().code != Errc::exhausted)
          return creation->done(std::move(result));
        creation->undo(result.error());
      },
      actor);
}

}  // namespace warren::broker

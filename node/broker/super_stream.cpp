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

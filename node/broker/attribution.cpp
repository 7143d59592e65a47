#include "node/broker/attribution.h"

#include <utility>
#include <variant>

#include "node/broker/command_lines.h"
#include "node/broker/oversight/queue_protection.h"
#include "node/broker/turn/fan_outs.h"

namespace warren::broker {

std::shared_ptr<Attribution> Attribution::begin(Broker& broker, const Actor& actor,
                                                std::span<const metadata::Command> commands) {
  if (actor.user.empty()) return nullptr;
  const bool events = broker.events().on();
  const bool client = actor.via != "cli" && actor.via != "http" && actor.via != "boot";
  std::shared_ptr<Attribution> out;
  for (const metadata::Command& command : commands) {
    const auto level = client && is_routine_command(command) ? LogLevel::debug : LogLevel::info;
    if (!events && !(actor.audited() && broker.log().enabled(level, LogArea::audit))) continue;
    auto line = command_line(command);
    if (!line) continue;
    if (!out) out = std::make_shared<Attribution>(broker.log(), actor);
    auto ticket = events ? broker.events().expect(line->subject(), actor.user) : nullptr;
    out->entries_.push_back({std::move(*line), level, std::move(ticket)});
  }
  return out;
}

void Attribution::end(const Result<void>& result) {
  const std::vector<Entry> entries = std::exchange(entries_, {});
  for (const Entry& entry : entries) {
    if (result)
      entry.line.write(log_, actor_, entry.level);
    else  // the commands before the refused one have been applied
      entry.line.write_failed(
          log_, actor_, entries.size() > 1 ? Errc::cancelled : result.error().code, entry.level);
  }
}

Actor actor_of(const Client& client) {
  return {client.user(), client.peer().peer_host, client.protocol().via, client.name()};
}

void apply_as(Broker& broker, const Actor& actor, const metadata::Command& command,
              std::function<void(Result<void>)> done) {
  // A new virtual host gets its default limits first, because they are part of its line.
  if (std::holds_alternative<metadata::PutVhost>(command))
    return broker.apply_all(std::vector<metadata::Command>{command}, std::move(done), actor);
  auto attribution = Attribution::begin(broker, actor, {&command, 1});
  if (!attribution) return broker.apply(command, std::move(done), actor.requester);
  broker.apply(
      command,
      [attribution, done = std::move(done)](Result<void> result) {
        attribution->end(result);
        done(std::move(result));
      },
      actor.requester);
}

namespace {

/// A durable queue without a Raft group would forget the id in a restart. A single node loses no
/// answer, and would only pay for the record.
bool takes_purge_id(const Broker& broker, const metadata::QueueDef& def) {
  return broker.catalogue().members().size() != 1 && (def.moves() || !def.durable);
}

AuditLine with_messages(AuditLine line, const Figure& messages) {
  if (const auto count = messages.value())
    line.add_number("messages", static_cast<std::int64_t>(*count));
  if (!messages.is_exact()) line.add("counts", messages.certainty());
  return line;
}

void delete_and_audit(Broker& broker, const Actor& actor,
                      const std::shared_ptr<QueueEndpoint>& queue, const DeleteIf& condition,
                      DeletionWithDebts::Done done) {
  const AuditLine line =
      *command_line(metadata::DeleteQueue{queue->def().vhost, queue->def().name, 0});
  auto ticket = broker.events().on() ? broker.events().expect(line.subject(), actor.user) : nullptr;
  broker.flow().fan_outs().complete(queue->def().uid);
  delete_with_debts(broker, queue, condition,
                    [&log = broker.log(), actor, line, ticket,
                     done = std::move(done)](const DeletionWithDebts& end) {
                      if (end.refused == QueueError::none && end.result)
                        with_messages(line, end.messages).write(log, actor);
                      else if (end.refused == QueueError::none)
                        line.write_failed(log, actor, end.result.error().code);
                      done(end);
                    });
}

}  // namespace

void delete_queue_as(Broker& broker, const Actor& actor,
                     const std::shared_ptr<QueueEndpoint>& queue, DeleteIf condition,
                     DeletionWithDebts::Done done) {
  if (const auto allowed = check_unprotected(broker, queue->def()); !allowed)
    return done({{QueueError::none, allowed, 0}});
  condition.requester = actor.requester;
  delete_and_audit(broker, actor, queue, condition, std::move(done));
}

void undo_declaration_as(Broker& broker, const Actor& actor,
                         const std::shared_ptr<QueueEndpoint>& queue, QueueDeleter::Done done) {
  delete_and_audit(broker, actor, queue, {.unused = true, .empty = true}, std::move(done));
}

void purge_as(Broker& broker, const Actor& actor, QueueEndpoint& queue,
              const PendingRequest& request,
              std::function<void(const Asked<std::uint64_t>&)> done) {
  AuditLine line("purge_queue");
  line.add("vhost", queue.def().vhost).add("name", queue.def().name);
  if (request.id().sequence == 0 && takes_purge_id(broker, queue.def()))
    request.set_id({broker.options().self, broker.pipes().incarnation(), broker.next_holder()});
  broker.flow().fan_outs().complete(queue.def().uid);
  queue.purge(request, [&log = broker.log(), actor, line,
                        done = std::move(done)](const Asked<std::uint64_t>& removed) {
    if (removed.error == QueueError::none)
      AuditLine(line)
          .add_number("purged", static_cast<std::int64_t>(removed.value))
          .write(log, actor);
    else if (removed.error == QueueError::home_down)
      line.write_failed(log, actor, Errc::unavailable);
    done(removed);
  });
}

}  // namespace warren::broker

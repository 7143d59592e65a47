#include <cstdint>
#include <utility>
#include <vector>

#include "base/error_cause.h"
#include "node/broker/turn/fan_outs.h"
#include "node/clients/topology.h"
#include "node/protocols/amqp10/management/resources.h"
#include "node/wire/amqp10/message/from_basic.h"

namespace warren::amqp10::management {

namespace {

/// RabbitMQ's name for the type of the queues of direct reply-to.
constexpr const char* kReplyQueueType = "rabbit_volatile_queue";

std::string_view name_of_member(const broker::Broker& broker, std::uint64_t id) {
  const auto* member = broker.catalogue().find_member(id);
  return member == nullptr ? broker.options().node_name : member->name;
}

/// The client libraries require the number, so its certainty has a field of its own.
void write_message_count(Writer& w, const broker::Figure& messages) {
  w.string("message_count").ulong(messages.value_or_one());
  if (!messages.is_exact()) w.string("counts").string(messages.certainty());
}

Response describe_queue(int status, broker::Broker& broker, const metadata::QueueDef& def,
                        const broker::Figure& messages, std::uint64_t consumers,
                        bool of_replies = false) {
  const char* const type = of_replies ? kReplyQueueType : metadata::queue_type_name(def.type);
  Response response{status};
  Writer w(response.value);
  const auto map = w.begin_map();
  w.string("name").string(def.name).string("vhost").string(def.vhost).string("type").string(type);
  write_wide_boolean(w.string("durable"), def.durable);
  write_wide_boolean(w.string("exclusive"), def.exclusive);
  write_wide_boolean(w.string("auto_delete"), def.auto_delete);
  write_message_count(w, messages);
  w.string("consumer_count").uint(static_cast<std::uint32_t>(consumers));
  FieldTable arguments = def.arguments;
  if (!of_replies && arguments.find("x-queue-type") == nullptr)
    arguments.set("x-queue-type", FieldValue(type));
  write_arguments(w.string("arguments"), arguments);
  // Until a new queue has elected its leader, its home is the node that is going to lead.
  const std::uint64_t leader = def.moves() ? broker.queues().leader_of(def.uid) : 0;
  w.string("leader").string(name_of_member(broker, leader != 0 ? leader : def.home));
  std::vector<std::string_view> replicas;
  replicas.reserve(def.replicas.size() + 1);
  for (const std::uint64_t id : def.replicas) replicas.push_back(name_of_member(broker, id));
  if (replicas.empty()) replicas.push_back(name_of_member(broker, def.home));
  w.string("replicas").string_array(replicas).end_map(map);
  return response;
}

Response queue_not_found(const Call& call, std::string_view name) {
  return refusal(404, call.caller.where("queue", name) + " not found");
}

void describe_unserved(const Call& call, const std::shared_ptr<broker::QueueEndpoint>& queue) {
  call.caller.broker().env().estimate_queue(
      queue->def().uid,
      [call, queue, alive = call.caller.alive()](const broker::QueueEstimate& estimate) {
        if (alive.expired()) return;
        call.reply(describe_queue(200, call.caller.broker(), queue->def(), estimate.messages,
                                  estimate.consumers.value().value_or(0)));
      });
}

void describe_existing(const Call& call, const std::string& name, broker::Attempt attempt = {}) {
  const auto again = [call, name](broker::Attempt next) { describe_existing(call, name, next); };
  const auto queue = call.caller.broker().endpoint(call.caller.vhost_name(), name);
  if (!queue) {
    const Error missing = make_error(Errc::not_found, "no " + call.caller.where("queue", name));
    if (call.caller.may_retry(missing, attempt)) return call.caller.retry(missing, attempt, again);
    if (attempt.in_vain) return call.fail(final_error(call.caller, missing, attempt), 404);
    return call.reply(queue_not_found(call, name));
  }
  broker::note_passive_declaration(call.caller.broker(), *queue);
  call.caller.broker().flow().fan_outs().complete(queue->def().uid);
  queue->ask_depth([call, queue, attempt, again,
                    alive = call.caller.alive()](const broker::Asked<broker::QueueDepth>& depth) {
    if (alive.expired()) return;
    if (depth.error == broker::QueueError::gone)
      return call.reply(queue_not_found(call, queue->def().name));
    if (depth.error == broker::QueueError::none)
      return call.reply(describe_queue(200, call.caller.broker(), queue->def(), depth.value.ready,
                                       depth.value.consumers));
    if (depth.error == broker::QueueError::home_down &&
        may_await_leader(call.caller.asker(), queue->def()))
      return describe_unserved(call, queue);
    const Error error = call.caller.error_of(depth.error, queue->def());
    if (call.caller.may_retry(error, attempt)) return call.caller.retry(error, attempt, again);
    call.reply(refusal(503, error.text));
  });
}

/// Tells a replier whether the requester of direct reply-to is still connected.
void describe_reply_queue(const Call& call, const std::string& name) {
  broker::Broker& broker = call.caller.broker();
  const std::uint64_t member = broker::reply_member(name);
  const auto answer = [call, name, member, alive = call.caller.alive()](bool known) {
    if (alive.expired()) return;
    if (!known) return call.reply(queue_not_found(call, name));
    metadata::QueueDef def;
    def.vhost = call.caller.vhost_name();
    def.name = name;
    def.durable = false;
    def.auto_delete = true;
    def.home = member;
    call.reply(describe_queue(200, call.caller.broker(), def, 0, 1, true));
  };
  if (member == 0 || member == broker.options().self)
    answer(broker.replies().find(name) != nullptr);
  else
    broker.pipes().ask_reply(member, name, answer);
}

/// A wrong argument is a conflict, but a property that the queue type lacks is a bad request.
int status_of_refused_queue(const Error& error) {
  if (error.cause == Cause::invalid_queue_property) return 400;
  return error.code == Errc::conflict || error.code == Errc::invalid_argument ? 409 : 400;
}

auto reply_with_count(const Call& call) {
  return [call](const auto& removed) {
    if (!removed)
      return call.fail(removed.error(), removed.error().code == Errc::not_found ? 404 : 400);
    Response response{200};
    Writer w(response.value);
    const auto map = w.begin_map();
    write_message_count(w, *removed);
    w.end_map(map);
    call.reply(response);
  };
}

}  // namespace

void get_queue(const Call& call, const std::string& name) {
  if (name.starts_with(broker::kReplyToPrefix) && name.size() <= broker::kMaxNameBytes)
    return describe_reply_queue(call, name);
  describe_existing(call, name);
}

void put_queue(const Call& call, const std::string& name, const Value& body) {
  metadata::QueueDef def;
  const Field fields[] = {{.name = "durable", .flag = &def.durable},
                          {.name = "exclusive", .flag = &def.exclusive},
                          {.name = "auto_delete", .flag = &def.auto_delete},
                          {.name = "arguments", .table = &def.arguments}};
  if (auto refused = read_fields(body, "queue", fields)) return call.reply(*refused);
  if (name.empty()) return call.reply(refusal(400, "declare queue with empty name not allowed"));
  if (auto refused = check_name(name)) return call.reply(*refused);
  if (auto refused = check_not_reserved(call, "queue", name)) return call.reply(*refused);
  def.vhost = call.caller.vhost_name();
  def.name = name;
  def.user = call.caller.who().name;
  def.owner_connection = def.exclusive ? call.caller.asker().connection : 0;
  def.home = call.caller.broker().options().self;
  def.level = metadata::CompatLevel::v4_2;
  call.topology.declare_queue({std::move(def)}, [call, name](const Result<bool>& made) {
    if (!made) return call.fail(made.error(), status_of_refused_queue(made.error()));
    broker::Broker& broker = call.caller.broker();
    const auto* created = broker.catalogue().find_queue(call.caller.vhost_name(), name);
    if (!*made || created == nullptr) return describe_existing(call, name);
    call.reply(describe_queue(201, broker, *created, 0, 0));
  });
}

void delete_queue(const Call& call, const std::string& name) {
  if (auto refused = check_name(name)) return call.reply(*refused);
  call.topology.delete_queue(name, {}, reply_with_count(call));
}

void purge_queue(const Call& call, const std::string& name) {
  const auto* def = call.caller.broker().catalogue().find_queue(call.caller.vhost_name(), name);
  if (def != nullptr && def->type == metadata::QueueType::stream && call.caller.may_read(name))
    return call.reply(refusal(400, "purge not supported by " + call.caller.where("queue", name)));
  call.topology.purge(name, reply_with_count(call));
}

}  // namespace warren::amqp10::management

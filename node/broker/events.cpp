#include "node/broker/events.h"

#include "node/broker/definitions/logout_record.h"
#include "node/message/properties.h"
#include "node/broker/command_lines.h"
#include "node/broker/broker.h"

#include <algorithm>
#include <map>
#include <utility>

namespace warren::broker {

namespace {

using Pairs = std::initializer_list<std::pair<const char*, std::string>>;

FieldTable texts(Pairs pairs) {
  FieldTable table;
  for (const auto& [name, value] : pairs) table.set(name, FieldValue(value));
  return table;
}

FieldTable performed_by(const std::string& user, FieldTable data) {
  data.set("user_who_performed_action", FieldValue(user.empty() ? std::string(kInternalUser) : user));
  return data;
}

FieldTable describe(const metadata::QueueDef& def) {
  FieldTable t = texts({{"name", def.name}, {"vhost", def.vhost}, {"type", metadata::queue_type_name(def.type)}});
  t.set("durable", FieldValue(def.durable));
  t.set("auto_delete", FieldValue(def.auto_delete));
  t.set("exclusive", FieldValue(def.exclusive));
  t.set("arguments", FieldValue(def.arguments));
  return t;
}

FieldTable describe(const metadata::ExchangeDef& def) {
  FieldTable t = texts({{"name", def.name}, {"vhost", def.vhost}, {"type", def.type}});
  t.set("durable", FieldValue(def.durable));
  t.set("auto_delete", FieldValue(def.auto_delete));
  t.set("internal", FieldValue(def.internal));
  t.set("arguments", FieldValue(def.arguments));
  return t;
}

FieldTable describe(const metadata::BindingDef& def) {
  FieldTable t = texts({{"source_name", def.source}, {"source_kind", "exchange"},
                        {"destination_name", def.destination},
                        {"destination_kind", def.to_queue ? "queue" : "exchange"},
                        {"routing_key", def.routing_key}, {"vhost", def.vhost}});
  t.set("arguments", FieldValue(def.arguments));
  return t;
}

FieldTable describe(const Client& session) {
  const auto& peer = session.peer();
  FieldTable t = texts({{"name", session.name()}, {"user", session.user()}, {"vhost", session.vhost_name()},
                        {"host", peer.host}, {"peer_host", peer.peer_host}, {"protocol", session.protocol().listed},
                        {"auth_mechanism", session.mechanism()},
                        {"user_provided_name", session.user_provided_name()}});
  t.set("port", FieldValue(static_cast<std::int32_t>(peer.port)));
  t.set("peer_port", FieldValue(static_cast<std::int32_t>(peer.peer_port)));
  t.set("ssl", FieldValue(peer.tls));
  t.set("client_properties", FieldValue(session.properties()));
  return t;
}

using Found = std::vector<std::pair<std::string, FieldTable>>;

/// Compares a command with the catalogue as it stands before it.
struct CommandEvents {
  const metadata::Catalogue& catalogue;
  const std::string& author;
  Found found;

  void add(const char* key, FieldTable data) { found.emplace_back(key, performed_by(author, std::move(data))); }

  void operator()(const metadata::PutUser& c) {
    const auto* old = catalogue.find_user(c.def.name);
    if (old == nullptr) return add("user.created", texts({{"name", c.def.name}}));
    if (old->password_hash != c.def.password_hash)
      add(c.def.password_hash.empty() ? "user.password.cleared" : "user.password.changed",
          texts({{"name", c.def.name}}));
    if (old->tags != c.def.tags) {
      FieldTable data = texts({{"name", c.def.name}});
      FieldArray tags;
      for (const auto& tag : c.def.tags) tags.emplace_back(FieldValue(tag));
      data.set("tags", FieldValue(std::move(tags)));
      add("user.tags.set", std::move(data));
    }
  }
  void operator()(const metadata::DeleteUser& c) { add("user.deleted", texts({{"name", c.name}})); }
  void operator()(const metadata::PutPermission& c) {
    add("permission.created", texts({{"user", c.def.user}, {"vhost", c.def.vhost},
                                     {"configure", c.def.configure}, {"write", c.def.write},
                                     {"read", c.def.read}}));
  }
  void operator()(const metadata::DeletePermission& c) {
    add("permission.deleted", texts({{"user", c.user}, {"vhost", c.vhost}}));
  }
  void operator()(const metadata::PutTopicPermission& c) {
    add("topic.permission.created", texts({{"user", c.def.user}, {"vhost", c.def.vhost},
                                           {"exchange", c.def.exchange}, {"write", c.def.write},
                                           {"read", c.def.read}}));
  }
  void operator()(const metadata::DeleteTopicPermission& c) {
    add("topic.permission.deleted", texts({{"user", c.user}, {"vhost", c.vhost}, {"exchange", c.exchange}}));
  }
  void operator()(const metadata::AlterQueue& c) {
    const metadata::QueueDef* before = catalogue.find_queue(c.uid);
    if (before == nullptr) return;
    metadata::QueueDef after = *before;
    after.type = c.type;
    after.arguments = c.arguments;
    add("queue.altered", describe(after));
  }
  void operator()(const metadata::PutPolicy& c) {
    add("policy.set", texts({{"name", c.def.name}, {"vhost", c.def.vhost}, {"pattern", c.def.pattern},
                             {"apply-to", c.def.apply_to}, {"definition", c.def.definition}}));
  }
  void operator()(const metadata::DeletePolicy& c) {
    add("policy.cleared", texts({{"name", c.name}, {"vhost", c.vhost}}));
  }
  void operator()(const metadata::PutParameter& c) {
    if (c.def.vhost.empty() && is_hidden_record(c.def.name)) return;
    add("parameter.set", texts({{"name", c.def.name}, {"vhost", c.def.vhost}, {"component", c.def.component}}));
  }
  void operator()(const metadata::DeleteParameter& c) {
    if (c.vhost.empty() && is_hidden_record(c.name)) return;
    add("parameter.cleared", texts({{"name", c.name}, {"vhost", c.vhost}, {"component", c.component}}));
  }
  void operator()(const metadata::PutVhost& c) {
    const auto* old = catalogue.find_vhost(c.def.name);
    if (old == nullptr) return add("vhost.created", texts({{"name", c.def.name}}));
    if (old->def.limits != c.def.limits)
      add(c.def.limits.empty() ? "vhost.limits.cleared" : "vhost.limits.set", texts({{"name", c.def.name}}));
  }
  template <class Other>
  void operator()(const Other&) {}  // told by its effects
};

}  // namespace

struct Events::Registered {
  std::vector<std::weak_ptr<const Listener>> listeners;
  std::multimap<std::string, std::string> authors;  ///< by subject, the oldest first; "" = taken
};

Events::Events(Broker& broker) : broker_(broker), registered_(std::make_shared<Registered>()) {}

VhostRuntime* Events::exchange_home() const {
  VhostRuntime* vhost = broker_.vhost("/");
  return vhost != nullptr && vhost->router.has_exchange(kEventExchange) ? vhost : nullptr;
}

void Events::listen(const std::shared_ptr<const Listener>& listener) {
  std::erase_if(registered_->listeners, [](const auto& one) { return one.expired(); });
  registered_->listeners.push_back(listener);
}

bool Events::on() const {
  return exchange_home() != nullptr ||
         std::any_of(registered_->listeners.begin(), registered_->listeners.end(), [](const auto& one) { return !one.expired(); });
}

void Events::emit(std::string_view key, FieldTable data) {
  data.set("timestamp_in_ms", FieldValue(static_cast<std::int64_t>(broker_.wall_ms())));
  for (const auto& one : registered_->listeners)
    if (const auto listener = one.lock()) (*listener)(key, data);
  VhostRuntime* vhost = exchange_home();
  if (vhost == nullptr) return;
  amqp::BasicProperties properties;
  properties.headers = std::move(data);
  properties.delivery_mode = std::uint8_t{2};
  properties.timestamp = static_cast<std::uint64_t>(broker_.wall_ms()) / 1000;
  const std::string routing_key(key);
  broker_.publish_internal(*vhost, kEventExchange, {&routing_key, 1},
                           amqp::encode_properties(properties), {});
}

std::shared_ptr<const void> Events::expect(std::string subject, std::string user) {
  const auto entry = registered_->authors.emplace(std::move(subject), std::move(user));
  return std::shared_ptr<const void>(&*entry, [all = registered_, entry](const void*) { all->authors.erase(entry); });
}

std::string Events::take_author(const metadata::Command& command) {
  if (registered_->authors.empty()) return {};
  // A deletion with a condition is proposed by uid.
  const auto* several = std::get_if<metadata::DeleteQueues>(&command);
  const auto* queue = several != nullptr && several->uids.size() == 1 ? broker_.catalogue().find_queue(several->uids[0]) : nullptr;
  const auto line = queue != nullptr ? command_line(metadata::DeleteQueue{queue->vhost, queue->name, 0}) : command_line(command);
  if (!line) return {};
  for (auto [at, end] = registered_->authors.equal_range(line->subject()); at != end; ++at)
    if (!at->second.empty()) return std::exchange(at->second, {});
  return {};
}

std::shared_ptr<const std::string> Events::act_as(std::string user) {
  // An effect may end a connection, whose queues then go by commands within this one.
  std::shared_ptr<const std::string> author(new std::string(std::move(user)),
                                            [this, outer = author_](const std::string* own) {
                                              author_ = outer;
                                              delete own;
                                            });
  author_ = author.get();
  return author;
}

Events::Change Events::of_command(const metadata::Command& command) {
  if (!on()) return {};
  auto author = act_as(take_author(command));
  CommandEvents events{broker_.catalogue(), *author, {}};
  std::visit(events, command);
  return {std::move(events.found), std::move(author)};
}

void Events::of_effect(const metadata::Effect& effect, bool fresh) {
  if (!on()) return;
  const std::string author = author_ == nullptr ? std::string() : *author_;
  if (const auto* e = std::get_if<metadata::QueuePut>(&effect); e != nullptr && fresh && !e->def->delays)
    emit("queue.created", performed_by(author.empty() ? e->def->user : author, describe(e->def)));
  if (const auto* e = std::get_if<metadata::QueueDeleted>(&effect); e != nullptr && !e->def->delays)
    emit("queue.deleted", performed_by(author, describe(e->def)));
  if (const auto* e = std::get_if<metadata::ExchangePut>(&effect); e != nullptr && fresh)
    emit("exchange.created", performed_by(author.empty() ? e->def.user : author, describe(e->def)));
  if (const auto* e = std::get_if<metadata::ExchangeDeleted>(&effect))
    emit("exchange.deleted", performed_by(author, texts({{"name", e->name}, {"vhost", e->vhost}})));
  if (const auto* e = std::get_if<metadata::BindingPut>(&effect))
    emit("binding.created", performed_by(author, describe(e->def)));
  if (const auto* e = std::get_if<metadata::BindingDeleted>(&effect))
    emit("binding.deleted", performed_by(author, describe(e->def)));
  if (const auto* e = std::get_if<metadata::VhostDeleted>(&effect))
    emit("vhost.deleted", performed_by(author, texts({{"name", e->name}})));
}

void Events::connection(const Client& session, bool created) {
  if (on()) emit(created ? "connection.created" : "connection.closed", performed_by(session.user(), describe(session)));
}

void Events::channel(const Client& session, std::uint16_t number, bool created) {
  if (!on()) return;
  FieldTable data = texts({{"connection", session.name()}, {"user", session.user()}, {"vhost", session.vhost_name()},
                           {"name", session.channel_name(number)}});
  data.set("number", FieldValue(static_cast<std::int32_t>(number)));
  emit(created ? "channel.created" : "channel.closed", performed_by(session.user(), std::move(data)));
}

void Events::consumer(const Client& session, std::uint16_t channel, const std::string& tag,
                      const metadata::QueueDef& queue, bool ack_required, bool created) {
  if (!on()) return;
  FieldTable data = texts({{"consumer_tag", tag}, {"queue", queue.name}, {"vhost", queue.vhost},
                           {"channel", session.channel_name(channel)}});
  data.set("ack_required", FieldValue(ack_required));
  emit(created ? "consumer.created" : "consumer.deleted", performed_by(session.user(), std::move(data)));
}

void Events::login(const Client& session, std::string_view user, bool success, std::string_view why) {
  if (!on()) return;
  FieldTable data = texts({{"name", std::string(user)}, {"connection_name", session.name()},
                           {"connection_type", "network"}, {"protocol", session.protocol().listed},
                           {"auth_mechanism", session.mechanism()}, {"peer_host", session.peer().peer_host}});
  if (!success) data.set("error", FieldValue(std::string(why)));
  emit(success ? "user.authentication.success" : "user.authentication.failure", std::move(data));
}

void Events::alarm(const std::string& node, const std::string& resource, bool set) {
  if (on()) emit(set ? "alarm.set" : "alarm.cleared", texts({{"node", node}, {"resource", resource}}));
}

}  // namespace warren::broker

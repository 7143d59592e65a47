#include "node/protocols/mqtt/connect_rights.h"

#include <cstddef>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "node/clients/topic_rights.h"
#include "node/wire/mqtt/topic.h"

namespace warren::broker {
namespace {

/// Owner: the call that runs it, or the callback for which it waits.
class ConnectCheck : public std::enable_shared_from_this<ConnectCheck> {
 public:
  using Done = std::function<void(Result<mqtt_state::Connect>)>;

  ConnectCheck(MqttContext& context, mqtt_state::Connect wanted, Done done)
      : context_(context), wanted_(std::move(wanted)), done_(std::move(done)) {}

  void check_session(Attempt attempt) {
    if (const auto allowed = may_open(); !allowed)
      return refuse(allowed.error(), attempt, &ConnectCheck::check_session);
    find_resumed_bindings();
    check_bindings(attempt);
  }

 private:
  using Permission = access::Permission;
  using Kind = access::ResourceKind;

  Result<void> require(Permission permission, Kind kind, const std::string& name) const {
    return context_.broker().access().require(context_.caller.who(), wanted_.vhost, permission,
                                              kind, name);
  }

  Result<void> may_open() const {
    // The holder of a session can have its queues deleted.
    for (const std::string& queue : wanted_.queues)
      if (context_.broker().catalogue().find_queue(wanted_.vhost, queue) != nullptr)
        if (auto allowed = require(Permission::configure, Kind::queue, queue); !allowed)
          return allowed;
    if (!wanted_.will) return wanted_.expiry_s == 0 ? Result<void>() : may_store_session();
    const std::string key = mqtt::to_routing_key(wanted_.will->message.topic);
    const std::string_view whole(key);
    return may_publish(context_.broker(), context_.caller.asker(), wanted_.vhost,
                       context_.options.exchange, {&whole, 1});
  }

  /// A stored session takes room that all virtual hosts share, so its client must be allowed to
  /// publish or to receive.
  Result<void> may_store_session() const {
    auto allowed = require(Permission::write, Kind::exchange, context_.options.exchange);
    for (const std::string& queue : wanted_.queues)
      if (!allowed && !is_outage(allowed.error()))
        allowed = require(Permission::read, Kind::queue, queue);
    return allowed;
  }

  /// Another user may have made the subscriptions under the same client id.
  void find_resumed_bindings() {
    const metadata::Catalogue& catalogue = context_.broker().catalogue();
    const access::Identity& who = context_.caller.who();
    const std::string& exchange = context_.options.exchange;
    if (wanted_.clean_start ||
        (!who.token && !who.remote &&
         catalogue.find_topic_permission(who.name, wanted_.vhost, exchange) == nullptr))
      return;
    for (const std::string& queue : wanted_.queues) {
      const metadata::QueueDef* def = catalogue.find_queue(wanted_.vhost, queue);
      if (def == nullptr || def->exclusive) continue;
      for (metadata::BindingDef& binding : catalogue.bindings_to(wanted_.vhost, queue, true))
        if (binding.source == exchange) unchecked_.push_back(std::move(binding));
    }
  }

  void check_bindings(Attempt attempt) {
    Broker& broker = context_.broker();
    const auto* source = broker.catalogue().find_exchange(wanted_.vhost, context_.options.exchange);
    for (; source != nullptr && !unchecked_.empty(); unchecked_.pop_back(), attempt = {}) {
      const auto allowed =
          may_read_topics(broker, context_.caller.asker(), *source, unchecked_.back());
      if (!allowed) return refuse(allowed.error(), attempt, &ConnectCheck::check_bindings);
    }
    done_(std::move(wanted_));
  }

  void refuse(const Error& error, Attempt attempt, void (ConnectCheck::*again)(Attempt)) {
    if (!context_.caller.may_retry(error, attempt)) return done_(error);
    context_.caller.retry(error, attempt, [self = shared_from_this(), again](Attempt next) {
      ((*self).*again)(next);
    });
  }

  MqttContext& context_;
  mqtt_state::Connect wanted_;
  const Done done_;
  std::vector<metadata::BindingDef> unchecked_;
};

}  // namespace

void require_connect_rights(MqttContext& context, mqtt_state::Connect wanted,
                            std::function<void(Result<mqtt_state::Connect>)> done) {
  std::make_shared<ConnectCheck>(context, std::move(wanted), std::move(done))->check_session({});
}

}  // namespace warren::broker

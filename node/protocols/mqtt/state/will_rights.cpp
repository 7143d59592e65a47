#include "node/protocols/mqtt/state/will_rights.h"

#include <optional>
#include <utility>

#include "base/text.h"
#include "node/access/access.h"
#include "node/broker/broker.h"
#include "node/wire/mqtt/topic.h"

namespace warren::broker::mqtt_state {

namespace {

/// The publish that a will amounts to.
struct WillTarget {
  std::string vhost, client_id, exchange;
  std::optional<std::string> key;  ///< set if the exchange checks topics
};

WillTarget target_of_will(const Broker& broker, const Entry& session, const Will& will) {
  WillTarget target{session.vhost, session.key.substr(1),
                    std::string(will.message.view().exchange()), std::nullopt};
  const auto* exchange = broker.catalogue().find_exchange(target.vhost, target.exchange);
  if (exchange != nullptr && (exchange->type == "topic" ||
                              (!will.user.empty() && exchange->arguments.find("x-delayed-type"))))
    target.key = mqtt::to_routing_key(will.message.topic);
  return target;
}

void log_dropped_will(Broker& broker, const WillTarget& target) {
  broker.log().warning(LogArea::connection,
                       "the will of MQTT client '{}' in vhost '{}' is dropped, because its user "
                       "has been deleted or may no longer publish it",
                       printable(target.client_id.substr(0, kMaxNameBytes)), target.vhost);
}

void await_will_verdict(const std::shared_ptr<access::RemoteLogin>& login, const WillTarget& target,
                        const std::function<void(bool)>& done) {
  constexpr auto kWrite = access::Permission::write;
  std::optional<bool> granted = login->allows_vhost(target.vhost);
  if (granted == true)
    granted = login->allows_resource(target.vhost, kWrite, access::ResourceKind::exchange,
                                     target.exchange);
  if (granted == true && target.key)
    granted = login->allows_topic(target.vhost, kWrite, target.exchange, *target.key);
  if (granted) return done(*granted);
  // The open question keeps the login alive until its answer has been passed on.
  login->when_answered([weak = std::weak_ptr(login), target, done] {
    await_will_verdict(weak.lock(), target, done);
  });
}

}  // namespace

bool may_publish_will(Broker& broker, const Entry& session, const Will& will) {
  if (will.user.empty()) return true;
  constexpr auto kWrite = access::Permission::write;
  const access::Identity who(will.user);
  const WillTarget target = target_of_will(broker, session, will);
  if (broker.access().can(who, target.vhost, kWrite, target.exchange) &&
      (!target.key || broker.access().can_use_topic(who, target.vhost, target.exchange, *target.key,
                                                    kWrite, {target.client_id})))
    return true;
  log_dropped_will(broker, target);
  return false;
}

void ask_backend_about_will(Broker& broker, std::weak_ptr<char> life,
                            const std::shared_ptr<access::RemoteLogin>& login, const Entry& session,
                            std::function<void(bool)> done) {
  const auto record = decode_session(session.value);
  if (!record || !record->will) return done(true);
  const WillTarget target = target_of_will(broker, session, *record->will);
  login->forget_answers();
  await_will_verdict(
      login, target,
      [&broker, life = std::move(life), target, done = std::move(done)](bool granted) {
        if (life.expired()) return;
        if (!granted) log_dropped_will(broker, target);
        done(granted);
      });
}

}  // namespace warren::broker::mqtt_state

// Carries out CONNECT: the login, the virtual host, the will, the session, and CONNACK.

#include <algorithm>
#include <array>
#include <utility>

#include "node/protocols/mqtt/connect_rights.h"
#include "node/protocols/mqtt/login.h"
#include "node/protocols/mqtt/session.h"
#include "node/protocols/mqtt/state/sessions.h"

namespace warren::broker {

using mqtt::PropertyId;
using mqtt::Reason;

namespace {

const ProtocolNames& mqtt_protocol_names(mqtt::Version version, bool web) {
  static constexpr std::array<ProtocolNames, 6> kNames{
      {{"MQTT 3-1", "MQTT", "mqtt310", "mqtt"},
       {"MQTT 3-1-1", "MQTT", "mqtt311", "mqtt"},
       {"MQTT 5-0", "MQTT", "mqtt50", "mqtt"},
       {"Web MQTT 3-1", "Web MQTT", "mqtt310", "mqtt"},
       {"Web MQTT 3-1-1", "Web MQTT", "mqtt311", "mqtt"},
       {"Web MQTT 5-0", "Web MQTT", "mqtt50", "mqtt"}}};
  return kNames[static_cast<std::size_t>(version) - (web ? 0 : 3)];
}

FieldTable mqtt_client_properties(const std::string& client_id,
                                  const mqtt::Properties& properties) {
  FieldTable table, user;
  table.set("client_id", FieldValue(client_id));
  mqtt::FieldReader list(properties.encoded);
  constexpr std::size_t kListedMax = 64;
  for (mqtt::Property property; mqtt::next_property(list, property) && user.size() < kListedMax;)
    if (property.id == PropertyId::user_property && property.name.size() <= kMaxNameBytes)
      user.set(std::string(property.name), FieldValue(std::string(property.text)));
  if (!user.empty()) table.set("user_property", FieldValue(std::move(user)));
  return table;
}

}  // namespace

void MqttSession::on_connect(std::string_view body) {
  state_ = ClientState::opening;
  timers_.end_step();
  opening_ = std::make_unique<Opening>();
  opening_->bytes = body;
  mqtt::Connect& connect = opening_->connect;
  mqtt::Verdict verdict = mqtt::decode_connect(opening_->bytes, connect);
  version_ = connect.version;
  set_protocol(mqtt_protocol_names(version_, options_.web));
  if (const auto most =
          verdict ? std::nullopt : connect.properties.number(PropertyId::maximum_packet_size))
    opening_->maximum_packet_size = std::min(*most, mqtt::kVarintMax);
  if (!verdict && connect.properties.find(PropertyId::authentication_method))
    verdict = {Reason::bad_authentication_method, "enhanced authentication is not supported"};
  if (!verdict) verdict = choose_client_id();
  if (verdict) return fail(verdict->reason, verdict->text);
  clean_start_ = connect.clean_start;
  has_will_ = connect.will.has_value();
  keep_alive_s_ = connect.keep_alive_s;
  properties_ = mqtt_client_properties(client_id(), connect.properties);
  const auto login = mqtt_login_of(connect, peer(), options_, broker().catalogue());
  if (!login) {
    refuse_login("PLAIN", login.error().text);
    return fail(Reason::bad_user_name_or_password, "the login was refused", LogLevel::info);
  }
  Done enter = [this, vhost = login->vhost](const Result<void>& known) {
    if (!known && known.error().code == Errc::unavailable)
      return fail(Reason::server_unavailable, "a login backend is unavailable", LogLevel::info);
    if (!known)
      return fail(known.error().code == Errc::permission_denied ? Reason::not_authorized
                                                                : Reason::bad_user_name_or_password,
                  "the login was refused", LogLevel::info);
    enter_vhost(vhost, [this](const Result<void>& entered) {
      if (entered) return on_vhost_entered();
      const Error& error = entered.error();
      if (error.code == Errc::unavailable) return fail(Reason::server_unavailable, error.text);
      fail(
          error.code == Errc::not_found ? Reason::bad_user_name_or_password : mqtt_reason_of(error),
          error.text);
    });
  };
  log_in(login->mechanism, login->claim, std::move(enter), login->vhost);
}

mqtt::Verdict MqttSession::choose_client_id() {
  const mqtt::Connect& connect = opening_->connect;
  const auto& certified = peer().cert_client_id;
  if (certified && certified->empty())
    return mqtt::Violation{Reason::client_identifier_not_valid,
                           "the client has no certificate that names a client id"};
  if (certified && *certified != connect.client_id)
    return mqtt::Violation{Reason::client_identifier_not_valid,
                           "the client id differs from that in the certificate"};
  opening_->assigned_id = connect.client_id.empty();
  if (opening_->assigned_id && version_ == mqtt::Version::v31)
    return mqtt::Violation{Reason::client_identifier_not_valid, "the client id is empty"};
  if (opening_->assigned_id && version_ != mqtt::Version::v5 && !connect.clean_start)
    return mqtt::Violation{Reason::client_identifier_not_valid,
                           "an empty client id needs a clean session"};
  set_client_id(opening_->assigned_id ? broker().random_name("") : std::string(connect.client_id));
  return {};
}

void MqttSession::on_vhost_entered() {
  const mqtt::Connect& connect = opening_->connect;
  context_ = std::make_unique<MqttContext>(*this, options_, version_);
  MqttContext& context = *context_;
  context.caller.outage_wait.set_limit(kBriefWaitMs);
  const auto number = [&](PropertyId id, std::uint32_t otherwise) {
    return connect.properties.number(id).value_or(otherwise);
  };
  context.limits = {static_cast<std::uint16_t>(number(PropertyId::receive_maximum, 65'535)),
                    static_cast<std::uint16_t>(number(PropertyId::topic_alias_maximum, 0)),
                    opening_->maximum_packet_size};
  const std::uint32_t before_v5 =
      version_ == mqtt::Version::v5 || connect.clean_start ? 0 : mqtt_state::kNeverExpires;
  context.session_expiry_s =
      std::min(number(PropertyId::session_expiry, before_v5), options_.max_session_expiry_s);
  if (!choose_connack_properties())
    return fail(Reason::packet_too_large, "CONNACK exceeds the client's maximum packet size");
  mqtt_state::Connect wanted{
      vhost_name(),
      client_id(),
      connect.clean_start,
      context.session_expiry_s,
      {},
      {mqtt_session_queue(client_id(), false), mqtt_session_queue(client_id(), true)}};
  wanted.unread_ms = peer().unread_ms;
  if (const auto& will = connect.will) {
    if (will->payload.size() > broker().options().max_message_size)
      return fail(Reason::quota_exceeded, "the will is larger than max_message_size");
    MqttEncoder encoder;
    if (options_.annotates_client_id) encoder.annotate_with(client_id());
    encoder.set_topic(will->topic);
    encoder.encode(*will, {}, broker().wall_ms());
    wanted.will = {encoder.stored(options_.exchange, *will, broker().wall_ms()),
                   will->properties.number(PropertyId::will_delay).value_or(0),
                   who().token || who().remote ? "" : user()};
    wanted.backend_login = who().remote;
  }
  require_connect_rights(context, std::move(wanted), [this](Result<mqtt_state::Connect> allowed) {
    if (!allowed) return fail(mqtt_reason_of(allowed.error()), allowed.error().text);
    open_session(std::move(*allowed));
  });
}

/// The client must learn an assigned id and a shortened session expiry interval. The other
/// properties are left out if there is no room, from the least important one on.
bool MqttSession::choose_connack_properties() {
  std::string& list = opening_->connack_properties;
  const auto fits = [&] {
    return mqtt::connack_size(list.size()) <= opening_->maximum_packet_size;
  };
  const auto add_if_room = [&](PropertyId id, std::uint32_t number) {
    const std::size_t before = list.size();
    mqtt::put_property(list, id, number);
    if (!fits()) list.resize(before);
    return list.size() != before;
  };
  const std::uint32_t expiry_s = context_->session_expiry_s;
  const bool is_shortened =
      expiry_s < opening_->connect.properties.number(PropertyId::session_expiry).value_or(0);
  if (opening_->assigned_id) mqtt::put_property(list, PropertyId::assigned_client_id, client_id());
  if (is_shortened) mqtt::put_property(list, PropertyId::session_expiry, expiry_s);
  if (!fits()) return false;
  context_->limits.knows_receive_maximum =
      add_if_room(PropertyId::receive_maximum, MqttPublisher::kReceiveMaximum);
  add_if_room(PropertyId::maximum_packet_size,
              static_cast<std::uint32_t>(options_.max_packet_size_authenticated));
  add_if_room(PropertyId::topic_alias_maximum, options_.topic_alias_maximum);
  if (!is_shortened) add_if_room(PropertyId::session_expiry, expiry_s);
  return true;
}

void MqttSession::open_session(mqtt_state::Connect wanted) {
  wanted.waits_after = [&caller = context_->caller,
                        attempt = Attempt{.kept_bytes = opening_->bytes.size()}](
                           const Error& error, const std::function<void()>& again) mutable {
    if (!attempt.outage_since) attempt.outage_since = caller.broker().steady_ms();
    if (!caller.outage_wait.admits(error, attempt)) return false;
    caller.outage_wait.repeat_later(error, attempt, [again](Attempt) { again(); });
    return true;
  };
  context_->handle.open(
      mqtt_state::sessions_of(broker()), std::move(wanted),
      [this](const Result<bool>& present) {
        if (present) return on_session_opened(*present);
        fail(present.error().code == Errc::exhausted ? Reason::quota_exceeded
                                                     : Reason::server_unavailable,
             present.error().text);
      },
      [this](mqtt_state::Displaced why) {
        if (why == mqtt_state::Displaced::taken_over)
          return fail(Reason::session_taken_over, "another connection has taken over the client id",
                      LogLevel::warning);
        fail(Reason::administrative_action, "the cluster has ended the session", LogLevel::warning);
      });
}

void MqttSession::on_session_opened(bool present) {
  if (present && context_->handle.has_just_lost_queue())
    return fail(Reason::server_unavailable, "a queue of the session has just been deleted",
                LogLevel::warning, mqtt_state::Ending::without_will);
  const std::unique_ptr<Opening> opening = std::move(opening_);
  mqtt::write_connack(output_, version_, Reason::success,
                      present && !context_->handle.is_incomplete(), opening->connack_properties);
  state_ = ClientState::running;
  context_->caller.outage_wait.set_limit(OutageWait::kNoOwnLimit);
  owner_stamp = context_->handle.stamp();
  timers_.set_heartbeats(broker().steady_ms(), 0, Millis{keep_alive_s_} * 1500);
  if (present) subscriber().restore();
  touch();
}

}  // namespace warren::broker

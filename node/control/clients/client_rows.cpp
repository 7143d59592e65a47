#include "node/control/clients/client_rows.h"

#include "node/broker/definitions/definitions.h"
#include "node/control/admin_values.h"
#include "node/control/listings/rates.h"
#include "node/control/resources/publisher_waits.h"
#include "node/stats/sampler.h"

namespace warren::server {

namespace json = boost::json;

json::object connection_row(const AdminCall& call, const broker::Client& session, bool detailed) {
  const auto& peer = session.peer();
  const broker::ClientInfo info = session.info();
  const auto& traffic = session.traffic();
  json::object row{{"pid", connection_pid(call.node, session)},
                   {"name", session.name()},
                   {"port", peer.port},
                   {"host", peer.host},
                   {"peer_port", peer.peer_port},
                   {"peer_host", peer.peer_host},
                   {"ssl", peer.tls},
                   {"ssl_protocol", peer.tls_protocol},
                   {"ssl_key_exchange", peer.tls_key_exchange},
                   {"ssl_cipher", peer.tls_cipher},
                   {"ssl_hash", peer.tls_hash},
                   {"peer_cert_subject", peer.cert_subject},
                   {"peer_cert_issuer", peer.cert_issuer},
                   {"peer_cert_validity", peer.cert_validity},
                   {"state", session.state_name()},
                   {"channels", info.channels},
                   {"protocol", session.protocol().listed},
                   {"auth_mechanism", session.mechanism()},
                   {"user", session.user()},
                   {"vhost", session.vhost_name().empty() ? "none" : session.vhost_name()},
                   {"timeout", info.heartbeat_s},
                   {"frame_max", info.frame_max},
                   {"channel_max", info.channel_max},
                   {"client_properties", table_json(session.properties())},
                   {"recv_cnt", traffic.recv_cnt},
                   {"send_cnt", traffic.send_cnt},
                   {"send_pend", info.output_bytes},
                   {"connected_at", session.connected_at()},
                   {"user_provided_name", session.user_provided_name()},
                   {"opened", !session.vhost_name().empty()},
                   {"node", call.node.settings().node_name}};
  if (const FieldTable details = session.details();
      const FieldValue* id = details.find("container_id"))
    row["container_id"] = id->as_string().value_or("");
  if (call.args.contains("sessions_of") && call.text("sessions_of") == session.name()) {
    json::array& sessions = row["sessions"].emplace_array();
    for (const FieldValue& each : session.sessions())
      sessions.emplace_back(broker::table_to_json(*each.as_table()));
  }
  if (detailed) {
    row["conn_name"] = session.name();
    row["connection_state"] = session.state_name();
    for (const FieldTable& table : {session.properties(), session.details()})
      for (auto& [name, value] : broker::table_to_json(table))
        if (!row.contains(name)) row[name] = std::move(value);
  }
  row["memory"] = memory_bytes_of(session);
  add_wait_columns(session, row);
  const Rates rates(call);
  rates.put(row, TrafficColumns::stats,
            std::array{static_cast<std::int64_t>(traffic.recv_oct),
                       static_cast<std::int64_t>(traffic.send_oct)},
            rates.wanted() ? rates.sampler()->connection(session.id()) : nullptr,
            RangeOf::data_rates);
  return row;
}

json::object channel_row(const AdminCall& call, const broker::Client& session,
                         const broker::ChannelInfo& info) {
  const std::uint16_t number = info.number;
  json::object row{{"pid", channel_pid(call.node, session, number)},
                   {"connection", connection_pid(call.node, session)},
                   {"name", session.channel_name(number)},
                   {"number", number},
                   {"user", session.user()},
                   {"vhost", session.vhost_name()},
                   {"transactional", info.transactional},
                   {"confirm", info.confirm},
                   {"consumer_count", info.consumers},
                   {"messages_unacknowledged", info.unacked},
                   {"messages_uncommitted", info.uncommitted},
                   {"acks_uncommitted", info.acks_uncommitted},
                   {"messages_unconfirmed", info.unconfirmed},
                   {"prefetch_count", info.prefetch},
                   {"global_prefetch_count", info.global_prefetch},
                   {"state", "running"},
                   {"node", call.node.settings().node_name}};
  if (const Rates rates(call); rates.wanted()) {
    json::object done;
    rates.put(done, MessageColumns::stats, values_of(info.counts),
              rates.sampler()->channel(session.id(), number), RangeOf::msg_rates);
    row["message_stats"] = std::move(done);
  }
  return row;
}

json::object consumer_row(const AdminCall& call, const metadata::QueueDef& def,
                          const broker::ConsumerInfo& consumer) {
  const auto& spec = consumer.spec;
  // The consumer's client may be on another node than the queue.
  const auto* client = spec.node == 0 ? nullptr : call.broker().catalogue().find_member(spec.node);
  return {{"queue_name", def.name},
          {"vhost", def.vhost},
          {"channel_pid", consumer_pid(call.node, spec)},
          {"channel_name", spec.channel_name},
          {"user", spec.user},
          {"node", client == nullptr ? call.node.settings().node_name : client->name},
          {"consumer_tag", spec.tag},
          {"ack_required", !spec.no_ack},
          {"exclusive", spec.exclusive},
          {"prefetch_count", spec.prefetch},
          {"active", consumer.active},
          {"activity_status", consumer.activity_status},
          {"arguments", table_json(spec.arguments)},
          {"consumer_timeout", call.broker().consumer_timeout(def)}};
}

}  // namespace warren::server

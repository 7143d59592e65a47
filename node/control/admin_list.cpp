// Listings: bindings, connections, channels, consumers.

#include <fmt/format.h>

#include <algorithm>

#include "base/feature_list.h"
#include "cluster/metadata/walk.h"
#include "node/broker/attribution.h"
#include "node/broker/client.h"
#include "node/broker/definitions/definitions.h"
#include "node/broker/oversight/queue_protection.h"
#include "node/control/admin.h"
#include "node/control/admin_values.h"
#include "node/control/rates.h"
#include "node/control/resources/publisher_waits.h"
#include "node/control/row_mergers.h"
#include "node/stats/sampler.h"

namespace warren::server {

namespace json = boost::json;

namespace {

void list_bindings(AdminCall& call) {
  const auto row = [](const AdminCall& call, const std::string& source,
                      const std::string& destination, bool to_queue, const std::string& key,
                      json::array arguments) {
    call.sink->row({{"source_name", source},
                    {"source_kind", "exchange"},
                    {"destination_name", destination},
                    {"destination_kind", to_queue ? "queue" : "exchange"},
                    {"routing_key", key},
                    {"arguments", std::move(arguments)},
                    {"vhost", call.vhost()}});
  };
  call.in_slices("list_bindings", [row, implicit = true, queues = metadata::Walk<std::string>(),
                                   bindings = metadata::Walk<metadata::BindingKey>()](
                                      const AdminCall& call) mutable {
    const auto* vhost = call.broker().catalogue().find_vhost(call.vhost());
    if (vhost == nullptr) return false;
    if (implicit) {
      implicit = queues.some(vhost->queues, 1, [&](const auto& name, const auto&) {
        row(call, "", name, true, name, {});
      });
      return true;
    }
    return bindings.some(vhost->bindings, 1, [&](const auto&, const auto& def) {
      row(call, def.source, def.destination, def.to_queue, def.routing_key,
          table_json(def.arguments));
    });
  });
}

void show_connection(const AdminCall& call, const broker::Client& session, bool detailed = false) {
  const auto& peer = session.peer();
  const broker::ClientInfo info = session.info();
  const auto& traffic = session.traffic();
  if (info.state == broker::ClientState::connected) return;  // has not sent the protocol header yet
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
  call.sink->row(row);
}

void list_connections(AdminCall& call) {
  call.in_slices(
      "list_connections", [walk = metadata::Walk<std::uint64_t>()](const AdminCall& call) mutable {
        return walk.some(call.broker().sessions(), 1,
                         [&](auto, const auto* session) { show_connection(call, *session); });
      });
}

/// Lists the connections whose protocol's name begins with `family`, or whose label it is, with
/// that protocol's own columns.
void list_connections_of(AdminCall& call, std::string_view family) {
  call.in_slices("list_connections",
                 [family, walk = metadata::Walk<std::uint64_t>()](const AdminCall& call) mutable {
                   return walk.some(call.broker().sessions(), 1, [&](auto, const auto* session) {
                     if (std::string_view(session->protocol().listed).starts_with(family) ||
                         session->protocol().label == family)
                       show_connection(call, *session, true);
                   });
                 });
}

void show_channel(const AdminCall& call, const broker::Client& session,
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
  call.sink->row(row);
}

void list_channels(AdminCall& call) {
  struct Place {
    std::uint64_t session{0};
    std::vector<std::uint16_t> channels;  // the session's channels still to show, in reverse
  };
  call.in_slices("list_channels", [place = Place(), ended = false,
                                   walk = metadata::Walk<std::uint64_t>()](
                                      const AdminCall& call) mutable {
    const auto& sessions = call.broker().sessions();
    if (!place.channels.empty()) {
      const std::uint16_t number = place.channels.back();
      place.channels.pop_back();
      const auto session = sessions.find(place.session);
      if (session == sessions.end()) return true;
      if (const auto info = session->second->channel(number))
        show_channel(call, *session->second, *info);
      return true;
    }
    if (ended) return false;
    ended = !walk.some(sessions, 1, [&](std::uint64_t id, const broker::Client* session) {
      place.session = id;
      session->each_channel([&](const auto& channel) { place.channels.push_back(channel.number); });
      std::reverse(place.channels.begin(), place.channels.end());
    });
    return true;
  });
}

void show_consumer(const AdminCall& call, const metadata::QueueDef& def,
                   const broker::ConsumerInfo& consumer) {
  const auto& spec = consumer.spec;
  // The consumer's client may be on another node than the queue.
  const auto* client = spec.node == 0 ? nullptr : call.broker().catalogue().find_member(spec.node);
  call.sink->row({{"queue_name", def.name},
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
                  {"consumer_timeout", call.broker().consumer_timeout(def)}});
}

void list_consumers(AdminCall& call) {
  struct Place {
    std::shared_ptr<broker::ServedQueue> queue;
    std::vector<broker::ConsumerInfo> consumers;
    std::size_t at{0};
  };
  call.in_slices("list_consumers",
                 [place = Place(), ended = false,
                  walk = metadata::Walk<metadata::QueueUid>()](const AdminCall& call) mutable {
                   if (place.at < place.consumers.size()) {
                     show_consumer(call, place.queue->def(), place.consumers[place.at++]);
                     return true;
                   }
                   if (ended) return false;
                   place = {};
                   ended =
                       !walk.some(call.broker().queues().served(), 1,
                                  [&](auto, const std::shared_ptr<broker::ServedQueue>& queue) {
                                    const auto& def = queue->def();
                                    if (!call.flag("all_vhosts") && def.vhost != call.vhost())
                                      return;
                                    if (call.args.contains("name") && def.name != call.text("name"))
                                      return;
                                    place = {queue, queue->consumers(), 0};
                                  });
                   return true;
                 });
}

std::size_t close_sessions(AdminCall& call, const std::function<bool(broker::Client&)>& chosen,
                           std::size_t limit) {
  const std::string reason = call.text("reason");
  std::vector<broker::Client*> doomed;
  for (const auto& [id, session] : call.broker().sessions())
    if (doomed.size() < limit && chosen(*session)) doomed.push_back(session);
  for (broker::Client* session : doomed) session->close(broker::CloseReason::by_operator, reason);
  return doomed.size();
}

/// After this node's connections are closed, asks all other nodes in parallel to close theirs.
/// Silent nodes are not waited for.
void close_on_others(AdminCall& call, const char* method, std::size_t closed) {
  const auto others = call.node.cluster().other_names();
  if (call.flag("local_only") || others.empty())
    return call.sink->done(json::object{{"closed", closed}});
  json::object args = call.args;
  args["local_only"] = true;
  call.node.cluster().ask_members(
      others, method, args, call.within(call.node.settings().cluster.status_timeout_ms),
      [sink = call.sink, closed](const std::vector<transport::NodeAnswer>& answers) {
        std::uint64_t all = closed;
        for (const auto& one : answers) {
          const auto* count = said_in(one.answer ? &one.answer->result : nullptr, "closed");
          boost::system::error_code ec;
          if (count != nullptr && count->is_number()) all += count->to_number<std::uint64_t>(ec);
        }
        sink->done(json::object{{"closed", all}});
      });
}

void close_connection(AdminCall& call) {
  const std::string pid = call.text("pid");
  const auto closed = close_sessions(
      call,
      [&](broker::Client& s) { return connection_pid(call.node, s) == pid || s.name() == pid; }, 1);
  if (closed > 0) return call.sink->done(json::object{{"closed", closed}});
  close_on_others(call, "close_connection", 0);
}

void close_all_connections(AdminCall& call) {
  const bool global = call.flag("global");
  const auto limit = call.number("limit", 0);
  const auto closed = close_sessions(
      call, [&](broker::Client& s) { return global || s.vhost_name() == call.vhost(); },
      limit <= 0 ? SIZE_MAX : static_cast<std::size_t>(limit));
  // A limit applies only to the node that was asked, because several nodes in parallel could not
  // keep to it.
  if (limit > 0) return call.sink->done(json::object{{"closed", closed}});
  close_on_others(call, "close_all_connections", closed);
}

void close_all_user_connections(AdminCall& call) {
  const auto closed = close_sessions(
      call, [&](broker::Client& s) { return s.user() == call.text("username"); }, SIZE_MAX);
  close_on_others(call, "close_all_user_connections", closed);
}

void purge_queue(AdminCall& call) {
  const std::string name = call.text("name");
  auto queue = call.broker().endpoint(call.vhost(), name);
  if (!queue)
    return call.sink->fail(Errc::not_found,
                           fmt::format("no queue '{}' in vhost '{}'", name, call.vhost()));
  if (const auto allowed = broker::check_unprotected(call.broker(), queue->def()); !allowed)
    return call.sink->fail(allowed.error().code, allowed.error().text);
  const broker::PendingRequest request(broker::RequestKind::purge, call.sink->caller().requester);
  // The call has its own line in the audit log.
  broker::purge_as(call.broker(), {}, *queue, request,
                   [sink = call.sink, broker = &call.broker(),
                    queue](const broker::Asked<std::uint64_t>& removed) {
                     if (removed.error != broker::QueueError::none)
                       return sink->fail(Errc::unavailable, broker->home_down_text(queue->def()));
                     sink->done(json::object{{"purged", removed.value}});
                   });
}

template <bool paused>
void pause_queue(AdminCall& call) {
  const std::string name = call.text("name");
  auto queue = call.broker().endpoint(call.vhost(), name);
  if (!queue)
    return call.sink->fail(Errc::not_found,
                           fmt::format("no queue '{}' in vhost '{}'", name, call.vhost()));
  const bool lasts =
      queue->def().moves() && call.broker().catalogue().has_flag(Feature::paused_queues);
  if (lasts)
    return call.broker().apply(
        metadata::PauseQueue{queue->def().uid, paused},
        [sink = call.sink](const Result<void>& result) {
          result ? sink->done(json::object{})
                 : sink->fail(result.error().code, result.error().text);
        },
        call.sink->caller().requester);
  // The depth request waits for a leader, so its answer proves that the queue is reachable.
  queue->ask_depth([call, queue](const broker::Asked<broker::QueueDepth>& depth) {
    if (depth.error != broker::QueueError::none)
      return call.sink->fail(Errc::unavailable, call.broker().home_down_text(queue->def()));
    queue->set_paused(paused);
    json::object answer;
    if (paused && queue->def().durable && !queue->def().exclusive)
      answer["warnings"] = json::array{
          "the pause ends when the queue's leader or copies change, or its node restarts: the "
          "feature flag "
          "paused_queues or replicated_classic_queues is not enabled"};
    call.sink->done(answer);
  });
}

void delete_queue(AdminCall& call) {
  const std::string name = call.text("name");
  auto queue = call.broker().endpoint(call.vhost(), name);
  if (!queue)
    return call.sink->fail(Errc::not_found,
                           fmt::format("no queue '{}' in vhost '{}'", name, call.vhost()));
  const broker::DeleteIf condition{call.flag("if_unused"), call.flag("if_empty")};
  broker::delete_queue_as(
      call.broker(), call.sink->caller().for_events(), queue, condition,
      [sink = call.sink, &broker = call.broker(), queue](const broker::QueueDeletion& end) {
        const auto& def = queue->def();
        switch (end.refused) {
          case broker::QueueError::none: break;
          case broker::QueueError::not_empty:
            return sink->fail(Errc::conflict, fmt::format("queue '{}' in vhost '{}' is not empty",
                                                          def.name, def.vhost));
          case broker::QueueError::in_use:
            return sink->fail(Errc::conflict, fmt::format("queue '{}' in vhost '{}' is in use",
                                                          def.name, def.vhost));
          default: return sink->fail(Errc::unavailable, broker.home_down_text(def));
        }
        if (!end.result) return sink->fail(end.result.error().code, end.result.error().text);
        sink->done(json::object{{"messages", end.messages}});
      });
}

}  // namespace

void add_list_methods(AdminTable& table) {
  table["list_bindings"] = reading(Needs::app_and_vhost, list_bindings);
  table["list_connections"] = cluster_list(Needs::app, list_connections, concatenate_rows);
  table["list_mqtt_connections"] = cluster_list(
      Needs::app, [](AdminCall& call) { list_connections_of(call, "MQTT"); }, concatenate_rows);
  table["list_web_mqtt_connections"] = cluster_list(
      Needs::app, [](AdminCall& call) { list_connections_of(call, "Web MQTT"); }, concatenate_rows);
  table["list_amqp10_connections"] = cluster_list(
      Needs::app, [](AdminCall& call) { list_connections_of(call, "amqp10"); }, concatenate_rows);
  table["list_stomp_connections"] = cluster_list(
      Needs::app, [](AdminCall& call) { list_connections_of(call, "STOMP"); }, concatenate_rows);
  table["list_stream_connections"] = cluster_list(
      Needs::app, [](AdminCall& call) { list_connections_of(call, "stream"); }, concatenate_rows);
  table["list_web_stomp_connections"] = cluster_list(
      Needs::app, [](AdminCall& call) { list_connections_of(call, "Web STOMP"); },
      concatenate_rows);
  table["list_channels"] = cluster_list(Needs::app, list_channels, concatenate_rows);
  table["list_consumers"] = cluster_list(Needs::app_and_vhost, list_consumers, merge_consumer_rows);
  table["close_connection"] = {Needs::app, close_connection};
  table["close_all_connections"] = {Needs::app, close_all_connections};
  table["close_all_user_connections"] = {Needs::app, close_all_user_connections};
  table["purge_queue"] = {Needs::app_and_vhost, purge_queue};
  table["pause_queue"] = {Needs::app_and_vhost, pause_queue<true>};
  table["resume_queue"] = {Needs::app_and_vhost, pause_queue<false>};
  table["delete_queue"] = {Needs::app_and_vhost, delete_queue};
}

}  // namespace warren::server

#include "node/control/mqtt/admin_mqtt_state.h"

#include <fmt/format.h>

#include <algorithm>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/encoding.h"
#include "base/plumbing/caseless.h"
#include "node/broker/oversight/queue_protection.h"
#include "node/broker/routing/mqtt_bindings.h"
#include "node/protocols/mqtt/state/entries.h"
#include "node/protocols/mqtt/state/retained.h"
#include "node/protocols/mqtt/state/saved_state.h"
#include "node/protocols/mqtt/state/sessions.h"
#include "node/wire/mqtt/topic.h"

namespace warren::server {

namespace {

namespace state = broker::mqtt_state;

constexpr std::size_t kMqttEntriesPerStep = 64;

/// The walk of the filter that the call names; nothing if the call has been refused.
std::optional<state::RetainedWalk> retained_walk_of(const AdminCall& call) {
  const std::string filter = call.text("filter");
  if (!call.args.contains("filter") || ::warren::mqtt::valid_filter(filter))
    return state::RetainedWalk(call.vhost(), filter);
  call.sink->fail(Errc::invalid_argument,
                  fmt::format("'{}' is not an MQTT topic filter, such as 'sensors/+/state' or "
                              "'sensors/#'",
                              filter));
  return std::nullopt;
}

/// The first key of a list that goes on behind the argument `after`.
std::string first_mqtt_key(const AdminCall& call, char kind) {
  const std::string after = call.text("after");
  return after.empty() ? std::string(1, kind) : kind + after + '\0';
}

void list_retained_messages(AdminCall& call) {
  auto found = retained_walk_of(call);
  if (!found) return;
  found->go_to(std::max(found->cursor(), first_mqtt_key(call, state::kRetained)));
  auto left = call.number("limit", INT64_MAX);
  call.in_slices("list_retained_messages", [walk = *found, left](const AdminCall& step) mutable {
    const auto show = [&](std::string_view topic, broker::MessageView message) {
      boost::json::object row{{"topic", topic},
                              {"payload_bytes", message.body_size()},
                              {"published_at", message.timestamp_ms()},
                              {"expires_at", ""}};
      if (message.expiration_ms() != broker::kNoExpiration)
        row["expires_at"] = message.timestamp_ms() + message.expiration_ms();
      step.sink->row(row);
      return --left > 0;
    };
    return left > 0 &&
           walk.some(step.broker().catalogue(), step.broker().wall_ms(), kMqttEntriesPerStep, show);
  });
}

/// Each command clears a few topics, so that no node's turn takes long.
void clear_some_retained(const AdminCall& call, state::RetainedWalk walk, std::uint64_t cleared) {
  state::Change change{call.vhost()};
  const bool more = walk.some(call.broker().catalogue(), call.broker().wall_ms(),
                              4 * kMqttEntriesPerStep, [&](std::string_view topic, auto) {
                                change.erase.push_back(state::kRetained + std::string(topic));
                                return true;
                              });
  cleared += change.erase.size();
  const auto go_on = [call, walk = std::move(walk), cleared, more](const Result<void>& result) {
    if (!result) return call.sink->fail(result.error());
    if (!more) return call.sink->done(boost::json::object{{"cleared", cleared}});
    later(call.node, call.sink, 0, [call, walk, cleared] {
      if (call.goes_on()) clear_some_retained(call, walk, cleared);
    });
  };
  change.erase.empty() ? go_on({}) : call.broker().apply(change, go_on);
}

void clear_retained_messages(AdminCall& call) {
  if (!call.args.contains("filter"))
    return call.sink->fail(Errc::invalid_argument, "clear_retained_messages needs a topic filter");
  if (auto walk = retained_walk_of(call)) clear_some_retained(call, std::move(*walk), 0);
}

boost::json::object mqtt_session_row(const AdminCall& call, const state::Entry& entry) {
  const auto session = state::decode_session(entry.value).value_or(state::SessionRecord{});
  const metadata::MemberDef* holder = call.broker().catalogue().find_member(entry.holder);
  boost::json::object row{{"client_id", std::string_view(entry.key).substr(1)},
                          {"connected", entry.holder != 0},
                          {"node", holder == nullptr ? "" : holder->name},
                          {"expiry_interval", session.expiry_s},
                          {"expires_at", ""},
                          {"will_topic", session.will ? session.will->message.topic : ""}};
  if (entry.holder == 0 && session.ends_ms != state::SessionRecord::kNever)
    row["expires_at"] = session.ends_ms;
  if (!call.flag("with_queues")) return row;
  boost::json::array& queues = row["queues"].emplace_array();
  for (const std::string& name : session.queues)
    if (call.broker().catalogue().find_queue(entry.vhost, name) != nullptr)
      queues.emplace_back(name);
  return row;
}

void list_mqtt_sessions(AdminCall& call) {
  auto step = [from = first_mqtt_key(call, state::kSession), left = call.number("limit", INT64_MAX),
               part = call.text("contains"),
               offline = call.flag("offline")](const AdminCall& now) mutable {
    const auto* entries = state::state_of(now.broker().catalogue(), now.vhost());
    if (entries == nullptr) return false;
    auto at = entries->lower_bound(from);
    for (std::size_t n = 0; n < kMqttEntriesPerStep; ++n, ++at) {
      if (left <= 0 || at == entries->end() || at->first.front() != state::kSession) return false;
      from = at->first + '\0';
      if ((offline && at->second.holder != 0) || !contains_caseless(at->first.substr(1), part))
        continue;
      now.sink->row(mqtt_session_row(now, at->second));
      --left;
    }
    return true;
  };
  call.in_slices("list_mqtt_sessions", std::move(step));
}

void delete_mqtt_session(AdminCall& call) {
  const std::string id = call.text("client_id");
  const auto* entry = state::find_entry(call.broker(), call.vhost(), state::session_key(id));
  if (entry == nullptr)
    return call.sink->fail(Errc::not_found,
                           fmt::format("no MQTT session '{}' in vhost '{}'", id, call.vhost()));
  if (entry->holder != 0)
    return call.sink->fail(
        Errc::conflict,
        fmt::format("MQTT client '{}' is connected; close its connection first", id));
  const auto session = state::decode_session(entry->value).value_or(state::SessionRecord{});
  for (const std::string& queue : session.queues)
    if (const auto allowed =
            broker::check_deletion(call.broker(), metadata::DeleteQueue{call.vhost(), queue});
        !allowed)
      return call.sink->fail(allowed.error());
  state::sessions_of(call.broker()).expire(*entry, [sink = call.sink](const Result<void>& result) {
    if (result) return sink->done(boost::json::object{});
    const Error& error = result.error();
    sink->fail(error.code, error.code == Errc::conflict
                               ? "the session has changed meanwhile, and was not deleted"
                               : error.text);
  });
}

// ---- backups ------------------------------------------------------------------------------------

/// Answers with one page, and with the arguments for the next page if there is one.
void read_mqtt_state(AdminCall& call) {
  constexpr std::size_t kPageEntries = 128, kPageBytes = 256 << 10;
  const auto& vhosts = call.broker().catalogue().vhosts();
  const std::string first = call.text("from_vhost");
  const std::string from = from_hex(call.text("from_key")).value_or("");
  boost::json::array entries;
  std::size_t looked_at = 0, bytes = 0;
  for (auto vhost = vhosts.lower_bound(first); vhost != vhosts.end(); ++vhost) {
    if (call.args.contains("vhost") && vhost->first != call.vhost()) continue;
    const metadata::ClientState& all = vhost->second.client_state;
    for (auto at = all.lower_bound(vhost->first == first ? from : ""); at != all.end(); ++at) {
      if (++looked_at > kPageEntries || bytes > kPageBytes)
        return call.sink->done(boost::json::object{{"entries", std::move(entries)},
                                                   {"from_vhost", vhost->first},
                                                   {"from_key", to_hex(at->first)}});
      bytes += at->second.value.size();
      if (auto saved = state::saved_entry(at->second)) entries.push_back(std::move(*saved));
    }
  }
  call.sink->done(boost::json::object{{"entries", std::move(entries)}});
}

/// A client may connect or publish meanwhile. The call then fails as unavailable, and is repeated.
void load_mqtt_state(AdminCall& call) {
  const boost::json::value* entries = call.args.if_contains("entries");
  if (entries == nullptr || !entries->is_array())
    return call.sink->fail(Errc::invalid_argument, "load_mqtt_state needs a list 'entries'");
  std::vector<metadata::Command> commands;
  for (const boost::json::value& saved : entries->get_array()) {
    auto change = state::restoring_change(
        call.broker(), saved.is_object() ? saved.get_object() : boost::json::object());
    if (!change) return call.sink->fail(change.error());
    if (!change->put.empty()) commands.emplace_back(std::move(*change));
  }
  call.broker().apply_all(std::move(commands), [sink = call.sink](const Result<void>& result) {
    if (result) return sink->done(boost::json::object{});
    const Errc code = result.error().code;
    sink->fail(code == Errc::conflict ? Errc::unavailable : code, result.error().text);
  });
}

}  // namespace

std::vector<std::string> mqtt_session_queues(const broker::Broker& broker, const std::string& vhost,
                                             const std::string& client_id) {
  if (const auto* entry = state::find_entry(broker, vhost, state::session_key(client_id)))
    if (auto session = state::decode_session(entry->value); session && !session->queues.empty())
      return std::move(session->queues);
  const std::string stem = std::string(broker::routing::kMqttQueuePrefix) + client_id;
  return {stem + "qos0", stem + "qos1"};
}

void add_mqtt_state_methods(AdminTable& table) {
  table["list_retained_messages"] = reading(Needs::app_and_vhost, list_retained_messages);
  table["list_mqtt_sessions"] = reading(Needs::app_and_vhost, list_mqtt_sessions);
  table["delete_mqtt_session"] = {Needs::app_and_vhost, delete_mqtt_session};
  table["clear_retained_messages"] = {Needs::app_and_vhost, clear_retained_messages};
  table["read_mqtt_state"] = reading(Needs::app, read_mqtt_state, Awaits::catalogue);
  table["load_mqtt_state"] = {Needs::app, load_mqtt_state};
}

}  // namespace warren::server

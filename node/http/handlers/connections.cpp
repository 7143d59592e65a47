// Connections, channels and consumers, of all nodes.

#include "base/plumbing/json_reader.h"
#include "node/http/handlers/handlers.h"
#include "node/http/lists/rows.h"
#include "node/http/server/call.h"
#include "node/http/server/client_pages.h"

namespace warren::http {

namespace json = boost::json;

bool connection_shown(const CallRef& call, const json::object& row) {
  if (!flag_in(row, "opened", true)) return false;
  if (call->parameters.contains("vhost") && text_view_in(row, "vhost") != call->at("vhost"))
    return false;
  if (call->parameters.contains("user") && text_view_in(row, "user") != call->at("user"))
    return false;
  return call->has_tag(Tag::monitoring) || text_view_in(row, "user") == call->user.name;
}

namespace {

/// Applies `make` to the rows that the user may see.
template <class Make>
Call::Shape seen(const CallRef& call, Make make) {
  return [call, make](const json::object& row) -> std::optional<json::object> {
    if (!connection_shown(call, row)) return std::nullopt;
    return make(row);
  };
}

/// Adds the argument with which the members leave out what connection_shown() would refuse.
json::object of_shown_clients(const CallRef& call, json::object arguments) {
  json::object& select = arguments["select"].emplace_object();
  if (call->parameters.contains("vhost"))
    select["vhosts"].emplace_array().emplace_back(call->at("vhost"));
  const bool names_user = call->parameters.contains("user");
  if (names_user) select["user"] = call->at("user");
  if (call->has_tag(Tag::monitoring)) return arguments;
  select["user"] = call->user.name;
  if (names_user && call->at("user") != call->user.name) select["vhosts"].emplace_array();
  return arguments;
}

json::object of_one_connection(std::string_view name, json::object arguments) {
  arguments["select"].emplace_object()["connection"] = name;
  return arguments;
}

/// Calls `then` with the open connection that the path names. Answers 404 if the user can see no
/// such connection.
void find_connection(const CallRef& call, std::function<void(const json::object&)> then,
                     json::object arguments = {}) {
  auto found = std::make_shared<std::optional<json::object>>();
  call->each(
      {"list_connections",
       of_one_connection(call->at("name"), call->with_rates(std::move(arguments)))},
      [call, found](const json::object& row) {
        if (!*found && text_view_in(row, "name") == call->at("name") && connection_shown(call, row))
          *found = row;
      },
      [call, found, then = std::move(then)] { *found ? then(**found) : call->not_found(); });
}

/// Joins two concurrent listings, so that a silent member is waited for only once. `then` runs when
/// both have ended.
std::function<void()> when_both(std::function<void()> then) {
  auto open = std::make_shared<int>(2);
  return [open, then = std::move(then)] {
    if (--*open == 0) then();
  };
}

/// The consumers are searched for in all queues if the row does not name theirs.
void answer_with_channel(const CallRef& call, json::object row) {
  json::object arguments =
      of_one_connection(connection_of(call->at("name")), {{"all_vhosts", true}});
  if (const auto* uids = row.if_contains("queue_uids")) arguments["queue_uids"] = *uids;
  row.erase("queue_uids");
  auto consumers = std::make_shared<json::array>();
  call->each(
      {"list_consumers", std::move(arguments)},
      [call, consumers, node = text_in(row, "node")](const json::object& consumer) {
        if (text_view_in(consumer, "channel_name") == call->at("name") &&
            text_view_in(consumer, "node") == node)
          consumers->push_back(consumer);
      },
      [call, consumers, channel = channel_json(row)] {
        answer_with_consumers(call, channel, std::move(*consumers));
      });
}

std::string close_reason(const CallRef& call) {
  return call->request.reason.empty() ? "Closed via management plugin" : call->request.reason;
}

}  // namespace

void list_connections(const CallRef& call) {
  list_selected(call, {"list_connections", of_shown_clients(call, call->with_rates({}))},
                seen(call, connection_json));
}

void get_connection(const CallRef& call) {
  find_connection(call, [call](const json::object& row) { call->ok(connection_json(row)); });
}

void connection_sessions(const CallRef& call) {
  find_connection(call, [call](const json::object& row) { call->list(array_in(row, "sessions")); },
                  {{"sessions_of", call->at("name")}});
}

void delete_connection(const CallRef& call) {
  find_connection(call, [call](const json::object& row) {
    if (!call->has_tag(Tag::administrator) && text_view_in(row, "user") != call->user.name)
      return call->fail(401, "not_authorised", "User not authorised to close this connection");
    // The pid identifies the connection, because two nodes may have connections of the same name.
    call->run("close_connection",
              {{"pid", text_view_in(row, "pid")},
               {"connection", text_view_in(row, "name")},
               {"username", text_view_in(row, "user")},
               {"reason", close_reason(call)}},
              [call] { call->no_content(); });
  });
}

void delete_user_connections(const CallRef& call) {
  call->run("close_all_user_connections",
            {{"username", call->at("user")}, {"reason", close_reason(call)}},
            [call] { call->no_content(); });
}

void connection_channels(const CallRef& call) {
  auto there = std::make_shared<bool>(false);
  auto channels = std::make_shared<json::array>();
  const auto both = when_both(
      [call, there, channels] { *there ? call->list(std::move(*channels)) : call->not_found(); });
  call->each(
      {"list_connections", of_one_connection(call->at("name"), {})},
      [call, there](const json::object& row) {
        *there = *there ||
                 (text_view_in(row, "name") == call->at("name") && connection_shown(call, row));
      },
      both);
  call->each(
      {"list_channels", of_one_connection(call->at("name"), call->with_rates({}))},
      [call, channels](const json::object& row) {
        if (connection_shown(call, row) &&
            connection_of(text_view_in(row, "name")) == call->at("name"))
          channels->push_back(channel_json(row));
      },
      both);
}

void list_channels(const CallRef& call) {
  list_selected(call, {"list_channels", of_shown_clients(call, call->with_rates({}))},
                seen(call, channel_json));
}

void get_channel(const CallRef& call) {
  auto found = std::make_shared<std::optional<json::object>>();
  call->each(
      {"list_channels", of_one_connection(connection_of(call->at("name")),
                                          call->with_rates({{"queues_of", call->at("name")}}))},
      [call, found](const json::object& row) {
        if (!*found && text_view_in(row, "name") == call->at("name") && connection_shown(call, row))
          *found = row;
      },
      [call, found] { *found ? answer_with_channel(call, **found) : call->not_found(); });
}

void list_consumers(const CallRef& call) {
  json::object arguments = of_shown_clients(call, call->scope());
  if (!call->has_tag(Tag::monitoring)) {
    const std::vector<std::string> vhosts = call->vhosts();
    arguments["select"].as_object()["vhosts"] = json::array(vhosts.begin(), vhosts.end());
  }
  list_selected(
      call, {"list_consumers", std::move(arguments)},
      [call](const json::object& row) -> std::optional<json::object> {
        if (!watches(call, text_view_in(row, "vhost")) || !connection_shown(call, row))
          return std::nullopt;
        return consumer_json(row);
      },
      Listing::Order::as_given);
}

}  // namespace warren::http

// Control methods that inspect, remove or move individual messages of a queue. Each call works
// until its time is up, and returns the position at which the next call continues.

#include <fmt/format.h>

#include "node/control/admin.h"
#include "node/control/copies/admin_copies.h"
#include "node/control/messages/key_listing.h"
#include "node/control/messages/message_listing.h"
#include "node/control/messages/message_move.h"
#include "node/control/messages/send_back.h"

namespace warren::server {

namespace {

/// Calls `here` with the queue when it lives here, else passes the call on.
void at_home(AdminCall& call, const char* method,
             const std::function<void(const metadata::QueueDef&)>& here, Millis patience_ms = 0) {
  const auto* def = call.broker().catalogue().find_queue(call.vhost(), call.text("name"));
  if (def == nullptr)
    return call.sink->fail(Errc::not_found, fmt::format("no queue '{}' in vhost '{}'",
                                                        call.text("name"), call.vhost()));
  const auto* home = call.broker().catalogue().find_member(
      def->moves() ? call.broker().queues().leader_of(def->uid) : def->home);
  if (home != nullptr && home->name != call.node.settings().node_name)
    return ask_there(call, home->name, method, patience_ms);
  if (call.broker().queues().served(def->uid) == nullptr)
    return call.sink->fail(Errc::unavailable, call.broker().home_down_text(*def));
  here(*def);
}

/// `search_messages` is the same method under the name that release 0.8.0 uses for some arguments.
void list_messages_as(const char* method, AdminCall& call) {
  constexpr Millis kLargestBodyMs = 10'000;
  const auto list = [&](const metadata::QueueDef& def) { list_messages_here(call, def); };
  at_home(call, method, list, call.text("text").empty() ? 0 : kLargestBodyMs);
}

void list_message_groups(AdminCall& call) {
  const auto list = [&](const metadata::QueueDef& def) { list_keys_here(call, def.uid); };
  at_home(call, "list_message_groups", list, kKeyListingMs);
}

void attempt_move(AdminCall& call) {
  const std::string target = call.text("target");
  if (!target.empty() && call.broker().catalogue().find_queue(call.vhost(), target) == nullptr)
    return call.sink->fail(
        Errc::invalid_argument,
        fmt::format("queue '{}' in vhost '{}' has been deleted", target, call.vhost()));
  at_home(call, "move_messages",
          [&](const metadata::QueueDef& def) { move_messages_here(call, def); });
}

/// The node that was asked repeats the call through a failover. A repeated drop of all messages
/// would take later ones.
void move_messages(AdminCall& call) {
  const std::string target = call.text("target");
  const metadata::Catalogue& catalogue = call.broker().catalogue();
  if (!target.empty() && catalogue.find_queue(call.vhost(), target) == nullptr)
    return call.sink->fail(
        Errc::not_found,
        fmt::format("no queue '{}' in vhost '{}' to move them to", target, call.vhost()));
  if (target == call.text("name"))
    return call.sink->fail(Errc::invalid_argument, "a queue's messages cannot be moved to itself");
  const auto* source = catalogue.find_queue(call.vhost(), call.text("name"));
  if (source != nullptr && source->type != metadata::QueueType::stream && !target.empty() &&
      !call.args.contains("of_cluster"))
    call.sink = repeating_move_sink(call, source->uid, attempt_move);
  attempt_move(call);
}

}  // namespace

void add_message_methods(AdminTable& table) {
  table["browse_messages"] = reading(
      Needs::app_and_vhost, [](AdminCall& call) { list_messages_as("browse_messages", call); });
  table["search_messages"] = reading(
      Needs::app_and_vhost, [](AdminCall& call) { list_messages_as("search_messages", call); });
  table["list_message_groups"] =
      reading(Needs::app_and_vhost, list_message_groups, Awaits::leaders);
  table["move_messages"] = {Needs::app_and_vhost, move_messages};
  add_dead_letter_methods(table);
}

}  // namespace warren::server

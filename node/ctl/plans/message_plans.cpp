// The plans of the commands that remove messages, or the objects that hold them.

#include <algorithm>
#include <set>

#include "node/ctl/plans/plans.h"
#include "node/ctl/plans/queue_rows.h"

namespace warren::ctl {
namespace {

bool has_protected_key(const json::value& queue) {
  return !flag_in(queue, "exclusive") &&
         flag_in(object_in(queue, "effective_policy_definition"), "protected");
}

json::value unprotected_queue(DryRun& run, const std::string& name) {
  json::value queue = required_queue(run, name);
  if (has_protected_key(queue))
    run.refuse(queue_words(queue) + " is protected from deletion and purging by a policy");
  return queue;
}

/// The HTTP API refuses a queue that is exclusive or has no leader, whereas the tools act on it.
bool is_open_to_api(const json::value& queue) {
  return !flag_in(queue, "exclusive") && member_in(queue, "counts") == nullptr;
}

void add_ready_messages(DryRun& run, const json::value& queue) {
  if (!is_open_to_api(queue))
    return run.count("messages", exact_figure_in(queue, "messages_ready"));
  run.add_plan_of("DELETE", {"queues", run.vhost(), text_in(queue, "name"), "contents"});
}

void add_deleted_queue(DryRun& run, const json::value& queue) {
  run.say(fmt::format("The {} is deleted with its messages and bindings.", queue_words(queue)));
  if (is_open_to_api(queue))
    return run.add_plan_of("DELETE", {"queues", run.vhost(), text_in(queue, "name")});
  for (const char* kind : {"messages", "consumers"}) run.count(kind, exact_figure_in(queue, kind));
}

void add_matching_messages(DryRun& run) {
  json::object args{{"vhost", run.vhost()},
                    {"name", run.line().text("name")},
                    {"text", run.line().text("text")},
                    {"truncate", 0},
                    {"limit", 1'000}};
  do {
    json::array rows;
    const json::value page = run.ask("search_messages", args, &rows);
    run.count("messages", rows.size());
    args["from"] = text_in(page, "next");
    args["until"] = text_in(page, "until");
  } while (!text_in(args, "from").empty());
}

void add_named_messages(DryRun& run, const json::array& ids) {
  constexpr std::ptrdiff_t kIdsPerPlan = 1'000;
  for (std::ptrdiff_t at = 0; at < std::ssize(ids); at += kIdsPerPlan) {
    json::object body;
    body["ids"] =
        json::array(ids.begin() + at, ids.begin() + std::min(at + kIdsPerPlan, std::ssize(ids)));
    run.add_plan_of("DELETE", {"queues", run.vhost(), run.line().text("name"), "messages"}, body);
  }
}

/// For a command that may drop any number of a queue's messages.
void add_endangered_messages(DryRun& run, const json::value& queue) {
  run.count("messages at most", exact_figure_in(queue, "messages"));
}

}  // namespace

void plan_purge_queue(DryRun& run) {
  const json::value queue = unprotected_queue(run, run.line().text("name"));
  run.say(fmt::format("The ready messages of {} are removed.", queue_words(queue)));
  add_ready_messages(run, queue);
}

void plan_delete_queue(DryRun& run) {
  const json::value queue = unprotected_queue(run, run.line().text("name"));
  if (run.line().flag("if_empty") && number_in(queue, "messages_ready") != 0)
    run.refuse(queue_words(queue) + " is not empty");
  if (run.line().flag("if_unused") && number_in(queue, "consumers") != 0)
    run.refuse(queue_words(queue) + " is in use");
  add_deleted_queue(run, queue);
}

void plan_delete_vhost(DryRun& run) {
  const std::string name = run.line().text("name");
  for (const json::value& vhost : run.list("list_vhosts"))
    if (text_in(vhost, "name") == name && flag_in(vhost, "protected_from_deletion"))
      run.refuse(fmt::format("the virtual host '{}' is protected from deletion", name));
  for (const json::value& queue : run.list("list_queues", {{"vhost", name}}))
    if (has_protected_key(queue)) run.refuse(queue_words(queue) + " is protected by a policy");
  run.say(fmt::format("The virtual host '{}' is deleted with its queues and messages.", name));
  run.add_plan_of("DELETE", {"vhosts", name});
}

void plan_delete_super_stream(DryRun& run) {
  const std::string name = run.line().text("name");
  const json::array found = run.list("list_exchanges", {{"vhost", run.vhost()}, {"name", name}});
  if (found.empty() ||
      json::serialize(value_in(found.front(), "arguments")).find("x-super-stream") ==
          std::string::npos)
    run.refuse(fmt::format("no super stream '{}' in vhost '{}'", name, run.vhost()));
  run.say(fmt::format("The exchange '{}' in vhost '{}' is deleted.", name, run.vhost()));
  std::set<std::string> bound;
  for (const json::value& binding : run.list("list_bindings", {{"vhost", run.vhost()}}))
    if (text_in(binding, "source_name") == name && text_in(binding, "destination_kind") == "queue")
      bound.insert(text_in(binding, "destination_name"));
  for (const std::string& partition : bound)
    if (text_in(required_queue(run, partition), "type") == "stream")
      add_deleted_queue(run, unprotected_queue(run, partition));
}

void plan_move_messages(DryRun& run) {
  const Invocation& line = run.line();
  const json::array& ids = array_in(line.args, "ids");
  const bool by_text = !line.text("text").empty();
  if (int{line.flag("all")} + int{by_text} + int{!ids.empty()} != 1)
    run.refuse("give either --all, --text or message ids");
  const json::value source = required_queue(run, line.text("name"));
  required_queue(run, line.text("target"));
  if (text_in(source, "type") == "stream") run.refuse("the messages of a stream cannot be moved");
  run.say(fmt::format("Ready messages move from {} to queue '{}'.", queue_words(source),
                      line.text("target")));
  if (line.flag("allow_drops")) run.say("If the target is full, it drops messages to make room.");
  if (line.flag("all")) add_ready_messages(run, source);
  if (by_text) add_matching_messages(run);
  add_named_messages(run, ids);
}

void plan_change_delayed(DryRun& run) {
  const Invocation& line = run.line();
  const bool cancels = line.command->name == "cancel_delayed_messages";
  if (line.flag("all") != line.text("message_ids").empty())
    run.refuse("give either --all or message ids");
  run.say(fmt::format("Waiting messages of exchange '{}' in vhost '{}' are {}.", line.text("name"),
                      run.vhost(), cancels ? "dropped" : "delivered at once"));
  json::object body{{"base64", line.flag("base64")}};
  const char* choice = line.flag("all") ? "all" : "message_ids";
  body[choice] = value_in(line.args, choice);
  run.add_plan_of(
      "POST",
      {"exchanges", run.vhost(), line.text("name"), "delayed", cancels ? "cancel" : "release"},
      body);
}

void plan_clear_retained(DryRun& run) {
  const std::string filter = run.line().text("filter");
  run.say(fmt::format("The retained messages that match '{}' in vhost '{}' are removed.", filter,
                      run.vhost()));
  run.add_plan_of("DELETE", {"mqtt", "retained", run.vhost()}, {}, {{"filter", filter}});
}

void plan_delete_session(DryRun& run) {
  const std::string client = run.line().text("client_id");
  run.say(fmt::format("The MQTT session '{}' in vhost '{}' is deleted with its subscriptions.",
                      client, run.vhost()));
  run.add_plan_of("DELETE", {"mqtt", "sessions", run.vhost(), client});
}

void plan_stream_retention(DryRun& run) {
  const json::value stream = required_queue(run, run.line().text("name"));
  if (text_in(stream, "type") != "stream") run.refuse(queue_words(stream) + " is not a stream");
  run.say(fmt::format("The {} drops the messages that are older than {}.", queue_words(stream),
                      run.line().text("policy")));
  add_endangered_messages(run, stream);
}

void plan_reset_offset(DryRun& run) {
  const std::string stream = run.line().text("stream"), reference = run.line().text("reference");
  const json::object args{{"vhost", run.vhost()}, {"stream", stream}, {"offset", true}};
  for (const json::value& row : run.list("list_stream_tracking", args))
    if (text_in(row, "name") == reference)
      return run.say(fmt::format("The offset {} of consumer '{}' in stream '{}' is erased.",
                                 number_in(row, "tracking_value"), reference, stream));
  run.say(fmt::format("The stream '{}' has no offset of consumer '{}'.", stream, reference));
}

void plan_activate_queue(DryRun& run) {
  const std::string name = run.line().text("name");
  if (run.line().flag("exchange")) {
    run.say(fmt::format("If exchange '{}' is inert, it delivers the messages that are due.", name));
    const json::object args{{"vhost", run.vhost()}, {"name", name}, {"limit", 1}};
    return run.count("messages at most",
                     exact_figure_in(run.ask("list_delayed_messages", args), "total"));
  }
  const json::value queue = required_queue(run, name);
  run.say(fmt::format("If {} is inert, its TTLs and limits begin to drop or dead-letter messages.",
                      queue_words(queue)));
  add_endangered_messages(run, queue);
}

void plan_fail_queue(DryRun& run) {
  const std::string name = run.line().text("name");
  const bool is_exchange = run.line().flag("exchange");
  const json::value queue = is_exchange ? json::value() : required_queue(run, name);
  run.say(fmt::format("{} {} '{}' in vhost '{}' goes out of service until retry_queue.",
                      run.line().flag("local") ? "This node's copy of" : "The",
                      is_exchange ? "exchange" : "queue", name, run.vhost()));
  if (is_exchange) return;
  run.say("Messages that it keeps only in memory may be lost.");
  add_endangered_messages(run, queue);
}

}  // namespace warren::ctl

#include "node/ctl/runners/last_resort.h"

#include <fmt/format.h>

#include <ostream>
#include <sstream>

#include "base/plumbing/json_reader.h"
#include "cluster/membership/node_view.h"
#include "cluster/membership/recovery.h"
#include "node/ctl/invocation/diagnostics.h"
#include "node/ctl/runners/child_program.h"

namespace warren::ctl {
namespace {

constexpr Millis kPreviewProbeMs = 2'000, kPreviewListMs = 30'000;

/// Runs `warren store` and copies its output to `out`. Returns its exit code.
int run_store_program(Context& context, std::vector<std::string> words, std::ostream& out) {
  const auto program = ChildProgram::start_store(std::move(words));
  if (!program) {
    context.world.err << "Error: " << program.error().text << "\n";
    return kExitUnavailable;
  }
  std::string buffer(std::size_t{1} << 16, '\0');
  for (std::size_t got = buffer.size(); out && got == buffer.size();) {
    got = (*program)->read(buffer);
    out.write(buffer.data(), static_cast<std::streamsize>(got));
  }
  const int code = (*program)->finish();
  if (out.flush()) return code < 0 ? kExitSoftware : code;
  context.world.err << "Error: the output could not be written\n";
  return kExitSoftware;
}

Result<json::value> call_member(const Context& context, Invocation invocation,
                                const std::string& node, const std::string& method,
                                const json::object& args, json::array* rows = nullptr) {
  invocation.globals.node = node;
  Context other{context.world, nullptr, node, true};
  if (auto connected = try_connect(other, invocation, kPreviewProbeMs); !connected)
    return connected.error();
  const auto take = [rows](json::object row) {
    if (rows != nullptr) rows->push_back(std::move(row));
  };
  return other.client->call(method, args, take, rows == nullptr ? kPreviewProbeMs : kPreviewListMs);
}

membership::PeerAnswer probe_member(const Context& context, const Invocation& invocation,
                                    const std::string& node) {
  const auto answer = call_member(context, invocation, node, "cluster_probe", {});
  auto view =
      answer ? membership::view_from_json(*answer) : Result<membership::NodeView>(answer.error());
  if (!view) return {node, std::nullopt, view.error().text};
  return {node, std::move(*view), {}};
}

/// Everything that a preview knows about the cluster.
struct BootPreview {
  membership::LocalState self;
  membership::MetadataCopy own;
  std::vector<membership::PeerAnswer> answers;
  json::array lost_queues;
};

/// Asks the running node what its state file would say.
int read_running_node(Context& context, const Invocation& invocation, BootPreview& preview) {
  if (const int failed = connect(context, invocation); failed != kExitOk) return failed;
  const membership::PeerAnswer answer = probe_member(context, invocation, context.node);
  if (!answer.view || !answer.view->copy)
    return print_error(
        context, invocation,
        make_error(Errc::unavailable, answer.view
                                          ? "the node's release has no dry run; stop the node first"
                                          : answer.failure));
  const membership::NodeView& view = *answer.view;
  preview.own = *view.copy;
  preview.self.node_id = view.node_id;
  preview.self.cluster_id = view.cluster_id;
  preview.self.formerly = view.formerly;
  preview.self.left_behind = view.left_behind;
  preview.self.members = view.members;
  preview.self.ram = view.ram;
  preview.self.synced = !preview.own.known || preview.own.end.index != 0;
  return kExitOk;
}

/// Reads the node's copy of the metadata, and the queues that it would lose, from its closed store.
int read_closed_store(Context& context, const std::vector<std::string>& staying,
                      BootPreview& preview) {
  std::vector<std::string> words{"losses", context.world.data_dir(context.node) + "/store"};
  words.insert(words.end(), staying.begin(), staying.end());
  std::stringstream lines;
  if (const int failed = run_store_program(context, std::move(words), lines); failed != kExitOk)
    return failed;
  for (std::string line; std::getline(lines, line);) {
    boost::system::error_code ignored;
    json::value row = json::parse(line, ignored);
    if (const auto copy = membership::copy_from_json(row))
      preview.own = *copy;
    else if (row.is_object())
      preview.lost_queues.push_back(std::move(row));
  }
  return kExitOk;
}

/// Takes the queues from the newest copy of the metadata that can be read.
int find_lost_queues(Context& context, const Invocation& invocation, BootPreview& preview) {
  const auto survivors =
      membership::plan_recovery(preview.self, preview.own, preview.answers).survivors;
  std::vector<std::string> staying;
  staying.reserve(survivors.size());
  for (const auto& member : survivors) staying.push_back(fmt::format("{:x}", member.id));
  const bool closed_here = !preview.own.open && context.world.data_dir &&
                           on_this_host(context.world, host_of(context.node));
  if (closed_here)
    if (const int failed = read_closed_store(context, staying, preview); failed != kExitOk)
      return failed;
  std::string newest = preview.own.open ? context.node : "";
  raft::LogEnd end = closed_here || preview.own.open ? preview.own.end : raft::LogEnd{};
  for (const auto& answer : preview.answers) {
    const auto& view = answer.view;
    if (!view || view->ram || !view->copy || !view->copy->open || view->copy->end <= end ||
        std::ranges::count(survivors, view->node_id, &metadata::MemberDef::node_id) == 0)
      continue;
    newest = answer.name;
    end = view->copy->end;
  }
  if (newest.empty() && closed_here) return kExitOk;
  if (newest.empty())
    return print_error(
        context, invocation,
        make_error(Errc::unavailable, "the node's broker is stopped; type this on its host"));
  preview.lost_queues.clear();
  const auto listed = call_member(context, invocation, newest, "force_boot_losses",
                                  {{"staying", json::value_from(staying)}}, &preview.lost_queues);
  return listed ? kExitOk : print_error(context, invocation, listed.error());
}

json::array member_names(const std::vector<metadata::MemberDef>& members) {
  json::array names;
  for (const auto& member : members) names.emplace_back(member.name);
  return names;
}

void print_preview_list(std::ostream& out, std::string_view title, const json::array& items) {
  out << title << (items.empty() ? ": none\n" : ":\n");
  for (const json::value& item : items) {
    if (item.is_string()) {
      out << "  " << std::string_view(item.get_string()) << "\n";
      continue;
    }
    const bool delayed = item.as_object().contains("delayed_exchange");
    out << fmt::format(
        "  {} '{}' in vhost '{}'\n", delayed ? "delayed messages of exchange" : "queue",
        text_in(item, delayed ? "delayed_exchange" : "queue"), text_in(item, "vhost"));
  }
}

}  // namespace

int preview_force_boot(Context& context, const Invocation& invocation,
                       const std::optional<membership::LocalState>& stopped) {
  using Kind = membership::Recovery::Kind;
  BootPreview preview;
  if (stopped)
    preview.self = *stopped;
  else if (const int failed = read_running_node(context, invocation, preview); failed != kExitOk)
    return failed;
  if (auto may = membership::may_force_boot(preview.self); !may)
    return print_error(context, invocation, may.error());
  membership::Recovery plan;
  plan.text = "not needed, this node has no other members";
  if (!preview.self.alone()) {
    for (const auto& member : preview.self.members)
      if (member.node_id != preview.self.node_id)
        preview.answers.push_back(probe_member(context, invocation, member.name));
    if (const int failed = find_lost_queues(context, invocation, preview); failed != kExitOk)
      return failed;
    plan = membership::plan_recovery(preview.self, preview.own, preview.answers);
  }
  const bool recovers = plan.kind == Kind::take_over || plan.kind == Kind::wait;
  if (!recovers) {
    plan.survivors = preview.self.members;
    plan.removed.clear();
    preview.lost_queues.clear();
  }
  const json::array remaining = member_names(plan.survivors), removed = member_names(plan.removed);
  const std::string note = plan.kind == Kind::take_over ? "" : plan.text;
  if (print_formatted(context, invocation,
                      json::object{{"remaining_nodes", remaining},
                                   {"removed_nodes", removed},
                                   {"lost_queues", preview.lost_queues},
                                   {"note", note}}))
    return kExitOk;
  std::ostream& out = context.world.out;
  if (!note.empty()) out << "force_boot: " << note << "\n";
  if (recovers) {
    print_preview_list(out, "Nodes that answer and would stay", remaining);
    print_preview_list(out, "Nodes that would be removed", removed);
    print_preview_list(out, "Queues that would be lost", preview.lost_queues);
  }
  out << "Dry run: nothing was done.\n";
  return kExitOk;
}

int run_export_kept_messages(Context& context, const Invocation& invocation) {
  const std::string node =
      full_node_name(context.world, invocation.globals, invocation.globals.node);
  std::string store = invocation.text("store");
  if (store.find('/') == std::string::npos && context.world.data_dir)
    store = context.world.data_dir(node) + "/" + store;
  std::vector<std::string> words{"messages", store};
  if (const std::string queue = invocation.text("queue"); !queue.empty())
    words.insert(words.end(), {invocation.globals.vhost, queue});
  return run_store_program(context, std::move(words), context.world.out);
}

}  // namespace warren::ctl

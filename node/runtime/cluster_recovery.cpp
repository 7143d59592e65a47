// The cluster service without a majority: what a forced start leaves behind, what is forgotten later, and
// when a change of the members cannot be agreed on.

#include "node/runtime/cluster_service.h"
#include "node/runtime/kept_stores.h"
#include "node/runtime/last_resort.h"
#include "node/runtime/node.h"

#include <fmt/format.h>

#include <algorithm>
#include <filesystem>
#include <utility>

namespace warren::server {

namespace json = boost::json;

namespace {

constexpr Millis kAgainMs = 3'000;

}  // namespace

Result<void> ClusterService::wipe_data() {
  const std::string store = node_.settings().data_dir + "/store";
  std::error_code ec;
  if (state().keep_store.empty() || !std::filesystem::exists(store, ec)) {
    if (!ec) std::filesystem::remove_all(store, ec);
    if (ec) return make_error(Errc::io, "cannot delete " + store + ": " + ec.message());
    return {};
  }
  const auto most = static_cast<std::size_t>(node_.config().get_int("warren.kept_stores"));
  const auto kept = keep_store(node_.settings().data_dir, state().keep_store, most);
  if (!kept) return kept.error();
  warn(fmt::format("the former store is kept in {0}. It may hold messages that the cluster lacks: 'rabbitmqctl "
                   "export_kept_messages {0}' prints its messages. Delete the folder when it is no longer needed",
                   kept->path));
  for (const std::string& path : kept->deleted)
    warn(fmt::format("deleted {}, because this node keeps only {} former stores (warren.kept_stores)", path, most));
  return {};
}

/// This node took the group over: all but the survivors go off the list, and with them the queues that lived there.
void ClusterService::leave_behind() {
  if (!state().taking_over) return;
  auto& broker = node_.member_app()->broker();
  std::vector<std::uint64_t> others, staying;
  for (const auto& member : state().members) staying.push_back(member.id);
  for (const auto& member : members()) {
    if (std::ranges::count(staying, member.id) != 0) continue;
    warn(fmt::format("node {} is removed from the cluster", member.name));
    others.push_back(member.id);
  }
  std::vector<metadata::Command> commands = membership::keep_other_copies(broker.catalogue(), others);
  for (const std::uint64_t id : others) commands.emplace_back(metadata::RemoveMember{id});
  constexpr std::size_t kNamed = 1'000;
  const auto lost = membership::queues_lost(broker.catalogue(), staying);
  for (std::size_t i = 0; i < std::min(lost.size(), kNamed); ++i)
    warn(fmt::format("{} '{}' in vhost '{}' is lost: no remaining node has a copy",
                     lost[i]->delays ? "the store of delayed exchange" : "queue", lost[i]->name, lost[i]->vhost));
  if (!lost.empty()) warn(fmt::format("{} queues without a copy on a remaining node are deleted", lost.size()));
  std::weak_ptr<char> alive = alive_;
  const auto finish = [this, alive](const Result<void>& removed) {
    if (alive.expired() || node_.member_app() == nullptr) return;
    membership::LocalState state = this->state();
    state.taking_over = false;
    const Result<void> put = removed ? put_state(std::move(state)) : removed;
    if (put) return members_changed();
    // At a later start it would put out whoever joined by then. So it is tried until it is written, and nobody joins.
    node_.log().error(LogArea::cluster, "recovery without a majority is not complete: {}. It is retried every {} s; no "
                                        "node can join until it succeeds", put.error().text, kAgainMs / 1000);
    after(kAgainMs, [this, alive] {
      if (!alive.expired() && node_.member_app() != nullptr) leave_behind();
    });
  };
  if (commands.empty()) return finish({});
  broker.apply_all(std::move(commands), finish);
}

/// Those that forget_cluster_node --offline named while this node was stopped, now that a majority runs.
void ClusterService::forget_asked() {
  if (state().forget.empty() || state().taking_over) return;
  // Each is struck off when it is decided; what is not, is tried again at the next start.
  const auto decided = [this](const std::string& name) {
    membership::LocalState state = this->state();
    std::erase(state.forget, name);
    if (auto put = put_state(std::move(state)); !put) warn(put.error().text);
  };
  for (const auto& name : std::vector<std::string>(state().forget)) {
    const auto known = members();
    auto member = membership::may_forget(known, self_name(), name, false);
    if (!member) {
      warn("forget_cluster_node --offline " + name + ": " + member.error().text);
      decided(name);
      continue;
    }
    ask(name, "cluster_probe", {}, node_.settings().cluster.status_timeout_ms,
        [this, name, decided, id = member->node_id, alive = std::weak_ptr<char>(alive_)](Result<json::value> answer) {
          if (alive.expired() || node_.app() == nullptr) return;
          const auto view = answer ? membership::view_from_json(*answer) : Result<membership::NodeView>(answer.error());
          if (view && view->app_running && view->node_id == id) {
            decided(name);
            return warn("forget_cluster_node --offline " + name + ": the node runs, so it stays a member");
          }
          dismiss(id, [this, name, decided](const Result<void>& removed) {
            if (removed) decided(name);
            warn("forget_cluster_node --offline " + name + ": " + (removed ? "done" : removed.error().text));
          });
        });
  }
}

Result<void> ClusterService::majority_runs() const {
  const App* app = node_.member_app();
  const std::vector<raft::NodeId> voters = counted().config.voters;
  std::size_t up = 0;
  std::string missing;
  for (const raft::NodeId voter : voters) {
    if (look(voter).connected)
      ++up;
    else
      missing += (missing.empty() ? "" : ", ") + app->member_name(voter.value);
  }
  if (2 * up > voters.size()) return {};
  return make_error(Errc::unavailable,
                    fmt::format("no_majority: {} of {} disc nodes run, {} are needed to change the list of members; "
                                "missing: {}. Start them; {}", up, voters.size(), voters.size() / 2 + 1, missing,
                                membership::way_out(situation_of(node_))));
}

}  // namespace warren::server

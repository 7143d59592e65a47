#include "node/control/federation/admin_federation.h"

#include <fmt/format.h>

#include <map>
#include <set>
#include <vector>

#include "node/bridges/bridges.h"
#include "node/control/listings/cluster_listing.h"
#include "node/queues/serving_member.h"

namespace warren::server {

namespace json = boost::json;

namespace {

bool link_is_wanted(const AdminCall& call, const json::object& row) {
  const json::value* status = row.if_contains("status");
  return !call.flag("only_down") || (status != nullptr && *status == "error");
}

/// The other members give all their rows, so that the merger knows which links nobody runs.
void list_federation_links(AdminCall& call) {
  const auto cursor = std::make_shared<FederationLinks::Cursor>();
  call.in_slices("list_federation_links", [cursor](const AdminCall& c) {
    std::vector<json::object> rows;
    const bool more =
        c.app->bridges().federation().list_next(*cursor, c.app->group()->leads(), rows);
    for (json::object& row : rows) {
      row["node"] = c.node.settings().node_name;
      const bool is_merged = !c.flag("local") && c.app->broker().catalogue().members().size() > 1;
      if ((is_merged || link_is_wanted(c, row)) && !c.sink->row(row)) return false;
    }
    return more;
  });
}

/// Shows each link once, and adds the links for which no member has answered.
class FederationMerger final : public RowMerger {
 public:
  using RowMerger::RowMerger;

  bool add(const json::object& row) override {
    const json::value* id = row.if_contains("id");
    if (id == nullptr || !id->is_string() || !seen_.emplace(id->get_string()).second) return true;
    return !link_is_wanted(call_, row) || call_.sink->row(row);
  }

  bool stand_in(const metadata::MemberDef& member, const Error& why) override {
    silent_[member.id] =
        fmt::format("node {} should run the link, but does not answer: {}", member.name, why.text);
    return false;
  }

  bool finish() override {
    const auto* entry = call_.app->bridges().federation().plan().next(cursor_);
    if (entry == nullptr) return false;
    const auto& [name, object] = *entry;
    for (const auto& [key, upstream] : object.selection->upstreams) {
      if (seen_.contains(federation_link_id(name, key))) continue;
      const std::string why = reason(object);
      json::object row = federation_link_row(
          name, key, *upstream, why.empty() ? FederationState::starting : FederationState::error,
          why);
      row["node"] = "";
      if (!add(row)) return false;
    }
    return true;
  }

 private:
  /// Returns an empty text if the responsible member has answered and is about to start the link.
  std::string reason(const FederatedObject& object) const {
    const metadata::Catalogue& catalogue = call_.broker().catalogue();
    if (const auto& site = catalogue.cluster().site; site.passive())
      return metadata::site_refusal(site);
    std::uint64_t member = call_.app->group()->leader().value;
    if (object.uid != 0) {
      const metadata::QueueDef* queue = catalogue.find_queue(object.uid);
      if (queue == nullptr) return "the queue has been deleted";
      member = serving_member(call_.broker().queues(), *queue);
      if (member == 0) return "the queue has no leader, and its links run on its leader";
    } else if (member == 0) {
      return "no node leads the cluster's metadata, and the links of exchanges run on the leader";
    }
    const auto silent = silent_.find(member);
    return silent == silent_.end() ? std::string() : silent->second;
  }

  std::set<std::string, std::less<>> seen_;      ///< the ids of the links
  std::map<std::uint64_t, std::string> silent_;  ///< the reason for each member without an answer
  FederationLinks::Cursor cursor_;
};

std::unique_ptr<RowMerger> merge_federation_rows(const AdminCall& call) {
  return std::make_unique<FederationMerger>(call);
}

void restart_link_elsewhere(const AdminCall& call) {
  const auto not_found = [sink = call.sink] {
    sink->fail(Errc::not_found, "Link with the given ID was not found");
  };
  const auto others = call.node.cluster().other_names();
  if (call.flag("local_only") || others.empty()) return not_found();
  json::object args = call.args;
  args["local_only"] = true;
  call.node.cluster().ask_members(
      others, "restart_federation_link", args,
      call.within(call.node.settings().cluster.status_timeout_ms),
      [sink = call.sink, not_found](const std::vector<transport::NodeAnswer>& answers) {
        for (const auto& one : answers)
          if (one.answer) return sink->done(json::object{});
        not_found();
      });
}

/// With `in_vhost`, a link of another virtual host is not found.
void restart_federation_link(AdminCall& call) {
  call.node.loop().background_tasks().add(
      "restart_federation_link", [call, cursor = FederationLinks::Cursor()]() mutable {
        if (call.sink->closed() || !call.goes_on()) return false;
        const ObjectLinks* links = call.app->bridges().federation().next_running(cursor);
        if (links == nullptr) {
          restart_link_elsewhere(call);
          return false;
        }
        FederationRun* run = links->find_by_id(call.text("link_id"));
        if (run == nullptr) return true;
        const std::string& vhost = run->definition().object.vhost;
        if (call.text("in_vhost", vhost) != vhost) return true;
        run->restart();
        call.sink->done(json::object{});
        return false;
      });
}

}  // namespace

void add_federation_methods(AdminTable& table) {
  table["list_federation_links"] =
      cluster_list(Needs::app, list_federation_links, merge_federation_rows);
  table["restart_federation_link"] = {Needs::app, restart_federation_link};
}

}  // namespace warren::server

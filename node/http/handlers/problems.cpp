#include "node/http/handlers/problems.h"

#include <fmt/format.h>

#include <map>
#include <memory>
#include <string>
#include <utility>

#include "cluster/membership/impairments.h"
#include "node/app/balancing.h"
#include "node/control/admin_values.h"
#include "node/http/lists/rows.h"
#include "node/http/server/call.h"
#include "node/runtime/warning_watch.h"

namespace warren::http {

namespace json = boost::json;

namespace {

/// Counts the problems of each kind, and keeps a few examples.
class ProblemSummary : public std::enable_shared_from_this<ProblemSummary> {
 public:
  explicit ProblemSummary(CallRef call) : call_(std::move(call)) {}

  /// All lists are requested at once, so a silent member is waited for only once.
  void gather() {
    json::object scope;
    scope["vhosts"] = server::strings_json(call_->vhosts());
    ask({"list_queue_problems", scope}, &ProblemSummary::take_object);
    ask({"list_policy_ties", scope}, &ProblemSummary::take_object);
    ask({"list_quotas", {}}, &ProblemSummary::take_quota);
    if (call_->has_tag(Tag::monitoring)) add_node_problems();
    // A standby runs neither shovels nor links, by design.
    if (call_->has_tag(Tag::monitoring) && !call_->broker().catalogue().cluster().site.passive()) {
      ask({"list_shovels", {}}, &ProblemSummary::take_shovel);
      ask({"list_federation_links", {}}, &ProblemSummary::take_link);
    }
    end_part();
  }

 private:
  static constexpr std::size_t kExamplesMax = 20;
  struct Kind {
    std::uint64_t count{0};
    json::array examples;
  };

  void ask(const Call::Question& question, void (ProblemSummary::*take)(const json::object&)) {
    ++open_parts_;
    const auto self = shared_from_this();
    call_->each(
        question,
        [self, take](const json::object& row) {
          if (self->call_->serving()) ((*self).*take)(row);
        },
        [self] { self->end_part(); });
  }

  void take_object(const json::object& row) {
    const std::string kind(text_at(row, "kind"));
    if (row.contains("unnamed"))
      kinds_[kind].count += number_at(row, "unnamed");
    else
      add(kind, text_at(row, "vhost"), text_at(row, "name"), text_at(row, "reason"));
  }

  /// A rate limit only slows its publishers, and a limit of 0 is a deliberate ban.
  void take_quota(const json::object& row) {
    const std::uint64_t most = number_at(row, "value");
    const std::string_view limit = text_at(row, "limit");
    if (text_at(row, "scope") == "vhost" && !limit.ends_with("-rate") && most != 0 &&
        number_at(row, "used") >= most)
      add("limit_reached", text_at(row, "name"), limit, fmt::format("it is {}", most));
  }

  void take_shovel(const json::object& row) {
    const std::string state(text_at(row, "state"));
    if (state == "running") return;
    add("shovel_" + state, text_at(row, "vhost"), text_at(row, "name"),
        text_at(row, "termination_reason"));
  }

  void take_link(const json::object& row) {
    const std::string status(text_at(row, "status"));
    if (status == "running") return;
    const std::string_view error = text_at(row, "error");
    add("federation_link_" + status, text_at(row, "vhost"), text_at(row, text_at(row, "type")),
        fmt::format("upstream '{}'{}{}", text_at(row, "upstream"), error.empty() ? "" : ": ",
                    error));
  }

  void add(const std::string& kind, std::string_view vhost, std::string_view name,
           std::string_view reason) {
    if (call_->parameters.contains("vhost") ? vhost != call_->at("vhost") : !call_->sees(vhost))
      return;
    record(kind, vhost, name, reason);
  }

  /// A node or a link concerns every virtual host.
  void add_node_problems() {
    const membership::MemberTable& table = call_->app().group()->table();
    for (const membership::Impairment& one : membership::impairments(table)) {
      const char* slow = one.peer == raft::kNoNode ? "node_slow" : "link_slow";
      record(one.reason == membership::Reason::slow ? slow : "node_not_counted", "",
             table.name(one.node), one.text);
    }
    for (const std::string& problem : call_->app().balancing().summary().problems)
      record("no_room", "", "", problem);
    for (const transport::NodeWarning& one : call_->node.warnings->board()->warnings())
      record(one.kind, "", one.node, one.text);
  }

  void record(const std::string& kind, std::string_view vhost, std::string_view name,
              std::string_view reason) {
    Kind& found = kinds_[kind];
    ++found.count;
    if (found.examples.size() < kExamplesMax)
      found.examples.push_back(json::object{{"vhost", vhost}, {"name", name}, {"reason", reason}});
  }

  void end_part() {
    if (--open_parts_ != 0) return;
    json::array rows;
    for (auto& [kind, found] : kinds_)
      rows.push_back(json::object{
          {"kind", kind}, {"count", found.count}, {"examples", std::move(found.examples)}});
    call_->list(std::move(rows));
  }

  const CallRef call_;
  int open_parts_{1};  ///< gather() itself, and each list that has not ended
  std::map<std::string, Kind> kinds_;
};

}  // namespace

void get_problems(const CallRef& call) { std::make_shared<ProblemSummary>(call)->gather(); }

}  // namespace warren::http

#include "node/control/verdict/problem_survey.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/plumbing/json_reader.h"
#include "cluster/lifecycle/lifecycle.h"
#include "cluster/membership/feature_flags.h"
#include "cluster/membership/impairments.h"
#include "node/app/balancing.h"
#include "node/runtime/own_call.h"
#include "node/runtime/warning_watch.h"

namespace warren::server {

namespace json = boost::json;

namespace {

class ProblemSurvey : public std::enable_shared_from_this<ProblemSurvey> {
 public:
  using Then = std::function<void(json::array)>;

  ProblemSurvey(const AdminCall& call, bool for_verdict, Then then)
      : call_(call), for_verdict_(for_verdict), then_(std::move(then)) {
    if (!call_.args.contains("vhosts")) call_.args["all_vhosts"] = true;
    for (std::string& vhost : call_.vhosts()) vhosts_.insert(std::move(vhost));
  }

  void begin() {
    json::object scope{{"vhosts", json::array(vhosts_.begin(), vhosts_.end())},
                       {"growing", for_verdict_}};
    ask_or_recall("list_queue_problems", "the queues", scope);
    ask_or_recall("list_policy_ties", "the ties of policies", scope);
    ask("list_quotas", "the limits", {}, &ProblemSurvey::take_quota);
    if (!call_.flag("objects_only")) add_node_problems();
    // A standby runs neither shovels nor links, by design.
    if (!call_.flag("objects_only") && !call_.broker().catalogue().cluster().site.passive()) {
      ask("list_shovels", "the shovels", {}, &ProblemSurvey::take_shovel);
      ask("list_federation_links", "the federation links", {}, &ProblemSurvey::take_link);
    }
    end_part();
  }

 private:
  using Take = void (ProblemSurvey::*)(const json::object&);
  static constexpr std::size_t kExamplesMax = 20, kKeptSurveysMax = 16;
  static constexpr Millis kPartMs = 2'500;
  /// An answer is kept for a second for each so many queues, which bounds the share of the CPU.
  static constexpr std::size_t kQueuesPerKeptSecond = 2'000;
  struct Kind {
    std::uint64_t count{0};
    json::array examples;
  };

  void ask_or_recall(const char* method, const char* subject, const json::object& scope) {
    auto& kept = call_.node.listings().kept_surveys;
    const Millis now = call_.node.loop().steady_ms();
    const std::size_t queues = std::max(call_.broker().queues().replicated_count(),
                                        call_.broker().queues().served().size());
    const auto keep_ms = static_cast<Millis>(queues / kQueuesPerKeptSecond) * 1000;
    std::erase_if(kept, [&](const auto& one) { return now - one.second.steady_ms >= keep_ms; });
    if (!for_verdict_ || keep_ms == 0)
      return ask(method, subject, scope, &ProblemSurvey::take_object);
    const std::string key = method + json::serialize(scope);
    if (const auto found = kept.find(key); found != kept.end())
      return take_answer(found->second.answer, subject, &ProblemSurvey::take_object);
    ask(method, subject, scope, &ProblemSurvey::take_object, key);
  }

  void ask(const char* method, const char* subject, const json::object& args, Take take,
           const std::string& keep_as = {}) {
    ++open_parts_;
    call_own_node(call_.node, method, {args, {}}, kPartMs,
                  [self = shared_from_this(), subject, take,
                   keep_as](const Result<cluster_access::Body>& body) {
                    const json::object answer =
                        body ? body->fields : json::object{{"error", body.error().text}};
                    auto& kept = self->call_.node.listings().kept_surveys;
                    if (!keep_as.empty() && kept.size() < kKeptSurveysMax)
                      kept[keep_as] = {self->call_.node.loop().steady_ms(), answer};
                    self->take_answer(answer, subject, take);
                    self->end_part();
                  });
  }

  void take_answer(const json::object& answer, const char* subject, Take take) {
    if (answer.contains("error"))
      record("not_examined", "", "", fmt::format("{} ({})", subject, text_in(answer, "error")));
    if (const json::value* rows = answer.if_contains("rows"))
      for (const json::value& row : rows->as_array()) (this->*take)(row.as_object());
    if (const json::value* names = answer.if_contains("silent_members"))
      for (const json::value& name : names->as_array()) silent_.emplace(name.as_string());
  }

  void take_object(const json::object& row) {
    const std::string kind = text_in(row, "kind");
    if (row.contains("unnamed"))
      kinds_[kind].count += static_cast<std::uint64_t>(integer_in(row, "unnamed"));
    else
      add(kind, text_in(row, "vhost"), text_in(row, "name"), text_in(row, "reason"));
  }

  /// A rate limit only slows its publishers, and a limit of 0 is a deliberate ban.
  void take_quota(const json::object& row) {
    const std::int64_t most = integer_in(row, "value");
    const std::string limit = text_in(row, "limit");
    if (text_in(row, "scope") == "vhost" && !limit.ends_with("-rate") && most > 0 &&
        integer_in(row, "used") >= most)
      add("limit_reached", text_in(row, "name"), limit, fmt::format("it is {}", most));
  }

  void take_shovel(const json::object& row) {
    const std::string state = text_in(row, "state");
    if (state == "running") return;
    add("shovel_" + state, text_in(row, "vhost"), text_in(row, "name"),
        text_in(row, "termination_reason"));
  }

  void take_link(const json::object& row) {
    const std::string status = text_in(row, "status"), error = text_in(row, "error");
    if (status == "running") return;
    add("federation_link_" + status, text_in(row, "vhost"), text_in(row, text_in(row, "type")),
        fmt::format("upstream '{}'{}{}", text_in(row, "upstream"), error.empty() ? "" : ": ",
                    error));
  }

  void add(const std::string& kind, const std::string& vhost, std::string_view name,
           std::string_view reason) {
    if (vhosts_.contains(vhost)) record(kind, vhost, name, reason);
  }

  /// A node or a link concerns every virtual host.
  void add_node_problems() {
    const membership::MemberTable& table = call_.app->group()->table();
    for (const membership::Impairment& one : membership::impairments(table)) {
      const char* slow = one.peer == raft::kNoNode ? "node_slow" : "link_slow";
      record(one.reason == membership::Reason::slow ? slow : "node_not_counted", "",
             table.name(one.node), one.text);
    }
    for (const std::string& problem : call_.app->balancing().summary().problems)
      record("no_room", "", "", problem);
    for (const transport::NodeWarning& one : call_.node.warnings->board()->warnings())
      record(one.kind, "", one.node, one.text);
    for (const auto& one : call_.node.cluster().lifecycle().discovery_watch().problems())
      record(one.kind, "", one.node, one.text);
    add_disabled_flags();
  }

  /// The flags are a problem as soon as `enable_feature_flag all` would enable them.
  void add_disabled_flags() {
    ClusterService& cluster = call_.node.cluster();
    std::vector<membership::FlagView> others;
    for (const std::string& name : cluster.other_names()) {
      const membership::NodeBrief* brief = cluster.peer_status().recent_brief(name);
      if (brief == nullptr || !brief->running || !brief->flags) return;
      others.push_back(*brief->flags);
    }
    const auto flags =
        membership::flags_to_enable(release(), "all", false, cluster.flags(), others, {});
    if (!flags || flags->empty()) return;
    record("flags_disabled", "", "",
           fmt::format("All nodes are upgraded, but these feature flags are still disabled: {}. "
                       "Run 'rabbitmqctl enable_feature_flag all', after which no node can go "
                       "back to the earlier release",
                       fmt::join(*flags, ", ")));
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
    for (const std::string& name : silent_)
      record("not_examined", "", name, "the queues and alarms of " + name);
    json::array rows;
    for (auto& [kind, found] : kinds_)
      rows.push_back(json::object{
          {"kind", kind}, {"count", found.count}, {"examples", std::move(found.examples)}});
    then_(std::move(rows));
  }

  AdminCall call_;
  const bool for_verdict_;
  const Then then_;
  std::set<std::string> vhosts_, silent_;
  int open_parts_{1};  ///< begin() itself, and each list that has not ended
  std::map<std::string, Kind> kinds_;
};

}  // namespace

void survey_problems(const AdminCall& call, bool for_verdict,
                     std::function<void(json::array)> then) {
  std::make_shared<ProblemSurvey>(call, for_verdict, std::move(then))->begin();
}

}  // namespace warren::server

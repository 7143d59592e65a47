#include "node/control/verdict/verdict_survey.h"

#include <fmt/format.h>

#include <algorithm>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/plumbing/json_reader.h"
#include "cluster/lifecycle/lifecycle.h"
#include "cluster/membership/feature_flags.h"
#include "node/app/balancing.h"
#include "node/broker/definitions/last_backup.h"
#include "node/broker/publish_holds.h"
#include "node/control/members/cluster_status.h"
#include "node/control/verdict/verdict.h"
#include "node/migration/core/record.h"
#include "node/runtime/node_brief.h"
#include "node/runtime/own_call.h"
#include "node/runtime/warning_watch.h"
#include "node/stats/sampler.h"
#include "node/stats/uncounted_queues.h"

namespace warren::server {

namespace json = boost::json;

namespace {

/// All parts are requested at once, so a silent member is waited for only once.
class VerdictSurvey : public std::enable_shared_from_this<VerdictSurvey> {
 public:
  using Then = std::function<void(json::object status, const Verdict&)>;

  /// A survey `for_verdict` also finds the conditions that rest on rates. It is repeated every few
  /// seconds, so with thousands of queues, it accepts a recent survey of them.
  VerdictSurvey(AdminCall call, bool for_verdict, Then then)
      : call_(std::move(call)), for_verdict_(for_verdict), then_(std::move(then)) {
    facts_.shows_details = !call_.flag("objects_only");
  }

  void begin() {
    const auto self = shared_from_this();
    if (call_.app != nullptr) begin_object_parts();
    ++open_parts_;
    gather_cluster_status(call_, [self](json::object status) {
      self->facts_.status = std::move(status);
      self->call_.app_runs() ? self->count_unavailable_queues() : self->end_part();
    });
    end_part();
  }

 private:
  using Take = std::function<void(const json::object& answer)>;
  static constexpr std::size_t kQueuesNamed = 20, kKeptSurveysMax = 16;
  static constexpr Millis kListMs = 2'500;
  /// An answer is kept for a second for each so many queues, which bounds the share of the CPU.
  static constexpr std::size_t kQueuesPerKeptSecond = 2'000;

  /// A monitor's verdict covers all virtual hosts, although the monitor sees the queues of only
  /// some.
  bool watches(const std::string& vhost) const {
    return (for_verdict_ && facts_.shows_details) || vhosts_.contains(vhost);
  }

  void begin_object_parts() {
    const metadata::Catalogue& catalogue = call_.broker().catalogue();
    first_new_queue_ = catalogue.next_uid();
    AdminCall scoped = call_;
    if (!scoped.args.contains("vhosts")) scoped.args["all_vhosts"] = true;
    for (std::string& vhost : scoped.vhosts()) vhosts_.insert(std::move(vhost));
    ask_or_recall("list_queue_problems", "the queues");
    ask_or_recall("list_policy_ties", "the ties of policies");
    ask_for_rows("list_quotas", "the limits", "name", facts_.quotas);
    ask_for_result("standby_status", "the standby cluster", facts_.standby);
    if (!facts_.shows_details) return;
    collect_node_reports();
    if (migration::stored_record(catalogue).phase != migration::Phase::none)
      ask_for_result("migrate_status", "the migration", facts_.migration);
    // A standby runs neither shovels nor links, by design.
    if (catalogue.cluster().site.passive()) return;
    ask_for_rows("list_shovels", "the shovels", "vhost", facts_.shovels);
    ask_for_rows("list_federation_links", "the federation links", "vhost", facts_.links);
  }

  /// If the call fails, the answer has only the field `failure`.
  void ask(const char* method, const json::object& args, Millis limit, Take take) {
    ++open_parts_;
    call_own_node(call_.node, method, {args, {}}, limit,
                  [self = shared_from_this(),
                   take = std::move(take)](const Result<cluster_access::Body>& body) {
                    take(body ? body->fields : json::object{{"failure", body.error().text}});
                    self->end_part();
                  });
  }

  void note_gaps(const json::object& answer, const char* subject) {
    if (answer.contains("failure"))
      verdict_.add_gap(fmt::format("{} ({})", subject, text_in(answer, "failure")));
    for (const std::string& name : texts_in(answer, "silent_members"))
      verdict_.add_silent_member(name);
  }

  void ask_for_result(const char* method, const char* subject, json::object& into) {
    ask(method, {}, call_.node.settings().cluster.status_timeout_ms,
        [this, subject, &into](const json::object& answer) {
          note_gaps(answer, subject);
          into = answer;
        });
  }

  void ask_for_rows(const char* method, const char* subject, const char* vhost_field,
                    json::array& into) {
    ask(method, {}, kListMs, [this, subject, vhost_field, &into](const json::object& answer) {
      note_gaps(answer, subject);
      for (const json::value& row : array_in(answer, "rows"))
        if (vhosts_.contains(text_in(row, vhost_field))) into.push_back(row);
    });
  }

  void ask_or_recall(const char* method, const char* subject) {
    const json::object scope{{"vhosts", json::array(vhosts_.begin(), vhosts_.end())},
                             {"growing", for_verdict_}};
    auto& kept = call_.node.listings().kept_surveys;
    const Millis now = call_.node.loop().steady_ms();
    const std::size_t queues = std::max(call_.broker().queues().replicated_count(),
                                        call_.broker().queues().served().size());
    const auto keep_ms = static_cast<Millis>(queues / kQueuesPerKeptSecond) * 1000;
    std::erase_if(kept, [&](const auto& one) { return now - one.second.steady_ms >= keep_ms; });
    const std::string key = for_verdict_ && keep_ms != 0 ? method + json::serialize(scope) : "";
    if (const auto found = kept.find(key); found != kept.end())
      return take_reports(found->second.answer, subject);
    ask(method, scope, kListMs, [this, subject, key, &kept](const json::object& answer) {
      if (!key.empty() && kept.size() < kKeptSurveysMax)
        kept[key] = {call_.node.loop().steady_ms(), answer};
      take_reports(answer, subject);
    });
  }

  void take_reports(const json::object& answer, const char* subject) {
    note_gaps(answer, subject);
    for (const json::value& row : array_in(answer, "rows")) {
      const std::string kind = text_in(row, "kind"), vhost = text_in(row, "vhost");
      if (const std::uint64_t unnamed = number_in(row, "unnamed"); unnamed != 0)
        verdict_.add_unnamed(kind, unnamed);
      else if (vhosts_.contains(vhost))
        verdict_.add(kind, {text_in(row, "reason"), vhost, text_in(row, "name")});
    }
  }

  /// A node or a link concerns every virtual host.
  void collect_node_reports() {
    facts_.copies_without_room = call_.app->balancing().summary().problems;
    for (const transport::NodeWarning& one : call_.node.warnings->board()->warnings())
      verdict_.add(one.kind, {one.text, "", one.node});
    for (const auto& one : call_.node.cluster().lifecycle().discovery_watch().problems())
      (one.kind == "node_vanished" ? facts_.vanished_members : facts_.discovery_failures)
          .push_back({one.text, "", one.node});
    collect_disabled_flags();
  }

  void collect_disabled_flags() {
    ClusterService& cluster = call_.node.cluster();
    std::vector<membership::FlagView> others;
    for (const std::string& name : cluster.other_names()) {
      const membership::NodeBrief* brief = cluster.peer_status().recent_brief(name);
      if (brief == nullptr || !brief->running || !brief->flags) return;
      others.push_back(*brief->flags);
    }
    const auto flags =
        membership::flags_to_enable(release(), "all", false, cluster.flags(), others, {});
    if (flags) facts_.flags_to_enable.assign(flags->begin(), flags->end());
  }

  void count_unavailable_queues() {
    // The walk holds this object until it ends.
    const auto count = [this](const metadata::QueueDef& def) {
      if (watches(def.vhost) && ++facts_.unavailable_queues <= kQueuesNamed)
        facts_.unavailable_examples.push_back({"", def.vhost, def.name});
    };
    find_unavailable_queues(call_, facts_.status, first_new_queue_, count,
                            [self = shared_from_this()] { self->end_part(); });
  }

  void end_part() {
    if (--open_parts_ != 0) return;
    if (call_.app_runs() && facts_.status.contains("can_lose")) {
      collect_own_facts();
      verdict_.judge(facts_);
    } else {
      verdict_ = {};
      verdict_.judge({.stopped_node = call_.node.settings().node_name});
      verdict_.add_gap("the fault tolerance, and all queues");
    }
    then_(std::move(facts_.status), verdict_);
  }

  void collect_own_facts() {
    facts_.alarms = alarms_json(call_.node);
    collect_holds();
    const auto backup = broker::last_backup(call_.broker().catalogue());
    if (backup && facts_.shows_details)
      facts_.backup_age_ms = call_.node.loop().wall_ms() - backup->began_ms;
    if (for_verdict_) collect_dropped_messages();
    if (vhosts_.size() < call_.broker().catalogue().vhosts().size() &&
        call_.args.contains("vhosts"))
      verdict_.add_omission("the queues of virtual hosts in which this user has no permissions");
    if (!facts_.shows_details)
      verdict_.add_omission(
          "certificates, settings, shovels, federation links, backups and the standby cluster, "
          "which need the tag monitoring");
  }

  void collect_holds() {
    for (const auto& held : call_.broker().alarms().holds().list()) {
      if (!watches(held.queue->vhost)) continue;
      HeldQueueFacts& facts = facts_.holds.emplace_back(
          HeldQueueFacts{held.queue->vhost, held.queue->name,
                         broker::hold_reason(call_.broker(), *held.queue, held.hold),
                         static_cast<bool>(held.queue->delays), held.publishers.count});
      for (const broker::HeldPublisher& one : held.publishers.named)
        facts.named_publishers.push_back(one.user + " on " + one.connection);
    }
  }

  /// Rates exist only while a plugin or a recent request keeps the sampler running.
  void collect_dropped_messages() {
    const Sampler* sampler = call_.node.sampler.get();
    const ClusterTotals* totals = sampler == nullptr ? nullptr : &sampler->history().totals();
    if (totals == nullptr)
      return verdict_.add_omission("the rates of messages, which need the management plugin");
    constexpr std::size_t kColumn =
        TotalColumns::first_counter + std::size_t{MessageColumns::drop_unroutable};
    facts_.dropped = facts_.shows_details ? totals->all().rate(kColumn) : 0;
    for (const std::string& vhost : vhosts_)
      if (const Track* track = totals->vhost(vhost); track != nullptr && !facts_.shows_details)
        facts_.dropped += track->rate(kColumn);
  }

  const AdminCall call_;
  const bool for_verdict_;
  const Then then_;
  std::set<std::string> vhosts_;
  metadata::QueueUid first_new_queue_{0};
  int open_parts_{1};  ///< begin() itself, and each part that has not ended
  ClusterFacts facts_;
  Verdict verdict_;
};

void answer_with_verdict(AdminCall& call) {
  gather_verdict(call, [sink = call.sink](const json::object&, const json::object& verdict) {
    sink->done(verdict);
  });
}

void list_problems(AdminCall& call) {
  const auto answer = [call](const json::object&, const Verdict& verdict) {
    if (!call.goes_on()) return;
    for (const json::value& row : verdict.problems(!call.flag("objects_only")))
      call.sink->row(row.as_object());
    call.sink->done(json::object{});
  };
  std::make_shared<VerdictSurvey>(call, call.flag("with_rates"), answer)->begin();
}

}  // namespace

void find_unavailable_queues(const AdminCall& call, const json::object& status,
                             metadata::QueueUid first_new_queue,
                             std::function<void(const metadata::QueueDef&)> each,
                             std::function<void()> then) {
  UncountedQueues::Reports reports{absent_members(status), call.node.loop().wall_ms(),
                                   first_new_queue};
  reports.on_unavailable = std::move(each);
  call.node.loop().background_tasks().add(
      "verdict", [call, then = std::move(then),
                  walk = std::make_shared<UncountedQueues>(call.broker(), reports)] {
        if (call.app_runs() && walk->step(call.broker())) return true;
        then();
        return false;
      });
}

void gather_verdict(const AdminCall& call, std::function<void(json::object, json::object)> then) {
  const auto answer = [&node = call.node, then = std::move(then)](json::object status,
                                                                  const Verdict& verdict) {
    json::object shown = verdict.to_json();
    shown["node"] = node.settings().node_name;
    shown["time"] = node.loop().wall_ms();
    then(std::move(status), std::move(shown));
  };
  std::make_shared<VerdictSurvey>(call, true, answer)->begin();
}

void add_verdict_methods(AdminTable& table) {
  table["verdict"] = reading(Needs::nothing, answer_with_verdict);
  table["list_problems"] = reading(Needs::app, list_problems);
}

}  // namespace warren::server

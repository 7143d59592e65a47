#include "node/control/verdict/verdict_survey.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "node/broker/definitions/last_backup.h"
#include "node/broker/publish_holds.h"
#include "node/control/cluster_status.h"
#include "node/control/verdict/findings.h"
#include "node/control/verdict/problem_survey.h"
#include "node/migration/core/record.h"
#include "node/runtime/own_call.h"
#include "node/stats/sampler.h"
#include "node/stats/uncounted_queues.h"

namespace warren::server {

namespace json = boost::json;

namespace {

/// All parts are requested at once, so a silent member is waited for only once.
class VerdictSurvey : public std::enable_shared_from_this<VerdictSurvey> {
 public:
  using Then = std::function<void(json::object, json::object)>;

  VerdictSurvey(AdminCall call, Then then) : call_(std::move(call)), then_(std::move(then)) {}

  void begin() {
    const auto self = shared_from_this();
    if (call_.app != nullptr) begin_object_parts();
    ++open_parts_;
    gather_cluster_status(call_, [self](json::object status) {
      self->status_ = std::move(status);
      self->call_.app_runs() ? self->find_unavailable_queues() : self->end_part();
    });
    end_part();
  }

 private:
  static constexpr std::size_t kQueuesNamed = 3;

  bool shows_details() const { return !call_.flag("objects_only"); }
  /// A monitor watches all virtual hosts, although it sees the queues of only some.
  bool watches(const std::string& vhost) const {
    return shows_details() || vhosts_.contains(vhost);
  }

  void begin_object_parts() {
    const metadata::Catalogue& catalogue = call_.broker().catalogue();
    first_new_queue_ = catalogue.next_uid();
    if (call_.args.contains("vhosts"))
      for (std::string& vhost : call_.vhosts()) vhosts_.insert(std::move(vhost));
    ++open_parts_;
    survey_problems(call_, true, [self = shared_from_this()](json::array rows) {
      self->problems_ = std::move(rows);
      self->end_part();
    });
    ask("standby_status", "the standby cluster", standby_);
    if (shows_details() && migration::stored_record(catalogue).phase != migration::Phase::none)
      ask("migrate_status", "the migration", migration_);
  }

  void ask(const char* method, const char* subject, std::optional<json::object>& into) {
    ++open_parts_;
    const Millis limit = call_.node.settings().cluster.status_timeout_ms;
    call_own_node(call_.node, method, {}, limit,
                  [self = shared_from_this(), subject, &into](Result<cluster_access::Body> body) {
                    if (body)
                      into = std::move(body->fields);
                    else
                      self->verdict_.add_gap(fmt::format("{} ({})", subject, body.error().text));
                    self->end_part();
                  });
  }

  void find_unavailable_queues() {
    UncountedQueues::Reports reports{absent_members(status_), call_.node.loop().wall_ms(),
                                     first_new_queue_};
    // The walk ends before this object does, because each of its steps holds this object.
    reports.on_unavailable = [this](const metadata::QueueDef& def) {
      if (!watches(def.vhost)) return;
      if (++unavailable_.count <= kQueuesNamed)
        unavailable_.examples.push_back({def.vhost, def.name});
    };
    call_.node.loop().background_tasks().add(
        "verdict", [self = shared_from_this(),
                    walk = std::make_shared<UncountedQueues>(call_.broker(), reports)] {
          if (self->call_.app_runs() && walk->step(self->call_.broker())) return true;
          self->end_part();
          return false;
        });
  }

  void end_part() {
    if (--open_parts_ != 0) return;
    call_.app_runs() && status_.contains("can_lose") ? judge() : judge_stopped_node();
    json::object verdict = verdict_.to_json();
    verdict["node"] = call_.node.settings().node_name;
    verdict["time"] = call_.node.loop().wall_ms();
    then_(std::move(status_), std::move(verdict));
  }

  void judge_stopped_node() {
    const std::string& self = call_.node.settings().node_name;
    Finding stopped{Finding::Level::warning,
                    "node_stopped",
                    "node",
                    fmt::format("The broker on {} is stopped, or has not finished its start", self),
                    "",
                    self};
    stopped.advice = "Ask another node about the cluster.";
    verdict_.add(std::move(stopped));
    verdict_.add_gap("the fault tolerance, and all queues");
  }

  void judge() {
    judge_members(status_, shows_details(), verdict_);
    judge_unavailable(unavailable_, status_, verdict_);
    judge_holds();
    judge_problems(problems_, verdict_);
    if (standby_) judge_standby(*standby_, shows_details(), verdict_);
    if (migration_) judge_migration(*migration_, verdict_);
    const auto backup = broker::last_backup(call_.broker().catalogue());
    if (backup && shows_details())
      judge_backup_age(call_.node.loop().wall_ms() - backup->began_ms, verdict_);
    judge_dropped_messages();
    if (call_.args.contains("vhosts") &&
        vhosts_.size() < call_.broker().catalogue().vhosts().size())
      verdict_.add_omission("the queues of virtual hosts in which this user has no permissions");
    if (!shows_details())
      verdict_.add_omission(
          "certificates, settings, shovels, federation links, backups and the standby cluster, "
          "which need the tag monitoring");
  }

  void judge_holds() {
    constexpr std::size_t kHoldsNamed = 8, kPublishersNamed = 2;
    std::size_t holds = 0;
    for (const auto& held : call_.broker().alarms().holds().list()) {
      if (!watches(held.queue->vhost) || ++holds > kHoldsNamed) continue;
      std::vector<std::string> named;
      for (const broker::HeldPublisher& one : held.publishers.named)
        if (shows_details() && named.size() < kPublishersNamed)
          named.push_back(one.user + " on " + one.connection);
      verdict_.add(
          {Finding::Level::warning, "publishers_held", held.queue->delays ? "exchange" : "queue",
           fmt::format("Publishers are held back ({} waiting{}{}): {}", held.publishers.count,
                       named.empty() ? "" : ": ", fmt::join(named, ", "),
                       broker::hold_reason(call_.broker(), *held.queue, held.hold)),
           held.queue->vhost, held.queue->name});
    }
    if (holds > kHoldsNamed)
      verdict_.add(
          {Finding::Level::warning, "publishers_held", "queue",
           fmt::format("The publishers of {} more queues are held back", holds - kHoldsNamed)});
  }

  /// Rates exist only while a plugin or a recent request keeps the sampler running.
  void judge_dropped_messages() {
    const Sampler* sampler = call_.node.sampler.get();
    const ClusterTotals* totals = sampler == nullptr ? nullptr : &sampler->history().totals();
    if (totals == nullptr)
      return verdict_.add_omission("the rates of messages, which need the management plugin");
    constexpr std::size_t kColumn =
        TotalColumns::first_counter + std::size_t{MessageColumns::drop_unroutable};
    double rate = shows_details() ? totals->all().rate(kColumn) : 0;
    for (const std::string& vhost : vhosts_)
      if (const Track* track = totals->vhost(vhost); track != nullptr && !shows_details())
        rate += track->rate(kColumn);
    if (rate > 0)
      verdict_.add({Finding::Level::warning, "messages_dropped", "exchange",
                    fmt::format("{:.1f} messages/s reach no queue and are dropped", rate)});
  }

  const AdminCall call_;
  const Then then_;
  std::set<std::string> vhosts_;  ///< empty unless the call names some
  metadata::QueueUid first_new_queue_{0};
  int open_parts_{1};  ///< begin() itself, and each part that has not ended
  json::object status_;
  json::array problems_;
  std::optional<json::object> standby_, migration_;
  UnavailableQueues unavailable_;
  Verdict verdict_;
};

void answer_with_verdict(AdminCall& call) {
  gather_verdict(call, [sink = call.sink](const json::object&, const json::object& verdict) {
    sink->done(verdict);
  });
}

void list_problems(AdminCall& call) {
  survey_problems(call, false, [call](const json::array& rows) {
    if (!call.goes_on()) return;
    for (const json::value& row : rows) call.sink->row(row.as_object());
    call.sink->done(json::object{});
  });
}

}  // namespace

void gather_verdict(const AdminCall& call, std::function<void(json::object, json::object)> then) {
  std::make_shared<VerdictSurvey>(call, std::move(then))->begin();
}

void add_verdict_methods(AdminTable& table) {
  table["verdict"] = reading(Needs::nothing, answer_with_verdict);
  table["list_problems"] = reading(Needs::app, list_problems);
}

}  // namespace warren::server

#include "node/control/alteration/admin_alteration.h"

#include <fmt/format.h>

#include <map>
#include <memory>
#include <string>
#include <utility>

#include "base/json_text.h"
#include "base/table_json.h"
#include "node/access/patterns.h"
#include "node/broker/alteration/alter_queue.h"
#include "node/broker/definitions/admission.h"
#include "node/control/alteration/alteration_json.h"
#include "node/control/alteration/former_users.h"
#include "node/control/alteration/refused_declarations.h"

namespace warren::server {

namespace json = boost::json;

namespace {

void audit_alteration(const AdminCall& call, const std::string& name,
                      const Result<broker::AlterationPlan>& plan) {
  AuditLine line("alter_queue");
  line.add("vhost", call.vhost()).add("name", name);
  for (const char* key : {"force", "end_former"})
    if (call.flag(key)) line.add_flag(key, true);
  if (!plan) return line.write_failed(call.node.log(), call.sink->caller(), plan.error().code);
  if (plan->verdict != broker::AlterationPlan::Verdict::allowed) return;
  FieldTable before, after;
  for (const auto& change : plan->changes) {
    if (change.before) before.set(change.name, *change.before);
    if (change.after) after.set(change.name, *change.after);
  }
  line.add("before", json_text(warren::table_to_json(before)))
      .add("after", json_text(warren::table_to_json(after)))
      .write(call.node.log(), call.sink->caller());
}

void carry_out_and_audit(const AdminCall& call, const metadata::QueueDef& queue,
                         const broker::Alteration& request,
                         std::function<void(Result<json::object>)> then) {
  broker::alter_queue(call.broker(), queue.uid, request, call.sink->caller().for_events(),
                      [call, name = queue.name, dry_run = request.dry_run,
                       then = std::move(then)](const Result<broker::AlterationPlan>& plan) {
                        if (!dry_run) audit_alteration(call, name, plan);
                        if (!plan) return then(plan.error());
                        json::object report = alteration_json(*plan, dry_run);
                        report["name"] = name;
                        then(std::move(report));
                      });
}

/// Calls `then` once with the queue's report, possibly before it returns.
void alter_and_audit(const AdminCall& call, const metadata::QueueDef& queue,
                     const broker::Alteration& request,
                     std::function<void(Result<json::object>)> then) {
  find_former_users(
      call, queue, request,
      [call, uid = queue.uid, revision = queue.revision,
       then = std::move(then)](const broker::Alteration& informed) {
        const metadata::QueueDef* now = call.broker().catalogue().find_queue(uid);
        if (now == nullptr) return then(make_error(Errc::not_found, "the queue has been deleted"));
        if (now->revision != revision)
          return then(make_error(Errc::conflict, "the queue has been altered meanwhile"));
        carry_out_and_audit(call, *now, informed, then);
      });
}

/// Alters the next queues that match a pattern, in the order of their names. Their changes are
/// under way together, so that they share disc syncs. Owner: its task and its pending changes.
class AlterationBatch : public std::enable_shared_from_this<AlterationBatch> {
 public:
  AlterationBatch(const AdminCall& call, broker::Alteration request)
      : call_(call), request_(std::move(request)), last_name_(call.text("after")) {}

  /// Looks at one queue. Returns false when the batch needs no further step.
  bool step() {
    if (call_.sink->closed() || !call_.goes_on()) return false;
    const metadata::QueueDef* queue = next_queue();
    if (queue == nullptr || started_ == kQueuesMax) {
      has_more_ = queue != nullptr;
      finish_part();
      return false;
    }
    last_name_ = queue->name;
    if (queue->delays || is_deleted(call_.broker().catalogue(), *queue)) return true;
    const auto matches = patterns_.search(call_.text("pattern"), queue->name);
    if (matches && !*matches) return true;
    ++started_;
    ++open_parts_;
    if (matches)
      alter_and_audit(call_, *queue, request_,
                      [self = shared_from_this(), name = queue->name](Result<json::object> report) {
                        self->record(name, std::move(report));
                      });
    else
      record(queue->name, matches.error());
    return true;
  }

 private:
  static constexpr std::size_t kQueuesMax = 64;

  const metadata::QueueDef* next_queue() const {
    const auto* vhost = call_.broker().catalogue().find_vhost(call_.vhost());
    if (vhost == nullptr) return nullptr;
    const auto next = vhost->queues.upper_bound(last_name_);
    return next == vhost->queues.end() ? nullptr : &*next->second;
  }

  void record(const std::string& name, Result<json::object> report) {
    if (report)
      reports_[name] = std::move(*report);
    else
      reports_[name] = {{"verdict", "failed"}, {"reason", report.error().text}, {"name", name}};
    finish_part();
  }

  void finish_part() {
    if (--open_parts_ != 0) return;
    json::array queues;
    for (auto& [name, report] : reports_) queues.push_back(std::move(report));
    json::object result;
    result["queues"] = std::move(queues);
    if (has_more_) result["next"] = last_name_;
    call_.sink->done(result);
  }

  const AdminCall call_;
  const broker::Alteration request_;
  access::Patterns patterns_{1};
  std::string last_name_;
  std::size_t started_{0};
  std::size_t open_parts_{1};  ///< the pending changes, and the search for queues
  bool has_more_{false};
  std::map<std::string, json::object> reports_;
};

void alter_matching_queues(const AdminCall& call, const broker::Alteration& request) {
  // An unset variable in a script must not select every queue.
  if (call.text("pattern").empty())
    return call.sink->fail(Errc::invalid_argument, "the pattern is empty; '.*' matches all queues");
  if (auto valid = access::check_pattern(call.text("pattern")); !valid)
    return call.sink->fail(valid.error());
  call.node.loop().background_tasks().add(
      "alter_queue",
      [batch = std::make_shared<AlterationBatch>(call, request)] { return batch->step(); });
}

void alter_queues(AdminCall& call) {
  if (call.args.contains("name") == call.args.contains("pattern"))
    return call.sink->fail(Errc::invalid_argument, "give either a name or a pattern");
  const auto request = read_alteration(call.args);
  if (!request) return call.sink->fail(request.error());
  if (auto primary = broker::check_primary(call.broker().catalogue()); !primary)
    return call.sink->fail(primary.error());
  if (call.args.contains("pattern")) return alter_matching_queues(call, *request);
  const auto* queue = call.broker().catalogue().find_queue(call.vhost(), call.text("name"));
  if (queue == nullptr)
    return call.sink->fail(Errc::not_found, fmt::format("no queue '{}' in vhost '{}'",
                                                        call.text("name"), call.vhost()));
  alter_and_audit(call, *queue, *request, [sink = call.sink](const Result<json::object>& report) {
    report ? sink->done(*report) : sink->fail(report.error());
  });
}

}  // namespace

void add_alteration_methods(AdminTable& table) {
  table["alter_queue"] = {Needs::app_and_vhost, alter_queues, Effect::changes_unless_dry_run};
  table["member_consumer_habits"] = reading(Needs::app, member_consumer_habits);
  table["member_refused_declaration"] = reading(Needs::app, member_refused_declaration);
}

}  // namespace warren::server

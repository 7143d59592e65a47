#include "node/migration/steps/migration.h"

#include <fmt/format.h>

#include <algorithm>
#include <limits>
#include <utility>

#include "node/migration/definitions/topology_sync.h"
#include "node/migration/mqtt/mqtt_mover.h"
#include "node/migration/relay/relay.h"
#include "node/migration/steps/ending.h"
#include "node/migration/steps/source.h"
#include "node/migration/streams/stream_mover.h"

namespace warren::migration {

namespace {

json::object summary_of(Report& report) {
  const Counts& totals = report.totals;
  return {{"left", totals.left},
          {"moved", totals.moved},
          {"returned", totals.returned},
          {"duplicates", totals.duplicates},
          {"queue_count", report.row_count},
          {"queues", report.take_rows()}};
}

}  // namespace

Migration::Migration(Env& env, Record record) : context_{env, std::move(record)} {
  context_.commanded_at = env.steady_ms();
}

Migration::~Migration() {
  while (!parts_.empty()) parts_.pop_back();  // a part may refer to earlier ones
  release_in_background(context_.env, std::move(context_.estate));
}

void Migration::make_parts() {
  auto queues = std::make_unique<QueueMover>(context_);
  auto topology = std::make_unique<TopologySync>(context_, *queues);
  topology_ = topology.get();
  parts_.push_back(std::make_unique<StreamMover>(context_));
  parts_.push_back(std::move(queues));
  parts_.push_back(std::move(topology));
  parts_.push_back(std::make_unique<Relay>(context_));
  parts_.push_back(std::make_unique<MqttMover>(context_));
}

void Migration::follow(Record record) {
  if (record.phase != context_.record.phase) ending_.reset();
  context_.record = std::move(record);
  context_.commanded_at = context_.env.steady_ms();
  survey_soon();
}

void Migration::retry() {
  for (const auto& part : parts_) part->retry();
}

bool Migration::is_closing() const { return ending_ && ending_->is_closing(); }
bool Migration::has_ended() const { return ending_ && ending_->has_ended(); }

void Migration::tick(bool may_end) {
  const Phase phase = context_.record.phase;
  if (!ending_ && (phase == Phase::finishing || phase == Phase::returning))
    ending_ = std::make_unique<Ending>(*this);
  if (ending_ && may_end) ending_->tick();
  if (is_closing()) return;
  survey_if_due();
  for (const auto& part : parts_) part->tick();
}

/// The old broker spends at most a tenth of its time on the lists.
void Migration::survey_if_due() {
  const Millis began = context_.env.steady_ms();
  if (began < survey_at_ || std::exchange(surveying_, true)) return;
  survey_at_ = std::numeric_limits<Millis>::max();
  survey(context_.env, context_.old, context_.record,
         lifetime_.guard([this, began](Result<EstateRef> estate) {
           constexpr Millis kPauseMinMs = 1000, kPauseMaxMs = 60'000;
           const Millis now = context_.env.steady_ms();
           surveying_ = false;
           survey_at_ = std::min(survey_at_, now + std::clamp(estate ? 9 * (now - began) : 0,
                                                              kPauseMinMs, kPauseMaxMs));
           if (!is_closing()) on_surveyed(std::move(estate));
         }));
}

void Migration::on_surveyed(Result<EstateRef> estate) {
  // A name of the old broker may have been pointed at this cluster.
  if (estate && (*estate)->cluster_id != context_.record.cluster_id)
    estate = make_error(Errc::conflict, "another broker answers at its address");
  if (!estate) {
    if (std::exchange(survey_error_, estate.error().text).empty())
      context_.env.log().warning(LogArea::general, "migration: the old broker does not answer: {}",
                                 survey_error_);
    if (topology_ != nullptr) topology_->note_restart();
    return;
  }
  survey_error_.clear();
  release_in_background(context_.env, std::exchange(context_.estate, std::move(*estate)));
  if (parts_.empty()) make_parts();
  const Source& source = context_.record.source;
  if (source.own_user)
    context_.old.send_all(grants(source.user, context_.estate->closed_vhosts),
                          [](const Result<void>&) {});
}

void Migration::report_old_broker(Report& report) const {
  if (!survey_error_.empty())
    return report.obstacles.add("the old broker does not answer: " + survey_error_);
  if (!context_.estate || context_.estate->asked_at < report.since) ++report.unchecked;
  const Phase phase = context_.record.phase;
  if (!context_.estate || (phase != Phase::moving && phase != Phase::finishing)) return;
  for (const OldClient& client : context_.estate->clients)
    report.obstacles.add(describe(client) + " uses the old broker");
  for (const std::string& node : context_.estate->stopped_nodes)
    report.obstacles.add(fmt::format("the old node {} is down", node));
  for (const auto& [name, messages] : context_.estate->delayed)
    if (messages != 0)
      report.obstacles.add(
          fmt::format("{} holds {} messages", describe("delayed exchange", name), messages));
  for (const auto& [name, queue] : context_.estate->queues)
    // The backlog of a shovel from an exchange ends with that shovel.
    if (queue.kind == QueueKind::exclusive && queue.messages != 0)
      report.obstacles.add(
          fmt::format("{} has {} messages", describe("exclusive queue", name), queue.messages));
    else if (queue.dead_letters != 0)
      report.obstacles.add(
          fmt::format("{} keeps {} dead letters", describe("queue", name), queue.dead_letters));
}

Report Migration::report(Millis since, bool with_rows) const {
  Report report(since, with_rows ? context_.estate.get() : nullptr);
  for (const auto& part : parts_) part->report(report);
  if (ending_) ending_->report(report);
  report_old_broker(report);
  return report;
}

json::object Migration::summary() const {
  Report state = report(0, true);
  return summary_of(state);
}

json::object Migration::status() const {
  constexpr std::size_t kClientsMax = 200;
  Report state = report(context_.commanded_at, true);
  json::object status = summary_of(state);
  status["checked"] = state.unchecked == 0 && context_.estate != nullptr;
  status["error"] = survey_error_;
  status["obstacles"] = to_json_array(state.obstacles.all());
  status["cautions"] = to_json_array(state.warnings.all());
  json::array clients;
  if (context_.estate)
    for (const OldClient& client : context_.estate->clients) {
      if (clients.size() == kClientsMax) break;
      clients.push_back(json::object{{"connection", client.connection},
                                     {"name", client.label},
                                     {"user", client.user},
                                     {"vhost", client.vhost},
                                     {"protocol", client.protocol}});
    }
  status["clients"] = std::move(clients);
  status["client_count"] = context_.estate ? context_.estate->clients.size() : 0;
  return status;
}

}  // namespace warren::migration

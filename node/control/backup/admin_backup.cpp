#include "node/control/backup/admin_backup.h"

#include <fmt/format.h>

#include <memory>
#include <string>
#include <utility>

#include "base/encoding.h"
#include "base/json_text.h"
#include "base/release.h"
#include "base/text.h"
#include "cluster/metadata/inert.h"
#include "cluster/metadata/walk.h"
#include "node/broker/definitions/admission.h"
#include "node/broker/definitions/last_backup.h"
#include "node/message/contents_slice.h"

namespace warren::server {

namespace json = boost::json;

namespace {

/// The longest wait for the metadata's majority when a finished backup is recorded.
constexpr Millis kRecordBackupMs = 5'000;
constexpr std::size_t kBackupQueuesPerStep = 32;

json::object backup_facts(const AdminCall& call) {
  const metadata::Catalogue& catalogue = call.broker().catalogue();
  json::array nodes;
  for (const auto& [id, member] : catalogue.members())
    if (!member.witness) nodes.emplace_back(member.name);
  json::object facts{{"now_ms", call.broker().wall_ms()},
                     {"cluster_name", call.broker().options().cluster_name},
                     {"product_version", release().version},
                     {"nodes", std::move(nodes)}};
  // The tool of release 0.8.0 leaves these parts out unless the node reports them.
  for (const char* part : {"mqtt_state", "inert_queues", "restore_marks", "copied_routes"})
    facts[part] = true;
  facts["carried_transfers"] = broker::has_lasting_transfers(call.broker());
  if (const auto restorable = broker::check_primary(catalogue); !restorable)
    facts["restore_refusal"] = restorable.error().text;
  if (const auto run = broker::unfinished_restore(catalogue, call.text("restore")))
    facts["run"] = *run;
  return facts;
}

json::object backup_queue_row(const metadata::QueueDef& queue) {
  json::object row{{"uid", queue.uid},
                   {"type", queue.delays ? "delayed" : metadata::queue_type_name(queue.type)},
                   {"vhost", queue.vhost},
                   {"name", queue.name}};
  if (!is_utf8(queue.vhost)) row["vhost_hex"] = to_hex(queue.vhost);
  if (!is_utf8(queue.name)) row["name_hex"] = to_hex(queue.name);
  return row;
}

void backup_catalogue(AdminCall& call) {
  struct Work {
    explicit Work(const metadata::Catalogue& catalogue) : queues(catalogue), delays(catalogue) {}
    metadata::VhostWalk<> queues, delays;
    std::string text;
  };
  const auto work = std::make_shared<Work>(call.broker().catalogue());
  append_json(work->text, backup_facts(call));
  work->text.back() = ',';
  work->text += R"("queues":[)";
  call.in_slices("backup_catalogue", [work](const AdminCall& step) {
    std::string& text = work->text;
    const auto add = [&text](const std::string&, const metadata::QueueDef& queue) {
      if (!queue.durable || queue.exclusive) return;
      if (text.back() != '[') text += ',';
      append_json(text, backup_queue_row(queue));
    };
    const metadata::Catalogue& catalogue = step.broker().catalogue();
    if (work->queues.some(catalogue, &metadata::Vhost::queues, kBackupQueuesPerStep, add) ||
        work->delays.some(catalogue, &metadata::Vhost::delays, kBackupQueuesPerStep, add))
      return true;
    text += "]}";
    if (!step.sink->done_text(text)) step.sink->done(json::parse(text));
    return false;
  });
}

/// The backup is good even if it cannot be recorded, so that is only a warning.
void backup_finished(AdminCall& call) {
  if (!call.flag("complete")) return done(call);
  const broker::LastBackup backup{call.number("began_ms", 0), call.broker().wall_ms(),
                                  call.number("message_count", 0), call.number("file_bytes", 0)};
  const auto last = broker::last_backup(call.broker().catalogue());
  if (last && last->began_ms > backup.began_ms && last->began_ms <= backup.ended_ms)
    return done(call);
  const auto unrecorded = [sink = call.sink](const std::string& why) {
    sink->done(json::object{{"unrecorded", why}});
  };
  call.broker().apply_all({broker::record_backup(backup)},
                          [sink = call.sink, unrecorded](const Result<void>& result) {
                            result ? sink->done(json::object{}) : unrecorded(result.error().text);
                          });
  later(call.node, call.sink, kRecordBackupMs,
        [unrecorded] { unrecorded("the metadata has no majority"); });
}

void restore_started(AdminCall& call) {
  const metadata::Catalogue& catalogue = call.broker().catalogue();
  if (const auto restorable = broker::check_primary(catalogue); !restorable)
    return call.sink->fail(Errc::conflict, restorable.error().text);
  const std::string key = call.text("restore");
  std::string run = call.text("run");
  if (key.empty() || run.empty())
    return call.sink->fail(Errc::invalid_argument, "restore_started needs 'restore' and 'run'");
  if (!call.flag("start_over")) run = broker::unfinished_restore(catalogue, key).value_or(run);
  call.broker().apply_all({broker::record_restore(key, run)},
                          [sink = call.sink, run](const Result<void>& result) {
                            if (!result) return sink->fail(result.error());
                            sink->done(json::object{{"run", run}});
                          });
}

void restore_finished(AdminCall& call) {
  call.broker().apply_all({broker::forget_restore(call.text("restore"))},
                          [sink = call.sink](const Result<void>& result) {
                            if (result || result.error().code == Errc::not_found)
                              return sink->done(json::object{});
                            sink->fail(result.error());
                          });
}

void activate_queue(AdminCall& call) {
  const metadata::Catalogue& catalogue = call.broker().catalogue();
  const std::string name = call.text("name");
  const bool exchange = call.flag("exchange");
  const std::string object =
      fmt::format("{} '{}' in vhost '{}'", exchange ? "exchange" : "queue", name, call.vhost());
  const metadata::QueueDef* queue = exchange ? catalogue.find_delay(call.vhost(), name)
                                             : catalogue.find_queue(call.vhost(), name);
  if (queue == nullptr)
    return call.sink->fail(Errc::not_found, (exchange ? "no delayed " : "no ") + object);
  const json::object not_inert{{"message", "The " + object + " is not inert"}};
  call.broker().apply_all({metadata::Activate{call.vhost(), name, exchange}},
                          [sink = call.sink, not_inert](const Result<void>& result) {
                            if (result) return sink->done(json::object{});
                            if (result.error().code != Errc::not_found)
                              return sink->fail(result.error());
                            sink->done(not_inert);
                          });
}

}  // namespace

void add_backup_methods(AdminTable& table) {
  table["backup_catalogue"] = reading(Needs::app, backup_catalogue, Awaits::catalogue);
  table["backup_finished"] = {Needs::app, backup_finished};
  table["restore_started"] = {Needs::app, restore_started};
  table["restore_finished"] = {Needs::app, restore_finished};
  table["activate_queue"] = {Needs::app_and_vhost, activate_queue};
  // These only leave their line in the audit log.
  for (const char* name : {"backup_started", "backup_failed", "restore_failed"})
    table[name] = {Needs::nothing, done};
}

}  // namespace warren::server

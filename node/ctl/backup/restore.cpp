#include "node/ctl/backup/restore.h"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <deque>
#include <map>
#include <ostream>
#include <set>
#include <utility>
#include <vector>

#include "base/plumbing/json_reader.h"
#include "base/text.h"
#include "cluster/transport/calls/packed_text.h"
#include "node/backup/files.h"
#include "node/backup/json_fields.h"
#include "node/backup/restore_plan.h"
#include "node/backup/restored_transfers.h"
#include "node/ctl/backup/backup_command.h"
#include "node/ctl/backup/departure_wait.h"
#include "node/ctl/backup/message_loader.h"
#include "node/ctl/backup/mqtt_state.h"
#include "node/ctl/backup/restore_forecast.h"
#include "node/ctl/backup/restore_targets.h"
#include "node/ctl/backup/slice_prefetch.h"

namespace warren::ctl {
namespace {

constexpr Millis kDefinitionsMs = 600'000;
/// After this time, the queues of an interrupted restore have probably been put to use.
constexpr std::uint64_t kResumeWithinMs = std::uint64_t{24} * 3600 * 1000;

/// The name of a run begins with the Unix time of its first attempt.
std::uint64_t beginning_of_run(std::string_view run) {
  std::uint64_t began_ms = 0;
  (void)std::from_chars(run.data(), run.data() + run.size(), began_ms);
  return began_ms;
}

/// A node of release 0.8.0 reports these facts as false while its feature flags are disabled.
Result<> check_can_restore(const json::value& facts) {
  if (std::string why = backup::text_field(facts, "restore_refusal"); !why.empty())
    return make_error(Errc::unavailable, std::move(why));
  for (const char* fact : {"inert_queues", "restore_marks", "copied_routes"})
    if (!flag_in(facts, fact))
      return make_error(Errc::conflict,
                        "a restore needs feature flags that the cluster has not enabled; run "
                        "'rabbitmqctl enable_feature_flag all'");
  return {};
}

/// One run of the command, from the plan to the last message.
class Restore {
 public:
  Restore(Context& context, const Invocation& invocation, Progress& progress,
          const backup::BackupSummary& summary)
      : context_(context),
        invocation_(invocation),
        progress_(progress),
        summary_(summary),
        link_(context, invocation, progress),
        loader_(link_),
        forecast_(link_, progress) {}

  /// Makes the plan, and compares it with the cluster. Nothing is changed.
  Result<> prepare(backup::InputFile& file, backup::FrameReader& frames);
  Result<> preview();
  Result<> carry_out(backup::InputFile& file, backup::FrameReader& frames);

 private:
  using Queue = RestoreTargets::Queue;

  Result<> make_plan(const json::value& live);
  Result<> foresee(const json::value& live, const ClusterCatalogue& catalogue,
                   backup::InputFile& file, backup::FrameReader& frames);
  Result<json::value> import(const json::value& definitions, bool dry_run);
  json::object place_of(const json::value& saved) const;
  Result<> start_shovels();
  Result<> load_receipts(const ClusterCatalogue& catalogue);
  Result<> restore_all(backup::InputFile& file, backup::FrameReader& frames);
  Result<> load_messages(backup::InputFile& file, backup::FrameReader& frames);
  void report();

  Context& context_;
  const Invocation& invocation_;
  Progress& progress_;
  const backup::BackupSummary& summary_;
  ClusterLink link_;
  MessageLoader loader_;
  RestoreForecast forecast_;
  backup::RestorePlan plan_;
  json::value changes_;                                 ///< the dry run of the import
  std::optional<backup::RestoredTransfers> transfers_;  ///< unless the cluster lacks the flag
  RestoreAttempt attempt_;
  RestoreTargets targets_{invocation_, attempt_, loader_, forecast_};
  std::uint64_t now_ms_{0};  ///< the cluster's time
  std::uint64_t loaded_{0}, loaded_before_{0};
};

Result<> Restore::make_plan(const json::value& live) {
  backup::RestoreRequest request{option_of(invocation_, "vhost"), option_of(invocation_, "queue"),
                                 option_of(invocation_, "as"), option_of(invocation_, "to_vhost")};
  request.inert = request.new_name || invocation_.flag("inert");
  auto plan = backup::plan_restore(summary_, request, live);
  if (!plan) return plan.error();
  plan_ = std::move(*plan);
  return {};
}

Result<> Restore::prepare(backup::InputFile& file, backup::FrameReader& frames) {
  const auto live = link_.call("export_definitions", {}, {}, kDefinitionsMs);
  if (!live) return live.error();
  if (auto planned = make_plan(*live); !planned) return planned;
  attempt_.key = targets_.plan(summary_, plan_, *live);
  const auto catalogue = read_catalogue(link_, attempt_.key);
  if (!catalogue) return catalogue.error();
  if (auto able = check_can_restore(catalogue->facts); !able) return able;
  attempt_.run = backup::text_field(catalogue->facts, "run");
  attempt_.is_resumed = !attempt_.run.empty() && !invocation_.flag("start_over");
  now_ms_ = number_in(catalogue->facts, "now_ms");
  attempt_.continues =
      attempt_.is_resumed && now_ms_ < beginning_of_run(attempt_.run) + kResumeWithinMs;
  if (!attempt_.is_resumed) attempt_.run = fmt::format("{}-{}", now_ms_, backup::new_backup_id());
  if (auto found = targets_.find(*catalogue); !found) return found;
  return foresee(*live, *catalogue, file, frames);
}

Result<> Restore::foresee(const json::value& live, const ClusterCatalogue& catalogue,
                          backup::InputFile& file, backup::FrameReader& frames) {
  auto changes = import(plan_.definitions, true);
  if (!changes) return changes.error();
  changes_ = std::move(*changes);
  std::set<backup::QueueName> stores = catalogue.exchange_stores();
  for (const Queue& queue : targets_.queues())
    if (queue.target.name.delayed) stores.insert(queue.target.name);
  forecast_.set_definitions(live, plan_.definitions, array_in(changes_, "limits"),
                            std::move(stores));
  const std::vector<RestoreForecast::Load> loads = targets_.forecast_loads();
  if (auto counted = forecast_.count(loads, file, frames, now_ms_); !counted) return counted;
  // Only a queue itself can tell its live messages from the dead letters of an earlier attempt.
  auto endangered = forecast_.endangered(loads, !attempt_.continues);
  if (!endangered) return endangered.error();
  targets_.judge(catalogue, std::move(*endangered));
  return {};
}

Result<json::value> Restore::import(const json::value& definitions, bool dry_run) {
  json::object args{{"dry_run", dry_run}, {"with_limits", dry_run}, {"restore", true}};
  const std::string text = json::serialize(definitions);
  args["packed_definitions"] = transport::pack_text(text);
  auto result = link_.call("import_definitions", args, {}, kDefinitionsMs);
  if (!result) return result;
  if (dry_run && !flag_in(*result, "ok"))
    return make_error(Errc::conflict, "the definitions of the backup cannot be imported: " +
                                          backup::text_field(*result, "fault"));
  if (dry_run && !invocation_.flag("dry_run")) return result;  // The import repeats the warnings.
  for (const json::value& warning : array_in(*result, "warnings"))
    if (warning.is_string())
      context_.world.err << "Warning: " << std::string_view(warning.get_string()) << "\n";
  return result;
}

Result<> Restore::preview() {
  std::string columns = "vhost name type messages=number action";
  if (invocation_.machine())
    columns += " expired=number dropped=number dead_lettered=number released=number inert=bool";
  print_backup_rows(context_, invocation_, columns, targets_.preview_rows());
  if (invocation_.machine() || invocation_.globals.silent) return targets_.refusals();
  std::ostream& out = context_.world.out;
  forecast_.print(out, true);
  const json::array& listed = array_in(changes_, "changes");
  const std::uint64_t total = number_in(changes_, "total");
  out << fmt::format("Definitions: {}\n", count_text(total + plan_.shovels.size(), "change"));
  for (const json::value& change : listed) {
    const std::string vhost = backup::text_field(change, "vhost");
    out << printable(fmt::format("  {} {} '{}'{}", backup::text_field(change, "action"),
                                 backup::text_field(change, "kind"),
                                 backup::text_field(change, "name"),
                                 vhost.empty() ? "" : " in vhost '" + vhost + "'"))
        << "\n";
  }
  if (total > listed.size()) out << fmt::format("  and {} more\n", total - listed.size());
  for (const json::value& shovel : plan_.shovels)
    out << printable(
               fmt::format("  start {} '{}' in vhost '{}'", backup::text_field(shovel, "component"),
                           backup::text_field(shovel, "name"), backup::text_field(shovel, "vhost")))
        << "\n";
  if (!plan_.mqtt_state.empty())
    out << fmt::format("MQTT sessions and retained messages: {}\n", plan_.mqtt_state.size());
  out << "Dry run: nothing was done.\n" << std::flush;
  return targets_.refusals();
}

Result<> Restore::carry_out(backup::InputFile& file, backup::FrameReader& frames) {
  if (auto allowed = targets_.refusals(); !allowed) return allowed;
  json::object audit = audit_fields(invocation_, summary_.header.id);
  audit["restore"] = attempt_.key;
  audit["run"] = attempt_.run;
  audit["start_over"] = invocation_.flag("start_over");
  const auto started = link_.call("restore_started", audit);
  if (!started) return started.error();
  attempt_.run = backup::text_field(*started, "run");
  Result<> done = restore_all(file, frames);
  audit["message_count"] = loaded_ + loaded_before_;
  if (done)
    if (const auto finished = link_.call("restore_finished", audit); !finished)
      done = finished.error();
  if (done) {
    report();
    return {};
  }
  audit["reason"] = done.error().text;
  (void)link_.try_call("restore_failed", audit);
  return make_error(done.error().code,
                    done.error().text +
                        "\nThe restore is not complete. The same command goes on "
                        "where this one stopped, and loads no message twice.",
                    done.error().cause);
}

/// The shovel continues its pass, and so meets the restored receipts, only if the offsets of its
/// stream are those of the backup.
json::object Restore::place_of(const json::value& saved) const {
  json::object place{{"name", value_in(saved, "name")}, {"value", value_in(saved, "value")}};
  const auto* pass = transfers_ ? transfers_->pass_of(saved) : nullptr;
  if (pass == nullptr || !place["value"].is_object()) return place;
  const Queue& stream = *std::ranges::find(targets_.queues(), pass->queue, &Queue::number);
  if (stream.target.unused_at && stream.target.end == stream.saved->next())
    place["value"].get_object()["restored"] =
        json::object{{"stream", pass->stream}, {"tenure", pass->tenure}};
  return place;
}

/// Their places in streams come first, because a shovel starts at once.
Result<> Restore::start_shovels() {
  json::array places;
  for (const json::value& shovel : plan_.shovels)
    if (const json::value* place = member_in(shovel, "stream_place"))
      places.push_back(place_of(*place));
  for (const auto& [section, items] :
       {std::pair("global_parameters", &places), std::pair("parameters", &plan_.shovels)}) {
    if (items->empty()) continue;
    json::object document;
    document[section] = *items;
    if (const auto imported = import(document, false); !imported) return imported.error();
  }
  return {};
}

Result<> Restore::restore_all(backup::InputFile& file, backup::FrameReader& frames) {
  progress_.note(attempt_.is_resumed
                     ? "Continuing an interrupted restore of this backup ..."
                     : fmt::format("Restoring the backup of {} through node {} ...",
                                   utc_text(summary_.header.began_ms), context_.node));
  progress_.note("Importing the definitions ...");
  if (const auto imported = import(plan_.definitions, false); !imported) return imported.error();
  const auto catalogue = read_catalogue(link_);
  if (!catalogue) return catalogue.error();
  if (auto found = targets_.find(*catalogue); !found) return found;
  if (auto loaded = load_receipts(*catalogue); !loaded) return loaded;
  if (auto loaded = load_messages(file, frames); !loaded) return loaded;
  if (auto loaded = load_mqtt_state(link_, plan_.mqtt_state); !loaded) return loaded;
  if (auto started = start_shovels(); !started) return started;
  const auto stuck = await_departures(link_, *catalogue, forecast_.senders());
  if (!stuck) return stuck.error();
  if (!stuck->empty())
    if (auto available = forecast_.check_limits_available(); !available) return available;
  for (const backup::QueueName& name : *stuck)
    context_.world.err << fmt::format(
        "Warning: {} keeps messages that its target queues have not accepted yet\n",
        describe(name));
  return {};
}

/// A queue without messages gets its receipts too, because their messages have been consumed.
Result<> Restore::load_receipts(const ClusterCatalogue& catalogue) {
  if (!flag_in(catalogue.facts, "carried_transfers")) return {};
  std::map<std::uint32_t, std::uint64_t> uids;
  for (const Queue& queue : targets_.queues())
    if (const auto live = catalogue.queues.find(queue.target.name); live != catalogue.queues.end())
      uids.emplace(queue.number, live->second.uid);
  const backup::RestoredTransfers& transfers =
      transfers_.emplace(summary_, uids, beginning_of_run(attempt_.run));
  std::deque<LoadTarget> targets;
  for (const auto& [number, uid] : uids) {
    const backup::QueueName& name = plan_.targets.at(number);
    broker::ContentsSlice slice;
    slice.stream = catalogue.queues.at(name).type == "stream";
    slice.transfers = transfers.receipts(number);
    if (slice.transfers.empty()) continue;
    targets.push_back({name, uid});
    if (auto added = loader_.add(targets.back(), broker::encode_slice(slice)); !added) return added;
  }
  return loader_.flush();
}

Result<> Restore::load_messages(backup::InputFile& file, backup::FrameReader& frames) {
  std::uint64_t total = 0, bytes = 0;
  std::vector<SlicePrefetch::Wanted> wanted;
  std::vector<std::pair<LoadTarget*, std::uint64_t>> parts;  // with their counts of messages
  for (Queue& queue : targets_.queues()) {
    if (queue.saved->messages > 0 && queue.target.uid == 0)
      return about_queue(queue.target.name,
                         make_error(Errc::conflict, "it was deleted, or is not durable"));
    total += queue.saved->messages;
    loaded_before_ += queue.saved->messages - queue.missing_volume().messages;
    std::uint64_t next = 1;
    for (const backup::QueuePart& part : queue.saved->parts) {
      const std::uint64_t from = std::exchange(next, part.next);
      if (part.next <= queue.target.next) continue;
      wanted.push_back({part.place, queue.target.next, part.routes});
      if (transfers_) wanted.back().transfers = transfers_->decisions(queue.number, from, next);
      parts.emplace_back(&queue.target, part.messages);
    }
  }
  progress_.note(fmt::format("Loading {} ...", count_text(total - loaded_before_, "message")));
  Pace pace(context_.world, integer_in(invocation_.args, "pace", 100));
  SlicePrefetch prefetch(file, frames, std::move(wanted));
  for (auto part = parts.begin(); part != parts.end();) {
    const auto slices = prefetch.next();
    if (!slices) return slices.error();
    for (const SlicePrefetch::Slice& slice : *slices) {
      const auto [target, messages] = *part++;
      if (auto added = loader_.add(*target, slice.bytes); !added) return added;
      loaded_ += slice.new_messages;
      loaded_before_ += messages - slice.new_messages;
      bytes += slice.body_bytes;
    }
    if (auto flushed = loader_.flush(); !flushed) return flushed;
    progress_.count("Restored", loaded_before_ + loaded_, bytes, total);
    if (part != parts.end()) pace.rest();
  }
  return {};
}

void Restore::report() {
  json::object result{{"result", "ok"},
                      {"queues", targets_.queues().size()},
                      {"messages", loaded_before_ + loaded_},
                      {"messages_loaded_before", loaded_before_}};
  add_counts(result, forecast_.total());
  if (print_formatted(context_, invocation_, result) || invocation_.globals.quiet ||
      invocation_.globals.silent)
    return;
  context_.world.out << fmt::format("Restored {} into {} in {:.1f} s.\n",
                                    count_text(loaded_before_ + loaded_, "message"),
                                    count_text(targets_.queues().size(), "queue"),
                                    static_cast<double>(progress_.elapsed_ms()) / 1000);
  if (loaded_before_ > 0)
    context_.world.out << fmt::format(
        "The interrupted restore had loaded {} of them, which were not loaded again.\n",
        loaded_before_);
  forecast_.print(context_.world.out, false);
}

}  // namespace

int restore_backup(Context& context, const Invocation& invocation) {
  std::string spool = context.world.env("TMPDIR").value_or("");
  if (spool.empty()) spool = "/var/tmp";
  const auto file = backup::InputFile::open(invocation.text("file"), true, spool);
  if (!file) return backup_error(context, invocation, file.error());
  // A wrong node or cookie is reported before the long check, and the connection is made anew.
  if (const int failed = connect(context, invocation); failed != kExitOk) return failed;
  context.client.reset();
  backup::FrameReader frames([&file](std::span<char> into) { return (*file)->read(into); });
  Progress progress(context.world, invocation);
  const auto summary = check_backup(invocation, frames, progress);
  if (!summary) return backup_error(context, invocation, summary.error());
  warn_of_gaps(context.world, *summary);
  if (const int failed = connect(context, invocation); failed != kExitOk) return failed;
  Restore restore(context, invocation, progress, *summary);
  Result<> done = restore.prepare(**file, frames);
  if (done)
    done = invocation.flag("dry_run") ? restore.preview() : restore.carry_out(**file, frames);
  return done ? kExitOk : backup_error(context, invocation, done.error());
}

}  // namespace warren::ctl

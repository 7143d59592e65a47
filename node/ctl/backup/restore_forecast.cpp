#include "node/ctl/backup/restore_forecast.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "base/plumbing/json_reader.h"
#include "base/text.h"
#include "node/backup/json_fields.h"
#include "node/backup/message_section.h"
#include "node/backup/restore_plan.h"

namespace warren::ctl {
namespace {

constexpr std::size_t kQueuesAskedAtOnce = 500;
/// The result of a restore names so many queues. A dry run names all.
constexpr std::size_t kMostOutcomesShown = 10;

std::string departures_text(const backup::DepartureCounts& counts) {
  if (counts.released != 0) return fmt::format("{} due and routed", counts.released);
  return fmt::format("{} expired, {} dropped, {} dead-lettered", counts.expired, counts.dropped,
                     counts.dead_lettered);
}

Result<backup::DepartureCounts> count_departures(backup::DepartureCounter counter,
                                                 const backup::QueueSummary& saved,
                                                 backup::InputFile& file,
                                                 backup::FrameReader& frames, Progress& progress) {
  std::string records;
  backup::Volume read;
  for (const backup::QueuePart& part : saved.parts) {
    if (auto moved = file.seek(part.place.offset); !moved) return moved.error();
    frames.continue_at(part.place);
    const auto section = frames.next();
    if (!section) return section.error();
    const auto decoded = backup::decode_messages(section->content, &records);
    if (!decoded) return backup::damaged_at(part.place.offset, decoded.error().text);
    counter.add(decoded->slice);
    read += {part.messages, decoded->body_bytes};
    progress.count("Examined", read.messages, read.bytes, saved.messages);
  }
  return counter.finish();
}

}  // namespace

void add_counts(json::object& to, const backup::DepartureCounts& counts) {
  to["expired"] = counts.expired;
  to["dropped"] = counts.dropped;
  to["dead_lettered"] = counts.dead_lettered;
  to["released"] = counts.released;
}

void RestoreForecast::set_definitions(const json::value& live, const json::value& imported,
                                      const json::array& limits,
                                      std::set<backup::QueueName> stores) {
  stores_ = std::move(stores);
  limits_ = backup::read_limits(limits);
  for (const auto& [name, definition] : backup::declared_objects(live)) existing_.insert(name);
  // The live objects come last, because an import leaves them as they are. Shovels and federation
  // links are consumers, and are left out.
  json::object& both = definitions_.emplace_object();
  for (const char* list : {"queues", "exchanges", "bindings", "policies", "parameters"}) {
    json::array& items = both[list].emplace_array();
    for (const json::value* document : {&imported, &live})
      for (const json::value& item : array_in(*document, list))
        if (const std::string component = backup::text_field(item, "component");
            component.empty() || component == "operator_policy")
          items.push_back(item);
  }
  for (const auto& [name, definition] : backup::declared_objects(definitions_))
    if (backup::is_marked_inert(*definition)) limits_[name].inert = true;
}

Result<> RestoreForecast::count(const std::vector<Load>& loads, backup::InputFile& file,
                                backup::FrameReader& frames, std::uint64_t now_ms) {
  for (const Load& load : loads) {
    const auto found = limits_.find(load.target);
    const backup::TargetLimits limits =
        found != limits_.end() ? found->second : backup::TargetLimits{};
    backup::Volume total;
    bool timed = load.target.delayed || limits.ttl_ms || limits.max_age_ms;
    for (const backup::QueuePart& part : load.saved->parts) {
      total += {part.messages, part.bytes};
      timed |= part.may_leave;
    }
    const bool may_leave = timed || limits.is_exceeded_by(total);
    Outcome& outcome = outcomes_[load.target];
    outcome.inert = limits.inert;
    outcome.may_lose = total.messages != 0 && !limits.inert && (may_leave || limits.expires_ms);
    // Chunks behind the live ones of a stream take their time, and retention drops those first.
    if (!may_leave || (load.saved->queue.type == "stream" && !load.unused)) continue;
    const auto counts = count_departures({limits, load.target.delayed, total, now_ms}, *load.saved,
                                         file, frames, progress_);
    if (!counts) return counts.error();
    outcome.counts = *counts;
  }
  return {};
}

/// The result lacks the queues that have no leader.
Result<RestoreForecast::Readings> RestoreForecast::read_queues(
    const std::vector<backup::QueueName>& queues) {
  Readings readings;
  for (auto at = queues.begin(); at != queues.end();) {
    const std::string vhost = at->vhost;
    json::array names;
    for (; at != queues.end() && at->vhost == vhost && names.size() < kQueuesAskedAtOnce; ++at)
      if (is_utf8(vhost) && is_utf8(at->name)) names.push_back(json::array{vhost, at->name});
    if (names.empty()) continue;
    json::object args{{"vhost", vhost}};
    args["names"] = std::move(names);
    const auto rows = link_.list("list_queues", args);
    if (!rows) return rows.error();
    for (const json::value& row : *rows)
      if (value_in(row, "messages").is_number() && backup::text_field(row, "state") != "down" &&
          backup::text_field(row, "counts").empty())
        readings[{vhost, backup::text_field(row, "name")}] = {number_in(row, "messages"),
                                                              number_in(row, "message_bytes")};
  }
  return readings;
}

bool RestoreForecast::may_send(const backup::QueueName& queue) const {
  const auto limits = limits_.find(queue);
  if (limits == limits_.end()) return queue.delayed;
  return !limits->second.inert && limits->second.dead_letters;
}

Result<std::map<backup::QueueName, std::string>> RestoreForecast::endangered(
    const std::vector<Load>& loads, bool with_forwarded) {
  backup::Forwarding forwarding(definitions_, {}, stores_);
  std::map<backup::QueueName, backup::Volume> arrivals;
  std::set<backup::QueueName> unused;
  for (const Load& load : loads) {
    if (load.unused) unused.insert(load.target);
    if (load.missing.messages != 0) arrivals[load.target] += load.missing;
    const Outcome& own = outcome(load.target);
    if (own.inert) continue;
    if (own.counts.forwarded.messages != 0 || (load.target.delayed && load.saved->messages != 0))
      senders_.insert(load.target);
    if (own.counts.forwarded.messages == 0) continue;
    std::map<backup::QueueName, backup::Volume> reached;
    backup::add_forwarded(load.target, own.counts.forwarded, limits_, forwarding, reached);
    for (const auto& [name, volume] : reached) {
      if (with_forwarded && load.missing.messages != 0) arrivals[name] += volume;
      if (may_send(name)) senders_.insert(name);
      const auto limits = limits_.find(name);
      if (limits == limits_.end() || !limits->second.limits_length()) continue;
      limited_.insert(name);
    }
  }
  std::vector<backup::QueueName> exposed;
  for (const auto& [name, limits] : limits_)
    if (existing_.contains(name) && !unused.contains(name) && !limits.inert &&
        (!limits.tightened.empty() || (limits.limits_length() && arrivals.contains(name))))
      exposed.push_back(name);
  const auto volumes = read_queues(exposed);
  if (!volumes) return volumes.error();
  std::map<backup::QueueName, std::string> reasons;
  for (const backup::QueueName& name : exposed) {
    const auto live = volumes->find(name);
    std::string reason =
        live == volumes->end()
            ? "has a limit that may remove messages, and its length is not known"
            : backup::removal_reason(limits_.at(name), live->second, arrivals[name]);
    if (!reason.empty()) reasons[name] = std::move(reason);
  }
  return reasons;
}

Result<> RestoreForecast::check_limits_available() {
  const auto volumes = read_queues({limited_.begin(), limited_.end()});
  if (!volumes) return volumes.error();
  for (const backup::QueueName& name : limited_)
    if (existing_.contains(name) && is_utf8(name.vhost) && is_utf8(name.name) &&
        !volumes->contains(name))
      return about_queue(
          name,
          make_error(
              Errc::unavailable,
              "it has a length limit and is unavailable, so restored messages may wait for it"));
  return {};
}

backup::DepartureCounts RestoreForecast::total() const {
  backup::DepartureCounts sum;
  for (const auto& [name, outcome] : outcomes_) {
    if (outcome.inert) continue;
    sum.expired += outcome.counts.expired;
    sum.dropped += outcome.counts.dropped;
    sum.dead_lettered += outcome.counts.dead_lettered;
    sum.released += outcome.counts.released;
  }
  return sum;
}

void RestoreForecast::print(std::ostream& out, bool dry_run) const {
  std::vector<std::string> active, inert;
  for (const auto& [name, outcome] : outcomes_) {
    if (outcome.inert)
      inert.push_back(
          describe(name) +
          (outcome.counts.any() ? "; if activated now: " + departures_text(outcome.counts) : ""));
    else if (outcome.counts.any())
      active.push_back(describe(name) + ": " + departures_text(outcome.counts));
  }
  const auto list = [&](const std::vector<std::string>& lines) {
    const std::size_t shown = dry_run ? lines.size() : std::min(lines.size(), kMostOutcomesShown);
    for (std::size_t n = 0; n < shown; ++n) out << "  " << lines[n] << "\n";
    if (shown < lines.size()) out << fmt::format("  and {} more\n", lines.size() - shown);
  };
  if (!active.empty()) {
    const backup::DepartureCounts sum = total();
    out << fmt::format("Messages that {} at once: {} expired, {} dropped, {} dead-lettered{}\n",
                       dry_run ? "would leave their queues" : "leave their queues", sum.expired,
                       sum.dropped, sum.dead_lettered,
                       sum.released == 0 ? "" : fmt::format(", {} due and routed", sum.released));
    list(active);
  }
  if (inert.empty()) return;
  out << "Inert until 'rabbitmqctl activate_queue', so no message expires, is dropped or is "
         "dead-lettered:\n";
  list(inert);
}

}  // namespace warren::ctl

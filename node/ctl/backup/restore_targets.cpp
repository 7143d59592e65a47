#include "node/ctl/backup/restore_targets.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "base/plumbing/hashes.h"
#include "base/text.h"
#include "node/ctl/backup/backup_command.h"

namespace warren::ctl {
namespace {

constexpr std::size_t kMostRefusalsShown = 10;

}  // namespace

backup::Volume RestoreTargets::Queue::missing_volume() const {
  backup::Volume missing;
  for (const backup::QueuePart& part : saved->parts)
    if (part.next > target.next) missing += {part.messages, part.bytes};
  return missing;
}

std::string RestoreTargets::plan(const backup::BackupSummary& summary,
                                 const backup::RestorePlan& plan, const json::value& live) {
  std::string identity = summary.header.id;
  const auto declared = backup::declared_objects(live);
  for (const auto& [number, name] : plan.targets) {
    identity += fmt::format(" {} {} {}{}", number, name.vhost.size(), name.vhost, name.name);
    queues_.push_back({&summary.queues[number], number, {name}, declared.contains(name)});
  }
  // Expired and due messages move on as soon as they are loaded, so their targets come first. A
  // backup has sources before their targets. A stream keeps its offsets only while it is empty.
  std::ranges::reverse(queues_);
  std::ranges::stable_sort(queues_, {}, [](const Queue& queue) {
    return queue.saved->queue.type == "stream" ? 0 : queue.target.name.delayed ? 2 : 1;
  });
  // Every release must compute the same key and sources, so that it can finish another's restore.
  return fmt::format("{:016x}", fnv1a_64(identity));
}

Result<> RestoreTargets::find(const ClusterCatalogue& catalogue) {
  std::vector<LoadTarget*> targets;
  for (Queue& queue : queues_) {
    if (queue.saved->messages == 0) continue;
    const auto found = catalogue.queues.find(queue.target.name);
    queue.target.uid = found != catalogue.queues.end() ? found->second.uid : 0;
    queue.target.source = fnv1a_64(fmt::format("{} {}", attempt_.run, queue.number)) >> 1 | 1;
    queue.target.restore = attempt_.key;
    targets.push_back(&queue.target);
  }
  if (auto asked = loader_.ask(targets); !asked) return asked;
  for (Queue& queue : queues_)
    queue.target.unused_at =
        is_unused(queue) ? std::optional(queue.target.published) : std::nullopt;
  return {};
}

/// Whether the target is known to hold only messages of this restore.
bool RestoreTargets::is_unused(const Queue& queue) const {
  if (queue.saved->messages == 0) return false;  // the target has not been asked
  if (queue.target.held == 0) return true;
  std::uint64_t loaded = 0, from = 1;  // a part that has been begun counts in full
  for (const backup::QueuePart& part : queue.saved->parts)
    if (std::exchange(from, part.next) < queue.target.next) loaded += part.messages;
  return attempt_.continues && !invocation_.flag("append") && queue.target.held <= loaded;
}

std::vector<RestoreForecast::Load> RestoreTargets::forecast_loads() const {
  std::vector<RestoreForecast::Load> loads;
  loads.reserve(queues_.size());
  for (const Queue& queue : queues_)
    loads.push_back({queue.saved, queue.target.name, queue.missing_volume(), is_unused(queue)});
  return loads;
}

void RestoreTargets::judge(const ClusterCatalogue& catalogue,
                           std::map<backup::QueueName, std::string> endangered) {
  endangered_ = std::move(endangered);
  for (Queue& queue : queues_) judge(queue, catalogue);
}

void RestoreTargets::judge(Queue& queue, const ClusterCatalogue& catalogue) const {
  if (queue.saved->messages == 0) return;
  const auto live = catalogue.queues.find(queue.target.name);
  const std::string& type = queue.saved->queue.type;
  const bool appends = invocation_.flag("append");
  const RestoreForecast::Outcome& outcome = forecast_.outcome(queue.target.name);
  const bool needs_inert = option_of(invocation_, "as") && !(appends && queue.exists);
  if (queue.exists && live == catalogue.queues.end())
    queue.refusal = queue.target.name.delayed ? "exists, and neither delays nor deduplicates"
                                              : "is not durable";
  else if (queue.exists && (live->second.type == "stream") != (type == "stream"))
    queue.refusal =
        fmt::format("has the type {}, and the type {} in the backup", live->second.type, type);
  else if (queue.target.held > 0 && !attempt_.continues && !appends)
    queue.refusal = "holds " + count_text(queue.target.held, "message");
  else if (needs_inert && outcome.may_lose)
    queue.refusal = "exists and is not inert, so restored messages could leave it";
}

Result<> RestoreTargets::refusals() const {
  std::string text;
  std::size_t count = 0;
  const std::size_t most = invocation_.flag("dry_run") ? SIZE_MAX : kMostRefusalsShown;
  std::map<backup::QueueName, std::string> refused = endangered_;
  for (const Queue& queue : queues_)
    if (!queue.refusal.empty()) refused[queue.target.name] = queue.refusal;
  if (refused.empty()) return {};
  for (const auto& [name, why] : refused)
    if (++count <= most) text += fmt::format("{} {}\n", describe(name), why);
  if (count > most) text += fmt::format("and {} more; --dry-run shows all\n", count - most);
  if (std::ranges::all_of(queues_, [](const Queue& queue) { return queue.refusal.empty(); }))
    return make_error(Errc::conflict,
                      text +
                          "Nothing was changed, because a restore never removes live messages. "
                          "Consume them or raise the limit, or use --queue NAME --as NEW_NAME to "
                          "restore an inert copy. A restore with --queue changes no policy.");
  if (attempt_.is_resumed)
    text +=
        "An interrupted restore of this backup has loaded some messages already, and --append "
        "would not load those again.\n";
  return make_error(Errc::conflict,
                    text +
                        "Nothing was changed. Use --append to add messages behind those of a "
                        "queue, or --queue NAME --as NEW_NAME to restore beside it.");
}

std::vector<json::object> RestoreTargets::preview_rows() {
  std::ranges::sort(queues_, {}, [](const Queue& queue) { return queue.target.name; });
  std::vector<json::object> rows;
  for (const Queue& queue : queues_) {
    const std::uint64_t missing = queue.missing_volume().messages;
    const auto danger = endangered_.find(queue.target.name);
    const std::string action = !queue.refusal.empty()        ? "refuse: it " + queue.refusal
                               : danger != endangered_.end() ? "refuse: it " + danger->second
                               : !queue.exists               ? "declare and load"
                               : missing == 0                ? "nothing to load"
                               : queue.target.next > 1       ? "continue"
                               : queue.target.held > 0       ? "append"
                                                             : "load";
    rows.push_back({{"vhost", queue.target.name.vhost},
                    {"name", queue.target.name.name},
                    {"type", queue.saved->queue.type},
                    {"messages", missing},
                    {"action", action}});
    const RestoreForecast::Outcome& outcome = forecast_.outcome(queue.target.name);
    add_counts(rows.back(), outcome.inert ? backup::DepartureCounts{} : outcome.counts);
    rows.back()["inert"] = outcome.inert;
  }
  return rows;
}

}  // namespace warren::ctl

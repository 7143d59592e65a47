#include "node/ctl/backup/progress.h"

#include <fmt/format.h>

#include <algorithm>
#include <ostream>

namespace warren::ctl {
namespace {

/// Shorter work is added up before a rest. Longer work is mostly a wait for a node or for a pipe.
constexpr Millis kShortestWorkMs = 5, kLongestWorkMs = 250;
constexpr std::size_t kMostGapWarnings = 20;

}  // namespace

Pace::Pace(Surroundings& world, std::int64_t percent)
    : world_(world), percent_(percent), rested_(SteadyTime::clock::now()) {}

void Pace::rest() {
  const Millis worked = ms_since(rested_);
  if (percent_ >= 100 || worked < kShortestWorkMs) return;
  world_.sleep_ms(std::min(worked, kLongestWorkMs) * (100 - percent_) / percent_);
  rested_ = SteadyTime::clock::now();
}

json::object summary_json(const backup::BackupSummary& summary) {
  const auto incomplete = std::ranges::count_if(
      summary.queues, [](const backup::QueueSummary& queue) { return !queue.incomplete.empty(); });
  return {{"result", "ok"},
          {"id", summary.header.id},
          {"cluster_name", summary.header.cluster_name},
          {"began_ms", summary.header.began_ms},
          {"ended_ms", summary.ended_ms},
          {"queues", summary.queues.size()},
          {"incomplete_queues", incomplete},
          {"messages", summary.messages},
          {"message_bytes", summary.body_bytes},
          {"file_bytes", summary.file_bytes}};
}

void warn_of_gaps(Surroundings& world, const backup::BackupSummary& summary) {
  std::size_t gaps = 0;
  for (const backup::QueueSummary& queue : summary.queues)
    if (!queue.incomplete.empty() && ++gaps <= kMostGapWarnings)
      world.err << fmt::format("Warning: the backup may lack messages of {}: {}\n",
                               describe(queue.queue.id), queue.incomplete);
  if (gaps > kMostGapWarnings)
    world.err << fmt::format("Warning: the same holds for {} more; 'backup list' shows them\n",
                             gaps - kMostGapWarnings);
  for (const unsigned type : summary.skipped_types)
    world.err << fmt::format(
        "Warning: the backup has sections of type {} from a newer release, which are skipped\n",
        type);
}

int backup_error(Context& context, const Invocation& invocation, const Error& error) {
  const int code = print_error(context, invocation, error);
  return error.code == Errc::corruption || error.code == Errc::unsupported ? kExitData : code;
}

}  // namespace warren::ctl

#include "storage/disc/bodies/reclaim_plan.h"

#include <algorithm>
#include <functional>

namespace warren::storage {
namespace {

bool is_mostly_dead(const BodyFile& file) { return file.live_bytes * 2 < file.bytes; }

/// A file that consumers are draining will soon be deleted without any writing.
bool is_worth_rewriting(const BodyFile& file, ReclaimRound round) {
  if (round == ReclaimRound::urgent || file.live_bytes * 32 <= file.bytes) return true;
  return round == ReclaimRound::regular && file.live_bytes * 8 >= file.earlier_live_bytes * 7;
}

/// A slow queue among fast ones leaves a small file behind from each flush.
void merge_small_files(std::span<const BodyFile> files, std::vector<ReclaimStep>& steps) {
  constexpr std::uint64_t kSmallBytes = 2 << 20;
  constexpr int kMergedFiles = 16;
  ReclaimStep step;
  int count = 0;
  for (const BodyFile& file : files) {
    if (file.bytes >= kSmallBytes || file.is_busy) {
      count = 0;
      continue;
    }
    if (file.live_bytes == 0) continue;
    if (count++ == 0) step = {.first = file.first};
    step.last = file.last;
    step.live_bytes += file.live_bytes;
    if (count < kMergedFiles) continue;
    steps.push_back(step);
    count = 0;
  }
}

void purge_old_files(std::span<const BodyFile> files, ReclaimPlan& plan) {
  int count = 0;
  for (const BodyFile& file : files)
    if (file.needs_purge && !file.is_busy && !is_mostly_dead(file) && count++ < kPurgesPerRound)
      plan.steps.push_back({file.first, file.last, file.live_bytes});
}

}  // namespace

ReclaimPlan plan_reclaiming(std::span<const BodyFile> files, ReclaimRound round) {
  ReclaimPlan plan;
  std::uint64_t reached = 0;
  for (std::size_t n = 0; n < files.size(); ++n) {
    const BodyFile& file = files[n];
    // Files are deleted by their range, which must then hold no body of another file.
    const bool is_alone =
        reached < file.first && (n + 1 == files.size() || file.last < files[n + 1].first);
    reached = std::max(reached, file.last);
    if (!is_mostly_dead(file) && !file.needs_compression) continue;
    if (file.is_busy || (is_mostly_dead(file) && !is_worth_rewriting(file, round)))
      plan.has_deferred = true;
    else
      plan.steps.push_back({file.first, file.last, file.live_bytes,
                            file.live_bytes == 0 && file.is_exact && is_alone});
  }
  std::stable_partition(plan.steps.begin(), plan.steps.end(), std::mem_fn(&ReclaimStep::deletes));
  if (round != ReclaimRound::cheap) merge_small_files(files, plan.steps);
  if (round == ReclaimRound::regular) purge_old_files(files, plan);
  return plan;
}

std::uint64_t bytes_between_cheap_rounds(std::size_t files) {
  constexpr std::uint64_t kLeastBytes = 128 << 20, kBytesPerFile = 128 << 10;
  return std::max<std::uint64_t>(kLeastBytes, files * kBytesPerFile);
}

}  // namespace warren::storage

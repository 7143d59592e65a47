#include "node/ctl/backup/progress.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <ctime>
#include <ostream>

namespace warren::ctl {
namespace {

constexpr Millis kProgressEveryMs = 2'000;
/// Shorter work is added up before a rest. Longer work is mostly a wait for a node or for a pipe.
constexpr Millis kShortestWorkMs = 5, kLongestWorkMs = 250;
constexpr std::size_t kMostGapWarnings = 20;

}  // namespace

Millis ms_since(SteadyTime then) {
  using namespace std::chrono;
  return duration_cast<milliseconds>(steady_clock::now() - then).count();
}

Progress::Progress(Surroundings& world, const Invocation& invocation)
    : world_(world),
      quiet_(invocation.globals.quiet || invocation.globals.silent),
      began_(SteadyTime::clock::now()),
      printed_(began_) {}

void Progress::note(const std::string& line) {
  printed_ = SteadyTime::clock::now();
  if (!quiet_) world_.err << line + "\n";
}

bool Progress::due() const { return ms_since(printed_) >= kProgressEveryMs; }

void Progress::count(std::string_view verb, std::uint64_t messages, std::uint64_t bytes,
                     std::uint64_t total) {
  if (!due()) return;
  const std::string share =
      total == 0 ? "" : fmt::format(" ({}%)", std::min<std::uint64_t>(99, messages * 100 / total));
  note(fmt::format("{} {}{}, {}, after {} s", verb, count_text(messages, "message"), share,
                   size_text(bytes), elapsed_ms() / 1000));
}

Pace::Pace(Surroundings& world, std::int64_t percent)
    : world_(world), percent_(percent), rested_(SteadyTime::clock::now()) {}

void Pace::rest() {
  const Millis worked = ms_since(rested_);
  if (percent_ >= 100 || worked < kShortestWorkMs) return;
  world_.sleep_ms(std::min(worked, kLongestWorkMs) * (100 - percent_) / percent_);
  rested_ = SteadyTime::clock::now();
}

std::string size_text(std::uint64_t bytes) {
  if (bytes < 1000) return fmt::format("{} B", bytes);
  auto size = static_cast<double>(bytes);
  for (const char* unit : {"kB", "MB", "GB"})
    if ((size /= 1000) < 1000) return fmt::format("{:.1f} {}", size, unit);
  return fmt::format("{:.1f} TB", size / 1000);
}

std::string count_text(std::uint64_t count, std::string_view noun) {
  return fmt::format("{} {}{}", count, noun, count == 1 ? "" : "s");
}

std::string utc_text(std::uint64_t unix_ms) {
  const auto seconds = static_cast<std::time_t>(unix_ms / 1000);
  std::tm parts{};
  std::array<char, 64> text{};
  if (::gmtime_r(&seconds, &parts) == nullptr) return "an unknown time";
  return {text.data(), std::strftime(text.data(), text.size(), "%F %T UTC", &parts)};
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

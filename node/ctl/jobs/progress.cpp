#include "node/ctl/jobs/progress.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <ctime>
#include <ostream>

namespace warren::ctl {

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

bool Progress::due() const {
  constexpr Millis kProgressEveryMs = 2'000;
  return ms_since(printed_) >= kProgressEveryMs;
}

void Progress::report(const std::string& line) {
  if (due()) note(line);
}

void Progress::count(std::string_view verb, std::uint64_t messages, std::uint64_t bytes,
                     std::uint64_t total) {
  if (!due()) return;
  const std::string share =
      total == 0 ? "" : fmt::format(" ({}%)", std::min<std::uint64_t>(99, messages * 100 / total));
  note(fmt::format("{} {}{}, {}, after {} s", verb, count_text(messages, "message"), share,
                   size_text(bytes), elapsed_ms() / 1000));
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

}  // namespace warren::ctl

#pragma once
// The progress lines of a long job, and the wording of its figures.

#include <chrono>
#include <cstdint>
#include <string>

#include "node/ctl/invocation/context.h"

namespace warren::ctl {

using SteadyTime = std::chrono::steady_clock::time_point;

Millis ms_since(SteadyTime then);

/// Prints to standard error, unless the tool is to be quiet.
class Progress {
 public:
  Progress(Surroundings& world, const Invocation& invocation);

  void note(const std::string& line);
  /// True when the last line is so old that another one should be printed.
  bool due() const;
  /// Prints the line if one is due.
  void report(const std::string& line);
  /// `total` is an estimate of the messages; 0 if there is none.
  void count(std::string_view verb, std::uint64_t messages, std::uint64_t bytes,
             std::uint64_t total);
  Millis elapsed_ms() const { return ms_since(began_); }

 private:
  Surroundings& world_;
  const bool quiet_;
  const SteadyTime began_;
  SteadyTime printed_;
};

/// "1.5 MB"
std::string size_text(std::uint64_t bytes);
/// "3 queues", "1 queue"
std::string count_text(std::uint64_t count, std::string_view noun);
/// "2026-03-01 15:04:05 UTC"
std::string utc_text(std::uint64_t unix_ms);

}  // namespace warren::ctl

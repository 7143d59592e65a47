#pragma once
// The faults and warnings of a check. The code of a start logs its warnings into it.

#include <algorithm>
#include <string>
#include <string_view>
#include <vector>

#include "base/log.h"
#include "base/result.h"

namespace warren::server {

class CheckFindings final : public Logger {
 public:
  void add_fault(std::string_view text) { add_once(faults_, text); }
  void add_warning(std::string_view text) { add_once(warnings_, text); }
  void note(const Result<void>& done) {
    if (!done) add_fault(done.error().text);
  }

  bool enabled(LogLevel level, LogArea) const override { return level >= LogLevel::warning; }
  void write(LogLevel, LogArea, std::string_view line) override { add_warning(line); }

  const std::vector<std::string>& faults() const { return faults_; }
  const std::vector<std::string>& warnings() const { return warnings_; }

 private:
  /// Several ports may share a faulty file.
  static void add_once(std::vector<std::string>& lines, std::string_view text) {
    if (std::ranges::find(lines, text) == lines.end()) lines.emplace_back(text);
  }

  std::vector<std::string> faults_, warnings_;
};

}  // namespace warren::server

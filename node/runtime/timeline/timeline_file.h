#pragma once
// The file in which a node keeps its copy of the timeline. A thread does all writing, so a slow,
// hung or full disc delays no event. Owner: the loop's thread.

#include <cstddef>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "node/runtime/timeline/timeline.h"

namespace warren::timeline {

/// The first line has the format's version and the cluster's id, and each further line is an event.
class TimelineFile {
 public:
  explicit TimelineFile(std::string path);
  /// Waits a moment for the pending events to be written.
  ~TimelineFile();
  TimelineFile(const TimelineFile&) = delete;
  TimelineFile& operator=(const TimelineFile&) = delete;

  /// Adds the stored events to `timeline`, except for damaged ones, and returns the id of their
  /// cluster. It waits for the disc. A missing file, or one of another version, counts as empty.
  std::string load(Timeline& timeline);
  /// Stores an event that `timeline` has just accepted.
  void append(const EventRef& event, const Timeline& timeline);
  /// Replaces the contents of the file.
  void rewrite(std::string cluster, const Timeline& timeline);
  void remove();
  /// Says why a write has failed. Each series of failures is reported once.
  std::optional<std::string> take_failure();

 private:
  class Writer;

  const std::shared_ptr<Writer> writer_;
  std::string cluster_;
  bool has_header_{false};
  std::size_t events_{0},
      bytes_{0};  ///< in the file, including those that the timeline has dropped
};

}  // namespace warren::timeline

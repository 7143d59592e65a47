#pragma once
// Stops a failed assertion or an exception in the code of one queue from ending the process.

#include <algorithm>
#include <array>
#include <exception>
#include <optional>
#include <stdexcept>
#include <string>
#include <string_view>
#include <utility>

#include "base/assert.h"

namespace warren::broker {

/// Faults are confined only while an object of this class exists. The server has one, and tests and
/// simulations have none, so that a fault ends them. Requires: no other thread runs a queue yet.
class FaultConfinement {
 public:
  FaultConfinement() { ++instances(); }
  ~FaultConfinement() { --instances(); }
  FaultConfinement(const FaultConfinement&) = delete;
  FaultConfinement& operator=(const FaultConfinement&) = delete;

  static bool is_enabled() { return instances() != 0; }

 private:
  static int& instances() {
    static int count = 0;
    return count;
  }
};

/// A fault whose text is a complete description.
class QueueFault : public std::logic_error {
 public:
  using std::logic_error::logic_error;
};

/// The path of a source file from the root of the tree.
constexpr std::string_view source_path(std::string_view file) {
  constexpr std::string_view kThisFile = __FILE__;
  constexpr std::string_view kRoot = kThisFile.substr(0, kThisFile.rfind("node/queues/"));
  return file.starts_with(kRoot) ? file.substr(kRoot.size()) : file;
}

/// Whether the file holds code of queues, or containers and codecs that work on a queue's data.
constexpr bool is_queue_source(std::string_view file) {
  constexpr std::array<std::string_view, 3> kFolders{"node/queues/", "node/message/", "base/"};
  return std::ranges::any_of(kFolders, [path = source_path(file)](std::string_view folder) {
    return path.starts_with(folder);
  });
}

/// While an object of this class exists, a failed assertion in the code of queues throws.
class FaultBoundary {
 public:
  FaultBoundary() : outer_(std::exchange(on_failed_assertion, &throw_if_confined)) {}
  ~FaultBoundary() { on_failed_assertion = outer_; }
  FaultBoundary(const FaultBoundary&) = delete;
  FaultBoundary& operator=(const FaultBoundary&) = delete;

  /// Whether a QueueFault that is thrown now would be caught.
  static bool is_active() { return on_failed_assertion == &throw_if_confined; }

 private:
  static void throw_if_confined(const char* condition, const char* file, int line) {
    if (!is_queue_source(file)) return;
    throw QueueFault("assertion failed: " + std::string(condition) + " at " +
                     std::string(source_path(file)) + ":" + std::to_string(line));
  }

  decltype(on_failed_assertion) outer_;
};

/// Describes the exception that is being handled.
inline std::string describe_current_fault() {
  try {
    throw;
  } catch (const QueueFault& fault) {
    return fault.what();
  } catch (const std::exception& error) {
    return std::string("unexpected exception: ") + error.what();
  } catch (...) {
    return "unexpected exception";
  }
}

/// Runs `work`, and returns the cause if a fault has interrupted it. The caller must then distrust
/// everything that the work could change.
template <class Work>
[[nodiscard]] std::optional<std::string> confine_faults(Work&& work) {
  if (!FaultConfinement::is_enabled()) {
    work();
    return std::nullopt;
  }
  try {
    const FaultBoundary boundary;
    work();
    return std::nullopt;
  } catch (...) {
    return describe_current_fault();
  }
}

}  // namespace warren::broker

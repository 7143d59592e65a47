#pragma once
// Host names to addresses without blocking: the system's resolver runs on a few threads that come
// when needed and go when idle. Owner: any thread.

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "base/result.h"

namespace warren::net {

/// The numeric addresses of a host name, in the system's order. Blocks.
/// Shape:  `family` is AF_INET, AF_INET6, or 0 for both.
/// Errors: not_found naming host, reason and remedy.
Result<std::vector<std::string>> resolve_host(const std::string& host, int family = 0);

/// As resolve_host(), but the error is `unavailable` unless the name is known not to exist.
Result<std::vector<std::string>> query_host(const std::string& host, int family = 0);

bool is_numeric_address(const std::string& text);

/// Runs what blocks (names, files of the registry) apart from loop and network threads.
/// Bound: by default kWorkersMax threads and kJobsMax waiting jobs; a job beyond it is refused.
class Workers {
 public:
  static constexpr std::size_t kWorkersMax = 4;
  static constexpr std::size_t kJobsMax = 256;

  Workers() : Workers(kWorkersMax, kJobsMax) {}
  Workers(std::size_t threads_max, std::size_t jobs_max);
  /// Jobs that are waiting are dropped; those that run are not waited for.
  ~Workers();
  Workers(const Workers&) = delete;
  Workers& operator=(const Workers&) = delete;

  /// False when too much is waiting.
  bool run(std::function<void()> job);

 private:
  struct State;
  std::shared_ptr<State> state_;
};

}  // namespace warren::net

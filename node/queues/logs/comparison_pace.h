#pragma once
// Turns the processor time that a comparison has used into the pause before its next request.

#include <cstdint>

#include "node/queues/logs/comparison_host.h"

namespace warren::queue_logs {

class ComparisonPace {
 public:
  /// Charges the processor time of its scope. Scopes may nest, and `pace` may be null.
  class Charge {
   public:
    explicit Charge(ComparisonPace* pace);
    ~Charge();
    Charge(const Charge&) = delete;
    Charge& operator=(const Charge&) = delete;

   private:
    ComparisonPace* const pace_;
  };

  explicit ComparisonPace(ComparisonHost& host) : host_(host) {}

  /// Returns the pause that keeps the work since the last call within its share of a core.
  /// `longest` takes precedence, because it bounds the time until a difference is found.
  Millis take_pause(Millis longest);

 private:
  void settle();

  ComparisonHost& host_;
  int depth_{0};
  std::int64_t settled_at_us_{0}, used_us_{0};
};

}  // namespace warren::queue_logs

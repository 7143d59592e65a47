#pragma once
// The plan of a request says what the request would destroy or replace. A client asks for it with
// `dry_run=plan`, shows it, and repeats the request with `plan=ID`. The node then makes the plan
// again, and runs the request only if the plan still holds. No node stores a plan.

#include <boost/json/array.hpp>
#include <boost/json/value.hpp>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "node/http/server/routes.h"

namespace warren::http {

struct Plan {
  /// Sentences for people. A request that only creates something has none.
  std::vector<std::string> effects;
  /// The facts on which the plan depends, such as the identity of a queue. They are never shown.
  boost::json::array basis;
  /// The numbers of the things that the request acts on, by their kind. Nothing means unknown.
  std::map<std::string, std::optional<std::uint64_t>> counts;
  /// The report of the route's dry run, if it has one.
  boost::json::value preview;
  /// Whether the result cannot be undone.
  bool is_destructive{false};
};

/// Identifies the plan of one request. The digests have a secret key, because a request and a basis
/// may contain passwords.
class PlanId {
 public:
  PlanId(std::string_view request_digest, const Plan& plan);

  /// This id holds while no count has grown, and nothing else has changed.
  [[nodiscard]] std::string text() const;
  /// This id also holds for other counts and another preview, so it suits a queue that is filling.
  [[nodiscard]] const std::string& open_text() const { return basis_; }
  /// Whether an id that was given out earlier covers this plan.
  [[nodiscard]] bool is_covered_by(std::string_view earlier) const;

 private:
  std::string basis_, preview_;
  std::vector<std::optional<std::uint64_t>> counts_;
};

/// Whether this query parameter asks for a plan or names one.
bool is_plan_parameter(std::string_view name, std::string_view value);

/// Answers with the request's plan, or checks the plan that it names and then runs its handler.
/// Other requests run at once. `is_admitted` repeats the checks that may lapse while the request
/// waits, and answers if they fail.
void run_as_planned(const CallRef& call, const Route& route, std::function<bool()> is_admitted);

}  // namespace warren::http

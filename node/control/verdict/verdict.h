#pragma once
// Collects the cases of all conditions, and shows them as the problems and as the verdict. Pure.

#include <boost/json.hpp>
#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "node/control/verdict/cluster_checks.h"
#include "node/control/verdict/conditions.h"

namespace warren::server {

/// The kind of problem that names the parts which a survey has failed to examine.
inline constexpr std::string_view kNotExamined = "not_examined";

class Verdict {
 public:
  /// A member of a later release may report a kind that the table lacks.
  void add(std::string_view kind, Evidence evidence);
  void add_unnamed(std::string_view kind, std::uint64_t count);
  /// Runs the table's checks of the cluster. Call it once.
  void judge(const ClusterFacts& facts);

  /// Notes a part of the cluster that the check has failed to examine. Without a finding, the level
  /// is then `unknown`.
  void add_gap(const std::string& what, const std::string& node = {});
  void add_silent_member(const std::string& node);
  /// Notes a part that was left out on purpose, such as one that the user may not see.
  void add_omission(const std::string& what);

  /// The rows of list_problems.
  boost::json::array problems(bool with_nodes) const;
  /// The schema `Verdict` of node/http/handlers/routes.yaml, without `node` and `time`. Texts may
  /// quote clients, so all of them are escaped.
  boost::json::object to_json() const;

 private:
  struct Tally {
    std::uint64_t count{0};
    std::vector<Evidence> examples;
  };

  boost::json::array findings() const;

  std::map<std::string, Tally, std::less<>> kinds_;
  std::vector<std::string> unexamined_;
  boost::json::value can_lose_, fault_tolerance_;
  bool is_standby_{false};
};

/// The number of cases of a kind in the rows of list_problems.
std::uint64_t count_of_problem(const boost::json::array& problems, std::string_view kind);
/// Why the health check of a condition fails; empty if it passes. It also fails if a part was not
/// examined.
std::string failure_of_check(const boost::json::array& problems, const Condition& condition);

}  // namespace warren::server

#pragma once
// The one judgement of a cluster's health, which the page, the API and the tools all show. Pure.

#include <boost/json.hpp>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

namespace warren::server {

struct Finding {
  enum class Level : std::uint8_t {
    warning,
    outage,  ///< some clients are not served
  };

  Level level{Level::warning};
  std::string kind;
  /// The kind of object at which an operator should look, such as "queue" or "node".
  std::string about;
  std::string text;
  std::string vhost{}, name{};  ///< empty unless the finding concerns one object
  std::string advice{};
  std::string last_resort{};  ///< commands that may lose messages
};

/// Texts may quote clients, so this class escapes all of them.
class Verdict {
 public:
  /// Order: the more urgent finding first. Outages are listed before all warnings.
  void add(Finding finding) { findings_.push_back(std::move(finding)); }
  /// Notes a part of the cluster that the check has failed to examine. Without a finding, the level
  /// is then `unknown`.
  void add_gap(std::string what);
  /// Notes a part that was left out on purpose, such as one that the user may not see.
  void add_omission(std::string what);
  void set_fault_tolerance(std::int64_t nodes, const std::string& text);
  /// Replaces the text of a verdict without findings.
  void set_good_text(std::string text) { good_text_ = std::move(text); }

  /// The schema `Verdict` of node/http/handlers/routes.yaml, without `node` and `time`.
  boost::json::object to_json() const;

 private:
  std::vector<Finding> findings_;
  std::vector<std::string> unexamined_;
  bool has_gap_{false};
  boost::json::value can_lose_, fault_tolerance_;
  std::string good_text_{"All is well: every node answers, no alarm, no queue is stuck."};
};

}  // namespace warren::server

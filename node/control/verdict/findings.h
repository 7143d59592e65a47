#pragma once
// Judges the answers of other control methods, and adds the findings to a verdict. Pure.

#include <boost/json.hpp>
#include <cstdint>
#include <string>
#include <vector>

#include "base/clock.h"
#include "node/control/verdict/verdict.h"

namespace warren::server {

/// The members without a running broker, from the result of cluster_status.
std::vector<std::string> absent_members(const boost::json::object& status);

/// Takes the result of cluster_status: the majority, absent nodes, alarms, broken links and
/// maintenance. With `shows_details`, the findings have commands, and list_problems is expected to
/// describe the impaired nodes.
void judge_members(const boost::json::object& status, bool shows_details, Verdict& verdict);

struct UnavailableQueues {
  struct Named {
    std::string vhost, name;
  };
  std::uint64_t count{0};
  std::vector<Named> examples;
};
/// `status` says whether the queues are only waiting for their elections.
void judge_unavailable(const UnavailableQueues& queues, const boost::json::object& status,
                       Verdict& verdict);

/// Takes the rows of list_problems.
void judge_problems(const boost::json::array& problems, Verdict& verdict);
/// Takes the result of standby_status. Without `shows_details`, only the role is judged.
void judge_standby(const boost::json::object& site, bool shows_details, Verdict& verdict);
/// Takes the result of migrate_status.
void judge_migration(const boost::json::object& migration, Verdict& verdict);
void judge_backup_age(Millis age_ms, Verdict& verdict);

}  // namespace warren::server

#pragma once
// The plan, the status and the account of a migration as text.

#include <boost/json/value.hpp>
#include <iosfwd>
#include <string>

namespace warren::ctl {

bool has_migration_ended(const boost::json::value& status);
/// One line with the numbers of messages.
std::string migration_totals(const boost::json::value& status);

void show_migration_plan(std::ostream& out, const boost::json::value& plan);
/// Says which queues leave the old broker at the start.
void show_migration_mode(std::ostream& out, const boost::json::value& plan);
void show_return_plan(std::ostream& out, const boost::json::value& plan);
/// The status of a migration that has ended is its account.
void show_migration_status(std::ostream& out, const boost::json::value& status);

}  // namespace warren::ctl

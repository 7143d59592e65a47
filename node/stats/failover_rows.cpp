#include "node/stats/failover_rows.h"

#include <algorithm>
#include <map>
#include <string>
#include <tuple>
#include <utility>

#include "cluster/transport/calls/call_args.h"

namespace warren::server {

namespace json = boost::json;

std::vector<json::object> merge_failovers(std::vector<json::object> rows) {
  using Change = std::tuple<std::string, std::string, std::string, std::int64_t>;
  std::map<Change, json::object> told;
  std::vector<json::object> out;
  for (json::object& row : rows) {
    const std::int64_t term = transport::number_arg(row, "term", 0);
    if (term == 0) {  // an earlier release reports only its own takeovers
      out.push_back(std::move(row));
      continue;
    }
    Change change{transport::text_arg(row, "vhost", ""), transport::text_arg(row, "name", ""),
                  transport::text_arg(row, "to", ""), term};
    const auto [at, first] = told.try_emplace(std::move(change));
    if (first || !row.contains("seen_by")) at->second = std::move(row);
  }
  for (auto& [change, row] : told) out.push_back(std::move(row));
  std::stable_sort(out.begin(), out.end(), [](const json::object& a, const json::object& b) {
    return transport::number_arg(a, "time", 0) > transport::number_arg(b, "time", 0);
  });
  return out;
}

}  // namespace warren::server

#include "node/control/balancing/status_json.h"

#include <boost/json.hpp>
#include <cmath>
#include <map>
#include <string>
#include <utility>

namespace warren::server {

namespace json = boost::json;

namespace {

const char* balancing_state_name(balancing::Status::State state) {
  using State = balancing::Status::State;
  switch (state) {
    case State::planning: return "planning";
    case State::moving: return "moving";
    case State::paused: return "paused";
    case State::waiting: return "waiting";
    case State::no_room: return "no_room";
    case State::balanced: break;
  }
  return "balanced";
}

json::array planned_move_rows(const std::vector<balancing::ListedMove>& moves,
                              const metadata::Catalogue& catalogue) {
  json::array rows;
  for (const auto& [move, is_under_way, bytes_left] : moves) {
    const metadata::QueueDef* queue = catalogue.find_queue(move.uid);
    if (queue == nullptr) continue;
    rows.push_back(
        json::object{{"vhost", queue->vhost},
                     {"name", queue->name},
                     {"kind", move.kind == placement::Move::Kind::copy ? "copy" : "leader"},
                     {"from", move.from == 0 ? "" : balancing::member_name(catalogue, move.from)},
                     {"to", balancing::member_name(catalogue, move.to)},
                     {"reason", placement::move_reason_name(move.reason)},
                     {"description", placement::move_reason_text(move.reason)},
                     {"under_way", is_under_way},
                     {"bytes", move.bytes},
                     {"bytes_left", bytes_left}});
  }
  return rows;
}

void add_surveyed_figures(json::object& row, const balancing::NodeStatus& node,
                          const metadata::Catalogue& catalogue) {
  const placement::NodeFigures& figures = node.figures;
  row["copies"] = figures.copies;
  row["leaders"] = figures.leaders;
  row["bytes"] = figures.bytes;
  row["load"] = std::llround(figures.load);
  if (node.room) row["room"] = *node.room;
  if (!node.is_being_emptied) {
    if (figures.is_busy) row["state"] = "busy";
    if (figures.is_short) row["state"] = "near_limit";
    return;
  }
  if (node.is_empty) row["state"] = "empty";
  row["surplus_copies"] = figures.remaining.surplus;
  row["waiting_copies"] = figures.remaining.waiting;
  row["obstacle"] = balancing::obstacle_to_emptying(figures, catalogue);
}

json::array disc_node_rows(const std::vector<balancing::NodeStatus>& nodes,
                           const metadata::Catalogue& catalogue,
                           const membership::Standings& standings) {
  std::map<std::string, json::object> by_name;
  for (const auto& [id, member] : catalogue.members()) {
    if (!member.holds_copies()) continue;
    json::object& row = by_name[member.name];
    row["name"] = member.name;
    const bool is_being_emptied = balancing::is_being_emptied(catalogue, id);
    row["state"] = is_being_emptied ? "emptying" : "normal";
    for (const balancing::NodeStatus& node : nodes)
      if (node.figures.id == id) add_surveyed_figures(row, node, catalogue);
    if (!is_being_emptied && !standings.can(id, membership::Ability::take_copies))
      row["state"] = "away";
  }
  json::array rows;
  for (auto& [name, row] : by_name) rows.push_back(std::move(row));
  return rows;
}

json::array manual_hold_rows(const balancing::Holds& holds, const metadata::Catalogue& catalogue) {
  json::array rows;
  for (const auto& [uid, end] : holds.queues) {
    if (rows.size() == kListedMovesMax) break;
    if (uid == balancing::Holds::kAllQueues)
      rows.push_back(json::object{{"kind", "all_queues"}, {"until_ms", end}});
    else if (const metadata::QueueDef* queue = catalogue.find_queue(uid))
      rows.push_back(json::object{
          {"kind", "queue"}, {"vhost", queue->vhost}, {"name", queue->name}, {"until_ms", end}});
  }
  for (const auto& [id, end] : holds.nodes)
    if (const metadata::MemberDef* member = catalogue.find_member(id))
      rows.push_back(json::object{{"kind", "node"}, {"name", member->name}, {"until_ms", end}});
  return rows;
}

}  // namespace

json::object balancing_summary_json(const balancing::Summary& summary) {
  json::array problems;
  for (const std::string& problem : summary.problems) problems.emplace_back(problem);
  return {{"paused", summary.is_paused},
          {"moves_left", summary.moves_left},
          {"bytes_left", summary.bytes_left},
          {"problems", std::move(problems)}};
}

json::object balancing_status_json(const balancing::Status& status,
                                   const metadata::Catalogue& catalogue,
                                   const membership::Standings& standings, Millis wall_ms) {
  json::object out = balancing_summary_json(status.summary);
  json::array nodes = disc_node_rows(status.nodes, catalogue, standings);
  out["state"] = nodes.size() < 2 ? "single_node" : balancing_state_name(status.state);
  out["obstacle"] = status.obstacle;
  out["rate"] = status.rate;
  out["rate_is_default"] = !balancing::read_rate(catalogue).has_value();
  out["now_ms"] = wall_ms;
  if (status.expected_ms) out["expected_end_ms"] = wall_ms + *status.expected_ms;
  if (status.survey_age_ms) out["surveyed_ms"] = wall_ms - *status.survey_age_ms;
  out["moves"] = planned_move_rows(status.moves, catalogue);
  out["nodes"] = std::move(nodes);
  out["holds"] = manual_hold_rows(status.holds, catalogue);
  out["totals"] = json::object{{"copies", status.totals.copies},
                               {"leaders", status.totals.leaders},
                               {"bytes", status.totals.bytes},
                               {"failed", status.totals.failed}};
  return out;
}

}  // namespace warren::server

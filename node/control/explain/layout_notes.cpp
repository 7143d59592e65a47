#include "node/control/explain/layout_notes.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <string_view>
#include <vector>

#include "base/plumbing/json_reader.h"

namespace warren::server {

namespace {

std::string note_on_zone(const boost::json::array& zones, const std::string& node) {
  for (const boost::json::value& zone : zones) {
    std::vector<std::string> nodes = texts_in(zone.as_object(), "nodes");
    if (std::erase(nodes, node) == 0) continue;
    return fmt::format("Zone: {}{}{}", text_in(zone.as_object(), "name"),
                       nodes.empty() ? "" : ", together with ", fmt::join(nodes, ", "));
  }
  return "Zone: none";
}

std::vector<std::string> notes_on_witness(const boost::json::object& status,
                                          const std::string& node) {
  const std::vector<std::string> witnesses = texts_in(status, "witness_nodes");
  if (witnesses.empty()) return {};
  const std::string& witness = witnesses.front();
  const bool runs = std::ranges::count(texts_in(status, "running_nodes"), witness) != 0;
  const std::vector<std::string> out = texts_in(status, "out_of_sync_nodes");
  return {fmt::format("Witness: {} ({}); {}", witness, runs ? "running" : "down",
                      out.empty() ? "all data nodes are in sync"
                                  : fmt::format("out of sync: {}", fmt::join(out, ", "))),
          node != witness
              ? "While this node is stopped, each queue that it shares with just one other node "
                "confirms on one disc, and does not survive the loss of that node"
              : "While the witness is stopped, a queue with two copies does not survive the crash "
                "of either of its nodes"};
}

}  // namespace

std::vector<std::string> layout_notes(const boost::json::object& status, const std::string& node) {
  const boost::json::value* found = status.if_contains("can_lose");
  if (found == nullptr) return {};  // The broker has stopped in the meantime.
  const boost::json::object& can_lose = found->as_object();
  std::vector<std::string> notes{"Fault tolerance: " + text_in(can_lose, "summary")};
  if (const boost::json::value* zones = can_lose.if_contains("zones")) {
    notes.push_back("Zone tolerance: " + text_in(can_lose, "zone_text"));
    notes.push_back(note_on_zone(zones->as_array(), node));
  }
  for (std::string& note : notes_on_witness(status, node)) notes.push_back(std::move(note));
  return notes;
}

}  // namespace warren::server

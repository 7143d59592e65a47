#include "cluster/membership/advice.h"

#include <fmt/format.h>

namespace warren::membership {

namespace {

std::string advice_to_force(const std::string& node, bool may_serve) {
  if (!may_serve)
    return fmt::format(
        "type 'rabbitmqctl -n {0} force_boot' (with --dry-run it shows what would be lost)", node);
  return fmt::format(
      "type 'rabbitmqctl -n {0} stop_app', then 'rabbitmqctl -n {0} force_boot' (with --dry-run it "
      "shows what would be lost) or 'rabbitmqctl -n {0} forget_cluster_node --offline NODE' for "
      "each lost node, then 'rabbitmqctl -n {0} start_app'",
      node);
}

std::string advice_to_reset(const std::string& node) {
  return fmt::format(
      "'rabbitmqctl -n {0} stop_app', 'rabbitmqctl -n {0} force_reset' and 'rabbitmqctl -n {0} "
      "start_app'",
      node);
}

std::string advised_commands(const Situation& now) {
  if (now.may_go_on_alone && now.serves)
    return fmt::format("type 'rabbitmqctl -n {} go_on_alone', which needs no restart; or {}",
                       now.self_name, advice_to_force(now.self_name, true));
  if (!now.ram && now.has_metadata) return advice_to_force(now.self_name, now.serves);
  if (!now.other_disc_node.empty()) return advice_to_force(now.other_disc_node, true);
  if (now.ram && now.has_metadata && now.serves)
    return fmt::format(
        "and no other disc node can be started, this RAM node has the last copy of the "
        "definitions, in memory. Before you stop it, type 'rabbitmqctl -n {0} export_definitions "
        "FILE'. Then type {1}, which make it an empty disc node, and 'rabbitmqctl -n {0} "
        "import_definitions FILE'",
        now.self_name, advice_to_reset(now.self_name));
  return fmt::format(
      "recover the cluster on a disc node that remains, as its log says: this node has no copy of "
      "the metadata. If none remains, {} start this node empty",
      advice_to_reset(now.self_name));
}

}  // namespace

std::string way_out(const Situation& situation) {
  return "only if the missing disc nodes are lost for good, " + advised_commands(situation);
}

std::string way_out_for_queues(const Situation& situation, const std::vector<std::string>& lost,
                               bool copies_remain) {
  if (!situation.has_majority) return way_out(situation);
  std::string text;
  for (const std::string& node : lost)
    text +=
        fmt::format("if {0} is lost for good, type 'rabbitmqctl forget_cluster_node {0}'; ", node);
  if (!copies_remain) return text + "the queue is then lost, since no other node has a copy";
  return text +
         fmt::format("'rabbitmqctl force_recover --dry-run' {}shows what the other copies hold",
                     lost.empty() ? "" : "then ");
}

}  // namespace warren::membership

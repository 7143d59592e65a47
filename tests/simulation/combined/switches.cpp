#include "tests/simulation/combined/switches.h"

#include <algorithm>
#include <array>
#include <cstdlib>
#include <iterator>
#include <sstream>

#include "tests/simulation/world/world.h"

namespace warren::simulation::combined {
namespace {

constexpr const char* kLeavesRemainder = "a queue leaves a remainder";
constexpr const char* kCountsOwed = "a deletion counts owed messages";
constexpr const char* kRoutesToVacancy = "a message is routed to a vacancy";

constexpr auto kSwitchTable = std::to_array<Switch>({
    {Way::publish, Act::purge},
    {Way::publish, Act::delete_target},
    {Way::publish, Act::delete_empty_target},
    {Way::publish, Act::fail},
    {Way::publish, Act::back_up},
    {Way::publish, Act::rescue_target},
    {Way::publish, Act::fail_auto_delete},
    {Way::publish, Act::waiting_bind, "a session outstays its peer"},
    {Way::publish, Act::import_target},
    {Way::publish, Act::change_retention},
    {Way::rejection, Act::purge},
    {Way::rejection, Act::delete_source, kLeavesRemainder},
    {Way::rejection, Act::delete_target},
    {Way::rejection, Act::delete_empty_target},
    {Way::rejection, Act::delete_exchange, "the removal of a route waits for dead letters"},
    {Way::rejection, Act::fail},
    {Way::rejection, Act::change_level},
    {Way::rejection, Act::trace},
    {Way::rejection, Act::back_up},
    {Way::rejection, Act::rescue_source},
    {Way::rejection, Act::rescue_target, kRoutesToVacancy},
    {Way::rejection, Act::send_back},
    {Way::rejection, Act::stream_target},
    {Way::expiry, Act::purge},
    {Way::expiry, Act::delete_source},
    {Way::expiry, Act::delete_empty_target},
    {Way::expiry, Act::fail},
    {Way::expiry, Act::back_up},
    {Way::expiry, Act::rescue_target},
    {Way::expiry, Act::expire_source, kLeavesRemainder},
    {Way::expiry, Act::second_target},
    {Way::expiry, Act::stream_target},
    {Way::expiry, Act::inert_source},
    {Way::expiry, Act::large_letter},
    {Way::delay, Act::purge},
    {Way::delay, Act::delete_empty_target},
    {Way::delay, Act::fail},
    {Way::delay, Act::rescue_target, kRoutesToVacancy},
    {Way::delay, Act::stream_target},
    {Way::commit, Act::purge},
    {Way::commit, Act::delete_source, kLeavesRemainder},
    {Way::commit, Act::delete_target},
    {Way::commit, Act::fail},
    {Way::commit, Act::trace},
    {Way::commit, Act::back_up},
    {Way::commit, Act::rescue_target, "a transfer finds a vacancy in the place of its target"},
    {Way::commit, Act::two_priorities},
    {Way::commit, Act::auto_delete_source, kLeavesRemainder},
    {Way::shovel, Act::none},
    {Way::shovel, Act::purge},
    {Way::shovel, Act::delete_empty_target, kCountsOwed},
    {Way::shovel, Act::fail},
    {Way::shovel, Act::delete_shovel},
    {Way::shovel, Act::restart_shovel},
    {Way::shovel, Act::back_up},
    {Way::shovel, Act::rescue_target},
    {Way::shovel, Act::refuse},
    {Way::shovel, Act::stream_source},
    {Way::shovel, Act::stream_target},
    {Way::move, Act::none},
    {Way::move, Act::fail},
    {Way::move, Act::stream_target},
    {Way::move, Act::full_target},
    {Way::shovel, Act::delete_target, "a moved message returns to its source"},
    {Way::overflow, Act::none},
    {Way::federation, Act::none},
    {Way::federation, Act::full_sibling},
    {Way::federation, Act::restart_link},
    {Way::federation, Act::delete_empty_target},
    {Way::shovel, Act::queue_link},
    {Way::publish, Act::waiting_quota},
    {Way::publish, Act::delete_vhost},
    {Way::rejection, Act::delete_vhost},
    {Way::commit, Act::delete_vhost},
    {Way::publish, Act::delete_super_stream},
    {Way::publish, Act::delete_mqtt_session},
    {Way::publish, Act::clear_retained},
    {Way::publish, Act::reset_offset},
});

}  // namespace

std::string Switch::name() const {
  constexpr std::array kWays{"publish", "rejection", "expiry",   "delay",     "commit",
                             "shovel",  "move",      "overflow", "federation"};
  constexpr std::array kActs{"none",
                             "purge",
                             "delete_source",
                             "delete_target",
                             "delete_empty_target",
                             "delete_exchange",
                             "fail",
                             "change_level",
                             "trace",
                             "delete_shovel",
                             "restart_shovel",
                             "back_up",
                             "rescue_source",
                             "rescue_target",
                             "fail_auto_delete",
                             "expire_source",
                             "refuse",
                             "second_target",
                             "send_back",
                             "stream_source",
                             "stream_target",
                             "waiting_bind",
                             "import_target",
                             "inert_source",
                             "change_retention",
                             "full_target",
                             "large_letter",
                             "two_priorities",
                             "auto_delete_source",
                             "waiting_quota",
                             "full_sibling",
                             "restart_link",
                             "queue_link",
                             "delete_vhost",
                             "delete_super_stream",
                             "delete_mqtt_session",
                             "clear_retained",
                             "reset_offset"};
  return fmt::format("{}/{}", kWays.at(static_cast<std::size_t>(way)),
                     kActs.at(static_cast<std::size_t>(act)));
}

std::optional<broker::TransferWay> Switch::transfer_way() const {
  using broker::TransferWay;
  if (act == Act::send_back) return TransferWay::sending_back;
  if (act == Act::queue_link) return TransferWay::federation;
  switch (way) {
    case Way::rejection:
    case Way::expiry: return TransferWay::dead_letter;
    case Way::overflow: return TransferWay::refused_publish;
    case Way::delay: return TransferWay::due_message;
    case Way::commit: return TransferWay::commit;
    case Way::shovel: return TransferWay::shovel;
    case Way::move: return TransferWay::move;
    case Way::federation: return TransferWay::federation;
    case Way::publish: break;
  }
  return std::nullopt;
}

std::vector<Switch> all_switches() { return {kSwitchTable.begin(), kSwitchTable.end()}; }

std::vector<Switch> chosen_switches() {
  std::vector<Switch> chosen;
  const char* const wanted = std::getenv("WARREN_DRAW");
  std::istringstream words(wanted != nullptr ? wanted : "");
  for (std::string word; std::getline(words, word, ',');) {
    const std::size_t before = chosen.size();
    std::ranges::copy_if(kSwitchTable, std::back_inserter(chosen), [&word](const Switch& row) {
      return word == "all" || row.name() == word || row.name().starts_with(word + "/");
    });
    if (chosen.size() == before) throw Violation{"simulator", "no switch is named " + word};
  }
  return chosen.empty() ? all_switches() : chosen;
}

}  // namespace warren::simulation::combined

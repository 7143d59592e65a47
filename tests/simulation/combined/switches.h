#pragma once
// The table of the kinds of operation that a seed can draw, and their switches.

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "node/message/transfer_ways.h"

namespace warren::simulation::combined {

/// The way by which messages reach the target of a flow.
enum class Way : std::uint8_t {
  publish,
  rejection,
  expiry,
  delay,
  commit,
  shovel,
  move,
  overflow,
  federation
};

/// The operator's work on a flow, or a trait of the flow.
enum class Act : std::uint8_t {
  // A flow may have two of these.
  none,
  purge,
  delete_source,
  delete_target,
  delete_empty_target,
  delete_exchange,
  fail,
  change_level,
  trace,
  delete_shovel,
  restart_shovel,
  back_up,
  // A flow has each of these alone.
  rescue_source,
  rescue_target,
  fail_auto_delete,
  expire_source,
  refuse,
  second_target,
  send_back,
  stream_source,
  stream_target,
  waiting_bind,
  import_target,
  inert_source,
  change_retention,
  full_target,
  large_letter,
  two_priorities,
  auto_delete_source,
  waiting_quota,
  full_sibling,
  restart_link,
  queue_link,
  delete_vhost,
  delete_super_stream,
  delete_mqtt_session,
  clear_retained,
  reset_offset,
};

struct Switch {
  Way way;
  Act act;
  /// The product's probe for the situation that the switch is meant to bring about, or null.
  const char* probe{nullptr};

  std::string name() const;
  /// The row of the product's table that the flow uses. A publish needs none.
  std::optional<broker::TransferWay> transfer_way() const;
  bool can_combine() const { return act <= Act::back_up; }
};

std::vector<Switch> all_switches();
/// All switches, unless WARREN_DRAW has a list with commas of switches, ways or `all`.
/// Throws a Violation for a word that matches nothing.
std::vector<Switch> chosen_switches();

}  // namespace warren::simulation::combined

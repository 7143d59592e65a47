#pragma once
// The table of the kinds of operation that a seed can draw, and their switches.

#include <cstdint>
#include <string>
#include <vector>

namespace warren::simulation::combined {

/// The way by which messages reach the target of a flow.
enum class Way : std::uint8_t { publish, rejection, expiry, delay, commit, shovel, move };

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
};

struct Switch {
  Way way;
  Act act;
  /// The fault of the product that keeps it from being drawn by default, or null.
  const char* is_off_for{nullptr};

  std::string name() const;
  bool can_combine() const { return act <= Act::back_up; }
};

std::vector<Switch> default_switches();
/// The default switches, unless WARREN_DRAW has a list with commas of switches, ways or `all`.
/// Throws a Violation for a word that matches nothing.
std::vector<Switch> chosen_switches();

}  // namespace warren::simulation::combined

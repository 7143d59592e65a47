#pragma once
// Describes whether a node may act on its copy of the catalogue.

namespace warren::metadata {

struct Freshness {
  /// The catalogue has every change that has been reported to a client as done. The other fields
  /// are then false.
  bool is_current{true};
  /// The catalogue was current a short time ago, so a client should wait instead of being refused.
  bool is_worth_waiting{false};
  /// The node has heard of a committed change that it has not applied.
  bool knows_newer{false};

  bool operator==(const Freshness&) const = default;
};

}  // namespace warren::metadata

#pragma once
// The standby's end of one connection, after both clusters have said who they are. It asks the
// primary for changed definitions and queues ten times a second. Pure.

#include <boost/json/value.hpp>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "node/standby/link/conversation.h"
#include "node/standby/link/definition_mirror.h"
#include "node/standby/link/queue_puller.h"

namespace warren::standby {

/// Owner: the connection. It keeps nothing that the next connection needs.
class Follower {
 public:
  static constexpr Millis kPollMs = 100;

  struct Hooks {
    /// This node of the primary cannot be followed any more. The follower must then be destroyed,
    /// but not inside this call.
    std::function<void(const Error&)> failed;
    /// A queue is deleted and copied anew, so the standby is incomplete for a while.
    std::function<void()> incomplete;
    /// The standby's lag, which the primary shows too.
    std::function<json::object()> report;
    /// Gets the primary's profile about once a second.
    std::function<void(const json::object&)> profile;
  };

  /// Requires: the cluster is a standby.
  Follower(SiteEnv& env, Conversation& primary, Hooks hooks);

  /// Call at least every kPollMs.
  void tick();
  const QueuePuller& queues() const { return puller_; }
  /// When the last request was sent that the primary has answered.
  Millis answered_until() const { return answered_until_; }
  /// Whether the primary has reported on all its queues, so that the puller's figures hold.
  bool knows_lag() const { return puller_.known_until() != kNever && changes_problem_.empty(); }
  /// Whether a shovel had got further at the last comparison than this standby has stored.
  bool lacks_places() const { return lacks_places_; }
  /// Why something cannot be copied; "" if everything can.
  std::string problem() const;

 private:
  struct Poll {
    bool open{false};
    Millis next{0};
  };

  void fetch_definitions(Millis began, Millis took);
  void apply_definitions(Millis began, Millis took);
  void fetch_changes();
  void fetch_profile();

  SiteEnv& env_;
  Conversation& primary_;
  const Hooks hooks_;
  QueuePuller puller_;
  DefinitionMirror definitions_;
  Poll definitions_poll_, changes_poll_, profile_poll_;
  /// The primary's level as it was reported last, and as this cluster has taken it.
  std::optional<metadata::CompatLevel> level_, taken_level_;
  /// The same for the addresses of its members.
  std::vector<std::string> members_, recorded_members_;
  json::value since_;
  Millis answered_until_{kNever};
  bool lacks_places_{false};
  std::string definitions_problem_, changes_problem_;
  const std::shared_ptr<char> alive_{std::make_shared<char>()};
};

}  // namespace warren::standby

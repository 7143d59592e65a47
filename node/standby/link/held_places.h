#pragma once
// Holds the places of stream shovels back until the standby's queues have the messages before them.
// A promoted shovel would otherwise skip those messages. Pure.

#include <functional>
#include <map>
#include <string>
#include <vector>

#include "base/clock.h"
#include "cluster/metadata/catalogue.h"

namespace warren::standby {

/// Places are named by their definition_key(), and times are steady. Owner: the DefinitionMirror.
class HeldPlaces {
 public:
  using Release = std::function<void(const std::string& key, const metadata::ParameterDef& place)>;

  /// Takes a parameter of the primary, and returns the one that the standby may have now. For a
  /// place, that is the standby's own record of the same pass, or else one without an offset.
  metadata::ParameterDef admit(const std::string& key, metadata::ParameterDef parameter,
                               const metadata::Catalogue& standby, Millis now);
  void forget(const std::string& key) { held_.erase(key); }
  /// Gives out the places that had arrived when the primary had no message that the standby lacks.
  void release(Millis complete_until, const Release& store);
  bool empty() const { return held_.empty(); }

 private:
  struct Held {
    Millis received;
    metadata::ParameterDef place;
  };

  /// The oldest and the newest place. A shovel that keeps moving thus cannot postpone the release.
  std::map<std::string, std::vector<Held>> held_;
};

}  // namespace warren::standby

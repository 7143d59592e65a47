#pragma once
// The MQTT objects of the old broker, and the findings about them. Pure, and safe on any thread.

#include <map>
#include <set>
#include <string>
#include <vector>

#include "node/migration/core/part.h"

namespace warren::migration {

struct OldMqtt {
  struct Vhost {
    std::set<std::string> topics;  ///< that may have a retained message
    /// A subscription to all topics would take the messages of an alternate exchange.
    bool may_listen{true};
  };

  EstateRef estate;
  /// The queues of persistent sessions and the stand-ins, with their bindings.
  std::map<ObjectName, std::vector<metadata::BindingDef>> queues;
  std::set<ObjectName> connected;       ///< client ids
  std::map<std::string, Vhost> vhosts;  ///< all of them
  std::set<std::string> used_vhosts;    ///< the default one, and those with a sign of MQTT
  const OldQueue* model{nullptr};       ///< some queue of a session
};

/// The option of the command. Each line has a topic, or a virtual host, a tab and a topic.
inline constexpr std::string_view kRetainedTopicsOption = "retained_topics";

OldMqtt read_old_mqtt(EstateRef estate, std::string_view listed_topics);
/// Whether a row of the definitions is the queue of a persistent session, or one of its bindings.
bool defines_session(const json::object& row, const Estate& estate);
/// Whether the old broker can be asked for the retained message of this topic.
bool can_ask_for(std::string_view topic);

void check_mqtt(const Estate& estate, const Record& record, Findings& findings);
void find_mqtt_left_behind(const Estate& estate, Findings& findings);

}  // namespace warren::migration

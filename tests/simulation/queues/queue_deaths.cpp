#include "tests/simulation/queues/queue_deaths.h"

#include <string>

#include "base/field_table.h"
#include "node/message/properties.h"
#include "tests/simulation/world/world.h"

namespace warren::simulation {

namespace {

std::string reason_of(broker::MessageView letter) {
  amqp::PropertiesScan scan;
  if (!amqp::scan_properties(letter.props(), scan)) return "";
  const auto headers = FieldTable::decode(scan.headers);
  const FieldValue* reason = headers ? headers->find("x-last-death-reason") : nullptr;
  return reason != nullptr ? std::string(reason->as_string().value_or("")) : "";
}

}  // namespace

void QueueDeaths::came(std::uint64_t id, broker::MessageView letter) {
  const auto fail = [id](const char* invariant, const char* why) {
    throw Violation{invariant,
                    fmt::format("the dead letter of {}.{} {}", id >> 32, id & 0xFFFFFFFF, why)};
  };
  came_.insert(id);  // before its message is removed, and again when a leader fell in between
  Letters& letters = letters_[id];
  if (++letters.count > 1 + disturbances_ - letters.disturbances_before)
    fail("dead-letter-repeats", "came again, although no node, stream or leadership had ended");
  const std::string reason = reason_of(letter);
  if (reason.empty() || (reason == "rejected" && !rejected_.contains(id)))
    fail("dead-letter-has-cause", "came for no reason");
  due_.erase(id);
}

void QueueDeaths::forget() {
  disturbed();
  came_.clear();
}

}  // namespace warren::simulation

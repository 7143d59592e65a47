#include "node/broker/oversight/auto_delete.h"

#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/plumbing/strings.h"
#include "node/queues/contents/served_contents.h"
#include "node/queues/queue/queue.h"

namespace warren::broker {
namespace {

constexpr std::string_view kHaltedRecordPrefix = "warren_state_halted_";

/// A proposal that fails is made again by the next review.
void propose_halted_record(Broker& broker, metadata::Command command) {
  broker.env().propose({std::move(command)}, [](const std::vector<Result<void>>&) {}, {});
}

void use_halted_record(Broker& broker, const std::string& name) {
  const auto uid =
      number_from<metadata::QueueUid>(std::string_view(name).substr(kHaltedRecordPrefix.size()));
  if (!uid || broker.catalogue().find_queue(*uid) == nullptr)
    return propose_halted_record(broker, metadata::DeleteParameter{"", "", name});
  const auto queue = broker.queues().queue(*uid);
  if (!queue || queue->has_failed() || !ServedContents::can_read(*queue)) return;
  static_cast<QueueEndpoint&>(*queue).request(kNodeHolder, CancelNotice{}, {});
  queue->ask_settled([&broker, name](const Asked<bool>& logged) {
    if (logged.error != QueueError::none) return;
    broker.work().add([&broker, name] {
      propose_halted_record(broker, metadata::DeleteParameter{"", "", name});
      return false;
    });
  });
}

}  // namespace

void report_broker_cancel(Broker& broker, QueueEndpoint& queue, HolderId holder) {
  if (queue.def().auto_delete && has_lasting_transfers(broker))
    queue.request(holder, CancelNotice{}, {});
}

void review_halted_auto_delete_queues(Broker& broker) {
  if (broker.env().lacks_majority()) return;
  const auto& records = broker.catalogue().global_parameters();
  std::vector<std::string> names;
  for (auto at = records.lower_bound(std::string(kHaltedRecordPrefix));
       at != records.end() && at->first.starts_with(kHaltedRecordPrefix); ++at)
    names.push_back(at->first);
  for (const std::string& name : names) use_halted_record(broker, name);

  std::vector<std::string> missing;
  for (const auto& [uid, fault] : broker.queues().faults().own()) {
    const metadata::QueueDef* def = broker.catalogue().find_queue(uid);
    if (def == nullptr || !def->auto_delete || !def->durable ||
        !broker.queues().faults().is_out_of_service(uid))
      continue;
    std::string name = std::string(kHaltedRecordPrefix) + std::to_string(uid);
    if (!records.contains(name)) missing.push_back(std::move(name));
  }
  for (const std::string& name : missing)
    propose_halted_record(broker, metadata::PutParameter{{"", "", name, "true"}});
}

}  // namespace warren::broker

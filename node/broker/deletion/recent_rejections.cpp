#include "node/broker/deletion/recent_rejections.h"

#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "base/feature_list.h"
#include "node/broker/broker.h"
#include "node/broker/deletion/plain_deletion.h"
#include "node/broker/deletion/route_sources.h"
#include "node/broker/obeyed_settings.h"

namespace warren::broker {
namespace {

struct RouteRemoval {
  std::string vhost;
  std::optional<std::string> exchange{};  ///< A policy may change the route of any queue.
};

std::optional<RouteRemoval> route_removal_of(const metadata::Command& command) {
  if (const auto* deletion = std::get_if<metadata::DeleteExchange>(&command))
    return RouteRemoval{deletion->vhost, deletion->name};
  if (const auto* unbind = std::get_if<metadata::Unbind>(&command))
    return RouteRemoval{unbind->def.vhost, unbind->def.source};
  if (const auto* deletion = std::get_if<metadata::DeletePolicy>(&command))
    return RouteRemoval{deletion->vhost};
  if (const auto* put = std::get_if<metadata::PutPolicy>(&command))
    return RouteRemoval{put->def.vhost};
  return std::nullopt;
}

}  // namespace

std::vector<metadata::QueueUid> RecentRejections::threatened_by(
    std::span<const metadata::Command> commands) {
  std::vector<metadata::QueueUid> uids;
  // Without the flag, a queue would not answer while one of its commits waits for a target.
  if (!broker_.catalogue().has_flag(Feature::lasting_transfers)) return uids;
  for (const metadata::Command& command : commands) {
    const auto removal = queues_.empty() ? std::nullopt : route_removal_of(command);
    if (!removal) continue;
    ExchangeNames sources;
    if (removal->exchange)
      sources = exchanges_leading_to(broker_, removal->vhost, *removal->exchange, false);
    std::erase_if(queues_, [&](const auto& noted) {
      const metadata::QueueDef* const def = broker_.catalogue().find_queue(noted.first);
      if (def == nullptr) return true;
      if (def->vhost != removal->vhost) return false;
      const auto exchange =
          obeyed_settings(broker_, *def, broker_.policies_for(*def)).dead_letter_exchange;
      if (exchange &&
          (!removal->exchange || enters_any_of(broker_, def->vhost, *exchange, sources)))
        uids.push_back(def->uid);
      return !exchange;
    });
  }
  return uids;
}

/// The answer for the depth proves that the queue has got the rejections.
void RecentRejections::await_routing(const std::vector<metadata::QueueUid>& uids,
                                     const std::function<void()>& done) {
  const auto left = std::make_shared<std::size_t>(uids.size());
  for (const metadata::QueueUid uid : uids) {
    const auto end_wait = [this, uid, left, done, notes = notes_](const Asked<bool>& answer) {
      const auto noted = queues_.find(uid);
      if (answer.error == QueueError::none && noted != queues_.end() && noted->second <= notes)
        queues_.erase(noted);
      if (--*left == 0) done();
    };
    const auto queue = broker_.queues().endpoint(uid);
    if (!queue) {
      end_wait({});
      continue;
    }
    queue->ask_depth([this, queue, end_wait](const Asked<QueueDepth>& depth) {
      depth.error == QueueError::none ? await_letters(broker_, queue->def(), false, end_wait)
                                      : end_wait({false, depth.error});
    });
  }
}

}  // namespace warren::broker

#include "node/control/listings/await_leaders.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "node/app/app.h"
#include "node/runtime/cluster_service.h"
#include "node/runtime/node.h"

namespace warren::server {

namespace {

constexpr Millis kMost = 1'000, kLook = 10;

void look(Node& node, std::vector<metadata::QueueUid> awaited, Millis until,
          std::function<void()> then) {
  if (const App* app = node.app(); app != nullptr && node.loop().steady_ms() < until) {
    const auto& leaderless = app->broker().queues().leaderless();
    std::erase_if(awaited, [&](metadata::QueueUid uid) { return !leaderless.contains(uid); });
  } else {
    awaited.clear();
  }
  if (awaited.empty()) return then();
  node.cluster().after(kLook, [&node, awaited = std::move(awaited), until, then = std::move(then)] {
    look(node, awaited, until, then);
  });
}

}  // namespace

void await_leaders(Node& node, std::function<void()> then) {
  std::vector<metadata::QueueUid> awaited;
  if (const App* app = node.app(); app != nullptr)
    awaited = app->broker().queues().awaiting_leader(kMost);
  await_leaders(node, std::move(awaited), std::move(then));
}

void await_leaders(Node& node, std::vector<metadata::QueueUid> awaited,
                   std::function<void()> then) {
  look(node, std::move(awaited), node.loop().steady_ms() + kMost, std::move(then));
}

}  // namespace warren::server

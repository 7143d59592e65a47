#pragma once
// The interface through which a migration uses its node.

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "node/bridges/shovel_link.h"
#include "node/cluster_access/cluster_access.h"
#include "node/outbound/http.h"
#include "node/queues/queue/queue_settings.h"

namespace warren::migration {

namespace json = boost::json;
using namespace cluster_access;

/// The facts about this node that a plan compares with the old broker.
struct Capacity {
  std::vector<std::string> plugins;
  std::uint64_t free_bytes{0};  ///< on disc, above the limit of the alarm
  std::uint64_t max_message_size{0};
  std::uint64_t retained_bytes{0};  ///< the budget of retained MQTT messages
};

/// Owner: the loop's thread. No callback is made from inside the call that it was given to.
class Env : public ClusterAccess {
 public:
  /// Opens a byte stream to the host of `uri`. Without a host, it leads to an AMQP 0-9-1 session of
  /// this node that has all permissions.
  virtual std::shared_ptr<server::ShovelLink> connect(server::LinkUser& user,
                                                      const shovel::Uri& uri,
                                                      const std::string& name) = 0;
  virtual void http(outbound::HttpRequest request, outbound::HttpDone done) = 0;
  /// Runs `work` on another thread, and the function that it returns on the loop.
  virtual void in_background(std::function<std::function<void()>()> work) = 0;
  virtual broker::QueueSettings settings_of(const metadata::QueueDef& queue) = 0;
  virtual Capacity capacity() = 0;
  /// Whether a resource alarm keeps this cluster from taking messages.
  virtual bool has_alarm() const { return false; }
  /// An unpredictable number.
  virtual std::uint64_t random() = 0;
};

/// Disarms the callbacks of its owner when the owner is destroyed.
class Lifetime {
 public:
  Lifetime() = default;
  Lifetime(const Lifetime&) = delete;
  Lifetime& operator=(const Lifetime&) = delete;

  template <class F>
  auto guard(F work) const {
    return [alive = std::weak_ptr(alive_), work = std::move(work)](auto&&... args) {
      if (!alive.expired()) work(std::forward<decltype(args)>(args)...);
    };
  }

 private:
  const std::shared_ptr<char> alive_{std::make_shared<char>()};
};

/// Computes `work()` on another thread, and gives its result to `done` on the loop.
template <class Work, class Then>
void compute(Env& env, Work work, Then done) {
  env.in_background([work = std::move(work), done = std::move(done)]() mutable {
    return [done = std::move(done), result = std::make_shared<decltype(work())>(work())] {
      done(std::move(*result));
    };
  });
}

/// Frees a large object on another thread.
inline void release_in_background(Env& env, std::shared_ptr<const void> object) {
  env.in_background([object = std::move(object)]() mutable {
    object.reset();
    return [] {};
  });
}

}  // namespace warren::migration

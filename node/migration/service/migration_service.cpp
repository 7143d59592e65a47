#include "node/migration/service/migration_service.h"

#include <algorithm>
#include <chrono>
#include <span>
#include <utility>

#include "node/bridges/bridges.h"
#include "node/migration/steps/driver.h"
#include "node/outbound/curl_client.h"
#include "node/protocols/mqtt/state/budgets.h"
#include "node/runtime/node.h"
#include "node/runtime/own_call.h"

namespace warren::server {
namespace {

/// No callback is made after this object is gone.
class MigrationEnv final : public migration::Env {
 public:
  explicit MigrationEnv(Node& node) : node_(node), app_(*node.app()) {}

  Millis steady_ms() const override { return node_.loop().steady_ms(); }
  Millis wall_ms() const override { return node_.loop().wall_ms(); }
  const metadata::Catalogue& catalogue() const override { return app_.broker().catalogue(); }
  Logger& log() override { return node_.log(); }

  void propose(std::vector<metadata::Command> commands,
               std::function<void(std::vector<Result<void>>)> done) override {
    app_.broker().env().propose(std::move(commands),
                                [&loop = node_.loop(), done = watched(std::move(done))](
                                    const std::vector<Result<void>>& results) {
                                  loop.post([done, results] { done(results); });
                                },
                                {});
    node_.loop().want_turn();
  }
  void call(const std::string& method, migration::Body request, migration::Reply reply) override {
    constexpr Millis kCallMs = 15'000, kDefinitionsMs = 300'000;
    call_own_node(node_, method, std::move(request),
                  method.ends_with("_definitions") ? kDefinitionsMs : kCallMs,
                  watched(std::move(reply)));
  }
  void in_slices(std::function<bool()> step) override {
    app_.broker().env().in_slices("migration",
                                  [alive = std::weak_ptr(alive_), step = std::move(step)] {
                                    return !alive.expired() && step();
                                  });
  }
  std::shared_ptr<ShovelLink> connect(LinkUser& user, const shovel::Uri& uri,
                                      const std::string& name) override {
    return open_link(app_.bridges().sockets(), user, uri, name);
  }
  void http(outbound::HttpRequest request, outbound::HttpDone done) override {
    if (!http_)
      http_ = outbound::make_curl_client(
          [&loop = node_.loop()](std::function<void()> work) { loop.post(std::move(work)); });
    http_->send(std::move(request), watched(std::move(done)));
  }
  void in_background(std::function<std::function<void()>()> work) override {
    const std::function<void(const std::function<void()>&)> run = [](const auto& then) { then(); };
    node_.loop().background().run([work = std::move(work), on_loop = watched(run)] {
      return [on_loop, then = work()] { on_loop(then); };
    });
  }
  broker::QueueSettings settings_of(const metadata::QueueDef& queue) override {
    return broker::effective_settings(queue, app_.broker().policies_for(queue));
  }
  migration::Capacity capacity() override {
    const ResourceMonitor& monitor = app_.monitor();
    return {node_.running_plugins(),
            monitor.disk_free() - std::min(monitor.disk_free(), monitor.disk_limit()),
            app_.broker().options().max_message_size,
            broker::mqtt_state::budgets_of(app_.broker()).retained};
  }
  bool has_alarm() const override { return !app_.broker().alarms().list().empty(); }
  std::uint64_t random() override {
    std::array<char, sizeof(std::uint64_t)> bytes{};
    app_.random(bytes);
    return std::bit_cast<std::uint64_t>(bytes);
  }

 private:
  template <class Value>
  std::function<void(Value)> watched(std::function<void(Value)> callback) const {
    return [&loop = node_.loop(), alive = std::weak_ptr(alive_),
            callback = std::move(callback)](Value value) {
      if (alive.expired()) return;
      loop.refresh();
      const LongTurns::Watch watch(loop.long_turns(), "migration");
      callback(std::forward<Value>(value));
    };
  }

  Node& node_;
  App& app_;
  std::unique_ptr<outbound::HttpClient> http_;
  const std::shared_ptr<char> alive_{std::make_shared<char>()};
};

}  // namespace

struct MigrationService::Run {
  explicit Run(Node& node) : bridges(node.app()->bridges()), env(node) {}
  ~Run() { bridges.on_close({}); }

  Bridges& bridges;
  MigrationEnv env;
  migration::Driver driver{env};
};

MigrationService::MigrationService(Node& node) : node_(node), timer_(node.loop().io()) { tick(); }

MigrationService::~MigrationService() = default;

/// A migration runs under the same rule as dynamic shovels, and stops with them.
bool MigrationService::is_ready() {
  if (node_.app() == nullptr || !node_.app()->bridges().shovels().leads()) {
    run_.reset();
  } else if (!run_) {
    run_ = std::make_unique<Run>(node_);
    run_->bridges.on_close([this] { run_.reset(); });
  }
  return run_ != nullptr;
}

void MigrationService::tick() {
  constexpr std::chrono::milliseconds kBusyTick{50}, kIdleTick{1000};
  if (is_ready()) run_->driver.tick();
  timer_.expires_after(run_ && run_->driver.is_busy() ? kBusyTick : kIdleTick);
  timer_.async_wait([this](const boost::system::error_code& cancelled) {
    if (cancelled) return;
    node_.loop().refresh();
    const LongTurns::Watch watch(node_.loop().long_turns(), "migration");
    tick();
  });
}

void MigrationService::command(boost::json::object args,
                               const std::function<void(Result<boost::json::object>)>& answer) {
  const std::string step = text_in(args, "name");
  run_->driver.command(step, std::move(args), answer);
  tick();
}

boost::json::object MigrationService::status() { return run_->driver.status(); }

}  // namespace warren::server

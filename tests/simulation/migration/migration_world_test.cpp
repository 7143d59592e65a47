// An operator migrates into a cluster, goes back and migrates again, while applications change
// over.

#include <gtest/gtest.h>

#include <boost/json/serialize.hpp>
#include <deque>
#include <memory>

#include "tests/simulation/migration/application.h"
#include "tests/simulation/migration/device.h"
#include "tests/simulation/migration/management_api.h"
#include "tests/simulation/migration/named_publisher.h"
#include "tests/simulation/migration/stream_copies.h"
#include "tests/simulation/migration/two_brokers.h"
#include "tests/simulation/standby/contents_calls.h"
#include "tests/simulation/standby/seeds.h"

namespace warren::simulation::sites {
namespace {

namespace json = boost::json;
using migration::Phase;
using Role = Application::Role;

constexpr Micros kSecond = 1'000'000;
constexpr FaultMix kMixes[] = {{},
                               {.answers = true},
                               {.connections = true},
                               {.old_nodes = true},
                               {.new_nodes = true},
                               {.answers = true, .new_nodes = true},
                               {true, true, true, true}};

class MigrationRun {
 public:
  MigrationRun(World& world, std::uint64_t seed)
      : world_(world),
        prng_(world.prng),
        brokers_(world, seed % 3 == 1 ? 1 : 3, seed % 5 == 2 ? 1 : 3,
                 kMixes[seed % std::size(kMixes)]) {
    brokers_.install();
    for (Cluster* site : {&old_.site, &new_.site})
      EXPECT_TRUE(import_into(*site, R"({
          "users": [{"name": "guest", "password": "guest", "tags": "administrator"}],
          "permissions": [{"user": "guest", "vhost": "/", "configure": ".*", "write": ".*", "read": ".*"}]})"));
    declare(old_.site, "backlog", "quorum");
    declare(old_.site, "polled", "classic", true);
    add_busy_queue(old_.site, "orders", "quorum");
    add_busy_queue(old_.site, kStream, "stream");
    is_gradual_ = seed % 6 == 0 || seed % 6 == 4;
    if (seed % 4 < 2) old_.version = "4.2.5";
    old_.offers_streams = prng_.chance(2, 3);
    if (old_.offers_streams) add_application<NamedPublisher>(old_);
  }

  void run() {
    add_devices();
    fill_backlogs();
    start();
    add_busy_queue(prng_.chance(1, 2) ? old_.site : new_.site, "jobs", "classic");
    if (prng_.chance(2, 3)) roam();
    if (prng_.chance(1, 2)) restart_after_idle_time();
    if (prng_.chance(2, 3))
      finish();
    else
      ordered_.clear();  // The part of a backlog that has moved returns behind the rest.
    go_back();
    start();
    finish();
    wake_sleeper();
    for (const char* queue : {"backlog", kStream})
      EXPECT_GE(history_.confirmed_in(queue).size(), 100U);
    EXPECT_FALSE(history_.readings.empty());
  }

 private:
  void pass(Micros time) { world_.run(world_.now() + time); }
  void disturb() { brokers_.disturb_for(prng_.between(kSecond, 8 * kSecond)); }

  json::object status() {
    return brokers_.driver() == nullptr ? json::object() : brokers_.driver()->status();
  }

  void await(const std::string& what, const std::function<bool()>& is_done) {
    for (const Micros end = world_.now() + 120 * kSecond; !is_done(); pass(kSecond / 5))
      if (world_.now() > end)
        throw Violation{"liveness", what + " does not complete: " + json::serialize(status())};
  }

  // ---- the applications

  static void declare(Cluster& site, const char* queue, const char* type,
                      bool auto_delete = false) {
    EXPECT_TRUE(import_into(site, fmt::format(R"({{
        "exchanges": [{{"vhost": "/", "name": "work", "type": "topic", "durable": true}}],
        "queues": [{{"vhost": "/", "name": "{0}", "durable": true, "auto_delete": {2},
                     "arguments": {{"x-queue-type": "{1}"}}}}],
        "bindings": [{{"vhost": "/", "source": "work", "destination": "{0}",
                       "destination_type": "queue", "routing_key": "{0}.*"}}]}})",
                                              queue, type, auto_delete)));
  }

  template <class Kind, class... Args>
  Kind& add_application(Listener& listener, Args... args) {
    applications_.emplace_back(std::make_unique<Kind>(world_, history_, args...))->use(&listener);
    return static_cast<Kind&>(*applications_.back());
  }

  void add_busy_queue(Cluster& site, const char* queue, const char* type) {
    declare(site, queue, type);
    for (const Role role : {Role::publisher, Role::consumer, Role::consumer})
      add_application<Application>(&site == &old_.site ? old_ : new_, role, queue);
  }

  /// The sensor changes over like the other applications, and the sleeper stays offline.
  void add_devices() {
    pass(kSecond);
    sensor_ = &add_application<Device>(old_, "sensor");
    sleeper_.use(&old_);
    pass(3 * kSecond);
    sleeper_.use(nullptr);
    for (const Device* device : {sensor_, &sleeper_})
      add_application<Application>(old_, Role::publisher, device->queue());
  }

  void wake_sleeper() {
    sleeper_.use(&new_);
    await("the sleeper's delivery", [this] {
      const auto waiting = bodies_of(new_.site, sleeper_.queue());
      return waiting && waiting->empty() && history_.read_queues();
    });
    history_.check_nothing_lost();
  }

  void fill_backlogs() {
    for (Application* filler : {&backlog_, &polled_, &events_}) filler->use(&old_);
    pass(kSecond);
    // Unlike a quorum queue of RabbitMQ, its stand-in can lose more acknowledgements than a lane's
    // prefetch count.
    const bool is_large = prng_.chance(1, 3) && !brokers_.faults.old_nodes;
    backlog_.publish(prng_.between(100, is_large ? 3000 : 300));
    events_.publish(prng_.between(100, 300));
    polled_.publish(prng_.between(10, 150));
    pass(kSecond);
    for (Application* filler : {&backlog_, &polled_, &events_}) filler->use(nullptr);
  }

  void roam() {
    disturb();
    for (int change = 0; change < 32; ++change) {
      Listener* const choices[] = {&old_, &new_, nullptr};
      applications_[prng_.below(applications_.size())]->use(choices[prng_.below(3)]);
      pass(prng_.between(0, kSecond / 2));
    }
  }

  /// Each application changes over at a time of its own, while the operator goes on.
  void change_over(Listener& from, Listener& to) {
    for (const auto& application : applications_) {
      if (prng_.chance(1, 2)) application->use(&from);
      world_.after(prng_.between(0, 2 * kSecond), [&application, &to] { application->use(&to); });
    }
    pass(kSecond / 2);
  }

  void rest(Micros time) {
    brokers_.disturb_for(0);
    for (const auto& application : applications_) application->use(nullptr);
    pass(time);
  }

  void restart_after_idle_time() {
    rest(25 * kSecond);
    brokers_.restart_all();
    pass(6 * kSecond);
  }

  // ---- the operator

  /// Repeats the command until the catalogue has one of the phases.
  void command(const std::string& step, Phase running, Phase ended) {
    const json::object options{{"stream_names", migration::to_json_array({NamedPublisher::kName})},
                               {"retained_topics", sleeper_.retained_topic(old_.site) + "\n" +
                                                       sensor_->retained_topic(old_.site)}};
    const json::object args{{"addresses", migration::to_json_array({"old0"})},
                            {"username", "guest"},
                            {"password", "guest"},
                            {"options", options}};
    const auto waits = std::make_shared<bool>(false);
    await(step, [&] {
      if (*waits) return false;
      const migration::Record record = migration::stored_record(new_.site.catalogue());
      if (record.imported && record.phase == ended) return true;
      if (brokers_.driver() == nullptr || (record.imported && record.phase == running))
        return false;
      *waits = true;
      brokers_.driver()->command(
          step, args, [&world = world_, waits, step](const Result<json::object>& answer) {
            world.trace("{}: {}", step, answer ? "done" : answer.error().text);
            *waits = false;
          });
      return false;
    });
  }

  void start() {
    disturb();
    command(is_gradual_ ? "start_gradual" : "start", Phase::moving, Phase::moving);
  }

  void finish() {
    disturb();
    change_over(old_, new_);
    command("finish", Phase::finishing, Phase::finished);
    check_end(old_.site, new_.site);
  }

  void go_back() {
    untouched_.clear();
    disturb();
    change_over(new_, old_);
    command("back", Phase::returning, Phase::returned);
    check_end(new_.site, old_.site);
  }

  void check_end(const Cluster& emptied, const Cluster& filled) {
    brokers_.disturb_for(0);
    pass(2 * kSecond);
    rest(3 * kSecond);
    await("the account", [this] {
      return status().contains("ended_ms") && history_.read_queues() && stream_.read();
    });
    const json::object account = status();
    world_.trace("{}", json::serialize(account));
    const bool had_faults = brokers_.faults.can_duplicate();
    history_.check_nothing_lost();
    history_.check_empty(emptied);
    for (const Device* device : {sensor_, &sleeper_}) device->check(filled);
    const std::uint64_t in_stream = stream_.check(account, filled, had_faults);
    history_.check_duplicates(number_in(account, "duplicates") - in_stream, had_faults);
    history_.check_moved(account, untouched_);
    if (had_faults) return;
    for (const std::string& queue : ordered_) history_.check_order(filled, queue);
  }

  World& world_;
  Prng& prng_;
  TwoBrokers brokers_;
  Listener &old_{brokers_.old_port}, &new_{brokers_.new_port};
  History& history_{brokers_.history};
  Application backlog_{world_, history_, Role::publisher, "backlog"};
  Application polled_{world_, history_, Role::publisher, "polled"};
  Application events_{world_, history_, Role::publisher, kStream};
  Device sleeper_{world_, history_, "sleeper"};
  Device* sensor_{nullptr};
  bool is_gradual_{false};
  StreamCopies stream_{old_.site, new_.site, history_};
  std::deque<std::unique_ptr<RoamingClient>> applications_;
  std::set<std::string> untouched_{"backlog", "polled"}, ordered_{untouched_};
};

TEST(MigrationSimulation, MovingInAndBackLosesNothingAndTheAccountIsTrue) {
  run_seeds(7, 140, [](World& world, std::uint64_t seed) { MigrationRun(world, seed).run(); });
}

/// With this seed, the old broker answers a lane's first read after 3 s, and without a chunk.
TEST(MigrationSimulation, AnOutageOfTheOldBrokerIsNotTakenForAShortenedStream) {
  run_seed(790842639, [](World& world, std::uint64_t seed) { MigrationRun(world, seed).run(); });
}

}  // namespace
}  // namespace warren::simulation::sites

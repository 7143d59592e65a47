#pragma once
// A test fixture with two brokers and an operator, in which only the test causes faults.

#include <gmock/gmock.h>

#include <boost/json/serialize.hpp>
#include <deque>
#include <memory>

#include "tests/simulation/migration/management_api.h"
#include "tests/simulation/migration/scripted_client.h"
#include "tests/simulation/migration/two_brokers.h"
#include "tests/simulation/standby/contents_calls.h"

namespace warren::simulation::sites {

class MigrationScenario : public ::testing::Test {
 protected:
  MigrationScenario() {
    brokers_.install();
    for (Listener* side : {&old_, &new_}) {
      set_user(*side, "guest", "guest");
      permit(*side, "guest", "/");
    }
    pass_seconds(2);
  }

  void pass_seconds(Micros seconds) { world_.run(world_.now() + seconds * 1'000'000); }

  void restart_after_idle_time() {
    pass_seconds(25);
    brokers_.restart_all();
    pass_seconds(10);
  }

  // ---- definitions

  static void define(Listener& side, std::string_view section, std::string_view fields) {
    EXPECT_TRUE(import_into(side.site, fmt::format(R"({{"{}": [{{{}}}]}})", section, fields)))
        << fields;
  }
  static void set_user(Listener& side, const char* name, const char* password) {
    define(
        side, "users",
        fmt::format(R"("name": "{}", "password": "{}", "tags": "administrator")", name, password));
  }
  static void permit(Listener& side, const char* user, const char* vhost) {
    define(side, "permissions",
           fmt::format(
               R"("user": "{}", "vhost": "{}", "configure": ".*", "write": ".*", "read": ".*")",
               user, vhost));
  }
  static void declare(Listener& side, const char* queue, const char* arguments = "",
                      const char* vhost = "/") {
    define(side, "queues",
           fmt::format(R"("vhost": "{}", "name": "{}", "durable": true, "arguments": {{{}}})",
                       vhost, queue, arguments));
  }
  static void bind(Listener& side, const char* queue, const char* key) {
    define(side, "bindings",
           fmt::format(R"("vhost": "/", "source": "amq.direct", "destination": "{}",
                          "destination_type": "queue", "routing_key": "{}")",
                       queue, key));
  }
  /// The policy has the name of its queue.
  static void set_policy(Listener& side, const char* queue, const char* keys) {
    define(side, "policies",
           fmt::format(R"("vhost": "/", "name": "{0}", "pattern": "^{0}$", "definition": {{{1}}})",
                       queue, keys));
  }

  // ---- messages

  ScriptedClient& connect(Listener& side, const char* consumed_queue = "") {
    clients_.emplace_back(world_, consumed_queue).use(&side);
    pass_seconds(2);
    return clients_.back();
  }
  void publish(Listener& side, const Route& route, int count) {
    ScriptedClient& client = connect(side);
    for (int n = 0; n < count; ++n) client.publish(route);
    pass_seconds(1);
    client.use(nullptr);
    pass_seconds(3);
  }
  static std::size_t length(Listener& side, const char* queue) {
    return bodies_of(side.site, queue).value().size();
  }

  // ---- the operator

  /// Returns the answer as JSON, or "refused: " and the reason. The step gets time to take effect.
  std::string attempt(const std::string& step, const std::string& vhost = "",
                      const std::vector<std::string>& queues = {}) {
    boost::json::object args{{"addresses", migration::to_json_array({"old0"})},
                             {"username", "guest"},
                             {"password", "guest"}};
    args["queues"] = migration::to_json_array(queues);
    if (!vhost.empty()) args["vhost"] = vhost;
    const auto text = std::make_shared<std::string>();
    pass_seconds(1);
    brokers_.driver()->command(vhost.empty() ? step : step + "_vhost", args,
                               [text](const Result<boost::json::object>& answer) {
                                 *text = answer ? boost::json::serialize(*answer)
                                                : "refused: " + answer.error().text;
                               });
    pass_seconds(12);
    return *text;
  }
  std::string run(const std::string& step, const std::string& vhost = "") {
    std::string answer = attempt(step, vhost);
    EXPECT_THAT(answer, ::testing::StartsWith("{")) << step;
    return answer;
  }
  std::string status() { return boost::json::serialize(brokers_.driver()->status()); }
  std::string phase() { return text_in(brokers_.driver()->status(), "phase"); }

  World world_{1};
  TwoBrokers brokers_{world_, 1, 3, {}};
  Listener &old_{brokers_.old_port}, &new_{brokers_.new_port};
  std::deque<ScriptedClient> clients_;
};

}  // namespace warren::simulation::sites

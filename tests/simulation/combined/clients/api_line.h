#pragma once
// Requests of the HTTP API and of the tools. Their handlers need the server's shell, so a request
// here calls the same pure classes as its handler does. The history has a connection for each.

#include <functional>
#include <memory>
#include <string>
#include <utility>

#include "node/clients/caller.h"
#include "tests/simulation/combined/clients/client.h"
#include "tests/simulation/whole_nodes/app.h"

namespace warren::simulation::combined {

/// One request. Its node may keep it for longer than its client lives.
struct ApiCall {
  /// Ends the request. Returns false if the client has left before, and gets no answer.
  bool answer();
  /// Whether the client still waits, and the node still serves.
  bool goes_on() const { return is_open && !app.core().is_stopping(); }
  /// Runs `work` on the node, outside the calls of its queues.
  void later(Millis delay, std::function<void()> work) const;

  World& world;
  History& history;
  whole_nodes::App& app;
  const ConnectionId connection;
  bool is_open{true};
};
using ApiCallRef = std::shared_ptr<ApiCall>;

Requester requester_of(const ApiCallRef& call);
/// Calls `step` on the node until it returns false, or the request has ended.
void run_steps(const ApiCallRef& call, const std::function<bool()>& step);

/// The stand-in for a connection, which the classes of node/clients need.
struct ApiIdentity {
  explicit ApiIdentity(const ApiCallRef& call);

  const access::Identity user{"guest"};
  const Actor actor;
  broker::Caller caller;
};

/// Makes one request at a time. A request ends without an answer when its node ends, or when the
/// client loses patience.
class ApiLine {
 public:
  using Handler = std::function<void(const ApiCallRef&)>;

  explicit ApiLine(Scene& scene) : scene_(scene) {}
  ~ApiLine();
  ApiLine(const ApiLine&) = delete;
  ApiLine& operator=(const ApiLine&) = delete;

  bool is_busy() const { return call_ && call_->is_open; }
  /// Returns a random node that takes clients and passes the test, or null.
  Machine* choose_node(const std::function<bool(broker::Broker&)>& suits = {}) const;
  /// The connection that the next request will have.
  ConnectionId next_connection() const { return scene_.history.connections.size(); }
  /// The node drops the request if the client has left before it is read.
  void send(const Machine& machine, Handler handler);

 private:
  Scene& scene_;
  ApiCallRef call_;
};

/// A client that makes only such requests.
class ApiUser {
 public:
  ApiUser(Scene& scene, std::string name);
  virtual ~ApiUser() = default;

  const std::string& name() const { return name_; }
  /// Whether the client has done its part of the finish.
  virtual bool is_done() const { return !line_.is_busy(); }
  /// Makes the client send its next request now, if a fault should interrupt that.
  virtual void hurry() {}

 protected:
  /// Called about ten times a second after the setup, unless the client rests or has a request.
  virtual void work() = 0;
  void rest(Micros longest) { rests_until_ = world_.now() + world_.prng.between(0, longest); }
  bool has_traffic() const { return scene_.phase == Phase::traffic; }

  Scene& scene_;
  World& world_;
  History& history_;
  ApiLine line_{scene_};

 private:
  void tick();

  const std::string name_;
  Micros rests_until_{0};
};

}  // namespace warren::simulation::combined

#pragma once
// The connection of an application that changes between the two brokers, in any protocol.

#include <memory>
#include <string>

#include "tests/simulation/migration/listener.h"

namespace warren::simulation::sites {

/// It connects again after a failure, to any node.
class RoamingClient : private server::LinkUser {
 public:
  RoamingClient(World& world, Port port, std::string name);

  /// Leaves its broker for this one, or for none.
  void use(Listener* listener);

 protected:
  virtual void begin_session() = 0;
  virtual void take_bytes(std::string_view bytes) = 0;
  /// Called at random intervals during a session.
  virtual void work() = 0;
  /// The output is still sent afterwards.
  virtual void end_session() = 0;
  virtual amqp::Output& session_output() = 0;

  bool has_session() const { return has_session_; }
  /// Requires: has_session().
  const Cluster& site() const { return listener_->site; }
  void fail() { has_failed_ = true; }

  World& world_;
  const std::string name_;

 private:
  void act();
  void flush();
  void disconnect();

  void on_connected() override;
  void on_failed(const std::string&) override { fail(); }
  void on_bytes(std::string_view bytes) override;
  amqp::Output* output() override { return has_session_ ? &session_output() : nullptr; }
  bool reads() const override { return true; }
  const char* cause() const override { return "application"; }
  const char* noun() const override { return "an application"; }

  const Port port_;
  Listener* listener_{nullptr};
  std::shared_ptr<server::ShovelLink> link_;
  bool has_session_{false}, has_failed_{false};
};

}  // namespace warren::simulation::sites

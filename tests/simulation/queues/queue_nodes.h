#pragma once
// Passes the events of the simulated nodes to the hosts of the queues' world.

#include <string>

#include "tests/simulation/queues/queues.h"
#include "tests/simulation/whole_nodes/inspector.h"

namespace warren::simulation {

class Queues::Nodes final : public whole_nodes::Inspector, public whole_nodes::ClientConnections {
 public:
  using Machine = whole_nodes::Machine;

  explicit Nodes(Queues& all) : all_(all) {}

  // whole_nodes::Inspector
  server::Instruments equip(const Machine& machine, broker::BrokerOptions& options) override {
    return host(machine).equip(options);
  }
  void on_assembled(const Machine& machine, whole_nodes::App& app) override {
    host(machine).on_assembled(app);
  }
  void after_turn(const Machine& machine) override { host(machine).after_turn(); }
  void on_pipe_frame(std::string& frame) override;
  void on_store_failed(const Machine& machine, const Error& why) override {
    host(machine).on_store_failed(why);
  }

  // whole_nodes::ClientConnections. A stop waits for no client of this world.
  std::size_t count(const Machine&) const override { return 0; }
  void send_away(const Machine& machine, const std::string&, std::size_t) override {
    host(machine).on_ports_closed();
  }
  void drop(const Machine&) override {}
  void destroy_sessions(const Machine& machine) override { host(machine).on_app_ends(); }

 private:
  Host& host(const Machine& machine) const {
    return *all_.hosts_[static_cast<std::size_t>(machine.slot)];
  }

  Queues& all_;
};

}  // namespace warren::simulation

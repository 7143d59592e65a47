#pragma once
// The machines of one run, and the network between them.

#include <boost/json.hpp>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "base/log.h"
#include "base/turn/work_line.h"
#include "cluster/lifecycle/host.h"
#include "cluster/transport/peers/lane_codec.h"
#include "node/config/protection_settings.h"
#include "node/config/settings.h"
#include "node/queues/queue/options.h"
#include "tests/simulation/whole_nodes/app_service.h"
#include "tests/simulation/whole_nodes/client.h"
#include "tests/simulation/whole_nodes/client_connections.h"
#include "tests/simulation/whole_nodes/process_loop.h"
#include "tests/simulation/world/disc.h"
#include "tests/simulation/world/lanes.h"
#include "tests/simulation/world/network.h"

namespace warren::simulation::whole_nodes {

class App;
class Inspector;
class Process;
class Site;

using transport::Lane;

/// The disc and the state file outlive the process. The log goes to the world's trace.
struct Machine final : Logger {
  Machine(Site& site, int slot, StoreKind store);
  ~Machine() override;

  /// Does nothing if the process runs.
  void start();
  /// `silent`: the machine loses power, so its peers see no closed connection.
  void kill(bool silent = false);
  /// Kills the process, and deletes the store and the state file.
  void lose_volume();
  /// Null unless the app has started.
  App* app() const;
  raft::NodeId id() const { return raft::NodeId(membership::member_number(state_file.node_id)); }

  bool enabled(LogLevel level, LogArea area) const override;
  void write(LogLevel level, LogArea area, std::string_view line) override;

  Site& site;
  const int slot;
  const std::string host, name;
  membership::NodeType type;
  std::string zone;
  Processor processor;
  Disc disc;
  /// The bytes of copies for which the disc has room. Only the balancer sees this limit.
  std::uint64_t disc_size{1 << 30};
  membership::LocalState state_file;
  bool has_power{true};
  bool is_spare{false};  ///< Site::machines() leaves it out until it starts.
  std::unique_ptr<Process> process;
};

using Machines = std::vector<Machine*>;

class Site {
 public:
  /// The hosts are `name` followed by their slots. The sites of one world need different initials.
  Site(World& world, int size, std::string name = "h", StoreKind store = StoreKind::rows);
  ~Site();

  /// All machines, or those that `filter` accepts.
  Machines machines(const std::function<bool(const Machine&)>& filter = {}) const;
  Machine& machine(int slot) const { return *machines_.at(static_cast<std::size_t>(slot)); }
  /// Null if no machine has that identity now.
  Machine* find(raft::NodeId id) const;
  std::string new_id();
  bool is_cut(const Machine& a, const Machine& b) const;

  void send(const Machine& from, raft::NodeId to, Lane lane, std::string frame);
  void close_streams(const Machine& of, bool silent) { lanes_.stopped(of.slot, silent); }
  /// A control call. `answer` runs once, unless the calling process ends first.
  void call(Machine& from, const std::string& to, std::string method, boost::json::object args,
            Millis deadline, membership::OperationsEnv::Answer answer);

  /// Runs the world until `is_done` holds. Returns false if `limit` passes first.
  bool run_until(Millis limit, const std::function<bool()>& is_done);
  void run_for(Millis length) { world.run(world.now() + length * 1000); }
  /// Ends all faults of the network, the discs and the processors.
  void heal();

  World& world;
  const std::string name;
  Network network;
  History history;
  Processor client_processor{world};  ///< It outlives the timers of clients that have ended.
  /// A process reads these four when it starts.
  config::Settings settings{config::make_settings(config::Config())};
  config::ProtectionSettings protection{config::make_protection_settings(config::Config())};
  lifecycle::Options lifecycle_options;
  membership::OperationsOptions operations_options;
  /// If this is set, it changes the options of each node, and the nodes page messages out.
  std::function<void(broker::QueueOptions&)> adjust_queues;
  std::uint64_t memory_bytes{std::uint64_t{16} << 30};  ///< of each machine
  WorkUnits large_item{0};                              ///< See check_turn_bound().
  bool is_idle{false};                                  ///< The nodes' own clients publish nothing.
  ClientConnections* connections{nullptr};              ///< null unless a world has set it
  Inspector* inspector{nullptr};                        ///< the same
  std::function<std::unique_ptr<AppService>(App&)> make_service;  ///< may be empty
  /// The answer of peer discovery to a member. It must be set if the members look for vanished
  /// ones.
  std::function<Result<std::vector<std::string>>(const Machine& asking)> list_members;

 private:
  Lanes::Events lane_events();
  bool accepts(const Machine& caller, const Machine& callee) const;
  /// Runs `work` in the machine's process, if it has one.
  void enter(int slot, std::function<void(Process&)> work) const;

  Lanes lanes_;
  std::vector<std::unique_ptr<Machine>> machines_;
  std::uint64_t ids_{0};
};

}  // namespace warren::simulation::whole_nodes

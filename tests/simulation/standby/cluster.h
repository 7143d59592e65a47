#pragma once
// One of two clusters of whole nodes, as its operator and the checkers see it.

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "tests/simulation/whole_nodes/app.h"

namespace warren::simulation::sites {

using whole_nodes::App;
using whole_nodes::Machine;
using Proposed = std::function<void(std::vector<Result<void>>)>;

/// Does the work on the app's loop and asks for a turn, unless the app has ended by then.
void run_after(App& app, Micros delay, std::function<void()> work);
/// Proposes as a service of the node does. `done` is called between turns.
void propose_on(App& app, std::vector<metadata::Command> commands, Proposed done);

class Cluster : public whole_nodes::Site {
 public:
  Cluster(World& in, std::string called, int size);

  /// Starts the machines for the first time, and then names the cluster and adds the vhost "/".
  void install();
  void start_all();
  /// Cuts the power of all machines.
  void stop_all();
  void write_checkpoints();
  /// Cuts a machine off from the others for that long.
  void isolate(const Machine& machine, Micros length);

  using Change = std::function<void(App&, lifecycle::Completion)>;
  /// Runs the world until some node has made or refused the change. Outages cause repetitions.
  Result<void> change(const Change& attempt);
  /// The same for one command, whose refusal is a Violation.
  void commit(const metadata::Command& command);

  /// The apps that have started.
  std::vector<App*> apps() const;
  bool is_up() const { return apps().size() == machines().size(); }
  /// The started app that leads the metadata in the latest term, or null.
  App* leader() const;
  /// The newest catalogue among the started apps. It is empty if there are none.
  const metadata::Catalogue& catalogue() const;
  bool reaches(const Machine& from, const Machine& to) const;
  Machine& any_machine() const;

  std::uint64_t short_slice_percent{25};       ///< of the reads, which end after a few messages
  std::size_t bytes_read{0}, bytes_loaded{0};  ///< of slices

 private:
  void write_checkpoints_at_random();
};

/// The index of the last entry of the metadata that the app has applied.
std::uint64_t applied_metadata(const App& app);

}  // namespace warren::simulation::sites

#pragma once
// A shovel or a federation link whose two ends are sessions of its own node.

#include <array>
#include <functional>
#include <memory>
#include <vector>

#include "node/bridges/local_moves.h"
#include "node/clients/link_publishes.h"
#include "node/clients/protocol.h"
#include "node/shovel/engine.h"
#include "tests/simulation/combined/checker/history.h"
#include "tests/simulation/whole_nodes/app.h"

namespace warren::simulation::combined {

/// As server::EngineLinks. `wake` asks for a call of carry_bytes().
class EngineRun {
 public:
  EngineRun(whole_nodes::App& app, std::function<void()> wake);
  virtual ~EngineRun();
  EngineRun(const EngineRun&) = delete;
  EngineRun& operator=(const EngineRun&) = delete;

  virtual void tick();
  virtual void carry_bytes();
  virtual void restart() = 0;
  /// Called before the run moves to another node.
  virtual void leave() {}

 protected:
  virtual shovel::Engine& engine() = 0;

  void open(shovel::End end);
  void close(shovel::End end);
  /// Null while that end is closed.
  broker::Protocol* session_of(shovel::End end);
  /// Null while the channel at the destination is closed.
  broker::LinkPublishes* destination_publishes();

  whole_nodes::App& app_;
  const std::function<void()> wake_;
  server::LocalMoves moves_;

 private:
  struct LocalEnd;

  std::unique_ptr<LocalEnd>& link_of(shovel::End end) {
    return ends_.at(static_cast<std::size_t>(end));
  }
  void carry_bytes_of(shovel::End end, LocalEnd& link);

  std::array<std::unique_ptr<LocalEnd>, 2> ends_;
  std::vector<std::unique_ptr<LocalEnd>> closed_;
};

std::unique_ptr<EngineRun> make_shovel_run(whole_nodes::App& app,
                                           const metadata::ParameterDef& parameter,
                                           std::function<void()> wake);
/// The link federates the exchange or the queue that has the name of the upstream.
std::unique_ptr<EngineRun> make_link_run(whole_nodes::App& app,
                                         const metadata::ParameterDef& upstream, History& history,
                                         std::function<void()> wake);

}  // namespace warren::simulation::combined

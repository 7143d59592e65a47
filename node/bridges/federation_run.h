#pragma once
// One federation link on the node that runs it, with its two connections, its log messages, its
// events and its status.

#include <array>
#include <boost/json/object.hpp>
#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "node/bridges/engine_links.h"
#include "node/bridges/federation_rows.h"
#include "node/federation/link.h"

namespace warren::server {

/// The number of links in each FederationState.
using FederationCounts = std::array<std::size_t, 3>;

/// Owner: the loop's thread.
class FederationRun final : private federation::LinkHost {
 public:
  struct Definition {
    FederatedName object;
    std::string key;  ///< of the upstream in its UpstreamSelection
    std::shared_ptr<const SelectedUpstream> upstream;
    federation::Downstream downstream;
  };

  /// The run counts itself in `counts` until it begins to end. `ended` is called when over()
  /// becomes true, and must not destroy the run.
  FederationRun(SocketShared& shared, Definition definition, FederationCounts& counts,
                std::function<void()> ended);
  ~FederationRun() override;
  FederationRun(const FederationRun&) = delete;
  FederationRun& operator=(const FederationRun&) = delete;

  /// Whether prepare() must be called again.
  bool prepares() const { return phase_ == Phase::preparing; }
  /// Reads a few of the exchange's bindings, and starts the link after the last of them.
  void prepare();
  void binding_changed(const metadata::BindingDef& binding, bool added);
  void set_demand(bool has_consumer);
  void tick();
  /// Disconnects both ends and starts again.
  void restart();
  /// Ends the link in order. With `clean_up`, it deletes its queue and exchange upstream.
  void finish(bool clean_up);
  bool over() const { return phase_ == Phase::over; }

  const Definition& definition() const { return definition_; }
  const std::string& id() const { return id_; }
  boost::json::object row() const;
  /// Publishes an event about this link if anybody listens.
  void emit(std::string_view event) const;

 private:
  enum class Phase : std::uint8_t { preparing, started, finishing, over };

  void connect(federation::End end, const shovel::Uri& uri) override;
  void disconnect(federation::End end) override { links_.disconnect(end); }
  void status_changed() override;
  shovel::MoveHost* moves() override { return &links_.moves(); }
  void finished(const std::string& problem) override;
  bool counted() const { return phase_ == Phase::preparing || phase_ == Phase::started; }
  federation::LinkStatus status() const;
  std::string description() const;
  Millis now() const;

  SocketShared& shared_;
  const Definition definition_;
  const std::string id_;
  FederationCounts& counts_;
  const std::function<void()> ended_;
  EngineLinks links_{shared_, "federation", "a federation link"};
  std::unique_ptr<federation::Link> link_;  ///< null if the upstream's settings are invalid
  Phase phase_{Phase::preparing};
  FederationState state_{FederationState::starting};  ///< as counted in counts_
  std::optional<metadata::BindingKey> last_binding_;  ///< the last one that prepare() has read
  Millis changed_ms_;
};

}  // namespace warren::server

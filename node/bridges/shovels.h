#pragma once
// The shovels of this node. All dynamic shovels run on the member that leads the cluster's
// metadata, and on no other. A static shovel runs on each node whose settings have it.

#include <boost/json/object.hpp>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "cluster/metadata/catalogue.h"
#include "node/bridges/shovel_run.h"
#include "node/config/protection_settings.h"
#include "node/shovel/tenure.h"

namespace warren::server {

/// Owner: the app, on the loop's thread. Invariant: shovels_ is empty on a member that does not
/// lead.
class Shovels {
 public:
  using Lead = shovel::Tenure::Lead;
  struct Links {
    /// `none` also in maintenance; `confirmed` while a majority vouches for the leader.
    std::function<Lead(Millis now)> lead;
    /// Runs `step` between turns until it returns false or the app stops.
    std::function<void(std::function<bool()> step)> in_slices;
  };

  Shovels(Links links, SocketShared& sockets);
  ~Shovels();
  Shovels(const Shovels&) = delete;
  Shovels& operator=(const Shovels&) = delete;

  /// Allows shovels to run from now until drain().
  void open() { open_ = true; }
  /// Ends all shovels in order.
  void drain();
  /// The number of shovels that wait for their last confirms.
  std::size_t draining() const { return draining_.size(); }
  /// Disconnects those at once.
  void close() { draining_.clear(); }
  /// No shovel runs before this is called. Static ones run only while their plugin is enabled.
  void configure(const config::ShovelSettings& settings, bool plugin_enabled);
  /// Checks whether this member should run the shovels. Called about 20 times a second in a
  /// cluster.
  void look();
  /// Call twice a second.
  void tick();
  /// Schedules a comparison of the running shovels with the parameters, after they change or this
  /// member becomes leader.
  void want_review();
  /// Whether this member has led for long enough to run the dynamic shovels.
  bool leads() const { return runs_; }

  /// A status row for each shovel that this member runs or is about to start.
  std::vector<boost::json::object> rows() const;
  /// Returns false if the shovel does not run on this node.
  bool restart(const std::string& vhost, const std::string& name);

 private:
  using Key = std::pair<std::string, std::string>;  ///< vhost and name
  using Runs = std::map<Key, std::unique_ptr<ShovelRun>>;

  bool may_run();
  /// Starts one more static shovel, or stops them all. Returns whether others wait for their start.
  bool review_static();
  void end();
  void review();
  bool start_next();
  void finished(const Key& key);
  Runs::iterator drop(Runs::iterator at, bool is_deleted);
  void retire(std::unique_ptr<ShovelRun> run, bool is_deleted = false);

  const Links links_;
  SocketShared& sockets_;
  std::optional<shovel::Defaults> defaults_;
  std::vector<metadata::ParameterDef> static_definitions_;
  std::vector<std::unique_ptr<ShovelRun>> static_runs_;
  bool static_enabled_{false};
  Runs shovels_;
  std::multimap<Key, std::unique_ptr<ShovelRun>> draining_;
  std::map<Key, metadata::ParameterDef> to_start_;
  bool review_wanted_{false};
  bool open_{false};
  bool runs_{false};
  shovel::Tenure tenure_;
  std::shared_ptr<char> alive_{std::make_shared<char>()};
};

}  // namespace warren::server

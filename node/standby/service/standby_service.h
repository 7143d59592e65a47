#pragma once
// A node's part in the link between a primary and a standby cluster: its port, the work of the
// metadata's leader, the status, and the operator's commands.

#include <boost/asio/steady_timer.hpp>
#include <boost/json/object.hpp>
#include <functional>
#include <memory>
#include <string>

#include "base/clock.h"
#include "base/result.h"

namespace warren::server {

class Node;

/// Owner: the loop's thread. It must be destroyed before the node's loop.
class StandbyService {
 public:
  using Answer = std::function<void(Result<boost::json::object>)>;

  explicit StandbyService(Node& node);
  ~StandbyService();

  /// A starting app calls this before it serves clients. `done` is called, perhaps at once, when
  /// the standbys have answered or their time is over. It is not called if the app stops.
  void confirm_role(std::function<void()> done);

  /// The fields of `standby status`, from this node's memory. Empty while the app is stopped.
  boost::json::object status();

  // The commands require that the app runs, and all but credential() that this node leads the
  // metadata. node/control/control-methods.md has their arguments and answers.
  void credential(const boost::json::object& args, Answer answer);
  void follow(const boost::json::object& args, Answer answer);
  void promote(const boost::json::object& args, Answer answer);
  void switchover(const boost::json::object& args, Millis within, Answer answer);
  void detach(Answer answer);
  /// Takes another member's news, and describes this node.
  boost::json::object member(const boost::json::object& news);

 private:
  struct Run;

  Run* run();
  void tick();
  bool inquire();
  void share();
  void log_role();
  Answer after_all_members(Answer answer);

  Node& node_;
  boost::asio::steady_timer timer_;
  std::unique_ptr<Run> run_;  ///< of the app that runs, or ran last
};

}  // namespace warren::server

#pragma once
// Runs a migration on a real node while that node leads the metadata.

#include <boost/asio/steady_timer.hpp>
#include <boost/json/object.hpp>
#include <functional>
#include <memory>
#include <string>

#include "base/result.h"

namespace warren::server {

class Node;

/// Owner: the loop's thread. It must be destroyed before the node's loop.
class MigrationService {
 public:
  explicit MigrationService(Node& node);
  ~MigrationService();

  /// False unless this node leads, and its predecessor has had the time to stop.
  bool is_ready();
  // These two require is_ready(). node/control/control-methods.md has their arguments and answers.
  void command(boost::json::object args,
               const std::function<void(Result<boost::json::object>)>& answer);
  boost::json::object status();

 private:
  struct Run;

  void tick();

  Node& node_;
  boost::asio::steady_timer timer_;
  std::unique_ptr<Run> run_;
};

}  // namespace warren::server

#pragma once
// Metrics with a series per object: read in slices, written family by family.

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "node/http/protocol/message.h"
#include "node/runtime/node.h"

namespace warren::http {

/// The objects and families that a request selects. Source: RabbitMQ's /metrics/detailed.
struct ObjectQuery {
  std::string prefix{"rabbitmq_"};
  std::vector<std::string> families;  ///< names as RabbitMQ has them; empty = all
  std::vector<std::string> vhosts;    ///< empty = all
  std::string queue;                  ///< a pattern that names of queues match; "" = all

  bool wants(std::string_view family) const;
  bool in_vhost(std::string_view vhost) const;
};

class ObjectMetrics {
 public:
  ObjectMetrics(server::Node& node, ObjectQuery query);
  ~ObjectMetrics();
  /// Does a small part of the work and appends what is ready.
  Next next(std::string& out, const std::function<void()>& wake);

 private:
  struct Parts;
  std::shared_ptr<Parts> parts_;
};

}  // namespace warren::http

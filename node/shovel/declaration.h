#pragma once
// The declarations of a static shovel: AMQP methods that it sends to an end after each connection,
// before it moves messages. Pure.

#include <boost/json/value.hpp>
#include <functional>
#include <string>
#include <vector>

#include "base/result.h"

namespace warren::shovel {

class Client;

/// One method with its fields, which have their names in the AMQP specification.
struct Declaration {
  std::string method;  ///< as `queue.declare`
  std::string queue, exchange, type{"direct"}, source, destination, routing_key;
  bool passive{false}, durable{false}, exclusive{false}, auto_delete{false}, internal{false};
  bool if_unused{false}, if_empty{false};
  std::string arguments;  ///< an encoded field table
};

/// Reads a list of objects, each with `method` and the fields.
/// Errors: invalid_argument naming the method or the field.
Result<std::vector<Declaration>> read_declarations(const boost::json::value& list);

/// Sends the method. `done` gets the name of the queue after queue.declare, otherwise "".
/// Requires: no call of the client is under way.
void send_declaration(Client& client, const Declaration& declaration,
                      const std::function<void(const std::string& queue)>& done);

}  // namespace warren::shovel

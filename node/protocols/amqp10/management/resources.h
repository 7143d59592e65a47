#pragma once
// The operations of the management link. Each calls Call::reply once, at once or later, and has
// copied what it needs from its arguments when it returns. Names are already percent-decoded.

#include <string>
#include <string_view>

#include "node/protocols/amqp10/management/request.h"

namespace warren::amqp10::management {

// Defined in queues.cpp.
void get_queue(const Call& call, const std::string& name);
void put_queue(const Call& call, const std::string& name, const Value& body);
void delete_queue(const Call& call, const std::string& name);
void purge_queue(const Call& call, const std::string& name);

// Defined in exchanges.cpp.
void put_exchange(const Call& call, const std::string& name, const Value& body);
void delete_exchange(const Call& call, const std::string& name);

// Defined in bindings.cpp.
void post_binding(const Call& call, const Value& body);
void get_bindings(const Call& call, std::string_view query);
/// `segment` is "src=X;dstq=Q;key=K;args=HASH", still percent-encoded.
void delete_binding(const Call& call, std::string_view segment);

}  // namespace warren::amqp10::management

#pragma once
// The routes of rabbitmq_stream_management. A path's `name` is a connection, and its `queue` a
// stream.

#include "node/http/server/routes.h"

namespace warren::http {

void list_stream_connections(const CallRef& call);
void list_stream_publishers(const CallRef& call);
void list_stream_consumers(const CallRef& call);
void get_stream_tracking(const CallRef& call);
void put_super_stream(const CallRef& call);

}  // namespace warren::http

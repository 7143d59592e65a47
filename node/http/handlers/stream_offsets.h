#pragma once
// The routes for a stream's offsets, its stored offsets and its readers.

#include "node/http/server/routes.h"

namespace warren::http {

void get_stream_offsets(const CallRef& call);
void list_stored_offsets(const CallRef& call);
void list_stream_readers(const CallRef& call);

}  // namespace warren::http

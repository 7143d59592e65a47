#pragma once
// Outgoing HTTP with libcurl.

#include <functional>
#include <memory>

#include "node/outbound/http.h"

namespace warren::outbound {

/// Runs work on the owner's thread. It is called from other threads.
using PostToOwner = std::function<void(std::function<void()>)>;

/// Returns a client that runs its requests concurrently on a thread of its own, and keeps
/// connections alive between them. The thread starts with the first request. The destructor
/// abandons all requests without waiting for their servers.
std::unique_ptr<HttpClient> make_curl_client(PostToOwner post);

/// Runs one request on the calling thread, which must not be the event loop. Errors: see HttpDone.
Result<HttpResponse> fetch(HttpRequest request);

}  // namespace warren::outbound

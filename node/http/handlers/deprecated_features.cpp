// The deprecated features, and those of them that are in use.

#include <utility>

#include "node/http/handlers/handlers.h"

namespace warren::http {

void list_deprecated_features(const CallRef& call) {
  call->gather({"list_deprecated_features", {}},
               [call](boost::json::array rows) { call->list(std::move(rows)); });
}

void list_used_deprecated_features(const CallRef& call) {
  call->gather({"list_deprecated_features", {{"used", true}}},
               [call](boost::json::array rows) { call->list(std::move(rows)); });
}

}  // namespace warren::http

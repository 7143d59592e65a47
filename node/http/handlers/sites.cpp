// The routes for the last backup, the standby cluster and a migration.

#include <algorithm>
#include <boost/json.hpp>
#include <cstdint>

#include "node/broker/definitions/last_backup.h"
#include "node/http/handlers/handlers.h"

namespace warren::http {

namespace json = boost::json;

void get_backup(const CallRef& call) {
  const auto last = broker::last_backup(call->broker().catalogue());
  if (!last) return call->ok(json::object{{"last", nullptr}});
  const std::int64_t age_ms = std::max<std::int64_t>(0, call->broker().wall_ms() - last->began_ms);
  call->ok(json::object{{"last", json::object{{"began_ms", last->began_ms},
                                              {"ended_ms", last->ended_ms},
                                              {"age_ms", age_ms},
                                              {"messages", last->messages},
                                              {"bytes", last->bytes}}}});
}

namespace {

void answer_with_status(const CallRef& call, const char* method) {
  call->attempt(method, {}, [call](const Call::Outcome& came) {
    if (came.error) return call->fail(*came.error);
    call->ok(came.result.as_object());
  });
}

}  // namespace

void get_migration(const CallRef& call) { answer_with_status(call, "migrate_status"); }
void get_standby(const CallRef& call) { answer_with_status(call, "standby_status"); }

}  // namespace warren::http

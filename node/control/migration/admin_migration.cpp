#include "node/control/migration/admin_migration.h"

#include "node/broker/definitions/admission.h"
#include "node/control/leader/metadata_leader.h"
#include "node/migration/core/record.h"
#include "node/migration/service/migration_service.h"

namespace warren::server {
namespace {

/// A new leader begins its work a second after its election.
void when_migration_is_ready(const AdminCall& call, LeaderCommand run, Millis waited = 0) {
  constexpr Millis kLookMs = 100, kWithinMs = 5000;
  if (!call.goes_on()) return;
  if (const auto serves = broker::check_primary(call.broker().catalogue()); !serves)
    return call.sink->fail(serves.error());
  if (call.node.migration->is_ready()) return run(call);
  if (waited >= kWithinMs)
    return call.sink->fail(Errc::unavailable,
                           "the cluster's leader is changing, or is in maintenance mode");
  later(call.node, call.sink, kLookMs,
        [=] { when_migration_is_ready(call, run, waited + kLookMs); });
}

void run_migration_step(const AdminCall& call) {
  call.node.migration->command(call.args,
                               [sink = call.sink](const Result<boost::json::object>& result) {
                                 result ? sink->done(*result) : sink->fail(result.error());
                               });
}

void send_migration_status(const AdminCall& call) {
  call.sink->done(call.node.migration->status());
}

/// The page asks on every cluster, so one without a migration answers without its leader.
void migration_status(AdminCall& call) {
  if (migration::stored_record(call.broker().catalogue()).phase == migration::Phase::none)
    return call.sink->done(boost::json::object{{"phase", "none"}});
  run_on_metadata_leader(call, "migrate_status", [](const AdminCall& here) {
    when_migration_is_ready(here, send_migration_status);
  });
}

}  // namespace

void add_migration_methods(AdminTable& table) {
  table["migrate"] = {Needs::app, [](AdminCall& call) {
                        run_on_metadata_leader(call, "migrate", [](const AdminCall& here) {
                          when_migration_is_ready(here, run_migration_step);
                        });
                      }};
  table["migrate_status"] = reading(Needs::app, migration_status, Awaits::catalogue);
}

}  // namespace warren::server

#include "cluster/membership/withdrawal.h"

#include <fmt/format.h>

#include <utility>
#include <vector>

#include "base/error_cause.h"
#include "cluster/membership/operations.h"

namespace warren::membership {

namespace json = boost::json;

namespace {

bool broker_was_stopped(const Result<json::value>& answer) {
  return !answer && answer.error().cause == Cause::app_not_running;
}

/// Asks one member after the other to take this node off the list, until one's broker still runs.
void leave_through_any(OperationsEnv& env, std::vector<std::string> members,
                       const json::object& args, Millis limit, const OperationsEnv::Answer& done) {
  if (members.empty())
    return done(make_error(Errc::unavailable,
                           "no_running_cluster_nodes: You cannot leave a cluster if no online "
                           "nodes are present; the last of them has just stopped"));
  const std::string through = members.back();
  members.pop_back();
  env.ask(through, "member_leave", args, limit,
          [&env, members, args, limit, done](Result<json::value> answer) {
            broker_was_stopped(answer) ? leave_through_any(env, members, args, limit, done)
                                       : done(std::move(answer));
          });
}

}  // namespace

void Withdrawal::leave(Completion done) {
  if (env_.state().alone()) return done({});
  if (auto may = may_leave(env_.state()); !may) return done(may);
  operations_.probe_members([this, done = std::move(done)](const std::vector<PeerAnswer>& answers) {
    std::string through, failures;
    for (const auto& answer : answers) {
      if (operations_.runs_here(answer)) {
        // This node may be forgotten already, or the member may lag. Only the group can tell.
        if (!operations_.lists_us(answer.view->members)) return leave_unlisted(answer.name, done);
        if (through.empty()) through = answer.name;
      }
      failures += fmt::format("; {}: {}", answer.name,
                              !answer.view               ? answer.failure
                              : answer.view->app_running ? "it is in another cluster"
                                                         : "its broker is stopped");
    }
    if (through.empty())
      return done(make_error(Errc::unavailable,
                             "no_running_cluster_nodes: You cannot leave a cluster if no "
                             "online nodes are present" +
                                 failures));
    if (!env_.state().ram) return leave_as_voter(through, done);
    ask_off_list(through, [done](const Result<json::value>& answer) {
      if (!answer) return done(answer.error());
      done({});
    });
  });
}

void Withdrawal::ask_off_list(const std::string& through, Answer done) {
  const json::object args{{"node_id", to_hex(env_.state().node_id)}};
  env_.ask(through, "member_leave", args, command_ms_,
           [this, args, done = std::move(done)](Result<json::value> answer) {
             if (!broker_was_stopped(answer)) return done(std::move(answer));
             // The member has stopped since it was chosen, perhaps in order to leave too.
             operations_.probe_members([this, args, done](const std::vector<PeerAnswer>& views) {
               std::vector<std::string> running;
               for (const auto& view : views)
                 if (operations_.runs_here(view)) running.push_back(view.name);
               leave_through_any(env_, std::move(running), args, command_ms_, done);
             });
           });
}

void Withdrawal::leave_unlisted(const std::string& through, const Completion& done) {
  ask_off_list(through, [done](const Result<json::value>& answer) {
    if (!answer && answer.error().code != Errc::not_found) return done(answer.error());
    done({});
  });
}

/// A disc node votes on its own leaving: without it two disc nodes would have no majority.
void Withdrawal::leave_as_voter(const std::string& through, Completion done) {
  env_.start_quietly([this, through, done = std::move(done)](const Result<void>& started) {
    if (!started) return done(started);
    ask_off_list(through, [this, done](Result<json::value> answer) {
      env_.stop_quietly([answer = std::move(answer), done] {
        if (!answer) return done(answer.error());
        done({});
      });
    });
  });
}

}  // namespace warren::membership

#include "cluster/transport/calls/rotation_service.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <boost/json.hpp>

#include "base/audit.h"
#include "base/plumbing/json_reader.h"
#include "cluster/transport/auth/cookie_rotation.h"

namespace warren::transport {

void RotationService::call(const boost::json::object& args, const std::shared_ptr<CallSink>& sink,
                           const Survey& survey) {
  std::string step;
  for (const char* name : {"stage", "commit", "retire"}) {
    if (!flag_in(args, name)) continue;
    if (!step.empty())
      return sink->fail(Errc::invalid_argument, "give one step: stage, commit or retire");
    step = name;
  }
  const bool is_forced = flag_in(args, "force");
  if (step.empty() && is_forced)
    return sink->fail(Errc::invalid_argument, "--force needs a step: stage, commit or retire");
  const auto take = [self = shared_from_this(), step, is_forced,
                     sink](const std::vector<MemberCookies>& members) {
    if (!self->workers_.run([=] { self->take_step(step, is_forced, members, *sink); }))
      sink->fail(Errc::exhausted, "too many calls wait for the cookie's files");
  };
  step.empty() ? take({}) : survey(take);
}

void RotationService::take_step(const std::string& step, bool is_forced,
                                const std::vector<MemberCookies>& members, CallSink& sink) {
  const std::lock_guard guard(lock_);
  if (is_closed_ || sink.closed()) return;
  const std::vector<Cookie> cookies = sessions_.cookies();
  const std::vector<std::string> objections = objections_to(step, cookie_state(cookies), members);
  if (!objections.empty() && !is_forced) {
    return sink.fail(
        Errc::conflict,
        fmt::format(
            "nothing was changed, because --{} could split the cluster:\n * {}\n"
            "With --force, the step is taken nevertheless, and these members may be shut out.",
            step, fmt::join(objections, "\n * ")));
  }
  const Result<RotationStep> taken = rotate_cookie(cookies, step);
  if (!taken) return sink.fail(taken.error());
  std::string message = taken->message;
  if (!step.empty()) {
    sessions_.set_cookies(taken->cookies);
    if (on_cookies_) on_cookies_(taken->cookies);
    log_.info(LogArea::cluster, "cookie rotation: step={} by={} state=\"{}\"", step,
              sink.peer().node_name, message);
    AuditLine("rotate_cookie").add("step", step).write(log_, sink.caller());
  }
  for (const std::string& objection : objections) {
    log_.warning(LogArea::cluster, "cookie rotation forced: step={} reason=\"{}\"", step,
                 objection);
    message += "\nWarning: " + objection;
  }
  sink.done(cookie_answer(cookie_state(taken->cookies), message));
}

void RotationService::close() {
  const std::lock_guard guard(lock_);
  is_closed_ = true;
}

}  // namespace warren::transport

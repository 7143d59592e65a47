#include "cluster/transport/calls/member_survey.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "cluster/transport/auth/cookie_rotation.h"
#include "cluster/transport/calls/async_call.h"
#include "cluster/transport/calls/dial.h"
#include "cluster/transport/calls/gather.h"

namespace warren::transport {
namespace {

using CheckLines = std::vector<DoctorCheck>;

void ask_for_cookies(const std::shared_ptr<Workers>& workers, const DoctorOptions& options,
                     const std::string& member, const std::function<void(MemberCookies)>& done) {
  static constexpr std::size_t kAnswerBytesMax = 64 << 10;
  const auto take = [member, done](const CallOutcome& call) {
    if (!call.answer) return done({member, call.answer.error()});
    done({member, read_cookie_answer(call.answer->result)});
  };
  dial(workers, dial_request(options, member),
       [take, limit = options.deadline_ms](const Result<std::shared_ptr<Session>>& session) {
         if (!session) return take({session.error()});
         async_call(*session, "rotate_cookie", {}, limit, kAnswerBytesMax, take);
       });
}

CheckLines problems_of_link(const std::string& member, const CheckLines& checks) {
  CheckLines lines;
  for (const DoctorCheck& each : checks)
    if (each.status == "failed" || each.status == "warning")
      lines.push_back(
          {"link", each.status, fmt::format("{}: {}: {}", member, each.check, each.text)});
  return lines;
}

DoctorCheck verdict_on_link(const CookieState& own, const MemberCookies& member) {
  if (!member.state) return {"link", "failed", member.name + ": " + member.state.error().text};
  if (!share_cookie_after_restart(own, *member.state)) {
    return {
        "link", "failed",
        member.name +
            ": cookie: the link would not survive a restart, because the cookie files of the two "
            "hosts differ; 'rabbitmqctl rotate_cookie' shows the cookies of each node"};
  }
  if (own.phase == member.state->phase && own.phase != CookieState::Phase::none &&
      (own.used != member.state->used || own.also_accepted != member.state->also_accepted)) {
    return {"link", "warning",
            member.name +
                ": cookie: the two nodes are changing to different cookies; "
                "'rabbitmqctl rotate_cookie' shows those of each node"};
  }
  return {"link", "ok", member.name + ": a new connection works in both directions"};
}

/// Blocks for the files of the cookies.
void check_link(const std::shared_ptr<Workers>& workers, const DoctorOptions& options,
                const std::function<void(CheckLines)>& done) {
  const CookieState own = cookie_state(options.cookies);
  run_doctor(workers, options, [workers, options, own, done](const CheckLines& checks) {
    CheckLines lines = problems_of_link(options.other, checks);
    if (std::ranges::any_of(lines, [](const DoctorCheck& line) { return line.status == "failed"; }))
      return done(std::move(lines));
    ask_for_cookies(workers, options, options.other,
                    [lines, done, own](const MemberCookies& member) mutable {
                      lines.push_back(verdict_on_link(own, member));
                      done(lines);
                    });
  });
}

}  // namespace

void survey_cookies(const std::shared_ptr<Workers>& workers, const DoctorOptions& options,
                    const std::vector<std::string>& members,
                    const std::function<void(std::vector<MemberCookies>)>& done) {
  const auto ask = [&](std::size_t index, const auto& put) {
    ask_for_cookies(workers, options, members[index], put);
  };
  gather_results<MemberCookies>(members.size(), ask, done);
}

void survey_links(const std::shared_ptr<Workers>& workers, const DoctorOptions& options,
                  const std::vector<std::string>& members,
                  const std::function<void(std::vector<DoctorCheck>)>& done) {
  const auto check = [&](std::size_t index, const auto& put) {
    if (index == 0) return run_doctor(workers, options, put);
    DoctorOptions pair = options;
    pair.other = members[index - 1];
    pair.checks_self = false;
    if (!workers->run([workers, pair, put] { check_link(workers, pair, put); }))
      put(CheckLines{
          {"link", "failed", pair.other + ": too many checks are under way; try again"}});
  };
  gather_results<CheckLines>(1 + members.size(), check,
                             [done](const std::vector<CheckLines>& parts) {
                               CheckLines all;
                               for (const CheckLines& part : parts)
                                 all.insert(all.end(), part.begin(), part.end());
                               done(std::move(all));
                             });
}

}  // namespace warren::transport

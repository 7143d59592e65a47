#include "cluster/transport/auth/cookie_state.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <boost/json.hpp>

#include "base/plumbing/json_reader.h"

namespace warren::transport {
namespace {

using CookiePhase = CookieState::Phase;
using CookiePair = std::array<std::string_view, 2>;

CookiePair accepted_now(const CookieState& state) { return {state.used, state.also_accepted}; }

CookiePair accepted_after_restart(const CookieState& state) {
  return {state.used_after_restart, state.also_after_restart};
}

bool has_cookie(const CookiePair& pair, std::string_view cookie) {
  return !cookie.empty() && std::ranges::count(pair, cookie) != 0;
}

bool share_cookie(const CookiePair& one, const CookiePair& other) {
  return has_cookie(one, other[0]) || has_cookie(one, other[1]);
}

/// A member may lack the new file so far, because staging breaks no link.
std::string against_staging(const CookieState& own, const CookieState& member) {
  const std::string& fresh = own.also_after_restart;
  if (member.used == fresh) return {};
  if (member.used != own.used)
    return fmt::format(
        "uses {}, which is neither the cookie of this node ({}) nor its new one ({})", member.used,
        own.used, fresh);
  if (member.phase == CookiePhase::committed || member.also_after_restart.empty() ||
      member.also_after_restart == fresh)
    return {};
  return fmt::format(
      "has another new cookie ({}) than this node ({}); put the same .erlang.cookie.next on both "
      "hosts",
      member.also_after_restart, fresh);
}

std::string against_committing(const std::string& fresh, const CookieState& member) {
  if (!has_cookie(accepted_now(member), fresh))
    return fmt::format(
        "has not staged the new cookie ({}); put it into .erlang.cookie.next there, and run "
        "rotate_cookie --stage",
        fresh);
  if (!has_cookie(accepted_after_restart(member), fresh))
    return fmt::format("would lose the new cookie ({}) at a restart; put its file back", fresh);
  return {};
}

std::string against_retiring(const std::string& fresh, const CookieState& member) {
  if (member.used != fresh)
    return fmt::format(
        "uses {}, and this node uses {}; commit the new cookie on both, or start both with it",
        member.used, fresh);
  if (member.used_after_restart != fresh)
    return fmt::format("would not use the new cookie ({}) after a restart; correct its cookie file",
                       fresh);
  return {};
}

bool can_take(std::string_view step, const CookieState& own) {
  if (step == "stage")
    return own.phase != CookiePhase::committed && !own.also_after_restart.empty();
  return own.phase != (step == "commit" ? CookiePhase::none : CookiePhase::staged);
}

std::string objection_of(std::string_view step, const CookieState& own,
                         const Result<CookieState>& member) {
  if (!member) return "cannot be asked: " + member.error().text;
  if (step == "stage") return against_staging(own, *member);
  if (step == "retire") return against_retiring(own.used, *member);
  return against_committing(own.phase == CookiePhase::staged ? own.also_accepted : own.used,
                            *member);
}

}  // namespace

boost::json::object cookie_answer(const CookieState& state, const std::string& message) {
  constexpr std::array kPhases{"none", "staged", "committed"};
  return {{"message", message},
          {"phase", kPhases[static_cast<std::size_t>(state.phase)]},
          {"used", state.used},
          {"also_accepted", state.also_accepted},
          {"used_after_restart", state.used_after_restart},
          {"also_after_restart", state.also_after_restart}};
}

Result<CookieState> read_cookie_answer(const boost::json::value& answer) {
  CookieState state;
  if (text_in(answer, "phase") == "staged") state.phase = CookiePhase::staged;
  if (text_in(answer, "phase") == "committed") state.phase = CookiePhase::committed;
  state.used = text_in(answer, "used");
  state.also_accepted = text_in(answer, "also_accepted");
  state.used_after_restart = text_in(answer, "used_after_restart");
  state.also_after_restart = text_in(answer, "also_after_restart");
  if (state.used.empty()) return make_error(Errc::corruption, "its answer names no cookie");
  return state;
}

std::vector<std::string> objections_to(std::string_view step, const CookieState& own,
                                       const std::vector<MemberCookies>& members) {
  std::vector<std::string> objections;
  if (!can_take(step, own)) return objections;
  for (const MemberCookies& member : members)
    if (const std::string text = objection_of(step, own, member.state); !text.empty())
      objections.push_back(member.name + " " + text);
  return objections;
}

bool share_cookie_after_restart(const CookieState& one, const CookieState& other) {
  return share_cookie(accepted_after_restart(one), accepted_now(other)) &&
         share_cookie(accepted_now(one), accepted_after_restart(other)) &&
         share_cookie(accepted_after_restart(one), accepted_after_restart(other));
}

}  // namespace warren::transport

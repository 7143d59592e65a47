#include "cluster/transport/auth/cookie_rotation.h"

#include <fmt/format.h>

#include <cerrno>
#include <cstdio>
#include <cstring>

#include "base/plumbing/durable_file.h"

namespace warren::transport {
namespace {

constexpr char kRetiring[] = "before rotation";
constexpr char kPreviousVariable[] = "environment variable RABBITMQ_ERLANG_COOKIE_PREVIOUS";

Result<Cookie> read_cookie(const std::string& file) {
  CookieSearch search;
  search.files = {file};
  return find_cookie(search);
}

bool committed(const std::vector<Cookie>& cookies) {
  return cookies.size() > 1 && (cookies[1].source == kRetiring || cookies[1].source == kPreviousVariable);
}

bool staged(const std::vector<Cookie>& cookies) { return cookies.size() > 1 && !committed(cookies); }

std::string standing(const std::vector<Cookie>& cookies) {
  const std::string used = cookies.front().fingerprint();
  if (staged(cookies)) {
    return fmt::format("staged: {} is used, {} is accepted as well; when every node is staged, "
                       "commit on each",
                       used, cookies[1].fingerprint());
  }
  if (committed(cookies)) {
    return fmt::format("committed: {} is used, {} is still accepted; when every node has committed, "
                       "retire on each",
                       used, cookies[1].fingerprint());
  }
  return fmt::format("not rotating: {} is the only cookie", used);
}

Result<RotationStep> stage(std::vector<Cookie> cookies) {
  if (committed(cookies)) {
    return make_error(Errc::conflict, "a rotation is committed and not retired yet; retire it first");
  }
  const std::string file = next_cookie_file(cookies);
  Result<Cookie> next = read_cookie(file);
  if (!next && next.error().code == Errc::not_found) {
    return make_error(Errc::not_found,
                      fmt::format("put the new cookie into {} (same owner, mode 400) on this host",
                                  file));
  }
  if (!next) return next.error();
  if (next->secret == cookies.front().secret) {
    return make_error(Errc::invalid_argument,
                      fmt::format("{} holds the cookie that is in use already", file));
  }
  cookies.resize(1);
  cookies.push_back(std::move(*next));
  return RotationStep{cookies, standing(cookies)};
}

Result<RotationStep> commit(const std::vector<Cookie>& cookies) {
  if (committed(cookies)) return RotationStep{cookies, standing(cookies)};
  if (!staged(cookies)) return make_error(Errc::conflict, "no new cookie is staged on this node");
  const std::string file = cookies.front().file, from = next_cookie_file(cookies);
  const Result<Cookie> next = read_cookie(from);
  if (!next) return next.error();
  if (next->secret != cookies[1].secret) {
    return make_error(Errc::conflict,
                      fmt::format("{} was changed after it was staged; stage it again", from));
  }
  if (std::rename(from.c_str(), file.c_str()) != 0) {
    return make_error(Errc::io,
                      fmt::format("cannot rename {} to {}: {}", from, file, std::strerror(errno)));
  }
  (void)sync_directory(file.substr(0, file.rfind('/') + 1) + ".");  // the new cookie is in place
  Cookie used = *next, old = cookies.front();
  used.file = file;
  old.source = kRetiring;
  old.file.clear();
  const std::vector<Cookie> both{used, old};
  return RotationStep{both, standing(both)};
}

Result<RotationStep> retire(std::vector<Cookie> cookies) {
  if (staged(cookies)) return make_error(Errc::conflict, "the new cookie is staged, not committed");
  const bool returns = cookies.back().source == kPreviousVariable;
  cookies.resize(1);
  return RotationStep{cookies, standing(cookies) + (returns ? "; unset RABBITMQ_ERLANG_COOKIE_PREVIOUS before the next start" : "")};
}

}  // namespace

std::string next_cookie_file(const std::vector<Cookie>& cookies) {
  return cookies.front().file.empty() ? std::string() : cookies.front().file + ".next";
}

Result<RotationStep> rotate_cookie(const std::vector<Cookie>& cookies, const std::string& step) {
  if (step.empty()) return RotationStep{cookies, standing(cookies)};
  if (step == "retire") return retire(cookies);
  if (next_cookie_file(cookies).empty()) {
    return make_error(Errc::conflict,
                      fmt::format("the cookie comes from {}, not from a file; restart one node at a time with "
                                  "the new cookie there, and the old one in RABBITMQ_ERLANG_COOKIE_PREVIOUS",
                                  cookies.front().source));
  }
  if (step == "stage") return stage(cookies);
  if (step == "commit") return commit(cookies);
  return make_error(Errc::invalid_argument, "unknown step; one of stage, commit, retire");
}

std::vector<Cookie> with_staged(std::vector<Cookie> cookies) {
  const std::string file = next_cookie_file(cookies);
  if (cookies.size() != 1 || file.empty() || !cookie_file_facts(file).exists) return cookies;
  Result<Cookie> next = read_cookie(file);
  if (!next) {
    cookies.front().warning = "a staged cookie is not used: " + next.error().text;
    cookies.front().is_staged_one_unusable = true;
  } else if (next->secret != cookies.front().secret) {
    cookies.push_back(std::move(*next));
  }
  return cookies;
}

Result<std::vector<Cookie>> cookies_at_start(const Cookie& used, const std::string& previous) {
  std::vector<Cookie> cookies = with_staged({used});
  if (previous.empty() || cookies.size() > 1) return cookies;
  CookieSearch search;
  search.environment = previous;
  Result<Cookie> old = find_cookie(search);
  if (!old) {
    return make_error(Errc::invalid_argument,
                      fmt::format("the {} must hold a cookie of 1 to {} characters", kPreviousVariable, kCookieMaxBytes));
  }
  old->source = kPreviousVariable;
  if (old->secret != used.secret) cookies.push_back(std::move(*old));
  return cookies;
}

CookieState cookie_state(const std::vector<Cookie>& cookies) {
  const auto in_file = [](const std::string& file) {
    const Result<Cookie> cookie = read_cookie(file);
    return cookie ? cookie->fingerprint() : std::string();
  };
  CookieState state;
  state.used = state.used_after_restart = cookies.front().fingerprint();
  if (cookies.size() > 1) {
    state.phase = staged(cookies) ? CookieState::Phase::staged : CookieState::Phase::committed;
    state.also_accepted = cookies[1].fingerprint();
  }
  if (!cookies.front().file.empty()) {
    state.used_after_restart = in_file(cookies.front().file);
    state.also_after_restart = in_file(next_cookie_file(cookies));
  }
  // A leftover copy of the cookie is no new one.
  if (state.also_after_restart == state.used_after_restart) state.also_after_restart.clear();
  if (state.also_after_restart.empty() && cookies.back().source == kPreviousVariable)
    state.also_after_restart = state.also_accepted;
  return state;
}

}  // namespace warren::transport

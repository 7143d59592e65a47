#include "node/config/login_settings.h"

#include <fmt/core.h>

#include <algorithm>
#include <array>
#include <cstdlib>
#include <map>
#include <string_view>
#include <utility>

#include "node/config/config.h"
#include "node/config/settings.h"

namespace warren::config {

namespace {

constexpr std::array<std::string_view, 5> kLoginBackends{"internal", "internal_loopback", "oauth2",
                                                         "ldap", "http"};
constexpr std::string_view kLoginBackendList =
    "internal, internal_loopback, oauth2, ldap, http and cache";
constexpr std::array<const char*, 2> kChainPrefixes{"", "http_dispatch."};

/// One step as it is configured, with backends that may not exist.
struct GivenStep {
  LoginStepSetting step;
  std::string place;  // the file, the line and the key
};

std::string short_backend_name(std::string_view name) {
  constexpr std::string_view kModule = "rabbit_auth_backend_";
  if (name.starts_with(kModule)) name.remove_prefix(kModule.size());
  return std::string(name == "oauth" ? "oauth2" : name);
}

bool backend_exists(const BackendSetting& backend) {
  return std::ranges::find(kLoginBackends, backend.name) != kLoginBackends.end();
}

/// The three keys that can name the backends of one step.
struct BackendKeys {
  std::string both{}, authn{}, authz{};

  /// As in RabbitMQ, a half that is not named is the same as the other half.
  std::string half(bool of_authz) const {
    const std::string& own = of_authz ? authz : authn;
    const std::string& other = of_authz ? authn : authz;
    return short_backend_name(!own.empty() ? own : !both.empty() ? both : other);
  }
};

std::vector<GivenStep> given_steps(const Config& config, const std::string& prefix) {
  const BackendKeys cached{config.get_string("auth_cache.cached_backend"),
                           config.get_string("auth_cache.cached_backend.authn"),
                           config.get_string("auth_cache.cached_backend.authz")};
  const auto resolve = [&cached](const BackendKeys& keys, bool of_authz) -> BackendSetting {
    std::string name = keys.half(of_authz);
    if (name != "cache") return {std::move(name), false};
    name = cached.half(of_authz);
    if (name.empty()) name = "internal";
    // The other backends answer from memory, and a cache would only delay changes.
    const bool asks_a_server = name == "ldap" || name == "http";
    return {std::move(name), asks_a_server};
  };
  std::map<long long, std::pair<BackendKeys, std::string>> numbered;
  for (const char* row : {"auth_backends.$num", "auth_backends.$num.$name"})
    for (const auto& [name, entry] : config.get_all(prefix + row)) {
      auto& [keys, place] = numbered[std::strtoll(name.c_str(), nullptr, 10)];
      std::string& slot = name.ends_with(".authn")   ? keys.authn
                          : name.ends_with(".authz") ? keys.authz
                                                     : keys.both;
      slot = entry.text;
      place = fmt::format("{}: {}", entry.origin.text(), entry.key);
    }
  std::vector<GivenStep> steps;
  steps.reserve(numbered.size());
  for (const auto& [number, given] : numbered)
    steps.push_back({{resolve(given.first, false), resolve(given.first, true)}, given.second});
  return steps;
}

std::vector<LoginStepSetting> usable_steps(const Config& config, const std::string& prefix) {
  std::vector<LoginStepSetting> steps;
  for (GivenStep& given : given_steps(config, prefix))
    if (backend_exists(given.step.authn) && backend_exists(given.step.authz))
      steps.push_back(std::move(given.step));
  return steps;
}

bool has_logins_without_password(const Config& config) {
  const auto mechanisms = config.get_all("auth_mechanisms.$num");
  return config.get_string("anonymous_login_user") != "none" ||
         std::ranges::any_of(mechanisms,
                             [](const auto& each) { return each.second.text == "EXTERNAL"; });
}

Result<void> check_chain(Config& config, const std::string& prefix) {
  const auto refusal = [](const std::string& place, const std::string& why) {
    return make_error(Errc::unsupported, fmt::format("{}: {}", place, why));
  };
  for (const auto& [name, entry] : config.get_all(prefix + "auth_backends.$num.$name"))
    if (!name.ends_with(".authn") && !name.ends_with(".authz"))
      return refusal(entry.origin.text() + ": " + entry.key, "the two halves are authn and authz");
  const std::vector<GivenStep> steps = given_steps(config, prefix);
  std::string left_out_at, why;
  bool any_usable = steps.empty();
  for (const auto& [step, place] : steps) {
    const bool has_authn = backend_exists(step.authn), has_authz = backend_exists(step.authz);
    if (has_authn && has_authz) {
      any_usable = true;
      // A login without a password gets its rights from the first backend that knows the user.
      if (!why.empty() && prefix.empty() && step.authn.name != "oauth2" &&
          has_logins_without_password(config))
        return refusal(left_out_at, why +
                                        ". EXTERNAL and ANONYMOUS logins would get their rights "
                                        "from a later backend instead, so remove this one");
      continue;
    }
    left_out_at = place;
    why = fmt::format("the backend '{}' is not known; this server has {}",
                      has_authn ? step.authz.name : step.authn.name, kLoginBackendList);
    if (has_authn || has_authz)
      return refusal(place, why + ", and both of the two halves must exist");
    config.warn(fmt::format("{} is ignored: {}", place, why));
  }
  if (!any_usable) return refusal(left_out_at, why + ", so nobody could log in");
  return {};
}

}  // namespace

LoginSettings make_login_settings(const Config& config) {
  LoginSettings out{usable_steps(config, ""), usable_steps(config, "http_dispatch."),
                    config.get_int("auth_cache.cache_ttl"),
                    config.get_bool("auth_cache.cache_refusals")};
  if (given_steps(config, "").empty()) out.steps.push_back({{"internal"}, {"internal"}});
  return out;
}

Result<void> check_login_settings(Config& config) {
  for (const char* prefix : kChainPrefixes)
    if (auto checked = check_chain(config, prefix); !checked) return checked;
  return {};
}

std::vector<std::string> known_auth_backends(const Config& config) {
  const LoginSettings settings = make_login_settings(config);
  std::vector<std::string> names;
  for (const auto* steps : {&settings.steps, &settings.http_steps})
    for (const LoginStepSetting& step : *steps)
      for (const std::string& name : {step.authn.name, step.authz.name})
        if (std::ranges::find(names, name) == names.end()) names.push_back(name);
  return names;
}

}  // namespace warren::config

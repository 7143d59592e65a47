#include "node/config/advanced_logins.h"

#include <fmt/core.h>

namespace warren::config {

namespace {

/// A step is `Backend`, `{Authn, Authz}` or `{Authn, [Authz]}`.
Result<void> translate_login_step(const std::string& key, const Term& step, const std::string& file,
                                  AdvancedText& out) {
  if (step.is_scalar()) {
    out.lines.push_back({key, step.text, file, step.line});
    return {};
  }
  const Term* authz = step.is_tuple(2) ? &step.items[1] : nullptr;
  if (authz != nullptr && authz->is_list() && authz->items.size() == 1) authz = authz->items.data();
  if (authz == nullptr || !authz->is_scalar() || !step.items[0].is_scalar())
    return make_error(Errc::unsupported,
                      fmt::format("{}:{}: {} must be a backend, or a pair of one backend for "
                                  "authentication and one for authorisation, and not {}",
                                  file, step.line, key, show_term(step)));
  out.lines.push_back({key + ".authn", step.items[0].text, file, step.line});
  out.lines.push_back({key + ".authz", authz->text, file, step.line});
  return {};
}

}  // namespace

Result<void> translate_login_chain(const std::string& key, const Term& list,
                                   const std::string& file, AdvancedText& out) {
  if (!list.is_list())
    return make_error(Errc::invalid_argument,
                      fmt::format("{}:{}: auth_backends must be a list", file, list.line));
  out.replaces.push_back(key + ".$num");
  out.replaces.push_back(key + ".$num.$name");
  int number = 0;
  for (const Term& step : list.items)
    if (auto done = translate_login_step(fmt::format("{}.{}", key, ++number), step, file, out);
        !done)
      return done;
  return {};
}

Result<void> translate_login_cache(const std::string& key, const Term& value,
                                   const std::string& file, AdvancedText& out) {
  if (key == "cached_backend") return translate_login_step("auth_cache." + key, value, file, out);
  if (key == "cache_ttl" || key == "cache_refusals")
    out.lines.push_back(
        {"auth_cache." + key, value.is_scalar() ? value.text : show_term(value), file, value.line});
  else
    out.notes.push_back(fmt::format("{}:{}: rabbitmq_auth_backend_cache's {} has no effect here",
                                    file, value.line, key));
  return {};
}

}  // namespace warren::config

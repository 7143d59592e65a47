#include "node/federation/upstream.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <array>
#include <boost/json/value.hpp>
#include <initializer_list>
#include <limits>
#include <utility>

#include "node/message/properties.h"
#include "node/shovel/value_checks.h"

namespace warren::federation {

namespace json = boost::json;
namespace checks = shovel::checks;

namespace {

std::string check_choice(std::string_view key, const json::value& value,
                         std::initializer_list<const char*> choices) {
  if (std::ranges::any_of(choices, [&](const char* choice) { return value == choice; })) return {};
  return fmt::format(R"({} should be one of [<<"{}">>], actually was {})", key,
                     fmt::join(choices, R"(">>,<<")"), checks::shown(value));
}

std::string check_cleanup_mode(std::string_view key, const json::value& value) {
  return check_choice(key, value, {"default", "never"});
}
std::string check_queue_type(std::string_view key, const json::value& value) {
  return check_choice(key, value, {"classic", "quorum"});
}
std::string check_channel_mode(std::string_view key, const json::value& value) {
  return check_choice(key, value, {"multiple", "single"});
}

/// Checks the keys that an upstream and an entry of a set have in common, and the one that differs.
void check_upstream_terms(std::string_view where, const checks::Term& first,
                          const json::object& all, std::vector<std::string>& faults) {
  using checks::Term;
  const std::array terms{first,
                         Term{"exchange", checks::name},
                         Term{"queue", checks::name},
                         Term{"consumer-tag", checks::name},
                         Term{"prefetch-count", checks::number},
                         Term{"reconnect-delay", checks::number},
                         Term{"max-hops", checks::number},
                         Term{"expires", checks::number},
                         Term{"message-ttl", checks::number},
                         Term{"trust-user-id", checks::boolean},
                         Term{"ack-mode", checks::ack_mode},
                         Term{"resource-cleanup-mode", check_cleanup_mode},
                         Term{"queue-type", check_queue_type},
                         Term{"ha-policy", checks::text},
                         Term{"bind-nowait", checks::boolean},
                         Term{"channel-use-mode", check_channel_mode}};
  checks::check_terms(where, terms, all, faults);
}

void check_set_entry(std::string_view name, const json::value& entry,
                     std::vector<std::string>& faults) {
  if (const auto* all = entry.if_object())
    check_upstream_terms(name, {"upstream", checks::text, true}, *all, faults);
  else
    faults.emplace_back("each entry of an upstream set is a JSON object");
}

/// The validated keys of an upstream, behind those of a set's entry.
class UpstreamKeys {
 public:
  UpstreamKeys(const json::value& upstream, const json::value* entry)
      : upstream_(upstream), entry_(entry) {}

  const json::value* find(std::string_view key) const {
    const json::value* own = entry_ == nullptr ? nullptr : entry_->get_object().if_contains(key);
    return own != nullptr ? own : upstream_.get_object().if_contains(key);
  }
  std::optional<std::string> text(std::string_view key) const {
    const json::value* value = find(key);
    return value == nullptr ? std::nullopt
                            : std::optional<std::string>(value->get_string().c_str());
  }
  std::optional<std::int64_t> number(std::string_view key, std::int64_t least,
                                     std::int64_t most) const {
    const json::value* value = find(key);
    return value == nullptr ? std::nullopt : std::optional(checks::saturated(*value, least, most));
  }

 private:
  const json::value& upstream_;
  const json::value* entry_;
};

Result<std::vector<shovel::Uri>> read_uris(const json::value& given,
                                           const UpstreamContext& context) {
  std::vector<shovel::Uri> uris;
  json::array one;
  if (!given.is_array()) one.push_back(given);
  for (const json::value& text : given.is_array() ? given.get_array() : one) {
    auto uri = shovel::parse_uri(text.get_string(), context.vhost);
    if (!uri) return uri.error();
    if (uri->tls && context.tls_options != nullptr)
      uri->options.insert(context.tls_options->begin(), context.tls_options->end());
    uris.push_back(std::move(*uri));
  }
  return uris;
}

}  // namespace

std::vector<std::string> upstream_faults(std::string_view name, const json::value& value) {
  if (!value.is_object()) return {"the value of an upstream is a JSON object"};
  std::vector<std::string> faults;
  check_upstream_terms(name, {"uri", checks::uris, true}, value.get_object(), faults);
  return faults;
}

std::vector<std::string> upstream_set_faults(std::string_view name, const json::value& value) {
  if (!value.is_array()) return {"the value of an upstream set is a JSON list"};
  std::vector<std::string> faults;
  for (const json::value& entry : value.get_array()) check_set_entry(name, entry, faults);
  return faults;
}

Result<Upstream> read_upstream(std::string_view name, const json::value& value,
                               const UpstreamContext& context) {
  std::vector<std::string> faults = upstream_faults(name, value);
  if (context.set_entry != nullptr) check_set_entry(name, *context.set_entry, faults);
  if (!faults.empty())
    return make_error(Errc::invalid_argument, fmt::format("{}", fmt::join(faults, "; ")));
  auto uris = read_uris(value.at("uri"), context);
  if (!uris) return uris.error();

  const UpstreamKeys keys(value, context.set_entry);
  Upstream out;
  out.name = name;
  out.uris = std::move(*uris);
  if (keys.text("ack-mode") == "on-publish") out.ack_mode = AckMode::on_publish;
  if (keys.text("ack-mode") == "no-ack") out.ack_mode = AckMode::no_ack;
  out.prefetch = static_cast<std::uint16_t>(
      keys.number("prefetch-count", 0, UINT16_MAX).value_or(out.prefetch));
  // The value 0 means "no limit" in AMQP. A link takes the highest limit instead.
  if (out.prefetch == 0) out.prefetch = std::numeric_limits<std::uint16_t>::max();
  out.reconnect_delay_s = static_cast<std::uint32_t>(
      keys.number("reconnect-delay", 0, UINT32_MAX).value_or(out.reconnect_delay_s));
  if (const json::value* trust = keys.find("trust-user-id")) out.trust_user_id = trust->get_bool();
  out.exchange = keys.text("exchange");
  // A binding carries its hops as a 16-bit integer. With a negative number, RabbitMQ still
  // forwards.
  if (const auto hops = keys.number("max-hops", -1, INT16_MAX); hops && *hops >= 0)
    out.max_hops = *hops;
  // A time that is too short is left for the upstream to refuse. The nearest valid one would drop
  // messages.
  out.expires_ms = keys.number("expires", INT64_MIN, amqp::kExpirationMsMax);
  out.message_ttl_ms = keys.number("message-ttl", INT64_MIN, amqp::kExpirationMsMax);
  out.queue_type = keys.text("queue-type");
  out.ha_policy = keys.text("ha-policy");
  out.keeps_resources = keys.text("resource-cleanup-mode") == "never";
  out.queue = keys.text("queue");
  out.consumer_tag = keys.text("consumer-tag").value_or("federation-link-" + out.name);
  out.consumer_tag.resize(std::min<std::size_t>(out.consumer_tag.size(), 255));
  return out;
}

}  // namespace warren::federation

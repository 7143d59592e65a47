// Validates the value of a shovel with the rules and error texts of RabbitMQ 3.10.

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <cctype>

#include "base/json_text.h"
#include "node/shovel/definition.h"

namespace warren::shovel {

namespace json = boost::json;

namespace {

constexpr std::int64_t kPrefetchMax = 65'535;
constexpr std::size_t kNameMax = 255;

std::string_view view(const json::string& text) { return {text.data(), text.size()}; }

/// Faults go to the log and to users who may not read the parameter.
bool may_hold_password(std::string text) {
  for (char& c : text) c = static_cast<char>(std::tolower(static_cast<unsigned char>(c)));
  constexpr std::array kSigns{"://", "@", "pass", "pwd", "secret", "token", "uri", "url", "cred"};
  return std::any_of(kSigns.begin(), kSigns.end(),
                     [&](const char* sign) { return text.find(sign) != std::string::npos; });
}

/// A value as RabbitMQ's texts show it, unless it or its key suggests a password.
std::string shown(const json::value& value, std::string_view key = {}) {
  if (may_hold_password(std::string(key) + " " + json_text(value))) return "(hidden)";
  if (const auto* text = value.if_string()) return fmt::format("<<\"{}\">>", view(*text));
  if (const auto* list = value.if_array()) {
    std::string out;
    for (const auto& item : *list) out += (out.empty() ? "" : ",") + shown(item);
    return "[" + out + "]";
  }
  return json_text(value);
}

/// "" when the value is right.
using Check = std::string (*)(std::string_view key, const json::value& value);

std::string number(std::string_view key, const json::value& value) {
  if (value.is_number()) return {};
  return fmt::format("{} should be a number, actually was {}", key, shown(value));
}

std::string prefetch(std::string_view key, const json::value& value) {
  const auto* count = value.if_int64();
  if (count != nullptr && *count >= 0 && *count <= kPrefetchMax) return {};
  if (!value.is_number()) return number(key, value);
  return fmt::format("{} should be a number from 0 to {}, actually was {}", key, kPrefetchMax,
                     shown(value));
}

std::string delay(std::string_view key, const json::value& value) {
  constexpr std::int64_t kMost = 86'400;
  const auto* seconds = value.if_int64();
  if (seconds != nullptr && *seconds >= 0 && *seconds <= kMost) return {};
  if (!value.is_number()) return number(key, value);
  return fmt::format("{} should be a number of seconds from 0 to {}, actually was {}", key, kMost,
                     shown(value));
}

std::string text(std::string_view key, const json::value& value) {
  if (value.is_string()) return {};
  return fmt::format("{} should be binary, actually was {}", key, shown(value));
}

std::string name(std::string_view key, const json::value& value) {
  if (!value.is_string() || value.get_string().size() <= kNameMax) return text(key, value);
  return fmt::format("{} should be less than 255 bytes, actually was {}", key,
                     value.get_string().size());
}

std::string boolean(std::string_view key, const json::value& value) {
  if (value.is_bool()) return {};
  return fmt::format("{} should be boolean, actually was {}", key, shown(value));
}

/// Erlang and PHP write an empty object as an empty list.
std::string object(std::string_view key, const json::value& value) {
  if (value.is_object() || (value.is_array() && value.get_array().empty())) return {};
  return fmt::format("{} should be an object, actually was {}", key, shown(value));
}

std::string ack_mode(std::string_view key, const json::value& value) {
  constexpr std::array<std::string_view, 3> kModes{"no-ack", "on-publish", "on-confirm"};
  if (value.is_string() &&
      std::find(kModes.begin(), kModes.end(), view(value.get_string())) != kModes.end())
    return {};
  return fmt::format(
      R"({} should be one of [<<"no-ack">>,<<"on-publish">>,<<"on-confirm">>], actually was {})",
      key, shown(value));
}

std::string protocol(std::string_view key, const json::value& value) {
  if (value == "amqp091" || value == "amqp10" || value == "local") return {};
  return fmt::format(
      R"({} should be one of [<<"amqp091">>,<<"amqp10">>,<<"local">>], actually was {})", key,
      shown(value));
}

std::string one_uri(std::string_view key, const json::value& value) {
  if (!value.is_string()) return fmt::format("{} should be binary or a list of binaries", key);
  const auto uri = parse_uri(view(value.get_string()));
  if (uri) return {};
  return fmt::format("{} is not a valid URI: {}", key, uri.error().text);
}

std::string uris(std::string_view key, const json::value& value) {
  const auto* list = value.if_array();
  if (list == nullptr) return one_uri(key, value);
  if (list->empty()) return fmt::format("{} names no URI", key);
  for (const auto& item : *list)
    if (std::string fault = one_uri(key, item); !fault.empty()) return fault;
  return {};
}

std::string delete_after(std::string_view key, const json::value& value) {
  const auto* count = value.if_int64();
  if ((count != nullptr && *count >= 0) ||
      (value.is_string() &&
       (value.get_string() == "never" || value.get_string() == "queue-length")))
    return {};
  return fmt::format(
      R"({} should be a number greater than or equal to 0, "never" or "queue-length", actually was {})",
      key, shown(value));
}

struct Term {
  std::string_view key;
  Check check;
  bool needed{false};
};

/// RabbitMQ reports unknown keys first, and then the faults of the known keys from last to first.
template <std::size_t n>
void check_terms(std::string_view where, const std::array<Term, n>& terms, const json::object& all,
                 std::vector<std::string>& faults) {
  std::string unknown;
  for (const auto& [key, value] : all) {
    const std::string_view wanted(key);
    const bool is_known =
        std::any_of(terms.begin(), terms.end(), [&](const Term& t) { return t.key == wanted; });
    if (!is_known)
      unknown += fmt::format("{}{{<<\"{}\">>,{}}}", unknown.empty() ? "" : ",", wanted,
                             shown(value, wanted));
  }
  if (!unknown.empty())
    faults.push_back(fmt::format("Unrecognised terms [{}] in {}", unknown, where));
  for (auto term = terms.rbegin(); term != terms.rend(); ++term) {
    const auto* value = all.if_contains(term->key);
    std::string fault;
    if (value != nullptr)
      fault = term->check(term->key, *value);
    else if (term->needed)
      fault = fmt::format("Key \"{}\" not found in {}", term->key, where);
    if (!fault.empty()) faults.push_back(std::move(fault));
  }
}

constexpr std::array kTerms{Term{"reconnect-delay", delay},
                            Term{"ack-mode", ack_mode},
                            Term{"src-protocol", protocol},
                            Term{"dest-protocol", protocol},
                            Term{"src-uri", uris, true},
                            Term{"src-exchange", name},
                            Term{"src-exchange-key", name},
                            Term{"src-queue", name},
                            Term{"src-queue-args", object},
                            Term{"src-consumer-args", object},
                            Term{"prefetch-count", prefetch},
                            Term{"src-prefetch-count", prefetch},
                            Term{"delete-after", delete_after},
                            Term{"src-delete-after", delete_after},
                            Term{"src-predeclared", boolean},
                            Term{"dest-uri", uris, true},
                            Term{"dest-exchange", name},
                            Term{"dest-exchange-key", name},
                            Term{"dest-queue", name},
                            Term{"dest-queue-args", object},
                            Term{"add-forward-headers", boolean},
                            Term{"add-timestamp-header", boolean},
                            Term{"dest-add-forward-headers", boolean},
                            Term{"dest-add-timestamp-header", boolean},
                            Term{"publish-properties", object},
                            Term{"dest-publish-properties", object},
                            Term{"dest-predeclared", boolean},
                            Term{"src-address", text},
                            Term{"dest-address", text},
                            Term{"dest-properties", object},
                            Term{"dest-application-properties", object},
                            Term{"dest-message-annotations", object}};

constexpr std::array kProperties{
    Term{"content_type", name}, Term{"content_encoding", name}, Term{"delivery_mode", number},
    Term{"priority", number},   Term{"correlation_id", name},   Term{"reply_to", name},
    Term{"expiration", name},   Term{"message_id", name},       Term{"timestamp", number},
    Term{"type", name},         Term{"user_id", name},          Term{"app_id", name},
    Term{"cluster_id", name}};

bool speaks_amqp10(const json::object& all, std::string_view end) {
  const auto* protocol = all.if_contains(fmt::format("{}-protocol", end));
  return protocol != nullptr && *protocol == "amqp10";
}

/// Refuses the keys that the protocol of their end does not have.
void check_protocols(const json::object& all, std::vector<std::string>& faults) {
  constexpr std::array kOnlyAmqp10{"src-address", "dest-address", "dest-properties",
                                   "dest-application-properties", "dest-message-annotations"};
  constexpr std::array kNotAmqp10{"src-exchange",
                                  "src-exchange-key",
                                  "src-queue",
                                  "src-queue-args",
                                  "src-consumer-args",
                                  "dest-exchange",
                                  "dest-exchange-key",
                                  "dest-queue",
                                  "dest-queue-args",
                                  "publish-properties",
                                  "dest-publish-properties"};
  const auto end_of = [](std::string_view key) { return key.starts_with("src") ? "src" : "dest"; };
  for (const std::string_view key : kOnlyAmqp10)
    if (all.contains(key) && !speaks_amqp10(all, end_of(key)))
      faults.push_back(fmt::format("{} needs {}-protocol amqp10", key, end_of(key)));
  for (const std::string_view key : kNotAmqp10)
    if (all.contains(key) && speaks_amqp10(all, end_of(key)))
      faults.push_back(fmt::format("{} cannot be used with AMQP 1.0", key));
  for (const std::string_view end : {"src", "dest"})
    if (speaks_amqp10(all, end) && !all.contains(fmt::format("{}-address", end)))
      faults.push_back(fmt::format("Must specify '{}-address' for AMQP 1.0", end));
  if (const auto changes = read_section_changes(all); !changes)
    faults.push_back(changes.error().text);
  if (!speaks_amqp10(all, "src")) return;
  for (const char* key : {"src-delete-after", "delete-after"})
    if (const auto* after = all.if_contains(key); after != nullptr && *after == "queue-length")
      faults.push_back(fmt::format("{} cannot be queue-length with AMQP 1.0", key));
  if (!speaks_amqp10(all, "dest") && !all.contains("dest-queue") && !all.contains("dest-exchange"))
    faults.emplace_back("Must specify 'dest-exchange' or 'dest-queue' for a source in AMQP 1.0");
}

void check_together(const json::object& all, std::vector<std::string>& faults) {
  const auto has = [&](std::string_view key) { return all.contains(key); };
  if (!has("src-exchange") && !has("src-queue") && !speaks_amqp10(all, "src"))
    faults.emplace_back("Must specify 'src-exchange' or 'src-queue'");
  if (has("src-exchange") && has("src-queue"))
    faults.emplace_back("Cannot specify 'src-exchange' and 'src-queue'");
  const auto* after = all.if_contains("src-delete-after");
  if (after == nullptr) after = all.if_contains("delete-after");
  const auto* mode = all.if_contains("ack-mode");
  if (after != nullptr && after->is_number() && mode != nullptr && *mode == "no-ack")
    faults.emplace_back("Cannot specify 'no-ack' and numerical 'delete-after'");
  if (has("dest-exchange") && has("dest-queue"))
    faults.emplace_back("Cannot specify 'dest-exchange' and 'dest-queue'");
}

/// `local` allows no host, and `amqp10` needs one.
void check_local(const json::object& all, std::vector<std::string>& faults) {
  for (const std::string_view end : {"src", "dest"}) {
    const auto* protocol = all.if_contains(fmt::format("{}-protocol", end));
    if (protocol == nullptr || *protocol == "amqp091") continue;
    const std::string key = fmt::format("{}-uri", end);
    const auto& value = all.at(key);
    const json::array one{value};
    for (const auto& item : value.is_array() ? value.get_array() : one) {
      const auto uri = parse_uri(view(item.get_string()));
      if (!uri) continue;
      if (*protocol == "local" && !uri->is_here())
        faults.push_back(
            fmt::format("{} has a host, and {}-protocol local means this cluster", key, end));
      if (*protocol != "amqp10") continue;
      if (uri->is_here())
        faults.push_back(fmt::format("{} needs a host for AMQP 1.0, such as localhost", key));
      if (const std::string sasl = uri->option("sasl"); !sasl.empty() && sasl != "plain" &&
                                                        sasl != "anon" && sasl != "external" &&
                                                        sasl != "none")
        faults.push_back(fmt::format("{}: option sasl is plain, anon, external or none", key));
    }
  }
}

}  // namespace

std::vector<std::string> faults_of(std::string_view name, const json::value& value) {
  std::vector<std::string> faults;
  const auto* all = value.if_object();
  if (all == nullptr) return {"the value of a shovel is a JSON object"};
  check_together(*all, faults);
  check_protocols(*all, faults);
  check_terms(name, kTerms, *all, faults);
  for (const char* key : {"publish-properties", "dest-publish-properties"})
    if (const auto* given = all->if_contains(key); given != nullptr && given->is_object())
      check_terms(key, kProperties, given->get_object(), faults);
  if (faults.empty()) check_local(*all, faults);
  return faults;
}

}  // namespace warren::shovel

#include "node/http/server/disclosure.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "base/plumbing/json_reader.h"
#include "node/clients/topic_rights.h"
#include "node/http/server/call.h"
#include "node/message/mqtt_topic.h"

namespace warren::http {

namespace json = boost::json;
using server::FieldSource;

namespace {

/// A line belongs to the audit log, in plain text or in JSON, or it quotes a refused routing key.
bool is_restricted_log_line(const json::value& value) {
  static const std::string kAuditHead =
      fmt::format("] <0.{}.0> ", static_cast<int>(LogArea::audit) + 1);
  if (!value.is_string()) return false;
  const auto has = [&](std::string_view words) {
    return value.get_string().find(words) != json::string::npos;
  };
  return has(kAuditHead) || has(R"("domain":"rabbitmq.audit")") || has("access to topic '");
}

/// Returns true if it has removed a line.
bool remove_restricted_lines(json::value& value) {
  json::array* lines = value.if_array();
  if (lines == nullptr) return false;
  const std::size_t before = lines->size();
  lines->erase(std::remove_if(lines->begin(), lines->end(), is_restricted_log_line), lines->end());
  return lines->size() != before;
}

}  // namespace

std::unique_ptr<Disclosure> Disclosure::of(Call& call, std::string_view method) {
  if (method == "list_audit_events") method = "list_events";
  std::vector<server::MarkedField> fields;
  for (const server::MarkedField& field : server::kMarkedFields)
    if (field.method == method) fields.push_back(field);
  if (fields.empty()) return nullptr;
  return std::make_unique<Disclosure>(call.shared_from_this(), std::move(fields));
}

void Disclosure::filter(json::object& row) {
  json::array withheld;
  json::value* const details = row.if_contains("details");
  for (const server::MarkedField& field : fields_) {
    json::value* value = row.if_contains(field.key);
    if (value == nullptr && details != nullptr && details->is_object())
      value = details->get_object().if_contains(field.key);
    if (value == nullptr || value->is_null()) continue;
    const std::string_view text = value->is_string() ? std::string_view(value->get_string()) : "";
    // An empty text stands for no value, but an empty routing key is a key like any other.
    if (value->is_string() && text.empty() && field.source != FieldSource::routing_key) continue;
    if (may_read(field.source, row, text)) continue;
    if (field.source != FieldSource::log_lines)
      *value = nullptr;
    else if (!remove_restricted_lines(*value))
      continue;
    withheld.emplace_back(field.key);
  }
  if (!withheld.empty()) row["withheld"] = std::move(withheld);
}

bool Disclosure::may_read(FieldSource source, const json::object& row, std::string_view value) {
  if (!call_->serving()) return false;
  const bool is_own = text_in(row, "user") == call_->user.name;
  const bool sees_audit = call_->has_tag(Tag::administrator);
  const std::string vhost = text_in(row, "vhost", call_->at("vhost"));
  switch (source) {
    case FieldSource::routing_key:
      return is_own || may_read_key(vhost, text_in(row, "exchange"), value);
    case FieldSource::mqtt_topic:
      return may_read_key(vhost, call_->node.config().get_string("mqtt.exchange"),
                          ::warren::mqtt::to_routing_key(value));
    case FieldSource::queue_message:
      return sees_audit || is_own ||
             is_granted(call_->broker().access().require(
                 call_->user, vhost, access::Permission::read, access::ResourceKind::queue,
                 text_in(row, "name")));
    case FieldSource::exchange_message:
      return sees_audit || is_own ||
             (may_read_key(vhost, text_in(row, "name"), "#") &&
              is_granted(broker::may_read_all_topics(call_->broker(), call_->user, vhost,
                                                     text_in(row, "name"))));
    case FieldSource::connection: return is_own || call_->has_tag(Tag::monitoring);
    case FieldSource::audit:
    case FieldSource::log_lines: return sees_audit;
  }
  return false;
}

bool Disclosure::may_read_key(const std::string& vhost, const std::string& exchange,
                              std::string_view key) {
  access::Access& access = call_->broker().access();
  const auto* def = call_->broker().catalogue().find_exchange(vhost, exchange);
  // A login backend is asked about the keys of topic exchanges only, as for a binding.
  const bool has_topics = !call_->user.remote || def == nullptr || def->type == "topic";
  return is_granted(access.require(call_->user, vhost, access::Permission::read,
                                   access::ResourceKind::exchange,
                                   exchange.empty() ? "amq.default" : exchange)) &&
         (!has_topics || is_granted(access.require_topic(call_->user, vhost, exchange, key,
                                                         access::Permission::read)));
}

bool Disclosure::is_granted(const Result<void>& answer) {
  if (!answer && access::is_pending(answer.error())) pending_ = answer.error();
  return static_cast<bool>(answer);
}

}  // namespace warren::http

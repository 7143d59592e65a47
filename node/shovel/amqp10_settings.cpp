#include "node/shovel/amqp10_settings.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <boost/json/value.hpp>
#include <cstdint>
#include <optional>
#include <string_view>
#include <utility>

#include "base/plumbing/json_reader.h"
#include "base/plumbing/strings.h"
#include "node/wire/amqp10/types/writer.h"

namespace warren::shovel {

namespace {

using amqp10::Type;

/// The fields of the properties section in their order, under RabbitMQ's names.
constexpr std::array<std::pair<std::string_view, Type>, 13> kSectionProperties{{
    {"message_id", Type::string},
    {"user_id", Type::binary},
    {"to", Type::string},
    {"subject", Type::string},
    {"reply_to", Type::string},
    {"correlation_id", Type::string},
    {"content_type", Type::symbol},
    {"content_encoding", Type::symbol},
    {"absolute_expiry_time", Type::timestamp},
    {"creation_time", Type::timestamp},
    {"group_id", Type::string},
    {"group_sequence", Type::uint},
    {"reply_to_group_id", Type::string},
}};

/// Both return an empty string for a value that does not fit.
std::string encode_simple_value(const boost::json::value& value) {
  std::string out;
  amqp10::Writer w(out);
  if (const auto* text = value.if_string()) w.string({text->data(), text->size()});
  if (const auto* number = value.if_int64()) w.long_(*number);
  if (const auto* number = value.if_uint64()) w.ulong(*number);
  if (const auto* number = value.if_double()) w.double_(*number);
  if (const auto* flag = value.if_bool()) w.boolean(*flag);
  return out;
}

/// RabbitMQ accepts only texts as values, so a number may be written as one.
std::optional<std::int64_t> property_number(const boost::json::value& value) {
  if (const auto* number = value.if_int64()) return *number;
  const auto* text = value.if_string();
  return text == nullptr ? std::nullopt : number_from<std::int64_t>(*text);
}

std::string encode_section_property(Type type, const boost::json::value& value) {
  std::string out;
  amqp10::Writer w(out);
  if (const auto* given = value.if_string()) {
    const std::string_view text(given->data(), given->size());
    if (type == Type::string) w.string(text);
    if (type == Type::binary) w.binary(text);
    if (type == Type::symbol) w.symbol(text);
  }
  if (const auto number = property_number(value); number && *number >= 0) {
    if (type == Type::timestamp) w.timestamp(*number);
    if (type == Type::uint && *number <= UINT32_MAX) w.uint(static_cast<std::uint32_t>(*number));
  }
  return out;
}

}  // namespace

Result<SectionChanges> read_section_changes(const boost::json::object& definition) {
  const auto fault = [](std::string_view key, std::string_view name, std::string_view what) {
    return make_error(Errc::invalid_argument, fmt::format("{}: '{}' {}", key, name, what));
  };
  SectionChanges out;
  if (const auto* given = value_in(definition, "dest-properties").if_object())
    for (const auto& entry : *given) {
      const std::string_view name(entry.key());
      const auto* field = std::find_if(kSectionProperties.begin(), kSectionProperties.end(),
                                       [&](const auto& one) { return one.first == name; });
      const bool is_known = field != kSectionProperties.end();
      std::string encoded = is_known ? encode_section_property(field->second, entry.value()) : "";
      if (!encoded.empty())
        out.properties[static_cast<std::size_t>(field - kSectionProperties.begin())] =
            std::move(encoded);
      else if (!is_known || entry.value().is_string())  // RabbitMQ runs such a shovel.
        out.unknown_properties.emplace_back(name);
      else
        return fault("dest-properties", name, "has a value of the wrong type");
    }
  for (const auto& [key, entries] :
       {std::pair{"dest-application-properties", &out.application_properties},
        std::pair{"dest-message-annotations", &out.message_annotations}}) {
    const auto* given = value_in(definition, key).if_object();
    if (given == nullptr) continue;
    for (const auto& entry : *given) {
      const std::string name(entry.key());
      std::string& encoded = (*entries)[name] = encode_simple_value(entry.value());
      if (encoded.empty()) return fault(key, name, "should be a string, a number or a boolean");
    }
  }
  return out;
}

}  // namespace warren::shovel

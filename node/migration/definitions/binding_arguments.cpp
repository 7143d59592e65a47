#include "node/migration/definitions/binding_arguments.h"

#include <algorithm>
#include <string>
#include <utility>
#include <variant>

#include "base/table_json.h"
#include "base/text.h"

namespace warren::migration {

namespace {

void replace_values(json::value& value, const json::value& from, const json::value& to) {
  if (value == from) {
    value = to;
  } else if (value.is_array()) {
    for (json::value& item : value.get_array()) replace_values(item, from, to);
  } else if (value.is_object()) {
    for (auto& entry : value.get_object()) replace_values(entry.value(), from, to);
  }
}

/// An export has U+FFFD in place of each byte that is not UTF-8.
bool is_exact_in_json(const json::key_value_pair& argument) {
  const json::value& value = argument.value();
  return value.is_bool() ||
         (value.is_string() && value.get_string().find("\xEF\xBF\xBD") == json::string::npos);
}

bool is_exported_as(const FieldTable& arguments, const json::object& exported) {
  const json::object own = table_to_json(arguments);
  return own.size() == exported.size() &&
         std::ranges::all_of(own, [&](const json::key_value_pair& argument) {
           const json::value &value = argument.value(),
                             *other = exported.if_contains(argument.key());
           return other != nullptr &&
                  (*other == value || (value.is_string() && !is_utf8(value.get_string())));
         });
}

}  // namespace

void restore_voids(json::value& arguments) {
  replace_values(arguments, json::value(kExportedVoid), nullptr);
}

void export_voids(json::value& arguments) {
  replace_values(arguments, nullptr, json::value(kExportedVoid));
}

std::optional<metadata::BindingDef> binding_beyond_json(const metadata::Catalogue& catalogue,
                                                        const Definition& definition) {
  const json::object &row = definition.value, &arguments = object_in(row, "arguments");
  if (definition.section != "bindings" || std::ranges::all_of(arguments, is_exact_in_json))
    return std::nullopt;
  for (metadata::BindingDef& binding :
       catalogue.bindings_to(text_in(row, "vhost"), text_in(row, "destination"),
                             text_in(row, "destination_type") == "queue"))
    if (binding.source == text_in(row, "source") &&
        binding.routing_key == text_in(row, "routing_key") &&
        is_exported_as(binding.arguments, arguments))
      return std::move(binding);
  return std::nullopt;
}

BindingCall::BindingCall(Context& context, metadata::BindingDef binding)
    : binding_(std::move(binding)),
      link_(context.env, context.old, Side::old, binding_.vhost, "binding",
            {.open = [this] { bind(); }}) {}

void BindingCall::bind() {
  const std::string arguments = binding_.arguments.encode();
  const auto done = [this](const auto&) { outcome_ = Result<void>(); };
  const auto refused = [this](std::uint16_t, const std::string& text) {
    outcome_ = Result<void>(make_error(Errc::invalid_argument, text));
  };
  const std::string &to = binding_.destination, &from = binding_.source,
                    &key = binding_.routing_key;
  if (binding_.to_queue)
    link_.client().call<amqp::QueueBindOk>(amqp::QueueBind{0, to, from, key, false, {arguments}},
                                           done, refused);
  else
    link_.client().call<amqp::ExchangeBindOk>(
        amqp::ExchangeBind{0, to, from, key, false, {arguments}}, done, refused);
}

std::optional<Result<void>> BindingCall::tick() {
  link_.tick();
  if (!outcome_ && link_.has_ended())
    return Result<void>(make_error(Errc::unavailable, link_.error()));
  return outcome_;
}

}  // namespace warren::migration

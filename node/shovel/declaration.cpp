#include "node/shovel/declaration.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <string_view>
#include <utility>

#include "base/table_json.h"
#include "node/shovel/client.h"

namespace warren::shovel {

namespace {

using DeclarationDone = std::function<void(const std::string&)>;

/// Copies the fields that the method has.
template <class Method, class Ok>
void send_method(Client& client, const Declaration& from, const DeclarationDone& done) {
  Method to;
  if constexpr (requires { to.queue; }) to.queue = from.queue;
  if constexpr (requires { to.exchange; }) to.exchange = from.exchange;
  if constexpr (requires { to.type; }) to.type = from.type;
  if constexpr (requires { to.source; }) to.source = from.source;
  if constexpr (requires { to.destination; }) to.destination = from.destination;
  if constexpr (requires { to.routing_key; }) to.routing_key = from.routing_key;
  if constexpr (requires { to.passive; }) to.passive = from.passive;
  if constexpr (requires { to.durable; }) to.durable = from.durable;
  if constexpr (requires { to.exclusive; }) to.exclusive = from.exclusive;
  if constexpr (requires { to.auto_delete; }) to.auto_delete = from.auto_delete;
  if constexpr (requires { to.internal; }) to.internal = from.internal;
  if constexpr (requires { to.if_unused; }) to.if_unused = from.if_unused;
  if constexpr (requires { to.if_empty; }) to.if_empty = from.if_empty;
  if constexpr (requires { to.arguments; }) to.arguments.pairs = from.arguments;
  client.call<Ok>(to, [done]([[maybe_unused]] const Ok& ok) {
    if constexpr (Method::kId == amqp::QueueDeclare::kId)
      done(std::string(ok.queue));
    else
      done({});
  });
}

using MethodSender = void (*)(Client&, const Declaration&, const DeclarationDone&);

constexpr std::array<std::pair<std::string_view, MethodSender>, 9> kDeclarationMethods{{
    {"queue.declare", send_method<amqp::QueueDeclare, amqp::QueueDeclareOk>},
    {"queue.bind", send_method<amqp::QueueBind, amqp::QueueBindOk>},
    {"queue.unbind", send_method<amqp::QueueUnbind, amqp::QueueUnbindOk>},
    {"queue.purge", send_method<amqp::QueuePurge, amqp::QueuePurgeOk>},
    {"queue.delete", send_method<amqp::QueueDelete, amqp::QueueDeleteOk>},
    {"exchange.declare", send_method<amqp::ExchangeDeclare, amqp::ExchangeDeclareOk>},
    {"exchange.bind", send_method<amqp::ExchangeBind, amqp::ExchangeBindOk>},
    {"exchange.unbind", send_method<amqp::ExchangeUnbind, amqp::ExchangeUnbindOk>},
    {"exchange.delete", send_method<amqp::ExchangeDelete, amqp::ExchangeDeleteOk>},
}};

constexpr std::array<std::pair<std::string_view, std::string Declaration::*>, 7> kTextFields{{
    {"method", &Declaration::method},
    {"queue", &Declaration::queue},
    {"exchange", &Declaration::exchange},
    {"type", &Declaration::type},
    {"source", &Declaration::source},
    {"destination", &Declaration::destination},
    {"routing_key", &Declaration::routing_key},
}};

constexpr std::array<std::pair<std::string_view, bool Declaration::*>, 7> kFlagFields{{
    {"passive", &Declaration::passive},
    {"durable", &Declaration::durable},
    {"exclusive", &Declaration::exclusive},
    {"auto_delete", &Declaration::auto_delete},
    {"internal", &Declaration::internal},
    {"if_unused", &Declaration::if_unused},
    {"if_empty", &Declaration::if_empty},
}};

/// Returns the table's value for a name, or null.
template <class Table>
auto entry_named(const Table& table, std::string_view name) {
  const auto found = std::find_if(table.begin(), table.end(),
                                  [&](const auto& entry) { return entry.first == name; });
  return found == table.end() ? nullptr : found->second;
}

bool read_declaration_field(std::string_view name, const boost::json::value& value,
                            Declaration& out) {
  constexpr std::size_t kShortStringMax = 255;
  if (const auto field = entry_named(kTextFields, name)) {
    if (!value.is_string() || value.get_string().size() > kShortStringMax) return false;
    out.*field = std::string(value.get_string());
    return true;
  }
  if (const auto field = entry_named(kFlagFields, name)) {
    if (value.is_bool()) out.*field = value.get_bool();
    return value.is_bool();
  }
  if (name != "arguments" || !value.is_object()) return name == "nowait" || name == "ticket";
  const auto table = json_to_table(value.get_object());
  if (table) out.arguments = table->encode();
  return table.has_value();
}

}  // namespace

Result<std::vector<Declaration>> read_declarations(const boost::json::value& list) {
  const auto fault = [](const std::string& text) {
    return make_error(Errc::invalid_argument, "declarations: " + text);
  };
  if (!list.is_array()) return fault("a list is expected");
  std::vector<Declaration> out;
  for (const auto& item : list.get_array()) {
    if (!item.is_object()) return fault("a method with its fields is expected");
    Declaration& one = out.emplace_back();
    for (const auto& field : item.get_object())
      if (const std::string_view name(field.key());
          !read_declaration_field(name, field.value(), one))
        return fault(fmt::format("the field {} is not known, or has a wrong value", name));
    if (entry_named(kDeclarationMethods, one.method) == nullptr)
      return fault(fmt::format("'{}' is not a method of queues or exchanges", one.method));
  }
  return out;
}

void send_declaration(Client& client, const Declaration& declaration,
                      const std::function<void(const std::string& queue)>& done) {
  entry_named(kDeclarationMethods, declaration.method)(client, declaration, done);
}

}  // namespace warren::shovel

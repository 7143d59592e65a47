#include "node/clients/topology.h"
#include "node/protocols/amqp10/management/resources.h"

namespace warren::amqp10::management {

void put_exchange(const Call& call, const std::string& name, const Value& body) {
  metadata::ExchangeDef def;
  std::optional<std::string> type;
  const Field fields[] = {{.name = "type", .text = &type},
                          {.name = "durable", .flag = &def.durable},
                          {.name = "auto_delete", .flag = &def.auto_delete},
                          {.name = "internal", .flag = &def.internal},
                          {.name = "arguments", .table = &def.arguments}};
  if (auto refused = read_fields(body, "exchange", fields)) return call.reply(*refused);
  if (auto refused = check_exchange_name(name)) return call.reply(*refused);
  def.vhost = call.caller.vhost_name();
  def.name = name;
  def.type = type.value_or("direct");
  def.user = call.caller.who().name;
  if (call.caller.broker().catalogue().find_exchange(def.vhost, name) == nullptr)
    if (auto refused = check_not_reserved(call, "exchange", name)) return call.reply(*refused);
  call.topology.declare_exchange(def, [call](const Result<bool>& made) {
    if (made) return call.reply(Response{});
    call.fail(made.error(), made.error().code == Errc::conflict ? 409 : 400);
  });
}

void delete_exchange(const Call& call, const std::string& name) {
  if (auto refused = check_exchange_name(name)) return call.reply(*refused);
  if (auto refused = check_not_reserved(call, "exchange", name)) return call.reply(*refused);
  call.topology.delete_exchange(name, false, [call](const Result<void>& deleted) {
    deleted ? call.reply(Response{}) : call.fail(deleted.error());
  });
}

}  // namespace warren::amqp10::management

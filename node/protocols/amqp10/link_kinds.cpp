// Chooses the class of a new link.

#include <memory>
#include <variant>

#include "node/protocols/amqp10/consumer_link.h"
#include "node/protocols/amqp10/management_links.h"
#include "node/protocols/amqp10/publisher_link.h"
#include "node/protocols/amqp10/reply_link.h"
#include "node/wire/amqp10/address.h"

namespace warren::amqp10 {

std::unique_ptr<Link> make_link(Session& session, std::string_view body) {
  const auto attach = std::get<Attach>(*read_performative(body));
  const auto own = read_terminus(attach.receiver ? attach.source : attach.target);
  if (own && own->address == kManagementAddress) {
    if (attach.receiver) return std::make_unique<ManagementResponseLink>(session, body);
    return std::make_unique<ManagementRequestLink>(session, body);
  }
  if (!attach.receiver) return std::make_unique<PublisherLink>(session, body);
  if (own && own->dynamic && own->capabilities.contains_text(ReplyLink::kCapability))
    return std::make_unique<ReplyLink>(session, body);
  return std::make_unique<ConsumerLink>(session, body);
}

}  // namespace warren::amqp10

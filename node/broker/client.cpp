#include "node/broker/client.h"

#include <fmt/format.h>

#include <utility>

#include "node/broker/broker.h"
#include "node/broker/memory/object_costs.h"

namespace warren::broker {

Client::Client(Broker& broker, PeerInfo peer, const ProtocolNames& protocol)
    : releases(broker.work()),
      broker_(broker),
      protocol_(&protocol),
      peer_(std::move(peer)),
      name_(!peer_.name.empty() ? peer_.name
                                : fmt::format("{}:{} -> {}:{}", peer_.peer_host, peer_.peer_port,
                                              peer_.host, peer_.port)),
      id_(broker.clients().add(*this)),
      connected_at_(broker.wall_ms()) {}

Client::~Client() { broker_.clients().remove(id_); }

std::string Client::channel_name(std::uint16_t number) const {
  return name_ + " (" + std::to_string(number) + ")";
}

const char* Client::state_name() const {
  const ClientInfo now = info();
  switch (now.state) {
    case ClientState::connected:
    case ClientState::starting: return "starting";
    case ClientState::tuning: return "tuning";
    case ClientState::opening: return "opening";
    case ClientState::closing: return "closing";
    case ClientState::closed: return "closed";
    case ClientState::running: break;
  }
  if (now.gate == PublishGate::alarm || hold.waits != 0) return "blocked";
  if (now.gate == PublishGate::flow) return "flow";
  return broker_.alarms().any() ? "blocking" : "running";
}

std::uint64_t memory_bytes_of(const Client& client) {
  std::uint64_t unacknowledged = 0;
  client.each_channel([&](const ChannelInfo& channel) { unacknowledged += channel.unacked; });
  const ClientMemory& memory = client.memory;
  return memory.objects.bytes() + memory.unread_input.bytes() + memory.body.received +
         memory.transactions.bytes + client.unsent_bytes() + unacknowledged * kUnacknowledgedCost;
}

std::string Client::user_provided_name() const {
  const FieldValue* name = properties().find("connection_name");
  const auto text = name != nullptr ? name->as_string() : std::nullopt;
  return text ? std::string(*text) : std::string();
}

}  // namespace warren::broker

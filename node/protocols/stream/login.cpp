#include "node/protocols/stream/login.h"

#include <algorithm>
#include <array>
#include <string>
#include <vector>

namespace warren::stream_protocol {

access::SaslContext sasl_context_of(const broker::Client& client) {
  access::SaslContext context;
  if (!client.peer().cert_login.empty()) context.certificate_user = client.peer().cert_login;
  context.anonymous_user = client.broker().options().anonymous_user;
  context.only = client.broker().options().mechanisms;
  return context;
}

FrameWriter server_properties(const broker::Broker& broker, std::uint32_t correlation) {
  // Client libraries choose their commands by this version, whatever the cluster's level is.
  constexpr std::string_view kVersionForClients = "4.2.5";
  const std::string& named = broker.catalogue().cluster().name;
  FrameWriter frame = FrameWriter::response(Key::peer_properties, correlation, Code::ok);
  frame.properties({{"cluster_name", named.empty() ? broker.options().cluster_name : named},
                    {"platform", "Warren"},
                    {"product", "RabbitMQ"},
                    {"version", kVersionForClients}});
  return frame;
}

FrameWriter sasl_mechanisms(const broker::Client& client, std::uint32_t correlation) {
  const std::string all = access::sasl_mechanisms(sasl_context_of(client));
  std::vector<std::string_view> names;
  for (std::string_view rest = all; !rest.empty();) {
    names.push_back(rest.substr(0, rest.find(' ')));
    rest.remove_prefix(std::min(rest.size(), names.back().size() + 1));
  }
  FrameWriter frame = FrameWriter::response(Key::sasl_handshake, correlation, Code::ok);
  frame.u32(names.size());
  for (const std::string_view name : names) frame.text(name);
  return frame;
}

FrameWriter opened(const broker::StreamAddress& address, std::uint32_t correlation) {
  const std::string port = std::to_string(address.port);
  FrameWriter frame = FrameWriter::response(Key::open, correlation, Code::ok);
  frame.properties({{"advertised_host", address.host}, {"advertised_port", port}});
  return frame;
}

FrameWriter command_versions(std::uint32_t correlation) {
  using enum Key;
  constexpr std::array kKeys{declare_publisher,
                             publish,
                             query_publisher_sequence,
                             delete_publisher,
                             subscribe,
                             credit,
                             store_offset,
                             query_offset,
                             unsubscribe,
                             create_stream,
                             delete_stream,
                             Key::metadata,
                             close,
                             heartbeat,
                             route,
                             partitions,
                             stream_stats,
                             create_super_stream,
                             delete_super_stream};
  FrameWriter frame = FrameWriter::response(exchange_command_versions, correlation, Code::ok);
  frame.u32(kKeys.size());
  for (const Key key : kKeys)
    frame.u16(static_cast<std::uint16_t>(key)).u16(1).u16(key == publish ? 2 : 1);
  return frame;
}

}  // namespace warren::stream_protocol

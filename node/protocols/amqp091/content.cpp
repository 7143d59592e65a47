#include "node/protocols/amqp091/content.h"

#include <string>

namespace warren::broker {

void ContentWriter::write_checked(MessageView message, std::string_view props,
                                  const BlockRef& keep) {
  Session& session = channel_.session();
  auto& connection = session.connection();
  const std::uint32_t frame_max = connection.frame_max();
  std::string shortened;
  // A forwarder removes the only copy of a message, so it must get all headers.
  if (!amqp::fits_frame(props, frame_max) && !session.is_forwarder())
    props = amqp::fit_to_frame(props, frame_max, shortened);
  // The conversion from another protocol may have left out headers too.
  if (!has_warned_ && props.find(amqp::kOmittedHeaders) != std::string_view::npos) {
    has_warned_ = true;
    session.broker().log().warning(
        LogArea::connection,
        "headers that do not fit into a frame were left out of a delivery; this is logged once for "
        "each channel: connection={} channel={} frame_max={} exchange='{}' routing_key='{}'",
        session.name(), channel_.number(), frame_max, message.exchange(), message.routing_key());
  }
  connection.output().content(channel_.number(), props, message.body(), frame_max, keep);
}

}  // namespace warren::broker

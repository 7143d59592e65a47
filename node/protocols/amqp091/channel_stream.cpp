// The checks that a channel applies to stream consumers.

#include "node/protocols/amqp091/channel_deliveries.h"
#include "node/queues/stream/stream_start.h"

namespace warren::broker {

using amqp::ReplyCode;

/// Validates a stream consumer's options. If it returns false, the error has been sent.
bool ChannelDeliveries::may_read_stream(const metadata::QueueDef& def, bool no_ack,
                                        const FieldTable& arguments) {
  const auto refuse = [this](ReplyCode code, const std::string& why) {
    channel_.error(code, why, amqp::BasicConsume::kId);
    return false;
  };
  const std::string stream = channel_.where("queue", def.name);
  if (prefetch_ == 0)
    return refuse(ReplyCode::precondition_failed,
                  "consumer prefetch count is not set for '" + stream + "'");
  if (no_ack)
    return refuse(ReplyCode::not_implemented,
                  "automatic acknowledgement not supported by stream queues " + stream);
  const auto start = parse_stream_start(arguments, stream);
  if (!start) return refuse(ReplyCode::precondition_failed, start.error().text);
  const auto filter = parse_stream_filter(arguments, stream);
  return filter || refuse(ReplyCode::precondition_failed, filter.error().text);
}

}  // namespace warren::broker

#include "node/migration/queues/shared_link.h"

#include <algorithm>
#include <functional>
#include <utility>

#include "node/migration/queues/lane_channel.h"

namespace warren::migration {

SharedLink::SharedLink(Context& context, Options options, ByteBudget& budget)
    : env_(context.env), options_(std::move(options)), held_(budget) {
  AmqpLink::Events events;
  events.open = [this] { options_.lock.empty() ? become_ready() : lock(); };
  events.after_input = [this] { after_input(); };
  events.reads = [this] { return is_reading(); };
  events.frame = std::bind_front(&SharedLink::on_frame, this);
  link_ = std::make_unique<AmqpLink>(env_, context.old, options_.side, options_.vhost,
                                     options_.purpose, std::move(events));
}

/// The connection of a node that has lost its power holds messages until its heartbeats time out.
/// Its exclusive queue keeps the next connection from overtaking them.
void SharedLink::lock() {
  FieldTable classic;
  classic.set("x-queue-type", "classic");
  const std::string arguments = classic.encode();
  amqp::QueueDeclare declare;
  declare.queue = options_.lock;
  declare.exclusive = true;
  declare.arguments.pairs = arguments;
  link_->client().call<amqp::QueueDeclareOk>(
      declare, [this](const auto&) { become_ready(); },
      [this](std::uint16_t code, const std::string&) {
        // A virtual host at its limit of queues must still be able to move.
        if (code != static_cast<std::uint16_t>(amqp::ReplyCode::resource_locked))
          return become_ready();
        fail("an earlier connection of the migration has not ended yet");
      });
}

void SharedLink::become_ready() {
  if (link_->client().channel_max() < last_number_)
    return fail(link_->peer() + ": channel_max must be at least 2");
  is_ready_ = true;
  last_number_ =
      std::max(last_number_, std::min(options_.channel_max, link_->client().channel_max()));
  for (const auto& [number, channel] : channels_) channel->open();
}

void SharedLink::allow_all_channels() {
  if (is_ready()) last_number_ = link_->client().channel_max();
}

void SharedLink::fail(std::string why) {
  if (error_.empty()) error_ = std::move(why);
}

void SharedLink::tick() {
  if (!link_) return;
  link_->tick();
  if (link_->has_ended()) fail(link_->error());
  error_.empty() ? flush() : link_.reset();
}

/// The output that an input causes is sent in one piece after that input.
void SharedLink::flush() {
  if (link_ && with_input_.empty()) link_->flush();
}

std::uint16_t SharedLink::attach(LaneChannel& channel) {
  if (!error_.empty()) return 0;
  WARREN_ASSERT(channel_count() < capacity());
  do {
    number_ = static_cast<std::uint16_t>(number_ >= last_number_ ? 2 : number_ + 1);
  } while (!channels_.try_emplace(number_, &channel).second);
  return number_;
}

void SharedLink::on_frame(std::uint16_t number, std::uint8_t type, std::string_view payload) {
  const auto found = channels_.find(number);
  if (found == channels_.end() || !is_ready()) return;
  LaneChannel* const channel = found->second;
  with_input_.insert(number);
  if (type == amqp::kFrameHeader || type == amqp::kFrameBody) {
    if (channel != nullptr) channel->on_content(type, payload);
    return;
  }
  if (type != amqp::kFrameMethod || payload.size() < sizeof(amqp::MethodId))
    return fail(link_->peer() + ": a frame is malformed");
  const auto id = load_be<amqp::MethodId>(payload.data());
  if (id == amqp::ChannelClose::kId)
    link_->client().output().method(number, amqp::ChannelCloseOk{});
  if (channel != nullptr)
    channel->on_method(id, payload.substr(sizeof id));
  else if (id == amqp::ChannelCloseOk::kId)
    channels_.erase(found);
}

void SharedLink::after_input() {
  for (const std::uint16_t number : with_input_)
    if (const auto found = channels_.find(number);
        found != channels_.end() && found->second != nullptr)
      found->second->events_.after_input();
  with_input_.clear();
}

}  // namespace warren::migration

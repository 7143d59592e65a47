#pragma once
// A connection on which each lane of a virtual host has a channel. Pure.

#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <string_view>

#include "node/migration/core/amqp_link.h"
#include "node/migration/core/part.h"
#include "node/migration/queues/byte_budget.h"

namespace warren::migration {

class LaneChannel;

/// The link stops reading while its lanes hold messages and the budget is exhausted.
class SharedLink {
 public:
  struct Options {
    Side side{Side::old};
    std::string vhost, purpose;
    std::string lock{};  ///< an exclusive queue that the link needs before it is ready
    std::uint16_t channel_max{UINT16_MAX};
  };

  SharedLink(Context& context, Options options, ByteBudget& budget);

  void tick();
  void flush();
  /// Raises the capacity from Options::channel_max to the broker's own limit.
  void allow_all_channels();
  /// Ends the connection with all its channels.
  void fail(std::string why);

  bool is_ready() const { return is_ready_ && link_ && link_->is_open() && error_.empty(); }
  bool is_blocked() const { return link_ && link_->is_blocked(); }
  bool is_reading() const { return held_.size() == 0 || !held_.budget().is_exhausted(); }
  /// Empty until the link has ended.
  const std::string& error() const { return error_; }
  /// The number of lanes for which the link has channels. It is 1 until the link is ready.
  std::size_t capacity() const { return last_number_ - 1U; }
  std::size_t channel_count() const { return channels_.size(); }

 private:
  friend class LaneChannel;

  /// Returns the number of the channel. Requires: the link has a free channel, or has ended.
  std::uint16_t attach(LaneChannel& channel);
  void lock();
  void become_ready();
  void on_frame(std::uint16_t number, std::uint8_t type, std::string_view payload);
  void after_input();

  Env& env_;
  const Options options_;
  BudgetShare held_;
  std::unique_ptr<AmqpLink> link_;  ///< null after a failure
  /// A channel is null if its lane has ended, and the broker has yet to answer its channel.close.
  std::map<std::uint16_t, LaneChannel*> channels_;
  std::set<std::uint16_t> with_input_;
  std::uint16_t number_{1}, last_number_{2};  ///< channel 1 belongs to the link itself
  bool is_ready_{false};
  std::string error_;
};

}  // namespace warren::migration

#pragma once
// Holds a request back until its reply can find the way from the other broker. Pure.

#include <cstdint>
#include <deque>
#include <functional>
#include <optional>
#include <string>
#include <string_view>

#include "node/migration/core/amqp_link.h"
#include "node/migration/core/part.h"

namespace warren::migration {

class ReplyAddresses {
 public:
  virtual ~ReplyAddresses() = default;
  /// The name by which the other broker reaches an `address` of the broker `from`. While there is
  /// none yet, the caller asks again later.
  virtual std::optional<std::string> translate(Side from, const ObjectName& address) = 0;
};

/// A delivery that outlives its callback.
struct KeptDelivery {
  explicit KeptDelivery(const shovel::Incoming& message);
  shovel::Incoming view() const;
  std::size_t bytes() const { return sizeof(*this) + properties.size() + body->size(); }

  std::uint64_t tag;
  bool redelivered;
  std::string consumer_tag, exchange, routing_key, properties;
  BlockRef body;
};

/// Passes all messages on in their order, with a translated property `reply_to`.
class ReplyGate {
 public:
  using Pass = std::function<void(const shovel::Incoming&)>;

  ReplyGate(Context& context, Side from, std::string vhost, Pass pass);

  void add(const shovel::Incoming& message);
  void tick();
  bool has_room() const;
  std::size_t bytes() const { return bytes_; }
  bool empty() const { return waiting_.empty(); }

 private:
  /// The new properties, which are empty if they are unchanged; nothing if the message must wait.
  std::optional<std::string> translated(std::string_view properties);
  void pass(shovel::Incoming message, std::string_view properties);

  Context& context_;
  const Side from_;
  const std::string vhost_;
  const Pass pass_;
  std::deque<KeptDelivery> waiting_;
  std::size_t bytes_{0};
  Millis waits_since_{0};
};

}  // namespace warren::migration

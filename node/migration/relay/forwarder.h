#pragma once
// Consumes the stand-ins of one virtual host on one broker, and forwards their messages. Pure.

#include <cstdint>
#include <functional>
#include <set>
#include <string>

#include "node/migration/relay/outlets.h"

namespace warren::migration {

/// The results that outlive the relay's connections.
struct RelayAccount {
  /// Records, once, a reason why clients have missed messages.
  void note(const std::string& sentence);

  Env& env;
  std::set<std::string> losses{};
  std::uint64_t duplicates{0};
};

/// Invariant: a message is acknowledged only after the broker `home` has answered for it.
class Forwarder {
 public:
  Forwarder(Context& context, Side home, const std::string& vhost, RelayAccount& account);

  void tick();
  bool can_call() const { return link_.can_call(); }
  /// Both require can_call().
  void consume(const std::string& address, const std::function<void()>& done);
  void cancel(const std::string& address, const std::function<void()>& done);

  bool is_idle() const { return bytes_ == 0 && gate_.empty(); }
  /// The forwarder is of no further use once it has an error.
  const std::string& error() const {
    if (link_.has_ended()) return link_.error();
    return loads_.error().empty() ? publishes_.error() : loads_.error();
  }

 private:
  AmqpLink::Events events();
  void forward(const shovel::Incoming& message);
  void settle(const KeptDelivery& message, std::string_view refusal);
  void advance();

  const Side home_;
  const std::string vhost_;
  RelayAccount& account_;
  std::size_t bytes_{0};  ///< in the outlets
  ReplyGate gate_;
  LoadOutlet loads_;
  PublishOutlet publishes_;
  AmqpLink link_;
};

}  // namespace warren::migration

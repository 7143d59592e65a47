#pragma once
// Consumes the stand-ins of one virtual host on one broker, and forwards their messages. Pure.

#include <cstdint>
#include <functional>
#include <map>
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
  std::string error() const;
  /// The reason why some queues have taken no messages for a while, or nothing.
  std::string delay() const;

 private:
  AmqpLink::Events events();
  void forward(const shovel::Incoming& message);
  void settle(const KeptDelivery& message, std::string_view refusal);
  void advance();
  bool has_room() const;
  LoadOutlet& outlet_for(const std::string& address);

  Context& context_;
  const Side home_;
  const std::string vhost_;
  RelayAccount& account_;
  std::size_t bytes_{0};  ///< in the outlets
  ReplyGate gate_;
  std::map<std::uint64_t, LoadOutlet> loads_;  ///< by the member that has the queues
  PublishOutlet publishes_;
  AmqpLink link_;
};

}  // namespace warren::migration

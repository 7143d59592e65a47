#pragma once
// A connection that this cluster makes to a node of another one, from the greeting to its end.
// Its owner polls it, so that nothing is destroyed inside a callback. Pure.

#include <memory>
#include <optional>
#include <string>

#include "node/standby/link/conversation.h"
#include "node/standby/link/roles.h"

namespace warren::standby {

class PeerConnection {
 public:
  PeerConnection(SiteEnv& env, std::string address, const std::string& key);
  PeerConnection(const PeerConnection&) = delete;
  PeerConnection& operator=(const PeerConnection&) = delete;

  Conversation& conversation() { return conversation_; }
  const std::string& address() const { return address_; }
  /// Null until the other cluster has answered, and after a failure.
  const Hello* hello() const { return hello_ && !failure_ ? &*hello_ : nullptr; }
  /// The first failure, with the address in front; null while there is none.
  const Error* failure() const { return failure_ ? &*failure_ : nullptr; }
  /// Exchanges greetings again. hello() changes when the answer arrives.
  void greet(const metadata::ClusterDef& own);
  void fail(const Error& why);

 private:
  const std::string address_;
  Conversation conversation_;
  std::optional<Hello> hello_;
  std::optional<Error> failure_;
  std::unique_ptr<Channel> channel_;
};

}  // namespace warren::standby

#pragma once
// A shovel's connection to the broker of its own node: a session without a socket.

#include <memory>
#include <string>

#include "node/bridges/shovel_link.h"
#include "node/clients/protocol.h"
#include "node/net/socket_session.h"

namespace warren::server {

/// Owner: the loop's thread. Bytes are passed in separate steps of the loop, so neither side calls
/// the other directly and sockets are served in between.
class LocalLink final : public ShovelLink,
                        public broker::SessionDriver,
                        public std::enable_shared_from_this<LocalLink> {
 public:
  LocalLink(SocketShared& shared, LinkUser& user, const shovel::Uri& uri, const std::string& name);

  void begin();
  void send() override { want_step(); }
  void receive() override { want_step(); }
  void tick() override;
  broker::TransactionCommit* transaction() override { return session_->transaction_of(1); }
  broker::LinkPublishes* publishes() override { return session_->link_publishes(1); }
  void close() override;
  void want_write() override { want_step(); }
  void want_read() override { want_step(); }

 private:
  void want_step();
  void step();
  /// Both return true if there is more to do at once.
  bool to_session();
  bool from_session();

  SocketShared& shared_;
  LinkUser* user_;  ///< null: closed
  std::unique_ptr<broker::Protocol> session_;
  std::string kept_;      ///< bytes from the user that the session has not consumed
  std::string incoming_;  ///< on its way to the user
  bool wanted_{false};
};

}  // namespace warren::server

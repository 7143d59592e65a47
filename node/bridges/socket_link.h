#pragma once
// A shovel's connection to another broker: a socket, with TLS where the URI asks for it.

#include <memory>
#include <string>

#include "base/net/dialler.h"
#include "node/bridges/shovel_link.h"
#include "node/net/socket_session.h"

namespace warren::server {

/// Owner: the loop's thread.
class SocketLink final : public ShovelLink, public std::enable_shared_from_this<SocketLink> {
 public:
  SocketLink(SocketShared& shared, LinkUser& user, shovel::Uri uri);

  void begin();
  void send() override;
  void receive() override;
  void tick() override;
  void close() override;

 private:
  using Socket = net::Socket;

  void on_dialled(Result<Socket> socket);
  void connected();
  void begin_tls();
  void shake_hands(std::string_view ciphertext);
  void wait_readable();
  void on_readable();
  void write_some();
  /// Returns false if nothing could be sent, whether temporarily or permanently.
  bool write(std::string_view bytes, std::size_t& sent);
  void wait_writable();
  void fail(const std::string& why);
  void end();

  SocketShared& shared_;
  LinkUser* user_;  ///< null: closed
  const shovel::Uri uri_;
  net::Dialler dialler_;
  Socket socket_;
  std::unique_ptr<TlsFilter> tls_;  ///< null also while a step of the handshake is under way
  const Millis began_;
  bool open_{false};  ///< on_connected() has been called
  bool reading_{false}, writing_{false};
};

}  // namespace warren::server

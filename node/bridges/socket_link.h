#pragma once
// A shovel's connection to another broker: a socket, with TLS where the URI asks for it.

#include <boost/asio/ip/tcp.hpp>
#include <memory>
#include <string>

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
  using tcp = boost::asio::ip::tcp;
  using Socket = boost::asio::basic_stream_socket<tcp, Loop::Executor>;
  using Resolver = boost::asio::ip::basic_resolver<tcp, Loop::Executor>;

  void connect(const Resolver::results_type& places);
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
  Resolver resolver_;
  Socket socket_;
  std::unique_ptr<TlsFilter> tls_;  ///< null also while a step of the handshake is under way
  const Millis began_;
  bool open_{false};  ///< on_connected() has been called
  bool reading_{false}, writing_{false};
};

}  // namespace warren::server

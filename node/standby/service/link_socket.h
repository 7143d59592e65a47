#pragma once
// One connection between two clusters: frames over TLS 1.3 with a pre-shared key. The key proves
// each side to the other, so no certificate is involved.

#include <boost/asio/steady_timer.hpp>
#include <cstddef>
#include <deque>
#include <memory>
#include <string>
#include <string_view>

#include "base/net/dialler.h"
#include "base/net/tls_context.h"
#include "node/net/loop.h"
#include "node/standby/link/site_env.h"

namespace warren::server {

/// Owner: the loop's thread. No event comes from inside a call, or after close().
class LinkSocket : public std::enable_shared_from_this<LinkSocket> {
 public:
  /// The connection ends when the other side has sent nothing for this long, heartbeats included.
  static constexpr Millis kSilenceMs = 4000;
  /// Above the largest message that a node can be configured to take.
  static constexpr std::size_t kFrameBytesMax = std::size_t{1} << 30;

  LinkSocket(Loop& loop, std::string key, standby::Channel::Events events);
  LinkSocket(const LinkSocket&) = delete;
  LinkSocket& operator=(const LinkSocket&) = delete;

  void dial(const standby::Address& address);
  void accept(net::Socket socket);
  void send(std::string head, std::string bytes);
  void close();
  /// The other side has proved the key.
  bool established() const { return established_; }
  const std::string& key() const { return key_.secret; }

 private:
  void on_dialled(Result<net::Socket> socket);
  void begin_tls();
  void watch();
  void work_soon();
  void work();
  bool read_some();
  bool write_some();
  void take(std::string_view plain);
  void wait_or_fail(int result);
  Error tls_failure() const;
  void fail(const Error& why);

  Loop& loop_;
  const net::PresharedKey key_;
  standby::Channel::Events events_;
  net::Socket socket_;
  boost::asio::steady_timer timer_;
  net::Dialler dialler_;
  net::TlsSession ssl_;
  bool dials_{false}, established_{false}, closed_{false};
  bool posted_{false}, awaits_read_{false}, awaits_write_{false};
  Millis heard_at_{0};
  std::string length_, frame_;  ///< of the frame that is arriving
  std::deque<std::string> output_;
  std::size_t sent_{0};  ///< of the first piece of the output
};

}  // namespace warren::server

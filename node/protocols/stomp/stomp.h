#pragma once
// The entry to the STOMP protocol: its options, and the function that makes a session.

#include <cstddef>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "base/clock.h"
#include "base/defaults.h"
#include "node/clients/protocol.h"

namespace warren::broker {

struct StompOptions {
  /// The login of a client that names none. Without a default user, such a client is refused.
  std::optional<std::string> default_user{defaults::kUser}, default_pass{defaults::kPassword};
  std::string default_vhost{defaults::kVhost};
  std::string default_topic_exchange{defaults::kTopicExchange};
  bool default_nack_requeue{defaults::kStompNackRequeue};
  bool implicit_connect{defaults::kStompImplicitConnect};
  bool ssl_cert_login{defaults::kSslCertLogin};
  bool hide_server_info{defaults::kStompHideServerInfo};
  Millis login_timeout_ms{defaults::kLoginTimeoutMs};
  std::size_t max_frame_size{defaults::kStompMaxFrameSize};
  bool web{false};  ///< the session runs over WebSocket, and is listed as "Web STOMP"
  /// The user and the password of the HTTP upgrade request, for a client that names no login.
  std::optional<std::pair<std::string, std::string>> http_login;
};

std::unique_ptr<Protocol> make_stomp_session(Broker& broker, SessionDriver& driver, PeerInfo peer,
                                             StompOptions options);

}  // namespace warren::broker

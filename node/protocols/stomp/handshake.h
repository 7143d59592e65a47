#pragma once
// Reads a client's CONNECT frame, and works out the heart-beat intervals. Pure.

#include <string>

#include "node/access/sasl.h"
#include "node/protocols/stomp/refusal.h"
#include "node/protocols/stomp/stomp.h"
#include "node/wire/stomp/frame.h"

namespace warren::stomp {

/// The intervals are in milliseconds, and 0 means that there are no heart-beats.
struct HeartBeats {
  Millis send{0};     ///< announced by the server: whole seconds, as RabbitMQ rounds them
  Millis receive{0};  ///< likewise
  Millis silence{0};  ///< the client counts as dead after this time
};

struct ConnectRequest {
  Version version{Version::v1_0};
  HeartBeats heart_beats;
  std::string vhost;
  const char* mechanism{"PLAIN"};
  access::SaslClaim claim;
};

/// An implicit connect passes a frame without headers.
OrRefusal<ConnectRequest> read_connect(const Frame& frame, const broker::StompOptions& options,
                                       const broker::PeerInfo& peer);
/// `server` is left out if it is empty.
std::string connected_frame(const ConnectRequest& request, const std::string& session_id,
                            const std::string& server);

}  // namespace warren::stomp

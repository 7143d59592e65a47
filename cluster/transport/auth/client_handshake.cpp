#include "cluster/transport/auth/client_handshake.h"

#include <fmt/format.h>

#include "cluster/transport/auth/crypto.h"

namespace warren::transport {

ClientHandshake::ClientHandshake(Cookie cookie, PeerIdentity self, std::string where)
    : cookie_(std::move(cookie)), where_(std::move(where)) {
  transcript_.client = std::move(self);
  transcript_.client_nonce = random_bytes(kNonceBytes);
}

ClientHandshake::~ClientHandshake() { wipe(cookie_.secret); }

Result<std::string> ClientHandshake::on_hello(const HelloAnswer& answer, const std::string& certificate) {
  if (Result<> shape = check_identity(answer.server); !shape) return shape.error();
  if (answer.nonce.size() != kNonceBytes || answer.session_id.size() != kSessionIdBytes) {
    return make_error(Errc::corruption,
                      "malformed handshake: bad nonce or session id from the server");
  }
  const Result<std::uint32_t> version = agree_version(transcript_.client, answer.server);
  if (!version) return version.error();
  if (*version != answer.version) {
    return make_error(Errc::corruption,
                      "malformed handshake: the server chose another protocol version");
  }
  if (Result<> cluster = check_cluster(transcript_.client, answer.server); !cluster)
    return cluster.error();
  transcript_.server = answer.server;
  transcript_.server_nonce = answer.nonce;
  transcript_.session_id = answer.session_id;
  transcript_.version = answer.version;
  wire_ = certificate.empty() ? Wire::clear : Wire::tls;
  if (terms().is_bound()) transcript_.channel_binding = certificate;
  proof_ = client_proof(cookie_.secret, transcript_);
  return proof_;
}

Result<ClientSession> ClientHandshake::on_prove(const std::string& proof) const {
  if (!equal_secret(proof, server_proof(cookie_.secret, transcript_, proof_))) {
    return make_error(
        Errc::unauthenticated,
        fmt::format("{} accepted this side but did not prove that it knows the cookie itself; "
                    "something else may be listening on {}",
                    transcript_.server.node_name, where_));
  }
  return ClientSession{transcript_.server, transcript_.session_id,
                       session_key(cookie_.secret, transcript_), transcript_.version, wire_};
}

Error ClientHandshake::on_refused() const {
  const std::string& there = transcript_.server.node_name;
  return make_error(
      Errc::unauthenticated,
      fmt::format("the Erlang cookies of {} and this side differ: here {}; there ({}) the log names file and "
                  "fingerprint. Put the same cookie on both sides (mode 400, owned by the user of the node) and "
                  "restart the node whose cookie changed",
                  there, cookie_.describe(), where_));
}

}  // namespace warren::transport

#pragma once
// Encryption of one control call between the two ends of a session (from kSealedVersion on):
// AES-256-GCM, one key for each direction derived from the session key by HKDF, and counter nonces.
// Private to cluster/transport.

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "cluster/transport/auth/client_handshake.h"
#include "proto/control.pb.h"

namespace warren::transport {

/// The encryption state of one call at one of its ends.
/// Requires: `call` is unique in its session, which SessionTable ensures, and messages arrive in
/// order. Owner: one thread at a time.
class CallSeal {
 public:
  enum class End : std::uint8_t { caller, answerer };

  CallSeal(End end, std::string_view session_key, std::string_view session_id, std::uint64_t call);
  ~CallSeal();
  CallSeal(const CallSeal&) = delete;
  CallSeal& operator=(const CallSeal&) = delete;

  std::string seal(std::string_view text);
  /// Decrypts a message. Returns nothing if it is forged or out of order.
  std::optional<std::string> open(std::string_view sealed);

 private:
  std::string out_key_, in_key_;
  std::uint64_t call_;
  std::uint32_t sent_{0}, received_{0};
};

/// Encrypts `request` if the session's version supports encryption. Returns null otherwise.
/// A `bulk` request is understood only by nodes that know raw bytes in calls.
std::unique_ptr<CallSeal> seal_request(const ClientSession& session, std::uint64_t call,
                                       control::v1::CallRequest& request, bool bulk = false);

/// The part of a request that the call's proof covers, in addition to the method. Of a bulk
/// request it is only the tag of the encryption, which in turn covers every byte.
std::string proved_part(const control::v1::CallRequest& request);

}  // namespace warren::transport

#pragma once
// Encryption of one control call between the two ends of a session (kSealedVersion on):
// AES-256-GCM, one key for each direction by HKDF from the session's key, and nonces that count.
// Private to cluster/transport.

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "cluster/transport/auth/client_handshake.h"
#include "proto/control.pb.h"

namespace warren::transport {

/// One call as one of its ends sees it.
/// Requires: `call` is used once in its session, which SessionTable sees to; messages come in their
/// order. Owner: one thread at a time.
class CallSeal {
 public:
  enum class End : std::uint8_t { caller, answerer };

  CallSeal(End end, std::string_view session_key, std::string_view session_id, std::uint64_t call);
  ~CallSeal();
  CallSeal(const CallSeal&) = delete;
  CallSeal& operator=(const CallSeal&) = delete;

  std::string seal(std::string_view text);
  /// Nothing when the other end did not say this, or not as its next message.
  std::optional<std::string> open(std::string_view sealed);

 private:
  std::string out_key_, in_key_;
  std::uint64_t call_;
  std::uint32_t sent_{0}, received_{0};
};

/// Encrypts `request` where the session's version has that; null where calls are plain.
std::unique_ptr<CallSeal> seal_request(const ClientSession& session, std::uint64_t call,
                                       control::v1::CallRequest& request);

/// What the proof of a call covers besides the method.
const std::string& proved_part(const control::v1::CallRequest& request);

}  // namespace warren::transport

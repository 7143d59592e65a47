#pragma once
// The first bytes of a direct connection between two nodes (direct.h). They name the stream whose
// frames the connection carries, and prove that the sender holds the stream's session. Pure.

#include <cstdint>
#include <string>
#include <string_view>

namespace warren::transport {

inline constexpr char kDirectMethod[] = "warren direct connection";
inline constexpr char kDirectLabel[] = "warren direct accept";
/// The proof with this label is never sent. It binds TLS on the connection to the session.
inline constexpr char kDirectTlsLabel[] = "warren direct tls";

struct DirectGreeting {
  std::string session_id;   ///< kSessionIdBytes
  std::uint64_t number{0};  ///< of this greeting among the session's calls
  std::uint64_t stream{0};  ///< the number with which the stream was opened
  std::string proof;        ///< call_proof of kDirectMethod over direct_request(stream)
};

inline constexpr std::size_t kDirectGreetingBytes = 72;

/// The data that both sides' proofs cover, in addition to the session and the number.
std::string direct_request(std::uint64_t stream);
std::string greeting_bytes(const DirectGreeting& greeting);
/// Requires: greets(bytes) == Greets::directly.
DirectGreeting read_greeting(std::string_view bytes);

enum class Greets {
  unclear,   ///< more bytes are needed
  directly,  ///< a whole greeting
  otherwise  ///< HTTP/2, TLS or anything else: gRPC's
};
/// Classifies a connection by the bytes received so far.
Greets greets(std::string_view bytes);

}  // namespace warren::transport

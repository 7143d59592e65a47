#pragma once
// Pure: the first bytes of a direct connection between two nodes (direct.h). They name the stream
// for which it carries the frames, and prove the stream's session.

#include <cstdint>
#include <string>
#include <string_view>

namespace warren::transport {

inline constexpr char kDirectMethod[] = "warren direct connection";
inline constexpr char kDirectLabel[] = "warren direct accept";

struct DirectGreeting {
  std::string session_id;   ///< kSessionIdBytes
  std::uint64_t number{0};  ///< of this greeting among the session's calls
  std::uint64_t stream{0};  ///< the number with which the stream was opened
  std::string proof;        ///< call_proof of kDirectMethod over direct_request(stream)
};

inline constexpr std::size_t kDirectGreetingBytes = 72;

/// What the proofs of both sides cover, beside session and number.
std::string direct_request(std::uint64_t stream);
std::string greeting_bytes(const DirectGreeting& greeting);
/// Requires: greets(bytes) == Greets::directly.
DirectGreeting read_greeting(std::string_view bytes);

enum class Greets {
  unclear,   ///< more bytes will tell
  directly,  ///< a whole greeting
  otherwise  ///< HTTP/2, TLS or anything else: gRPC's
};
/// Shape: `bytes` as they came so far.
Greets greets(std::string_view bytes);

}  // namespace warren::transport

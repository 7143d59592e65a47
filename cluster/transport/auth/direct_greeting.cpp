#include "cluster/transport/auth/direct_greeting.h"

#include "base/assert.h"
#include "base/bytes.h"
#include "cluster/transport/auth/handshake.h"

namespace warren::transport {
namespace {

/// Neither HTTP/2 ("PRI ") nor TLS (0x16) begins like this. The digit is the version.
constexpr std::string_view kMagic = "WARREN1\n";
static_assert(kDirectGreetingBytes ==
              kMagic.size() + kSessionIdBytes + 2 * sizeof(std::uint64_t) + kProofBytes);

}  // namespace

std::string direct_request(std::uint64_t stream) {
  std::string text;
  ByteWriter(text).u64(stream);
  return text;
}

std::string greeting_bytes(const DirectGreeting& greeting) {
  WARREN_ASSERT(greeting.session_id.size() == kSessionIdBytes &&
                greeting.proof.size() == kProofBytes);
  std::string text;
  ByteWriter out(text);
  out.bytes(kMagic);
  out.bytes(greeting.session_id);
  out.u64(greeting.number);
  out.u64(greeting.stream);
  out.bytes(greeting.proof);
  return text;
}

DirectGreeting read_greeting(std::string_view bytes) {
  WARREN_ASSERT(greets(bytes) == Greets::directly);
  ByteReader in(bytes.substr(kMagic.size()));
  DirectGreeting greeting;
  greeting.session_id = in.bytes(kSessionIdBytes);
  greeting.number = in.u64();
  greeting.stream = in.u64();
  greeting.proof = in.bytes(kProofBytes);
  return greeting;
}

Greets greets(std::string_view bytes) {
  const std::string_view begin = bytes.substr(0, kMagic.size());
  if (begin != kMagic.substr(0, begin.size())) return Greets::otherwise;
  return bytes.size() < kDirectGreetingBytes ? Greets::unclear : Greets::directly;
}

}  // namespace warren::transport

#include "cluster/transport/auth/call_seal.h"

#include <limits>

#include "base/assert.h"
#include "base/bytes.h"
#include "cluster/transport/auth/crypto.h"

namespace warren::transport {
namespace {

/// Stands in place of the method outside the encryption. The proof covers it.
constexpr std::string_view kBulkCallMark = "bulk";
constexpr std::size_t kBulkCallTagBytes = 16;

constexpr std::string_view kToAnswerer = "warren call request v2";
constexpr std::string_view kToCaller = "warren call answer v2";

/// A nonce is never reused with a key, because it combines the call's number with the message's
/// number within the call.
std::string nonce_of(std::uint64_t call, std::uint32_t& message) {
  WARREN_ASSERT(message != std::numeric_limits<std::uint32_t>::max());
  std::string nonce;
  ByteWriter to(nonce);
  to.u64(call);
  to.u32(message++);
  return nonce;
}

}  // namespace

CallSeal::CallSeal(End end, std::string_view session_key, std::string_view session_id,
                   std::uint64_t call)
    : out_key_(hkdf_sha256(session_key, session_id, end == End::caller ? kToAnswerer : kToCaller)),
      in_key_(hkdf_sha256(session_key, session_id, end == End::caller ? kToCaller : kToAnswerer)),
      call_(call) {}

CallSeal::~CallSeal() {
  wipe(out_key_);
  wipe(in_key_);
}

std::string CallSeal::seal(std::string_view text) {
  return encrypt(out_key_, nonce_of(call_, sent_), text);
}

std::optional<std::string> CallSeal::open(std::string_view sealed) {
  return decrypt(in_key_, nonce_of(call_, received_), sealed);
}

std::unique_ptr<CallSeal> seal_request(const ClientSession& session, std::uint64_t call,
                                       control::v1::CallRequest& request, bool bulk) {
  if (session.version < kSealedVersion) return nullptr;
  auto seal =
      std::make_unique<CallSeal>(CallSeal::End::caller, session.key, session.session_id, call);
  std::string text = request.SerializeAsString();
  request.Clear();
  request.set_sealed(seal->seal(text));
  if (bulk) request.set_method(std::string(kBulkCallMark));
  wipe(text);
  return seal;
}

std::string proved_part(const control::v1::CallRequest& request) {
  const std::string& sealed = request.sealed();
  if (sealed.empty()) return request.args_json();
  if (request.method() != kBulkCallMark || sealed.size() < kBulkCallTagBytes) return sealed;
  return sealed.substr(sealed.size() - kBulkCallTagBytes);
}

}  // namespace warren::transport

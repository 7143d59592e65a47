// Encryption of control calls: the published test vectors, and that only the peer's next message
// can be decrypted.
#include "cluster/transport/auth/call_seal.h"

#include "cluster/transport/auth/crypto.h"
#include "tests/cluster/transport/support.h"

namespace warren::transport {
namespace {

using End = CallSeal::End;

std::string from_hex(std::string_view text) {
  std::string out;
  for (std::size_t i = 0; i + 1 < text.size(); i += 2)
    out += static_cast<char>(std::stoi(std::string(text.substr(i, 2)), nullptr, 16));
  return out;
}

TEST(CallSealTest, KeysAreThoseOfRfc5869) {
  EXPECT_EQ(to_hex(hkdf_sha256(std::string(22, '\x0b'), from_hex("000102030405060708090a0b0c"),
                               from_hex("f0f1f2f3f4f5f6f7f8f9"))),
            "3cb25f25faacd57a90434f64d0362f2a2d2d0a90cf1a5a4c5db02d56ecc4c5bf");
}

TEST(CallSealTest, TheCipherIsThatOfTheGcmSpecification) {
  const std::string key(32, '\0'), nonce(12, '\0'), text(16, '\0');
  const std::string sealed = encrypt(key, nonce, text);
  EXPECT_EQ(to_hex(sealed), "cea7403d4d606b6e074ec5d3baf39d18d0d1c8a799996bf0265b98b5d48ab919");
  EXPECT_EQ(decrypt(key, nonce, sealed), text);
  EXPECT_EQ(to_hex(encrypt(key, nonce, "")), "530f8afbc74536b9a963b4f1c4cb738b");
  EXPECT_EQ(decrypt(key, nonce, encrypt(key, nonce, "")), "");
  EXPECT_FALSE(decrypt(key, nonce, "short"));
}

TEST(CallSealTest, OnlyTheNextMessageOfTheOtherEndOpens) {
  const auto end = [](End which, std::uint64_t call) {
    return CallSeal(which, "key", "session", call);
  };
  CallSeal caller = end(End::caller, 1), answerer = end(End::answerer, 1);
  EXPECT_EQ(answerer.open(caller.seal("question")), "question");
  const std::string first = answerer.seal("row"), second = answerer.seal("row");
  EXPECT_NE(first, second);
  EXPECT_EQ(caller.open(first), "row");
  EXPECT_EQ(caller.open(second), "row");
  EXPECT_FALSE(caller.open(second)) << "a second time";
  EXPECT_FALSE(end(End::caller, 1).open(second)) << "the first is missing";
  EXPECT_FALSE(end(End::caller, 2).open(first)) << "of another call";
  EXPECT_FALSE(end(End::answerer, 1).open(first)) << "sent back to who said it";
  for (std::size_t i = 0; i < first.size(); ++i) {
    std::string changed = first;
    changed[i] = static_cast<char>(changed[i] ^ 1);
    EXPECT_FALSE(end(End::caller, 1).open(changed)) << i;
  }
}

TEST(CallSealTest, TheProofOfABulkRequestCoversTheTagAndTheTagCoversTheBytes) {
  ClientSession session;
  session.session_id = "session";
  session.key = "key";
  session.version = kSealedVersion;
  for (const bool bulk : {false, true}) {
    control::v1::CallRequest request;
    request.set_method("load_contents");
    request.set_args_json(std::string(1000, 'x'));
    ASSERT_NE(seal_request(session, 1, request, bulk), nullptr);
    std::string sealed = request.sealed();
    EXPECT_EQ(proved_part(request), bulk ? sealed.substr(sealed.size() - 16) : sealed);
    EXPECT_EQ(request.method().empty(), !bulk) << "an ordinary call is as in earlier releases";
    EXPECT_TRUE(CallSeal(End::answerer, "key", "session", 1).open(sealed));
    sealed[500] ^= 1;
    EXPECT_FALSE(CallSeal(End::answerer, "key", "session", 1).open(sealed));
  }
}

}  // namespace
}  // namespace warren::transport

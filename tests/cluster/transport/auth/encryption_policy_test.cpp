#include "cluster/transport/auth/encryption_policy.h"

#include <gmock/gmock.h>

#include "tests/cluster/transport/support.h"

namespace warren::transport {
namespace {

constexpr SessionTerms kEarlierClear{2, Wire::clear}, kEarlierTls{2, Wire::tls};
constexpr SessionTerms kCurrentClear{kEncryptedVersion, Wire::clear};

bool admits(const EncryptionPolicy& policy, const char* role, SessionTerms terms,
            bool is_local = false) {
  return policy.check_client("a@h", identity("b@h", role), terms, is_local).has_value();
}

TEST(EncryptionPolicy, CurrentProgramsUseClearTextOnlyIfBothTurnEncryptionOff) {
  using enum EncryptionMode;
  for (const EncryptionMode mode : {off, optional, on, required}) {
    const EncryptionPolicy policy{.mode = mode};
    EXPECT_EQ(admits(policy, "node", kCurrentClear), mode == off);
    EXPECT_EQ(admits(policy, "ctl", kCurrentClear, true), mode == off);
    EXPECT_EQ(policy.check_server(identity("b@h"), kCurrentClear).has_value(), mode == off);
    EXPECT_TRUE(admits(policy, "node", {kEncryptedVersion, Wire::tls}));
    EXPECT_THAT(policy.wires(kEncryptedVersion), testing::Contains(Wire::tls));
  }
}

TEST(EncryptionPolicy, OnlyEarlierToolsOnTheSameHostMayUseClearText) {
  const EncryptionPolicy policy;
  EXPECT_FALSE(admits(policy, "node", kEarlierClear, true));
  EXPECT_FALSE(admits(policy, "ctl", kEarlierClear));
  EXPECT_TRUE(admits(policy, "ctl", kEarlierClear, true));
}

TEST(EncryptionPolicy, OptionalAdmitsEarlierToolsOnEveryHost) {
  const EncryptionPolicy policy{.mode = EncryptionMode::optional};
  EXPECT_TRUE(admits(policy, "ctl", kEarlierClear));
  EXPECT_FALSE(admits(policy, "node", kEarlierClear));
}

TEST(EncryptionPolicy, OnlyACallerThatExpectsEarlierNodesTriesClearText) {
  for (const bool expects : {false, true}) {
    const EncryptionPolicy policy{.expects_earlier_nodes = expects};
    EXPECT_EQ(policy.wires(kEncryptedVersion).front(), Wire::tls);
    EXPECT_EQ(policy.wires(kEncryptedVersion).back(), expects ? Wire::clear : Wire::tls);
    EXPECT_EQ(policy.check_server(identity("b@h"), kEarlierClear).has_value(), expects);
  }
}

TEST(EncryptionPolicy, RequiredMakesNoException) {
  const EncryptionPolicy policy{.mode = EncryptionMode::required};
  EXPECT_THAT(policy.wires(kEncryptedVersion), testing::ElementsAre(Wire::tls));
  EXPECT_FALSE(admits(policy, "ctl", kEarlierClear, true));
  EXPECT_FALSE(admits(policy, "node", kEarlierClear, true));
}

TEST(EncryptionPolicy, TlsOfAnEarlierReleaseNeedsVerifiedCertificates) {
  for (const bool verifies : {false, true}) {
    const EncryptionPolicy policy{.verifies_certificates = verifies};
    EXPECT_EQ(admits(policy, "ctl", kEarlierTls), verifies);
    EXPECT_EQ(policy.check_server(identity("b@h"), kEarlierTls).has_value(), verifies);
  }
}

}  // namespace
}  // namespace warren::transport

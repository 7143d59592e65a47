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

TEST(EncryptionPolicy, TheFlagEndsClearTextExceptForToolsOnTheSameHost) {
  for (const bool flag : {false, true}) {
    const EncryptionPolicy policy{.flag_enabled = flag, .has_other_members = true};
    EXPECT_EQ(admits(policy, "node", kEarlierClear, true), !flag);
    EXPECT_EQ(admits(policy, "ctl", kEarlierClear), !flag);
    EXPECT_TRUE(admits(policy, "ctl", kEarlierClear, true));
    EXPECT_EQ(policy.wires(kEncryptedVersion).back(), flag ? Wire::tls : Wire::clear);
  }
}

TEST(EncryptionPolicy, ALoneNodeCanStillJoinEarlierNodes) {
  const EncryptionPolicy policy{.flag_enabled = true};
  EXPECT_THAT(policy.wires(kEncryptedVersion), testing::ElementsAre(Wire::tls, Wire::clear));
  EXPECT_TRUE(policy.check_server(identity("b@h"), kEarlierClear));
  EXPECT_FALSE(admits(policy, "ctl", kEarlierClear));
}

TEST(EncryptionPolicy, RequiredMakesNoException) {
  const EncryptionPolicy policy{.mode = EncryptionMode::required};
  EXPECT_THAT(policy.wires(kEncryptedVersion), testing::ElementsAre(Wire::tls));
  EXPECT_FALSE(admits(policy, "ctl", kEarlierClear, true));
  EXPECT_FALSE(admits(policy, "node", kEarlierClear, true));
}

TEST(EncryptionPolicy, TlsOfAnEarlierReleaseNeedsVerifiedCertificates) {
  for (const bool verifies : {false, true}) {
    const EncryptionPolicy policy{.verifies_certificates = verifies, .flag_enabled = true};
    EXPECT_EQ(admits(policy, "ctl", kEarlierTls), verifies);
    EXPECT_EQ(policy.check_server(identity("b@h"), kEarlierTls).has_value(), verifies);
  }
}

}  // namespace
}  // namespace warren::transport

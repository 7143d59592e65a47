// The backend oauth2 with a fake issuer and a clock that the test moves.

#include "node/logins/oauth/oauth_backend.h"

#include <gtest/gtest.h>
#include <openssl/hmac.h>
#include <openssl/x509.h>

#include <array>
#include <deque>
#include <optional>
#include <tuple>
#include <utility>

#include "base/encoding.h"
#include "node/access/json_web_key.h"
#include "node/logins/oauth/issuer_keys.h"
#include "node/outbound/http.h"
#include "tests/node/access/token_fixture.h"

namespace warren::logins {
namespace {

using namespace access::testing_keys;
using access::Permission;

constexpr const char* kClaims = R"({"aud":"mq","sub":"me"})";
constexpr const char* kDiscoveryUrl = "https://issuer/.well-known/openid-configuration";
constexpr const char* kMetadata = R"({"jwks_uri":"https://issuer/keys"})";

/// In these tests the secret of a key is its id.
std::string signed_by(const std::string& id, std::string_view claims = kClaims) {
  const std::string text = unsigned_token("HS256", claims, R"(,"kid":")" + id + '"');
  std::array<unsigned char, 32> mac{};
  HMAC(EVP_sha256(), id.data(), static_cast<int>(id.size()),
       reinterpret_cast<const unsigned char*>(text.data()), text.size(), mac.data(), nullptr);
  return text + "." + base64url(std::string(mac.begin(), mac.end()));
}

std::string secret_key(const std::string& id) {
  return R"({"kty":"oct","kid":")" + id + R"(","k":")" + base64url(id) + "\"}";
}

std::string key_set(const std::vector<std::string>& ids) {
  std::string keys;
  for (const std::string& id : ids) keys += (keys.empty() ? "" : ",") + secret_key(id);
  return R"({"keys":[)" + keys + "]}";
}

class OAuthBackendTest : public ::testing::Test, public outbound::HttpClient, public Logger {
 protected:
  using Outcome = std::shared_ptr<std::optional<Result<access::RemoteUser>>>;

  OAuthBackendTest() {
    settings.resource_server_id = "mq";
    settings.providers[""].discovery_url = kDiscoveryUrl;
    settings.providers[""].algorithms = {"HS256"};
  }

  void send(outbound::HttpRequest request, outbound::HttpDone done) override {
    asked.emplace_back(request.url, std::move(done));
  }
  bool enabled(LogLevel level, LogArea) const override { return level >= LogLevel::warning; }
  void write(LogLevel, LogArea, std::string_view line) override { warnings.emplace_back(line); }

  void start() {
    const auto after = [this](Millis delay, std::function<void()> work) {
      timers.emplace_back(delay, std::move(work));
    };
    const auto in_slices = [this](std::function<bool()> step) { tasks.push_back(std::move(step)); };
    backend = make_oauth_backend(settings, {*this, clock, *this, after, in_slices}).value();
  }
  void start_with(const std::vector<std::string>& ids) {
    start();
    EXPECT_EQ(answer(kMetadata), kDiscoveryUrl);
    EXPECT_EQ(answer(key_set(ids)), "https://issuer/keys");
  }
  /// Answers the only open request, and returns its URL.
  std::string answer_with(Result<outbound::HttpResponse> response) {
    EXPECT_EQ(asked.size(), 1U);
    if (asked.empty()) return {};
    const auto request = asked.front();
    asked.pop_front();
    request.second(std::move(response));
    while (runs_tasks && !tasks.empty()) step();
    return request.first;
  }
  void step() {
    if (!tasks.at(0)()) tasks.pop_front();
  }
  std::string answer(const std::string& body, int status = 200) {
    return answer_with(outbound::HttpResponse{status, body});
  }
  Millis fire_timer() {
    EXPECT_EQ(timers.size(), 1U);
    const auto timer = timers.at(0);
    timers.clear();
    timer.second();
    return timer.first;
  }
  Outcome login(const std::string& token) {
    auto outcome = std::make_shared<Outcome::element_type>();
    backend->authenticate({.user = "", .password = token, .now_s = clock.wall_ms() / 1000},
                          [outcome](Result<access::RemoteUser> user) {
                            EXPECT_FALSE(outcome->has_value());
                            outcome->emplace(std::move(user));
                          });
    return outcome;
  }
  static std::string state(const Outcome& outcome) {
    if (!outcome->has_value()) return "waits";
    const auto& user = outcome->value();
    return user ? "accepted" : user.error().code == Errc::unauthenticated ? "refused" : "failed";
  }
  std::string state_of(const std::string& token) { return state(login(token)); }

  config::OAuthSettings settings;
  ManualClock clock;
  std::deque<std::pair<std::string, outbound::HttpDone>> asked;
  std::vector<std::pair<Millis, std::function<void()>>> timers;
  std::deque<std::function<bool()>> tasks;
  bool runs_tasks{true};  ///< after each answer of the issuer
  std::vector<std::string> warnings;
  std::shared_ptr<access::RemoteBackend> backend;
};

TEST_F(OAuthBackendTest, EveryRotationIsFollowedAtOnce) {
  start_with({"k0"});
  for (int round = 1; round < 3 * IssuerKeys::kFetchBurst; ++round) {
    const std::string id = "k" + std::to_string(round);
    const Outcome first = login(signed_by(id)), second = login(signed_by(id));
    EXPECT_EQ(state(first), "waits");
    answer(key_set({id}));
    EXPECT_EQ(state(first) + state(second), "acceptedaccepted");
    EXPECT_EQ(state_of(signed_by(id)), "accepted");
  }
  EXPECT_TRUE(asked.empty());
}

TEST_F(OAuthBackendTest, UnknownKeysAreFetchedAtABoundedRate) {
  start_with({"a"});
  const auto fetches_of_a_flood = [this] {
    int fetches = 0;
    for (int number = 0; number < 20; ++number) {
      const Outcome outcome = login(signed_by(std::to_string(number)));
      for (; !asked.empty(); ++fetches) answer(key_set({"a"}));
      EXPECT_EQ(state(outcome), "refused");
    }
    return fetches;
  };
  EXPECT_EQ(fetches_of_a_flood(), IssuerKeys::kFetchBurst);
  clock.advance(IssuerKeys::kFetchPauseMs);
  EXPECT_EQ(fetches_of_a_flood(), 1);
  clock.advance(1000 * IssuerKeys::kFetchPauseMs);
  EXPECT_EQ(fetches_of_a_flood(), IssuerKeys::kFetchBurst);
}

TEST_F(OAuthBackendTest, AFetchThatIsOlderThanTheTokenIsRepeated) {
  start_with({"a"});
  fire_timer();
  const Outcome outcome = login(signed_by("b"));
  answer(key_set({"a"}));
  EXPECT_EQ(state(outcome), "waits");
  answer(key_set({"a", "b"}));
  EXPECT_EQ(state(outcome), "accepted");
}

TEST_F(OAuthBackendTest, KnownKeysOutliveFailuresAndEachCauseIsLoggedOnce) {
  settings.providers[""].jwks_uri = "https://issuer/direct?secret=1";
  start();
  answer(key_set({"a"}));
  for (int round = 0; round < 2; ++round)
    for (const auto& [body, status] : {std::pair{"<html>", 200},
                                       {R"({"keys":7})", 200},
                                       {R"({"keys":[7]})", 200},
                                       {R"({"keys":[]})", 503}}) {
      clock.advance(IssuerKeys::kFetchPauseMs);
      const Outcome outcome = login(signed_by("b"));
      EXPECT_EQ(state_of(signed_by("a")), "accepted");
      answer(body, status);
      EXPECT_EQ(state(outcome), "failed") << body;
    }
  ASSERT_EQ(warnings.size(), 3U);
  EXPECT_EQ(warnings[0].find("secret"), std::string::npos);
}

TEST_F(OAuthBackendTest, TheRefreshDropsAWithdrawnKeyAndFindsAMovedKeySet) {
  start_with({"a"});
  EXPECT_EQ(fire_timer(), settings.key_refresh_ms);
  answer("", 404);
  EXPECT_EQ(fire_timer(), IssuerKeys::kRetryMs);
  EXPECT_EQ(answer(R"({"jwks_uri":"https://issuer/moved"})"), kDiscoveryUrl);
  EXPECT_EQ(answer(key_set({"b"})), "https://issuer/moved");
  const Outcome withdrawn = login(signed_by("a"));
  answer(key_set({"b"}));
  EXPECT_EQ(state(withdrawn), "refused");
}

TEST_F(OAuthBackendTest, KeysAreNeverFetchedWithoutTls) {
  start();
  const Outcome outcome = login(signed_by("a"));
  answer(R"({"jwks_uri":"http://issuer/keys"})");
  EXPECT_TRUE(asked.empty());
  EXPECT_EQ(state(outcome), "failed");
}

TEST_F(OAuthBackendTest, OnlyTokensThatNeedAKeyWaitAndTheirNumberIsBounded) {
  settings.providers[""].signing_keys["own"] = secret_key("own");
  start();
  EXPECT_EQ(state_of("password"), "refused");
  EXPECT_EQ(state_of(signed_by("own")), "accepted");
  EXPECT_EQ(state_of(signed_by("a", R"({"aud":"other"})")), "refused");
  EXPECT_EQ(state_of(unsigned_token("none", kClaims) + "."), "refused");
  const std::string token = signed_by("a");
  for (std::size_t count = 0; count < IssuerKeys::kWaitingMax; ++count)
    ASSERT_EQ(state_of(token), "waits");
  EXPECT_NE(state_of(token), "waits");
}

TEST_F(OAuthBackendTest, EachStepAnswersOneWaitingLoginAndTheOthersStillCount) {
  start_with({});
  std::vector<Outcome> outcomes(IssuerKeys::kWaitingMax);
  for (Outcome& outcome : outcomes) outcome = login(signed_by("a"));
  runs_tasks = false;
  answer(key_set({"a"}));
  EXPECT_EQ(state_of(signed_by("b")), "refused");
  for (const Outcome& outcome : outcomes) {
    ASSERT_EQ(state(outcome), "waits");
    step();
    ASSERT_EQ(state(outcome), "accepted");
  }
  EXPECT_TRUE(tasks.empty());
}

TEST_F(OAuthBackendTest, LateLoginsShareOneFurtherFetchEvenIfItEndsBetweenTheirSteps) {
  start_with({"a"});
  fire_timer();
  const Outcome first = login(signed_by("b")), second = login(signed_by("c")),
                third = login(signed_by("d"));
  runs_tasks = false;
  answer(key_set({"a"}));
  step();
  step();
  runs_tasks = true;
  answer(key_set({"b"}));
  EXPECT_EQ(state(first) + state(second) + state(third), "acceptedrefusedrefused");
  EXPECT_TRUE(asked.empty());
}

TEST_F(OAuthBackendTest, ATokenThatExpiresWhileItWaitsIsRefused) {
  start_with({});
  const std::string expiry = std::to_string(clock.wall_ms() / 1000 + 2);
  const Outcome outcome = login(signed_by("a", R"({"aud":"mq","exp":)" + expiry + "}"));
  clock.advance(3000);
  answer(key_set({"a"}));
  EXPECT_EQ(state(outcome), "refused");
}

TEST_F(OAuthBackendTest, ADestroyedBackendAnswersNobody) {
  start_with({});
  backend->authenticate({.user = "", .password = signed_by("a")},
                        [this](const Result<access::RemoteUser>&) { backend.reset(); });
  const Outcome outcome = login(signed_by("a"));
  answer(key_set({"a"}));
  fire_timer();
  EXPECT_EQ(state(outcome), "waits");
  EXPECT_TRUE(asked.empty());
}

TEST_F(OAuthBackendTest, APublishedSecretCountsOnlyIfItsAlgorithmIsNamed) {
  settings.providers[""].algorithms.clear();
  settings.providers[""].signing_keys["own"] = secret_key("own");
  start_with({"a"});
  EXPECT_EQ(state_of(signed_by("a")), "refused");
  EXPECT_EQ(state_of(signed_by("own")), "accepted");
}

TEST_F(OAuthBackendTest, OddKeysDoNotSpoilTheSet) {
  settings.providers[""].default_key = "a";
  start();
  answer(kMetadata);
  answer(R"({"keys":[{"kty":"oct","use":"enc","kid":"a","k":"eA"},{"kty":"new","kid":"b"},)"
         R"({"kid":"retired"},7,null,[],{"kty":7,"kid":7},{"kid":"a"},{"kty":"new","kid":"a"},)" +
         secret_key("a") + "]}");
  EXPECT_EQ(state_of(signed_by("a")), "accepted");
  const Outcome unusable = login(signed_by("b"));
  answer(R"({"keys":[{"kty":"new","kid":"b"}]})");
  EXPECT_EQ(state(unusable), "refused");
}

TEST_F(OAuthBackendTest, EachResourceServerTakesOnlyTheKeysOfItsProvider) {
  settings.resource_server_id.clear();
  for (const char* id : {"dev", "prod"}) {
    config::ResourceServerSettings& server = settings.resource_servers.emplace_back();
    server.resource_server_id = server.provider_id = id;
    server.verify_audience = server.provider_id == "prod";
    settings.providers[id].signing_keys[id] = secret_key(id);
  }
  start();
  EXPECT_TRUE(asked.empty());
  EXPECT_EQ(state_of(signed_by("prod", R"({"aud":"prod"})")), "accepted");
  EXPECT_EQ(state_of(signed_by("dev", R"({"aud":"prod"})")), "refused");
  EXPECT_EQ(state_of(signed_by("dev", "{}")), "accepted");
  EXPECT_EQ(state_of(signed_by("prod", "{}")), "refused");
}

TEST_F(OAuthBackendTest, AuthorizationDetailsGivePermissionsAndTags) {
  settings.resource_server_type = "rabbitmq";
  start_with({"a"});
  const Outcome outcome = login(signed_by("a", R"({"aud":"mq","authorization_details":[7,
      {"type":"rabbitmq","actions":["read","monitoring","impersonator"],
       "locations":["vrn/cluster:m*/vhost:one/queue:q*","cluster:other/vhost:two","vhost:three",
                    "cluster:mq/vhost:four/queue:a/exchange:b"]},
      {"type":"rabbitmq","actions":"write","locations":"cluster:mq/vhost:one/exchange:x/routing-key:k"},
      {"type":"rabbitmq","actions":"administrator","locations":"cluster:other"},
      {"type":"bank","actions":"configure","locations":"cluster:mq"}]})"));
  ASSERT_EQ(state(outcome), "accepted");
  const access::TokenLogin& token = *outcome->value()->token;
  EXPECT_EQ(token.tags, std::vector<std::string>{"monitoring"});
  EXPECT_TRUE(token.can("one", Permission::read, "q1"));
  EXPECT_FALSE(token.can("one", Permission::read, "x"));
  EXPECT_FALSE(token.can("one", Permission::configure, "q1"));
  EXPECT_TRUE(token.can_use_topic("one", "x", "k", Permission::write));
  EXPECT_FALSE(token.can_use_topic("one", "x", "other", Permission::write));
  for (const char* vhost : {"two", "three", "four"}) EXPECT_FALSE(token.enters(vhost)) << vhost;
}

std::string number_member(const Key& key, const char* member, const char* parameter) {
  BIGNUM* number = nullptr;
  EVP_PKEY_get_bn_param(key.get(), parameter, &number);
  std::string bytes(static_cast<std::size_t>(BN_num_bytes(number)), '\0');
  BN_bn2bin(number, reinterpret_cast<unsigned char*>(bytes.data()));
  BN_free(number);
  return fmt::format(R"(,"{}":"{}")", member, base64url(bytes));
}

std::string certificate_of(const Key& key) {
  const std::unique_ptr<X509, decltype(&X509_free)> certificate(X509_new(), X509_free);
  X509_gmtime_adj(X509_getm_notBefore(certificate.get()), 0);
  X509_gmtime_adj(X509_getm_notAfter(certificate.get()), 0);
  X509_set_pubkey(certificate.get(), key.get());
  X509_sign(certificate.get(), key.get(), EVP_sha256());
  std::string der(static_cast<std::size_t>(i2d_X509(certificate.get(), nullptr)), '\0');
  auto* into = reinterpret_cast<unsigned char*>(der.data());
  i2d_X509(certificate.get(), &into);
  return to_base64(der);
}

void expect_verifies(const std::string& members, const char* algorithm,
                     const std::string& signature) {
  const auto key = access::read_signing_key("{" + members + "}");
  ASSERT_TRUE(key) << members;
  EXPECT_TRUE(key->verifies(algorithm, "text", signature)) << members;
  EXPECT_FALSE(key->verifies(algorithm, "other", signature)) << members;
  EXPECT_FALSE(key->verifies("HS256", "text", signature)) << members;
}

/// All keys have the id "k".
class SharedKeyIdTest : public OAuthBackendTest {
 protected:
  struct Signer {
    Key key;
    std::string algorithm;

    std::string token(std::string_view claims = kClaims, const char* id = R"(,"kid":"k")") const {
      const std::string text = unsigned_token(algorithm, claims, id);
      const bool is_long = algorithm == "ES384";
      const std::size_t number_bytes = algorithm == "RS256" ? 0 : is_long ? 48 : 32;
      return text + "." +
             base64url(sign(key, is_long ? EVP_sha384() : EVP_sha256(), text, false, number_bytes));
    }
  };

  SharedKeyIdTest() {
    settings.providers[""].algorithms.clear();
    settings.providers[""].jwks_uri = "https://issuer/keys";
  }

  void publish(const std::vector<Signer>& signers, const char* id = R"("kid":"k",)") {
    std::string keys;
    for (const Signer& signer : signers)
      keys += fmt::format(R"({}{{{}"kty":"{}","x5c":["{}"]}})", keys.empty() ? "" : ",", id,
                          signer.algorithm == "RS256" ? "RSA" : "EC", certificate_of(signer.key));
    answer(R"({"keys":[)" + keys + "]}");
  }

  const Signer rsa{rsa_key(), "RS256"}, longer{ec_key("P-384"), "ES384"};
  const Signer curve{ec_key("P-256"), "ES256"}, other{ec_key("P-256"), "ES256"};
};

TEST_F(SharedKeyIdTest, EachKeyOfAnIdIsAccepted) {
  start();
  publish({rsa, curve, longer, other});
  for (const Signer& signer : {rsa, curve, longer, other})
    EXPECT_EQ(state_of(signer.token()), "accepted") << signer.algorithm;
  EXPECT_EQ(state_of(curve.token(R"({"aud":"mq","exp":-1})")), "refused");
  EXPECT_TRUE(asked.empty());
}

TEST_F(SharedKeyIdTest, EachKeyWithoutAnIdIsAccepted) {
  start();
  publish({curve, other}, "");
  for (const Signer& signer : {curve, other})
    EXPECT_EQ(state_of(signer.token(kClaims, "")), "accepted");
}

TEST_F(SharedKeyIdTest, ANewKeyUnderAKnownIdIsFetchedAtOnce) {
  start();
  publish({rsa});
  for (const Signer& signer : {curve, other, longer, rsa, curve}) {
    const Outcome outcome = login(signer.token());
    publish({signer});
    EXPECT_EQ(state(outcome), "accepted") << signer.algorithm;
  }
}

TEST_F(SharedKeyIdTest, ForgedTokensCauseABoundedNumberOfFetches) {
  start();
  publish({rsa, curve});
  int fetches = 0;
  for (int round = 0; round < 3 * IssuerKeys::kFetchBurst; ++round) {
    const Outcome outcome = login(other.token());
    for (; !asked.empty(); ++fetches) publish({rsa, curve});
    EXPECT_EQ(state(outcome), "refused");
  }
  EXPECT_EQ(fetches, IssuerKeys::kFetchBurst);
}

TEST_F(SharedKeyIdTest, AConfiguredKeyHidesOnlyFetchedKeysOfItsKind) {
  settings.providers[""].signing_keys["k"] = public_pem(curve.key);
  start();
  publish({other, rsa});
  EXPECT_EQ(state_of(curve.token()), "accepted");
  EXPECT_EQ(state_of(other.token()), "refused");
  EXPECT_EQ(state_of(rsa.token()), "accepted");
}

TEST(JsonWebKeyTest, EveryTypeOfPublicKeyVerifies) {
  const Key rsa = rsa_key();
  const std::string by_rsa = sign(rsa, EVP_sha256(), "text");
  expect_verifies(R"("kty":"RSA")" + number_member(rsa, "n", "n") + R"(,"e":"AQAB")", "RS256",
                  by_rsa);
  expect_verifies(R"("kty":"RSA","x5c":[")" + certificate_of(rsa) + "\"]", "RS256", by_rsa);
  EXPECT_FALSE(
      access::read_signing_key(R"({"kty":"RSA","e":"AQ")" + number_member(rsa, "n", "n") + "}"));
  for (const auto& [curve, algorithm, digest, size] :
       {std::tuple{"P-256", "ES256", EVP_sha256(), 32U},
        {"P-384", "ES384", EVP_sha384(), 48U},
        {"P-521", "ES512", EVP_sha512(), 66U}}) {
    const Key key = ec_key(curve);
    expect_verifies(fmt::format(R"("kty":"EC","crv":"{}"{}{})", curve,
                                number_member(key, "x", "qx"), number_member(key, "y", "qy")),
                    algorithm, sign(key, digest, "text", false, size));
  }
  const Key edwards = ed_key();
  std::string point(32, '\0');
  std::size_t size = point.size();
  EVP_PKEY_get_raw_public_key(edwards.get(), reinterpret_cast<unsigned char*>(point.data()), &size);
  expect_verifies(R"("kty":"OKP","crv":"Ed25519","x":")" + base64url(point) + '"', "EdDSA",
                  sign(edwards, nullptr, "text"));
}

TEST(JsonWebKeyTest, BrokenAndWeakKeysAreRefused) {
  for (const char* text :
       {"", "{", "{}", R"({"kty":7})", R"({"kty":"oct"})", R"({"kty":"oct","k":"?"})",
        R"({"kty":"MAC","value":""})", R"({"kty":"RSA"})", R"({"kty":"RSA","n":"AQAB","e":"AQAB"})",
        R"({"kty":"RSA","x5c":[]})", R"({"kty":"RSA","x5c":["AAAA"]})",
        R"({"kty":"EC","crv":"P-256","x":"AQ","y":"AQ"})", R"({"kty":"EC","x":"AQ","y":"AQ"})",
        R"({"kty":"OKP","crv":"Ed25519","x":"AQ"})"})
    EXPECT_FALSE(access::read_signing_key(text)) << text;
}

}  // namespace
}  // namespace warren::logins

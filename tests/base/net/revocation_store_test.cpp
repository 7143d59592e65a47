// Tests how a RevocationStore reads a folder of lists.

#include "base/net/revocation_store.h"

#include <gtest/gtest.h>
#include <openssl/pem.h>
#include <openssl/ssl.h>
#include <unistd.h>

#include <filesystem>
#include <fstream>
#include <map>
#include <utility>

#include "base/net/tls_filter.h"
#include "base/net/x509.h"

namespace warren::net {
namespace {

using ExtensionTexts = std::vector<std::pair<int, std::string>>;
constexpr std::time_t kListHour = 3600;
constexpr int kAdmitted = X509_V_OK, kRevoked = X509_V_ERR_CERT_REVOKED,
              kNoList = X509_V_ERR_UNABLE_TO_GET_CRL, kOldList = X509_V_ERR_CRL_HAS_EXPIRED;
const std::time_t kTestStart = std::time(nullptr);

template <class Write>
std::string bytes_written_by(const Write& write) {
  const OwnedX509<BIO> out(BIO_new(BIO_s_mem()));
  write(out.get());
  char* data = nullptr;
  const long size = BIO_get_mem_data(out.get(), &data);
  return {data, data + size};
}

std::shared_ptr<X509_EXTENSION> extension_of(int kind, const std::string& text) {
  X509V3_CTX context{};
  X509V3_set_ctx(&context, nullptr, nullptr, nullptr, nullptr, 0);
  X509_EXTENSION* made = X509V3_EXT_nconf_nid(nullptr, &context, kind, text.c_str());
  EXPECT_NE(made, nullptr) << text;
  return {made, X509_EXTENSION_free};
}

std::shared_ptr<ASN1_TIME> hours_from_start(int hours) {
  return {ASN1_TIME_set(nullptr, kTestStart + hours * kListHour), ASN1_TIME_free};
}

struct KeyHolder;
struct ListPlan {
  std::vector<const KeyHolder*> revoked{}, released{};
  int number{1}, from{-1}, until{24}, base{0};
  ExtensionTexts extensions{};
};

/// All certificates have the serial number 7 unless they are given another.
struct KeyHolder {
  std::shared_ptr<EVP_PKEY> key{EVP_PKEY_Q_keygen(nullptr, nullptr, "ED25519"), EVP_PKEY_free};
  SharedCertificate certificate{X509_new(), X509_free};
  Certificates chain{certificate};

  explicit KeyHolder(const std::string& name, const KeyHolder* issuer = nullptr, int serial = 7,
                     ExtensionTexts extensions = {}) {
    X509* made = certificate.get();
    X509_set_version(made, X509_VERSION_3);
    X509_NAME_add_entry_by_txt(X509_get_subject_name(made), "CN", MBSTRING_ASC,
                               reinterpret_cast<const unsigned char*>(name.c_str()), -1, -1, 0);
    const KeyHolder& signer = issuer == nullptr ? *this : *issuer;
    X509_set_issuer_name(made, X509_get_subject_name(signer.certificate.get()));
    ASN1_INTEGER_set(X509_get_serialNumber(made), serial);
    X509_set1_notBefore(made, hours_from_start(-100).get());
    X509_set1_notAfter(made, hours_from_start(100).get());
    X509_set_pubkey(made, key.get());
    if (issuer == nullptr) extensions.emplace_back(NID_basic_constraints, "CA:TRUE");
    for (const auto& [kind, text] : extensions)
      X509_add_ext(made, extension_of(kind, text).get(), -1);
    X509_sign(made, signer.key.get(), nullptr);
    if (issuer != nullptr) chain.insert(chain.end(), issuer->chain.begin(), issuer->chain.end());
  }

  std::string pem() const {
    return bytes_written_by([&](BIO* out) { PEM_write_bio_X509(out, certificate.get()); });
  }
  std::string key_pem() const {
    return bytes_written_by([&](BIO* out) {
      PEM_write_bio_PrivateKey(out, key.get(), nullptr, nullptr, 0, nullptr, nullptr);
    });
  }

  std::string list(const ListPlan& plan = {}) const {
    const OwnedX509<X509_CRL> made(X509_CRL_new());
    X509_CRL_set_version(made.get(), X509_CRL_VERSION_2);
    X509_CRL_set_issuer_name(made.get(), X509_get_subject_name(certificate.get()));
    X509_CRL_set1_lastUpdate(made.get(), hours_from_start(plan.from).get());
    X509_CRL_set1_nextUpdate(made.get(), hours_from_start(plan.until).get());
    ExtensionTexts extensions = plan.extensions;
    extensions.emplace_back(NID_crl_number, "ASN1:INTEGER:" + std::to_string(plan.number));
    if (plan.base != 0)
      extensions.emplace_back(NID_delta_crl, "critical,ASN1:INTEGER:" + std::to_string(plan.base));
    for (const auto& [kind, text] : extensions)
      X509_CRL_add_ext(made.get(), extension_of(kind, text).get(), -1);
    for (const auto* holders : {&plan.revoked, &plan.released})
      for (const KeyHolder* holder : *holders) {
        X509_REVOKED* entry = X509_REVOKED_new();
        X509_REVOKED_set_serialNumber(entry, X509_get_serialNumber(holder->certificate.get()));
        X509_REVOKED_set_revocationDate(entry, hours_from_start(-50).get());
        if (holders == &plan.released)
          X509_REVOKED_add_ext(entry, extension_of(NID_crl_reason, "ASN1:ENUMERATED:8").get(), -1);
        X509_CRL_add0_revoked(made.get(), entry);
      }
    X509_CRL_sign(made.get(), key.get(), nullptr);
    return bytes_written_by([&](BIO* out) { PEM_write_bio_X509_CRL(out, made.get()); });
  }
};

class RevocationStoreTest : public testing::Test {
 protected:
  using States = std::multimap<std::string, ListState>;

  void SetUp() override { std::filesystem::create_directories(folder_ / "lists"); }
  void TearDown() override { std::filesystem::remove_all(folder_); }

  /// The file gets a new inode, so that the change shows within one tick of the clock too.
  std::string write(const std::string& name, const std::string& bytes) const {
    std::ofstream(folder_ / "part") << bytes;
    std::filesystem::rename(folder_ / "part", folder_ / name);
    return folder_ / name;
  }
  bool publish(const std::string& name, const std::string& bytes) {
    write("lists/" + name, bytes);
    return store_.is_on() && store_.refresh(kTestStart);
  }
  void open(RevocationCheck check = RevocationCheck::peer, const std::string& more_roots = {}) {
    check_ = check;
    store_.open({check,
                 {folder_ / "lists"},
                 write("clients.pem", root_.pem() + more_roots),
                 {write("others.pem", other_root_.pem())}},
                kTestStart);
  }
  int judge(const KeyHolder& holder, int hours = 0) {
    return store_.judge(holder.chain, check_, kTestStart + hours * kListHour);
  }
  int judge_on_management_port(const KeyHolder& holder, int hours = 0) {
    return store_.judge(holder.chain, RevocationCheck::best_effort, kTestStart + hours * kListHour);
  }
  std::string_view judge_node(const KeyHolder& holder, int hours = 0) {
    return store_.judge_node(holder.pem(), kTestStart + hours * kListHour);
  }
  States states() {
    store_.refresh(kTestStart);
    States all;
    const auto report = store_.report();
    for (const ListReport& list : report->lists)
      all.emplace(std::filesystem::path(list.file).filename(), list.state);
    return all;
  }

  const std::filesystem::path folder_ =
      std::filesystem::temp_directory_path() / ("revocation-" + std::to_string(getpid()));
  const KeyHolder root_{"root"}, good_{"good", &root_, 2}, stolen_{"stolen", &root_, 3};
  const KeyHolder other_root_{"other"}, stranger_{"stranger", &other_root_};
  RevocationStore store_;
  RevocationCheck check_{};
};

TEST_F(RevocationStoreTest, OtherFilesInTheFolderHoldUpNoList) {
  publish("ca.der",
          bytes_written_by([&](BIO* out) { i2d_X509_bio(out, root_.certificate.get()); }));
  publish("key.pem", root_.key_pem());
  publish("README", "A timer fills this folder.");
  publish("a.crl", "<html>Not found</html>");
  publish("list.txt", root_.list({.revoked = {&good_}}));
  publish("z.CRL", root_.list());
  open();
  EXPECT_EQ(judge(stolen_), kAdmitted);
  EXPECT_TRUE(publish("z.CRL", root_.list({.revoked = {&stolen_}})));
  EXPECT_EQ(judge(stolen_), kRevoked);
  EXPECT_EQ(judge(good_), kAdmitted);
  EXPECT_EQ(states(), (States{{"a.crl", ListState::unreadable},
                              {"list.txt", ListState::unreadable},
                              {"z.CRL", ListState::in_force}}));
}

TEST_F(RevocationStoreTest, ADamagedOrForgedSuccessorReadmitsNobody) {
  const std::string list = root_.list({.revoked = {&stolen_}});
  publish("ca.crl", list);
  open(RevocationCheck::best_effort);
  for (const std::string& bytes : {list.substr(0, 100), std::string(), KeyHolder("root").list()}) {
    publish("ca.crl", bytes);
    EXPECT_EQ(judge(stolen_), kRevoked);
    EXPECT_EQ(states().size(), 2U);
  }
  std::filesystem::rename(folder_ / "lists", folder_ / "away");
  EXPECT_EQ(states().find("lists")->second, ListState::unreadable);
  EXPECT_EQ(judge(stolen_), kRevoked);
  std::filesystem::rename(folder_ / "away", folder_ / "lists");
  publish("ca.crl", root_.list({.number = 2}));
  EXPECT_EQ(judge(stolen_), kAdmitted);
  EXPECT_EQ(states(), (States{{"ca.crl", ListState::in_force}}));
}

TEST_F(RevocationStoreTest, TheSameBytesAreNotReadAsANewList) {
  const std::string list = root_.list();
  publish("ca.crl", list);
  open();
  const std::uint64_t version = store_.version(kTestStart);
  EXPECT_FALSE(publish("ca.crl", list));
  EXPECT_EQ(store_.version(kTestStart), version);
  EXPECT_NE(store_.version(kTestStart + 25 * kListHour), version);
}

TEST_F(RevocationStoreTest, AuthoritiesOfOneNameHaveTheirOwnLists) {
  const KeyHolder twin("root"), twin_stolen("a", &twin, 2), twin_good("b", &twin, 3);
  publish("old.crl", root_.list({.revoked = {&stolen_}, .from = -2}));
  open(RevocationCheck::peer, twin.pem());
  EXPECT_EQ(judge(twin_good), kNoList);
  publish("new.crl", twin.list({.revoked = {&twin_stolen}, .number = 2}));
  EXPECT_EQ(judge(good_), kAdmitted);
  EXPECT_EQ(judge(stolen_), kRevoked);
  EXPECT_EQ(judge(twin_good), kAdmitted);
  EXPECT_EQ(judge(twin_stolen), kRevoked);
}

TEST_F(RevocationStoreTest, TheLatestListThatHasBegunIsInForce) {
  publish("1.crl", root_.list({.revoked = {&good_}, .from = -48, .until = -24}));
  publish("2.crl", root_.list({.number = 2}));
  publish("3.crl", root_.list({.revoked = {&stolen_}, .number = 3, .from = 5, .until = 48}));
  open();
  EXPECT_EQ(judge(good_), kAdmitted);
  EXPECT_EQ(judge(stolen_), kRevoked);
  EXPECT_EQ(judge(good_, 30), kAdmitted);
  EXPECT_EQ(judge(good_, 50), kOldList);
  EXPECT_EQ(states(), (States{{"1.crl", ListState::superseded},
                              {"2.crl", ListState::in_force},
                              {"3.crl", ListState::not_yet_valid}}));
}

TEST_F(RevocationStoreTest, TheLatestDeltaListCountsWithoutAReferenceToIt) {
  publish("base.crl", root_.list({.revoked = {&good_}, .number = 10, .from = -5}));
  publish("d1.crl", root_.list({.number = 11, .from = -4, .base = 10}));
  publish("d2.crl",
          root_.list({.revoked = {&stolen_}, .released = {&good_}, .number = 12, .base = 10}));
  open();
  EXPECT_EQ(judge(stolen_), kRevoked);
  EXPECT_EQ(judge(good_), kAdmitted);
  publish("d3.crl", root_.list({.number = 14, .base = 13}));
  EXPECT_EQ(judge(stolen_), kRevoked);
  EXPECT_EQ(states(), (States{{"base.crl", ListState::in_force},
                              {"d1.crl", ListState::superseded},
                              {"d2.crl", ListState::in_force},
                              {"d3.crl", ListState::unused}}));
}

TEST_F(RevocationStoreTest, AListWithADistributionPointCoversTheCertificatesThatNameIt) {
  const KeyHolder near("near", &root_, 4, {{NID_crl_distribution_points, "URI:http://pki/1"}});
  const KeyHolder far("far", &root_, 5, {{NID_crl_distribution_points, "URI:http://pki/2"}});
  publish("1.crl", root_.list({.revoked = {&stolen_},
                               .extensions = {{NID_issuing_distribution_point,
                                               "critical,fullname:URI:http://pki/1"}}}));
  open(RevocationCheck::chain);
  EXPECT_EQ(judge(near), kAdmitted);
  EXPECT_EQ(judge(stolen_), kRevoked);
  EXPECT_EQ(judge(far), kNoList);
  store_.refresh(kTestStart);
  EXPECT_EQ(store_.report()->lacking_issuers, std::set<std::string>{"CN=root"});
  publish("all.crl", root_.list());
  EXPECT_EQ(judge(far), kAdmitted);
  EXPECT_TRUE(store_.report()->lacking_issuers.empty());
}

TEST_F(RevocationStoreTest, AListThatIsNotUnderstoodVouchesForNobody) {
  publish("ca.crl", root_.list({.revoked = {&stolen_},
                                .extensions = {{NID_netscape_comment, "critical,ASN1:NULL"}}}));
  open();
  EXPECT_EQ(judge(good_), kNoList);
  EXPECT_EQ(judge(stolen_), kRevoked);
  EXPECT_EQ(states(), (States{{"ca.crl", ListState::unused}}));
}

TEST_F(RevocationStoreTest, AnIntermediateAuthorityIsKnownFromAChainOrFromTheFolder) {
  const KeyHolder first("first", &root_, 4, {{NID_basic_constraints, "CA:TRUE"}});
  const KeyHolder second("second", &root_, 5, {{NID_basic_constraints, "CA:TRUE"}});
  const KeyHolder foreign("foreign"), client("client", &first);
  publish("1.crl", first.list());
  publish("2.pem", second.pem() + second.list());
  publish("3.pem", foreign.pem() + foreign.list());
  open(RevocationCheck::chain);
  EXPECT_EQ(states().find("1.crl")->second, ListState::unused);
  EXPECT_EQ(judge(client), kNoList);
  EXPECT_EQ(states(), (States{{"1.crl", ListState::in_force},
                              {"2.pem", ListState::in_force},
                              {"3.pem", ListState::unused}}));
  publish("root.crl", root_.list({.revoked = {&first}}));
  EXPECT_EQ(judge(client), kRevoked);
  EXPECT_EQ(judge_node(client), "is revoked");
  EXPECT_EQ(store_.judge(client.chain, RevocationCheck::peer, kTestStart), kAdmitted);
}

TEST_F(RevocationStoreTest, EveryPortRefusesWithoutAListButOnlyClientPortsWithAnOutdatedOne) {
  publish("ca.crl", root_.list().substr(0, 100));
  open();
  EXPECT_EQ(judge(good_), kNoList);
  EXPECT_EQ(judge_on_management_port(good_), kNoList);
  EXPECT_EQ(judge_node(good_), "is covered by no revocation list");
  publish("ca.crl", root_.list({.revoked = {&stolen_}}));
  EXPECT_EQ(judge(good_, 25), kOldList);
  EXPECT_EQ(judge_on_management_port(good_, 25), kAdmitted);
  EXPECT_EQ(judge_on_management_port(stolen_, 25), kRevoked);
  EXPECT_EQ(judge_node(good_, 25), "");
  EXPECT_EQ(judge_node(stolen_, 25), "is revoked");
}

TEST_F(RevocationStoreTest, AnAuthorityOfAnotherPortNeedsNoList) {
  publish("ca.crl", "");
  open();
  EXPECT_EQ(judge_node(stranger_), "");
  EXPECT_EQ(judge_on_management_port(stranger_), kNoList);
  publish("ca.crl", root_.list());
  publish("later.crl", "");
  EXPECT_EQ(judge_node(stranger_), "");
  EXPECT_EQ(judge_on_management_port(stranger_), kAdmitted);
}

TEST_F(RevocationStoreTest, AFileThatWasNeverReadMayHoldTheListOfAnyAuthority) {
  publish("ca.crl", root_.list());
  publish("other.crl", "");
  open();
  EXPECT_EQ(judge(good_), kAdmitted);
  EXPECT_EQ(judge_node(stranger_), "is covered by no revocation list");
  EXPECT_EQ(judge_on_management_port(stranger_), kNoList);
}

TEST_F(RevocationStoreTest, ASessionIsResumedOnlyWhileTheListsStayTheSame) {
  open();
  for (const std::string version : {"tlsv1.2", "tlsv1.3"}) {
    publish("ca.crl", root_.list());
    const auto server = TlsContext::make({.role = TlsRole::server,
                                          .ca_file = folder_ / "clients.pem",
                                          .cert_file = write("own", good_.pem() + good_.key_pem()),
                                          .verify_peer = true,
                                          .many_connections = true,
                                          .revocation = check_,
                                          .revocation_lists = &store_});
    const auto client = TlsContext::make(
        {.cert_file = write("peer", stolen_.pem() + stolen_.key_pem()), .versions = {version}});
    ASSERT_TRUE(server && client);
    std::shared_ptr<SSL_SESSION> ticket;
    const auto connect = [&]() -> std::string {
      TlsSession session = (*client)->open();
      SSL* const raw = session.get();
      SSL_set_session(raw, ticket.get());
      TlsFilter near(std::move(session)), far((*server)->open());
      std::string plain;
      for (int round = 0; round < 4; ++round)
        if (!near.decrypt(std::exchange(far.outgoing(), {}), plain) ||
            !far.decrypt(std::exchange(near.outgoing(), {}), plain))
          return "refused";
      SSL_set_shutdown(raw, SSL_SENT_SHUTDOWN);  // OpenSSL discards the session otherwise.
      ticket.reset(SSL_get1_session(raw), SSL_SESSION_free);
      return SSL_session_reused(raw) == 1 ? "resumed" : "new";
    };
    EXPECT_EQ(connect(), "new") << version;
    EXPECT_EQ(connect(), "resumed") << version;
    EXPECT_EQ(connect(), "resumed") << version;
    publish("ca.crl", root_.list({.revoked = {&stolen_}}));
    EXPECT_EQ(connect(), "refused") << version;
  }
}

}  // namespace
}  // namespace warren::net

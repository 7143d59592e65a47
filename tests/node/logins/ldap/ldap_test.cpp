// The settings of the LDAP backend, and its decisions with a directory in memory.

#include <algorithm>
#include <chrono>
#include <future>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "node/logins/ldap/decisions.h"
#include "node/logins/ldap/evaluator.h"
#include "node/logins/ldap/worker_pool.h"
#include "tests/node/config/config_fixture.h"

namespace warren::logins::ldap {
namespace {

using config::contains;
using Texts = std::vector<std::string>;

class MemoryDirectory final : public Directory {
 public:
  Result<void> bind(const Account& account) override {
    calls.push_back("bind " + account.dn);
    if (account.password == (account.dn.empty() ? "" : "pw")) return {};
    return make_error(Errc::unauthenticated, "refused");
  }

  Result<std::vector<Entry>> search(const Account& account, const Search& search) override {
    calls.push_back("search " + search.base + " " + search.value + " as " + account.dn);
    if (search.base == "cn=down") return make_error(Errc::timeout, "no answer");
    if (search.base == "cn=hidden") return std::vector<Entry>{};
    if (!entries.contains(search.base)) return make_error(Errc::not_found, "no such object");
    std::vector<Entry> found;
    for (auto& [dn, attributes] : entries) {
      const bool in_scope = search.scope == Search::Scope::base ? dn == search.base
                            : search.scope == Search::Scope::one_level
                                ? dn.substr(dn.find(',') + 1) == search.base
                                : dn.ends_with(search.base);
      const Texts& values = attributes[search.attribute];
      if (in_scope && (search.attribute.empty() || std::ranges::count(values, search.value) > 0))
        found.push_back({dn, attributes[search.wanted]});
    }
    if (found.size() > size_limit) return make_error(Errc::exhausted, "size limit exceeded");
    return found;
  }

  std::size_t size_limit{500};
  std::map<std::string, std::map<std::string, Texts>> entries{
      {"o=p", {}},
      {"cn=ann,o=p", {{"mail", {"ann@x"}}, {"note", {"(", "^q-", "two"}}}},
      {"o=g", {}},
      {"cn=team,o=g", {{"member", {"cn=ann,o=p", "cn=all,ou=deep,o=g"}}}},
      {"cn=all,ou=deep,o=g", {{"member", {"cn=team,o=g"}}}},
      {"cn=other,o=g", {{"uniqueMember", {"cn=ann,o=p"}}}}};
  Texts calls;
};

class LdapTest : public config::ConfigFixture {
 protected:
  config::LdapSettings settings(const std::string& text) {
    const auto made = config::make_ldap_settings(with("auth_backends.1 = ldap\n" + text));
    EXPECT_TRUE(made.has_value()) << (made ? "" : made.error().text);
    return made ? *made : config::LdapSettings{};
  }

  std::string verdict(const std::string& text, const std::string& user = "ann") {
    const auto query = config::parse_ldap_query(text);
    if (!query) return query.error().text;
    Variables variables = variables_of_user(user);
    variables.insert({{"user_dn", "cn=ann,o=p"}, {"name", "q-1"}, {"permission", "read"}});
    const Account account;
    const std::string group_base = "o=g";
    const auto granted = Evaluator(directory, account, variables, group_base).allows(*query);
    return !granted ? "failure" : *granted ? "yes" : "no";
  }

  MemoryDirectory directory;
};

TEST_F(LdapTest, EachKindOfQuery) {
  const std::vector<std::pair<std::string, std::string>> all{
      {"{constant, true}.", "yes"},
      {"{constant, false} % a comment", "no"},
      {R"({exists, "cn=${username},o=p"})", "yes"},
      {R"({exists, "cn=none"})", "no"},
      {R"({in_group, "cn=team,o=g"})", "yes"},
      {R"({in_group, "cn=other,o=g"})", "no"},
      {R"({in_group, "cn=other,o=g", "uniqueMember"})", "yes"},
      {R"({in_group, "cn=all,ou=deep,o=g"})", "no"},
      {R"({in_group_nested, "CN=All, ou=deep, o=g"})", "yes"},
      {R"({in_group_nested, "cn=all,ou=deep,o=g", "member", single_level})", "no"},
      {R"({in_group_nested, "cn=other,o=g"})", "no"},  // The search passes through a cycle.
      {R"({equals, "${username}", {string, "ann"}})", "yes"},
      {R"({equals, "two", {attribute, "${user_dn}", "note"}})", "yes"},
      {R"({equals, {attribute, "cn=none", "a"}, {attribute, "cn=none", "a"}})", "no"},
      {R"({match, "${name}", {attribute, "${user_dn}", "note"}})", "yes"},
      {R"({match, {attribute, "${user_dn}", "mail"}, "^${username}@"})", "yes"},
      {R"({match, "^q", "${name}"})", "no"},
      {R"({'not', {match, "a", "("}})", "failure"},
      {R"({for, [{permission, write, {constant, false}}, {name, <<"q-1">>, {constant, true}}]})",
       "yes"},
      {"{'not', {for, [{permission, write, {constant, false}}]}}", "no"},
      {R"({'or', [{in_group, "cn=none"}, {in_group, "cn=team,o=g"}]})", "yes"},
      {R"({'and', [{in_group, "cn=none"}, {in_group, "cn=team,o=g"}]})", "no"},
      {R"({'not', {in_group, "cn=other,o=g"}})", "yes"},
      {R"({'not', {in_group, "cn=none"}})", "no"},
      {R"({'not', {'or', [{in_group, "cn=down"}, {constant, false}]}})", "failure"},
      {R"({'not', {equals, {attribute, "cn=down", "a"}, "b"}})", "failure"},
      {R"({'not', {equals, {attribute, "cn=none", "a"}, "b"}})", "no"},
      {R"({'not', {match, "b", {attribute, "cn=none", "a"}}})", "no"},
      {R"({'not', {equals, {attribute, "cn=hidden", "a"}, "b"}})", "no"},
      {R"({'not', {exists, "cn=hidden"}})", "no"},
      {R"({'not', {equals, {attribute, "${user_dn}", "absent"}, "b"}})", "yes"},
      {R"({'not', {'or', [{in_group, "cn=none"}, {constant, false}]}})", "no"},
      {R"({'not', {'and', [{in_group, "cn=none"}, {constant, true}]}})", "no"},
      {R"({'not', {'and', [{in_group, "cn=none"}, {constant, false}]}})", "yes"},
      {R"({'not', {in_group_nested, "cn=none,o=g"}})", "no"},
      {R"({'not', {in_group_nested, "cn=other,o=g"}})", "yes"},
      {"{'and', []}", "yes"},
      {"{'or', []}", "no"}};
  for (const auto& [query, expected] : all) EXPECT_EQ(verdict(query), expected) << query;
}

TEST_F(LdapTest, ValuesCannotChangeTheMeaningOfAPattern) {
  EXPECT_EQ(fill_dn("cn=${username},o=p", variables_of_user(" a,o=b+\\\n ")),
            R"(cn=\ a\,o\=b\+\\\0a\ ,o=p)");
  EXPECT_EQ(fill_dn("${username}", variables_of_user("CORP\\a,b")), "CORP\\a,b");
  EXPECT_EQ(fill_text("${ad_user}@${ad_domain} ${x}", variables_of_user("CORP\\${username}")),
            "${username}@CORP ${x}");
  EXPECT_EQ(verdict(R"({match, "${name}", "^${username}$"})", ".*"), "no");
  EXPECT_EQ(verdict(R"({match, "${name}", "^${username}$"})", "q-1"), "yes");
  EXPECT_EQ(comparable_dn("CN = a\\, b , O=p"), comparable_dn("cn=a\\2C b,o=p"));
  EXPECT_NE(comparable_dn("cn=a\\,o\\=p"), comparable_dn("cn=a,o=p"));
}

TEST_F(LdapTest, OrderOfBindsAndSearches) {
  const std::string lookup =
      "auth_ldap.user_dn_pattern = ${username}@x\nauth_ldap.dn_lookup_attribute = mail\n"
      "auth_ldap.dn_lookup_base = o=p\n";
  const std::vector<std::pair<std::string, Texts>> all{
      {"auth_ldap.user_dn_pattern = cn=${username},o=p", {"bind cn=ann,o=p"}},
      {lookup, {"bind ann@x", "search o=p ann@x as ann@x"}},
      {lookup + "auth_ldap.user_bind_pattern = ${username}@y",
       {"bind ann@y", "search o=p ann@x as ann@y"}},
      {lookup + "auth_ldap.dn_lookup_bind = anon", {"search o=p ann@x as ", "bind cn=ann,o=p"}},
      {lookup + "auth_ldap.dn_lookup_bind.user_dn = s\nauth_ldap.dn_lookup_bind.password = pw\n"
                "auth_ldap.other_bind.user_dn = t\nauth_ldap.other_bind.password = pw",
       {"search o=p ann@x as s", "bind cn=ann,o=p", "bind t"}}};
  for (const auto& [text, calls] : all) {
    const config::LdapSettings given = settings(text);
    directory.calls.clear();
    EXPECT_FALSE(log_in(given, directory, {"ann", ""}));
    EXPECT_FALSE(log_in(given, directory, {"", "pw"}));
    EXPECT_TRUE(log_in(given, directory, {"ann", "pw"})) << text;
    EXPECT_EQ(directory.calls, calls) << text;
    EXPECT_FALSE(log_in(given, directory, {"ann", "wrong"})) << text;
  }
}

TEST_F(LdapTest, OnlyAnEntryBelowTheLookupBaseLogsIn) {
  const std::string lookup =
      "auth_ldap.dn_lookup_attribute = mail\nauth_ldap.dn_lookup_base = o=p\n"
      "auth_ldap.other_bind = anon\n";
  for (const std::string order : {"", "auth_ldap.dn_lookup_bind = anon\n"}) {
    const auto given = settings(lookup + order);
    EXPECT_TRUE(log_in(given, directory, {"ann@x", "pw"}));
    for (const std::string name : {"cn=team,o=g", "cn=ann,o=p", "printer@x"}) {
      EXPECT_FALSE(log_in(given, directory, {name, "pw"})) << name;
      EXPECT_FALSE(log_in(given, directory, {name})) << name;
    }
    const std::string pattern = lookup + order + "auth_ldap.user_dn_pattern = cn=${username},";
    EXPECT_TRUE(log_in(settings(pattern + "O=p"), directory, {"ann", "pw"}));
    EXPECT_FALSE(log_in(settings(pattern + "o=g"), directory, {"team", "pw"}));
  }
  EXPECT_FALSE(log_in(settings(lookup + "auth_ldap.user_dn_pattern = cn=${username},o=p\n"
                                        "auth_ldap.user_bind_pattern = ${username}@x"),
                      directory, {"printer", "pw"}));
  EXPECT_FALSE(is_in_subtree("cn=a\\,o=p", "o=p"));
  EXPECT_FALSE(is_in_subtree("cn=a,co=p", "o=p"));
}

TEST_F(LdapTest, NestedGroupsAreFoundWhenTheServerWithholdsTheGroupsOfAUser) {
  for (int team = 0; team < 600; ++team)
    directory.entries["cn=t" + std::to_string(team) + ",o=g"]["member"] = {"cn=ann,o=p"};
  directory.entries["cn=crowd,o=g"]["member"] = {"cn=gone,o=g", "cn=ben,o=p"};
  EXPECT_EQ(verdict(R"({in_group_nested, "cn=t599,o=g"})"), "yes");
  EXPECT_EQ(verdict(R"({in_group_nested, "cn=all,ou=deep,o=g"})"), "yes");
  EXPECT_EQ(verdict(R"({in_group_nested, "cn=all,ou=deep,o=g", "member", single_level})"), "no");
  EXPECT_EQ(verdict(R"({'not', {in_group_nested, "cn=crowd,o=g"}})"), "yes");
  EXPECT_EQ(verdict(R"({'not', {in_group_nested, "cn=none,o=g"}})"), "no");
  for (std::size_t member = 0; member < kNestedGroupsMax; ++member)
    directory.entries["cn=crowd,o=g"]["member"].push_back("cn=" + std::to_string(member) + ",o=g");
  EXPECT_EQ(verdict(R"({'not', {in_group_nested, "cn=crowd,o=g"}})"), "failure");
}

TEST_F(LdapTest, ALoginWithoutAPasswordNeedsAnotherAccount) {
  EXPECT_FALSE(log_in(settings(""), directory, {"ann"}));
  const auto user = log_in(settings("auth_ldap.other_bind = anon\n"
                                    "auth_ldap.user_dn_pattern = cn=${username},o=p\n"
                                    "auth_ldap.queries.tags = '''\r\n"
                                    "  [{a, {in_group, \"cn=team,o=g\"}}, % the team\r\n"
                                    "   {b, {'not', {constant, true}}}].\r\n  '''\r\n"),
                           directory, {"ann"});
  ASSERT_TRUE(user);
  EXPECT_EQ(user->tags, Texts{"a"});
  const auto broken =
      log_in(settings("auth_ldap.other_bind.user_dn = s\nauth_ldap.other_bind.password = old"),
             directory, {"ann", "pw"});
  ASSERT_FALSE(broken);
  EXPECT_EQ(broken.error().code, Errc::unavailable);
}

TEST_F(LdapTest, ALoginWithoutAPasswordNeedsAnEntry) {
  const auto given = settings("auth_ldap.other_bind = anon\n");
  EXPECT_TRUE(log_in(given, directory, {"cn=ann,o=p"}));
  for (const auto& [name, code] : std::map<std::string, Errc>{{"cn=none", Errc::unauthenticated},
                                                              {"cn=hidden", Errc::unauthenticated},
                                                              {"cn=down", Errc::timeout}}) {
    const auto user = log_in(given, directory, {name});
    ASSERT_FALSE(user) << name;
    EXPECT_EQ(user.error().code, code) << name;
  }
}

TEST_F(LdapTest, SlowLoginsAndSlowChecksDoNotHoldUpEachOther) {
  using enum WorkerPool::Kind;
  const auto given = std::make_shared<const config::LdapSettings>(
      settings("auth_ldap.connection_pool_size = 4\nauth_ldap.timeout = infinity\n"));
  for (const auto& [slow, quick] : {std::pair(login, check), std::pair(check, login)}) {
    WorkerPool pool(given, nullptr, [](const WorkerPool::Completion&) {});
    const auto submit = [&pool](WorkerPool::Kind kind, const std::shared_future<void>& gate) {
      const auto done = std::make_shared<std::promise<void>>();
      auto future = done->get_future();
      pool.submit(
          kind,
          [gate, done](ServerDirectory&) {
            if (gate.valid()) gate.wait();
            done->set_value();
            return [] {};
          },
          [](const Error& error) { ADD_FAILURE() << error.text; });
      return future;
    };
    std::promise<void> release;
    const std::shared_future<void> gate = release.get_future();
    std::vector<std::future<void>> held(12);
    for (auto& one : held) one = submit(slow, gate);
    constexpr std::chrono::seconds kPatience{60};
    for (int round = 0; round < 8; ++round)
      ASSERT_EQ(submit(quick, {}).wait_for(kPatience), std::future_status::ready);
    release.set_value();
    for (auto& one : held) ASSERT_EQ(one.wait_for(kPatience), std::future_status::ready);
  }
}

TEST_F(LdapTest, AdvancedConfigOverridesTheMainFile) {
  files.add("/etc/rabbitmq/advanced.config", R"([{rabbitmq_auth_backend_ldap, [
    {servers, ["a", {10,0,0,1}]}, {port, 636}, {use_ssl, true}, {timeout, infinity}, {pool_size, 3},
    {ssl_options, [{cacertfile, "/ca"}, {versions, ['tlsv1.3']}, {server_name_indication, "n"}]},
    {ssl_hostname_verification, wildcard}, {dn_lookup_attribute, none}, {log, network},
    {other_bind, {"cn=s", <<"hidden-pw">>}},
    {vhost_access_query, {match, "${vhost}", "^\\d\"ü"}}]}].)");
  const auto given = settings("auth_ldap.servers.7 = old\nauth_ldap.other_bind = anon\n");
  EXPECT_EQ(given.servers, (Texts{"a", "10.0.0.1"}));
  EXPECT_EQ(given.other_bind, (Account{"cn=s", "hidden-pw"}));
  EXPECT_EQ(given.tls,
            (config::ClientTls{true, "/ca", "", "", "", "n", false, true, {}, std::nullopt}));
  EXPECT_FALSE(given.timeout_ms);
  EXPECT_EQ(given.pool_size, 3U);
  EXPECT_EQ(given.dn_lookup_attribute, "");
  EXPECT_EQ(given.vhost_access.operands.at(1).text, "^\\d\"ü");
  for (const auto& entry : loaded().entries()) EXPECT_FALSE(contains(entry.shown(), "hidden-pw"));
}

TEST_F(LdapTest, WrongSettingsStopTheStartOnlyIfTheBackendIsUsed) {
  const std::vector<std::pair<std::string, std::string>> all{
      {"queries.vhost_access = {in_grup, \"a\"}", "in_grup"},
      {"queries.topic_access = {'or', [{constant, maybe}]}", "{constant,maybe}"},
      {"queries.resource_access = {for, [{name, {constant, true}}]}", "{Variable, Value, Query}"},
      {"queries.vhost_access = {in_group, \"a\", \"b)(c\"}", "in_group"},
      {"queries.tags = {constant, true}", "a list of {Tag, Query}"},
      {"queries.everything = {constant, false}", "no such setting"},
      {"other_bind.user_dn = cn=s", "password"},
      {"use_ssl = true\nauth_ldap.ssl_options.crl_check = true", "revocation"}};
  for (const auto& [line, words] : all) {
    EXPECT_PRED2(contains, refusal("auth_backends.1 = ldap\nauth_ldap." + line), words);
    with("auth_ldap." + line);
  }
  EXPECT_PRED2(contains, refusal("auth_ldap.queries.tags = '''\n[]\n"), "never closed");
}

}  // namespace
}  // namespace warren::logins::ldap

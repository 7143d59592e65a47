#include "base/net/revocation_store.h"

#include <algorithm>
#include <utility>

#include "base/net/certificates_in_use.h"
#include "base/net/revocation_files.h"
#include "base/net/revocation_rules.h"
#include "base/regular_file.h"

namespace warren::net {

namespace {

constexpr std::size_t kLearnedAuthoritiesMax = 1024, kNodeChainsMax = 64, kLackingIssuersMax = 16;
constexpr std::time_t kLackRememberedSeconds = 3600;

std::string_view reason_of_disuse(const RevocationList& list, const RevocationLists& all) {
  if (!list.flaw().empty()) return list.flaw();
  if (list.is_delta() && !has_base(list, all)) return "the full list that it extends is missing";
  return {};
}

ListReport report_on(const std::string& file, const RevocationList& list,
                     const RevocationLists& all, std::time_t now) {
  ListReport row{.file = file,
                 .state = ListState::unused,
                 .issuer = list.issuer(),
                 .number = list.number(),
                 .is_delta = list.is_delta(),
                 .entries = list.size(),
                 .this_update = list.this_update()};
  if (list.next_update() != RevocationList::kNever) row.next_update = list.next_update();
  row.is_covered = std::ranges::any_of(all, [&](const auto& other) {
    return other->this_update() <= now && now <= other->next_update() && !other->is_delta() &&
           other->has_scope_of(list) && other->signer() == list.signer();
  });
  if (list.signer().empty())
    row.reason = "no authority that the node knows has signed it";
  else if (is_superseded(list, all, now))
    row.state = ListState::superseded;
  else if (row.reason = reason_of_disuse(list, all); row.reason.empty())
    row.state = now < list.this_update()   ? ListState::not_yet_valid
                : now > list.next_update() ? ListState::outdated
                                           : ListState::in_force;
  return row;
}

}  // namespace

/// A handshake holds this only while it is judged, so a replaced list is freed at once.
struct RevocationStore::InForce {
  RevocationLists lists;
  std::set<std::string> client_authorities;  ///< their identities
  std::size_t unknown_files{0};
  std::uint32_t generation{0};

  /// Whether the issuer of the chain's certificate `at` should have a list. An authority that only
  /// another port trusts may well have none.
  bool expects_list(const Chain& chain, std::size_t at, bool is_node) const {
    const auto serves_clients = [&](const SharedCertificate& one) {
      return client_authorities.contains(identity_of(one.get()));
    };
    const bool is_related = std::ranges::any_of(chain, serves_clients);
    if (is_node ? serves_clients(chain[at + 1]) : is_related) return true;
    if (!lists.empty()) return unknown_files > 0;
    // A failed download of the clients' only list must not cut off nodes with another authority.
    return !is_node || is_related || client_authorities.empty() || unknown_files > 1;
  }
};

struct RevocationStore::State {
  struct AuthorityFile {
    std::string stamp;
    Certificates certificates;
  };

  // Only refresh() uses these.
  RevocationFiles files;
  std::map<std::string, AuthorityFile> authority_files;

  std::mutex lock;  // guards the rest
  std::shared_ptr<const InForce> in_force = std::make_shared<InForce>();
  std::shared_ptr<const RevocationReport> report = std::make_shared<RevocationReport>();
  Certificates trusted;
  /// The authorities of verified chains, by their identities.
  std::map<std::string, SharedCertificate> learned;
  /// Each call of a node is judged, so its chain is built only once.
  std::map<std::string, Chain> node_chains;
  std::map<std::string, std::time_t> lacking_issuers;
};

RevocationStore::RevocationStore() : state_(std::make_unique<State>()) {}
RevocationStore::~RevocationStore() = default;

RevocationStore& RevocationStore::of_process() {
  static auto* const store = new RevocationStore;
  return *store;
}

void RevocationStore::open(RevocationSources sources, std::time_t now) {
  sources_ = std::move(sources);
  if (!is_on()) return;
  state_->authority_files[sources_.client_ca_file];
  for (const std::string& path : sources_.other_ca_files) state_->authority_files[path];
  refresh(now);
}

/// A file that cannot be read keeps its authorities, as the ports do.
bool RevocationStore::read_authorities() {
  bool has_changed = false;
  Certificates trusted;
  for (auto& [path, file] : state_->authority_files) {
    if (const std::string stamp = modification_times({path}); stamp != file.stamp) {
      const auto bytes = read_regular_file(path);
      if (Certificates read = parse_certificates(bytes ? *bytes : ""); !read.empty()) {
        file = {stamp, std::move(read)};
        has_changed = true;
      }
    }
    trusted.insert(trusted.end(), file.certificates.begin(), file.certificates.end());
  }
  const std::lock_guard guard(state_->lock);
  state_->trusted = std::move(trusted);
  if (has_changed) state_->node_chains.clear();
  return has_changed;
}

RevocationStore::Chain RevocationStore::authorities() const {
  const std::lock_guard guard(state_->lock);
  Certificates all = state_->trusted;
  for (const auto& [identity, authority] : state_->learned) all.push_back(authority);
  return all;
}

void RevocationStore::learn(const SharedCertificate& authority) {
  std::string identity = identity_of(authority.get());
  const std::lock_guard guard(state_->lock);
  if (state_->learned.size() < kLearnedAuthoritiesMax)
    state_->learned.try_emplace(std::move(identity), authority);
}

bool RevocationStore::refresh(std::time_t now) {
  const bool has_new_authorities = read_authorities();
  Certificates known = authorities();
  const auto verify = [&](const RevocationFile& file) {
    for (const auto& list : file.lists)
      for (const SharedCertificate& authority : known) list->is_signed_by(authority.get());
  };
  const bool has_new_lists = state_->files.read(sources_.paths, verify);

  // An intermediate authority may lie beside its list.
  for (const auto& [path, file] : state_->files.all())
    for (const SharedCertificate& one : file.certificates) {
      const auto is_same = [&](const auto& other) { return X509_cmp(one.get(), other.get()) == 0; };
      if (X509_check_ca(one.get()) != 0 && std::ranges::none_of(known, is_same) &&
          !build_chain({one}, known).empty())
        learn(known.emplace_back(one));
    }

  auto next = std::make_shared<InForce>();
  next->generation = in_force()->generation + (has_new_lists || has_new_authorities ? 1 : 0);
  for (const auto& one : state_->authority_files[sources_.client_ca_file].certificates)
    next->client_authorities.insert(identity_of(one.get()));
  for (const auto& [path, file] : state_->files.all()) {
    verify(file);
    next->lists.insert(next->lists.end(), file.lists.begin(), file.lists.end());
    if (file.is_unknown) ++next->unknown_files;
  }
  auto report = std::make_shared<RevocationReport>();
  for (const auto& [path, file] : state_->files.all()) {
    if (!file.fault.empty()) report->lists.push_back({.file = path, .reason = file.fault});
    for (const auto& list : file.lists)
      report->lists.push_back(report_on(path, *list, next->lists, now));
  }

  const auto former = in_force();  // A long list is freed outside the lock.
  const std::lock_guard guard(state_->lock);
  std::erase_if(state_->lacking_issuers, [&](const auto& one) {
    return has_new_lists || now > one.second + kLackRememberedSeconds;
  });
  for (const auto& [issuer, time] : state_->lacking_issuers) report->lacking_issuers.insert(issuer);
  state_->in_force = std::move(next);
  state_->report = std::move(report);
  return has_new_lists;
}

std::shared_ptr<const RevocationStore::InForce> RevocationStore::in_force() const {
  const std::lock_guard guard(state_->lock);
  return state_->in_force;
}

std::shared_ptr<const RevocationReport> RevocationStore::report() const {
  const std::lock_guard guard(state_->lock);
  return state_->report;
}

std::uint64_t RevocationStore::version(std::time_t now) const {
  const auto current = in_force();
  std::uint64_t version = std::uint64_t{current->generation} << 32;
  for (const auto& list : current->lists)
    version += (list->this_update() <= now ? 1U : 0U) + (list->next_update() < now ? 1U : 0U);
  return version;
}

int RevocationStore::judge(const Chain& chain, RevocationCheck port, std::time_t now) {
  return judge(chain, port, false, now);
}

/// The last certificate of a chain is trusted as it is, and needs no list.
int RevocationStore::judge(const Chain& chain, RevocationCheck port, bool is_node,
                           std::time_t now) {
  using RevocationCheck::best_effort, RevocationCheck::peer;
  const auto current = in_force();
  if (chain.size() == 1 &&
      standing_of(chain[0].get(), chain[0].get(), current->lists, now) == Standing::revoked)
    return X509_V_ERR_CERT_REVOKED;
  for (std::size_t at = 1; at < chain.size(); ++at) learn(chain[at]);
  int verdict = X509_V_OK;
  for (std::size_t at = 0; at + 1 < chain.size() && (at == 0 || port != peer); ++at) {
    const Standing standing =
        standing_of(chain[at].get(), chain[at + 1].get(), current->lists, now);
    if (standing == Standing::revoked) return X509_V_ERR_CERT_REVOKED;
    if (standing == Standing::outdated && port != best_effort) verdict = X509_V_ERR_CRL_HAS_EXPIRED;
    if (standing != Standing::uncovered) continue;
    const bool is_checked =
        sources_.check != best_effort && (at == 0 || (sources_.check != peer && !is_node));
    if (port == best_effort && !(is_checked && current->expects_list(chain, at, is_node))) continue;
    verdict = X509_V_ERR_UNABLE_TO_GET_CRL;
    const std::string issuer = text_of_name(X509_get_issuer_name(chain[at].get()));
    const std::lock_guard guard(state_->lock);
    auto& lacking = state_->lacking_issuers;
    if (lacking.size() < kLackingIssuersMax || lacking.contains(issuer)) lacking[issuer] = now;
  }
  return verdict;
}

std::string_view RevocationStore::judge_node(const std::string& pem_chain, std::time_t now) {
  if (!is_on()) return {};
  std::unique_lock guard(state_->lock);
  const auto known = state_->node_chains.find(pem_chain);
  Chain chain = known == state_->node_chains.end() ? Chain{} : known->second;
  guard.unlock();
  if (chain.empty()) {
    // The learned authorities include those of connections that are older than the file.
    chain = build_chain(parse_certificates(pem_chain), authorities());
    if (chain.empty()) return "has no known authority";
    const std::lock_guard again(state_->lock);
    if (state_->node_chains.size() >= kNodeChainsMax) state_->node_chains.clear();
    state_->node_chains[pem_chain] = chain;
  }
  const int verdict = judge(chain, RevocationCheck::best_effort, true, now);
  if (verdict == X509_V_OK) return {};
  return verdict == X509_V_ERR_CERT_REVOKED ? "is revoked" : "is covered by no revocation list";
}

}  // namespace warren::net

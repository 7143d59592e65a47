#include "node/broker/policies/policy_index.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <utility>
#include <variant>
#include <vector>

#include "node/broker/policies/required_text.h"

namespace warren::broker {

namespace {

/// Kinds of objects are numbered: the queue types by their own numbers, then exchanges.
constexpr unsigned kExchangeKind = 3;

constexpr unsigned bit_of_kind(unsigned kind) { return 1U << kind; }

/// The order in which policies win.
struct PolicyRank {
  std::int64_t priority;
  std::string name;
  bool operator<(const PolicyRank& other) const {
    return priority != other.priority ? priority > other.priority : name < other.name;
  }
};

void report_passed_over(Logger& log, const metadata::PolicyDef& policy, std::string_view queue,
                        metadata::QueueType type) {
  const auto definition = parse_policy_definition(policy.definition, policy.is_operator);
  if (!definition) return;
  const auto keys = unsupported_keys(*definition, type, policy.limits_classic_queues);
  log.warning(
      LogArea::queue,
      "{}policy '{}' in vhost '{}' matches queue '{}' and is not applied to it or to any "
      "other {} queue: that type does not support {}{}",
      policy.is_operator ? "operator " : "", policy.name, policy.vhost, queue,
      metadata::queue_type_name(type), fmt::join(keys, ", "),
      suits_queue_type(*definition, type) ? " until the policy is cleared and set again" : "");
}

}  // namespace

/// The policies or the operator policies of one virtual host.
struct PolicyIndex::Table {
  struct Entry {
    const metadata::PolicyDef* def{nullptr};
    unsigned targets{0};      ///< the kinds that apply-to names
    unsigned unsupported{0};  ///< the targets that do not support one of the keys
    unsigned reported{0};     ///< the unsupported targets already logged
  };
  using Bucket = std::map<PolicyRank, Entry>;

  void add(const metadata::PolicyDef& def) {
    Entry entry{&def};
    const auto definition = parse_policy_definition(def.definition, def.is_operator);
    for (const metadata::QueueType type : kQueueTypes) {
      const unsigned bit = bit_of_kind(static_cast<unsigned>(type));
      if (targets_queues(def, type)) entry.targets |= bit;
      if (definition && !suits_queue_type(*definition, type, def.limits_classic_queues))
        entry.unsupported |= bit;
    }
    if (targets_exchanges(def)) entry.targets |= bit_of_kind(kExchangeKind);
    std::string text = required_text(def.pattern);
    by_text[text].emplace(PolicyRank{def.priority, def.name}, entry);
    places.emplace(def.name, std::pair(std::move(text), def.priority));
  }

  void remove(const std::string& name) {
    const auto place = places.find(name);
    if (place == places.end()) return;
    const auto bucket = by_text.find(place->second.first);
    bucket->second.erase(PolicyRank{place->second.second, name});
    if (bucket->second.empty()) by_text.erase(bucket);
    places.erase(place);
  }

  /// The buckets whose text occurs in the name, each once.
  std::vector<Bucket*> buckets_for(std::string_view name) {
    std::vector<Bucket*> found;
    if (by_text.empty()) return found;
    if (by_text.begin()->first.empty()) found.push_back(&by_text.begin()->second);
    for (; !name.empty(); name.remove_prefix(1)) {
      // The last key that is not above `rest` shares the longest prefix with it of all such keys.
      for (std::string_view rest = name; !rest.empty();) {
        auto at = by_text.upper_bound(rest);
        if (at == by_text.begin() || (--at)->first.empty()) break;
        const auto shared =
            static_cast<std::size_t>(std::ranges::mismatch(at->first, rest).in2 - rest.begin());
        const bool whole = shared == at->first.size();
        if (whole && std::ranges::find(found, &at->second) == found.end())
          found.push_back(&at->second);
        rest = rest.substr(0, whole ? shared - 1 : shared);
      }
    }
    return found;
  }

  std::map<std::string, Bucket, std::less<>> by_text;
  std::map<std::string, std::pair<std::string, std::int64_t>> places;  ///< name: text, priority
};

struct PolicyIndex::Tables {
  Table policies, operator_policies;
  std::size_t size() const { return policies.places.size() + operator_policies.places.size(); }
};

PolicyIndex::PolicyIndex(Logger& log)
    : log_(log), patterns_(std::make_unique<access::Patterns>(patterns_max_)) {}
PolicyIndex::~PolicyIndex() = default;

AppliedPolicies PolicyIndex::choose(const metadata::Vhost& vhost, const metadata::QueueDef& queue) {
  return choose(vhost, queue.name, static_cast<unsigned>(queue.type));
}

AppliedPolicies PolicyIndex::choose(const metadata::Vhost& vhost,
                                    const metadata::ExchangeDef& exchange) {
  return choose(vhost, exchange.name, kExchangeKind);
}

AppliedPolicies PolicyIndex::choose(const metadata::Vhost& vhost, std::string_view name,
                                    unsigned kind) {
  if (vhost.policies.empty() && vhost.operator_policies.empty()) return {};
  Tables& tables = tables_of(vhost);
  return {best(tables.policies, name, kind), best(tables.operator_policies, name, kind)};
}

const metadata::PolicyDef* PolicyIndex::best(Table& table, std::string_view name, unsigned kind) {
  using Candidate = Table::Bucket::value_type;
  const unsigned bit = bit_of_kind(kind);
  const Candidate* winner = nullptr;
  std::vector<Candidate*> passed_over;
  for (Table::Bucket* bucket : table.buckets_for(name))
    for (Candidate& candidate : *bucket) {
      if (winner != nullptr && winner->first < candidate.first) break;
      const Table::Entry& entry = candidate.second;
      if ((entry.targets & bit) == 0 || (entry.reported & bit) != 0) continue;
      ++comparisons_;
      if (!patterns_->matches(entry.def->pattern, name)) continue;
      if ((entry.unsupported & bit) == 0)
        winner = &candidate;
      else
        passed_over.push_back(&candidate);
    }
  for (Candidate* candidate : passed_over) {
    if (winner != nullptr && winner->first < candidate->first) continue;
    candidate->second.reported |= bit;
    report_passed_over(log_, *candidate->second.def, name, static_cast<metadata::QueueType>(kind));
  }
  return winner == nullptr ? nullptr : winner->second.def;
}

std::vector<PolicyTie> PolicyIndex::find_ties(const metadata::Vhost& vhost,
                                              const metadata::QueueDef& queue,
                                              const AppliedPolicies& chosen) {
  return find_ties(vhost, queue.name, static_cast<unsigned>(queue.type), chosen);
}

std::vector<PolicyTie> PolicyIndex::find_ties(const metadata::Vhost& vhost,
                                              const metadata::ExchangeDef& exchange,
                                              const AppliedPolicies& chosen) {
  return find_ties(vhost, exchange.name, kExchangeKind, chosen);
}

std::vector<PolicyTie> PolicyIndex::find_ties(const metadata::Vhost& vhost, std::string_view name,
                                              unsigned kind, const AppliedPolicies& chosen) {
  std::vector<PolicyTie> ties;
  for (const metadata::PolicyDef* winner : {chosen.policy, chosen.operator_policy}) {
    if (winner == nullptr) continue;
    Tables& tables = tables_of(vhost);
    PolicyTie tie = tie_of(
        *winner, winner->is_operator ? tables.operator_policies : tables.policies, name, kind);
    if (!tie.losers.empty()) ties.push_back(std::move(tie));
  }
  return ties;
}

PolicyTie PolicyIndex::tie_of(const metadata::PolicyDef& winner, Table& table,
                              std::string_view name, unsigned kind) {
  constexpr std::size_t kLosersMax = 8;
  const PolicyRank rank{winner.priority, winner.name};
  PolicyTie tie{&winner, {}};
  for (const Table::Bucket* bucket : table.buckets_for(name))
    for (auto at = bucket->upper_bound(rank);
         at != bucket->end() && at->first.priority == rank.priority &&
         tie.losers.size() < kLosersMax;
         ++at) {
      const Table::Entry& entry = at->second;
      if ((entry.targets & ~entry.unsupported & bit_of_kind(kind)) == 0) continue;
      ++comparisons_;
      if (patterns_->matches(entry.def->pattern, name)) tie.losers.push_back(entry.def);
    }
  std::ranges::sort(tie.losers, {}, &metadata::PolicyDef::name);
  return tie;
}

PolicyIndex::Tables& PolicyIndex::tables_of(const metadata::Vhost& vhost) {
  std::unique_ptr<Tables>& tables = vhosts_[vhost.def.name];
  if (tables) return *tables;
  tables = std::make_unique<Tables>();
  for (const auto& [name, def] : vhost.policies) tables->policies.add(def);
  for (const auto& [name, def] : vhost.operator_policies) tables->operator_policies.add(def);
  policies_ += tables->size();
  make_room_for_patterns();
  return *tables;
}

void PolicyIndex::note(const metadata::Command& command, const metadata::Catalogue& catalogue) {
  if (const auto* put = std::get_if<metadata::PutPolicy>(&command))
    return renew(catalogue, put->def.vhost, put->def.name, put->def.is_operator);
  if (const auto* gone = std::get_if<metadata::DeletePolicy>(&command))
    return renew(catalogue, gone->vhost, gone->name, gone->is_operator);
  const auto* deleted = std::get_if<metadata::DeleteVhost>(&command);
  const auto tables = deleted == nullptr ? vhosts_.end() : vhosts_.find(deleted->name);
  if (tables == vhosts_.end()) return;
  policies_ -= tables->second->size();
  vhosts_.erase(tables);
}

void PolicyIndex::renew(const metadata::Catalogue& catalogue, const std::string& vhost,
                        const std::string& name, bool is_operator) {
  const auto tables = vhosts_.find(vhost);
  const metadata::Vhost* listed = catalogue.find_vhost(vhost);
  if (tables == vhosts_.end() || listed == nullptr) return;
  Table& table = is_operator ? tables->second->operator_policies : tables->second->policies;
  const auto& policies = is_operator ? listed->operator_policies : listed->policies;
  policies_ -= table.places.size();
  table.remove(name);
  if (const auto now = policies.find(name); now != policies.end()) table.add(now->second);
  policies_ += table.places.size();
  make_room_for_patterns();
}

void PolicyIndex::clear() {
  vhosts_.clear();
  policies_ = 0;
}

/// A cache that is smaller than the number of policies would compile every pattern for every name.
void PolicyIndex::make_room_for_patterns() {
  if (policies_ <= patterns_max_) return;
  patterns_max_ = 2 * policies_;
  patterns_ = std::make_unique<access::Patterns>(patterns_max_);
}

}  // namespace warren::broker

// Exchanges, queues and bindings.

#include "base/assert.h"
#include "cluster/metadata/applier.h"
#include "cluster/metadata/equivalence.h"
#include "cluster/metadata/former_rules.h"
#include "cluster/metadata/hash_exchange.h"
#include "cluster/metadata/own.h"
#include "cluster/metadata/remainder.h"
#include "cluster/metadata/sweep.h"
#include "cluster/raft/mutant.h"

#include <fmt/format.h>

#include <algorithm>

namespace warren::metadata {

namespace {

constexpr std::size_t kShortTextBytes = 255;  // AMQP shortstr
constexpr int kTableNesting = 64;             // what FieldTable::decode reads back
constexpr QueueUid kUidMax = QueueUid{1} << 62;

bool fits(const FieldTable& table, int depth);

bool fits(const FieldValue& value, int depth) {
  if (depth > kTableNesting) return false;
  if (const auto* table = value.as_table()) return fits(*table, depth + 1);
  if (const auto* array = value.as_array())
    return std::all_of(array->begin(), array->end(),
                       [&](const FieldValue& item) { return fits(item, depth + 1); });
  return true;
}

bool fits(const FieldTable& table, int depth) {
  return std::all_of(table.begin(), table.end(), [&](const auto& entry) {
    return entry.first.size() <= kShortTextBytes && fits(entry.second, depth);
  });
}

Error no_exchange(std::string_view name, std::string_view vhost) {
  return make_error(Errc::not_found, fmt::format("no exchange '{}' in vhost '{}'", name, vhost));
}

Error no_queue(std::string_view name, std::string_view vhost) {
  return make_error(Errc::not_found, fmt::format("no queue '{}' in vhost '{}'", name, vhost));
}

Error default_exchange() {
  return make_error(Errc::permission_denied, "operation not permitted on the default exchange");
}

/// Returns a binding from or to the object, or the end of the vhost's bindings.
auto find_binding_of(Vhost& vhost, const std::string& name, bool is_queue) {
  if (!is_queue) {
    const auto from = vhost.bindings.lower_bound({name, "", false, "", ""});
    if (from != vhost.bindings.end() && from->first.source == name) return from;
  }
  const auto at = vhost.by_destination.lower_bound({name, is_queue, "", "", ""});
  if (at == vhost.by_destination.end() || at->destination != name || at->to_queue != is_queue)
    return vhost.bindings.end();
  const auto to = vhost.bindings.find({at->source, at->destination, at->to_queue, at->routing_key, at->arguments});
  WARREN_ASSERT(to != vhost.bindings.end());
  return to;
}

/// Returns the wanted rank if it is free, and otherwise the one behind the last binding. Each node
/// sweeps the bindings of deleted objects at its own pace, so these must not count.
std::uint64_t free_rank(const Catalogue& catalogue, const Vhost& vhost, const BindingDef& def) {
  std::uint64_t highest = 0;
  bool is_free = def.rank != 0;
  for (auto at = vhost.bindings.lower_bound({def.source, "", false, "", ""});
       at != vhost.bindings.end() && at->first.source == def.source; ++at) {
    const std::uint64_t rank = at->second.rank;
    if ((rank <= highest && rank != def.rank) || is_deleted(catalogue, at->second)) continue;
    highest = std::max(highest, rank);
    is_free = is_free && rank != def.rank;
  }
  return is_free ? def.rank : highest + 1;
}

Result<void> check_alteration(const QueueDef& queue, const AlterQueue& command) {
  if (queue.revision != command.revision)
    return make_error(Errc::conflict,
                      fmt::format("queue '{}' in vhost '{}' has been altered in the meantime",
                                  queue.name, queue.vhost));
  const bool may_be_quorum = queue.outlasts_clients() && !queue.auto_delete;
  if (queue.delays || queue.type == QueueType::stream || command.type == QueueType::stream ||
      (command.type == QueueType::quorum && !may_be_quorum))
    return make_error(Errc::invalid_argument,
                      fmt::format("queue '{}' in vhost '{}' cannot be altered to a {} queue",
                                  queue.name, queue.vhost, queue_type_name(command.type)));
  for (const FormerArguments& former : command.former)
    if (auto ok = check_table("queue", queue.name, former.arguments); !ok) return ok;
  return check_table("queue", queue.name, command.arguments);
}

void note_use(std::vector<FormerArguments>& all, std::int64_t replaced_ms, std::int64_t used_ms) {
  for (FormerArguments& former : all)
    if (former.replaced_ms == replaced_ms)
      former.last_used_ms = std::max(former.last_used_ms, used_ms);
}

/// The name of a remainder has its uid, and as much of its former name as fits. A restore may have brought the same name.
QueueDef remainder_of(const Vhost& vhost, QueueDef queue, const FieldTable& arguments) {
  constexpr std::size_t kLongestRepeatedName = 200;
  const std::string former = queue.name.size() <= kLongestRepeatedName ? queue.name : "";
  QueueUid number = queue.uid;
  do queue.name = fmt::format("{}{}-{}", kRemainderPrefix, number++, former);
  while (vhost.queues.contains(queue.name));
  for (const auto& [name, value] : arguments) queue.arguments.set(name, value);
  queue.durable = queue.outlasts_clients();
  queue.exclusive = queue.auto_delete = false;
  queue.owner_connection = 0;
  queue.former = {};
  ++queue.revision;
  return queue;
}

}  // namespace

std::string full_vhost_text(const QueueDef& queue, std::int64_t limit) {
  return fmt::format("cannot declare queue '{}': queue limit in vhost '{}' ({}) is reached", queue.name, queue.vhost, limit);
}

Result<void> check_short_text(const char* what, std::string_view text) {
  if (text.size() <= kShortTextBytes) return {};
  return make_error(Errc::invalid_argument, fmt::format("{} '{}...' is longer than {} bytes", what,
                                                        text.substr(0, 32), kShortTextBytes));
}

Result<void> check_table(const char* what, std::string_view name, const FieldTable& table) {
  if (table.empty() || fits(table, 0)) return {};
  return make_error(Errc::invalid_argument,
                    fmt::format("arguments of {} '{}': a name longer than {} bytes or tables nested "
                                "deeper than {}",
                                what, name, kShortTextBytes, kTableNesting));
}

void Applier::index_binding(Vhost& vhost, BindingKey key, BindingDef def) {
  vhost.by_destination.insert(
      {key.destination, key.to_queue, key.source, key.routing_key, key.arguments});
  vhost.bindings.emplace(std::move(key), std::move(def));
}

QueueUid Applier::take_uid(QueueUid wanted) {
  if (wanted >= kOwnUids) return wanted;
  const QueueUid uid = wanted != 0 ? wanted : c_.next_uid_;
  if (!WARREN_MUTANT(21)) c_.next_uid_ = std::max(c_.next_uid_, uid + 1);
  if (uid >= c_.reserved_uid_) {
    c_.reserved_uid_ = (uid / kUidReservation + 1) * kUidReservation;
    put_row(UidReservation{c_.reserved_uid_});
  }
  return uid;
}

Applier::Bindings::iterator Applier::erase_binding(Vhost& vhost, Bindings::iterator at) {
  const BindingKey& key = at->first;
  erase_row(at->second);
  vhost.by_destination.erase(
      {key.destination, key.to_queue, key.source, key.routing_key, key.arguments});
  --allowance_.parts;
  effect(BindingDeleted{std::move(at->second)});
  return vhost.bindings.erase(at);
}

void Applier::erase_bindings_of(Vhost& vhost, const std::string& name, bool is_queue, std::deque<std::string>& sources) {
  constexpr int kAlwaysAtOnce = 2;  // cheaper than an entry in the remains
  for (int erased = 0;; ++erased) {
    const auto at = find_binding_of(vhost, name, is_queue);
    if (at == vhost.bindings.end()) return;
    if (allowance_.parts <= 0 && erased >= kAlwaysAtOnce) break;
    if (sources.empty() || sources.back() != at->first.source) sources.push_back(at->first.source);
    erase_binding(vhost, at);
  }
  c_.remains_[vhost.def.name].bindings_of[{name, is_queue}] = allowance_.author;
}

void Applier::erase_queue(Vhost& vhost, const std::string& name,
                          std::deque<std::string>& sources) {
  erase_bindings_of(vhost, name, true, sources);
  erase_messages(vhost.queues, name);
}

void Applier::erase_messages(Queues& queues, const std::string& name) {
  const auto at = queues.find(name);
  if (at == queues.end()) return;
  erase_row(*at->second);
  c_.queues_by_uid_.erase(at->second->uid);
  c_.queue_shares_.remove(*at->second);
  allowance_.parts -= kPartsOfQueue;
  effect(QueueDeleted{std::move(at->second)});
  queues.erase(at);
}

void Applier::erase_exchange(Vhost& vhost, const std::string& name,
                             std::deque<std::string>& sources) {
  erase_bindings_of(vhost, name, false, sources);
  erase_messages(vhost.delays, name);
  const auto at = vhost.exchanges.find(name);
  erase_row(at->second);
  effect(ExchangeDeleted{vhost.def.name, name});
  vhost.exchanges.erase(at);
}

void Applier::sweep_auto_delete(Vhost& vhost, std::deque<std::string> sources) {
  while (!sources.empty()) {
    const std::string name = std::move(sources.front());
    sources.pop_front();
    const auto at = vhost.exchanges.find(name);
    if (at == vhost.exchanges.end() || !at->second.auto_delete) continue;
    if (has_bindings_from(vhost, name)) continue;
    erase_exchange(vhost, name, sources);
  }
}

bool Applier::has_bindings_from(const Vhost& vhost, const std::string& source) const {
  auto at = vhost.bindings.lower_bound({source, "", false, "", ""});
  while (at != vhost.bindings.end() && at->first.source == source && is_own(c_, at->second)) ++at;
  return at != vhost.bindings.end() && at->first.source == source;
}

std::size_t Applier::agreed_queues(const Vhost& vhost) const {
  const auto own = std::count_if(c_.queues_by_uid_.lower_bound(kOwnUids), c_.queues_by_uid_.end(), [&](const auto& entry) {
    return entry.second->vhost == vhost.def.name;
  });
  return vhost.queues.size() - static_cast<std::size_t>(own);
}

Result<void> Applier::operator()(const DeclareExchange& command) {
  const ExchangeDef& def = command.def;
  auto vhost = require_vhost(def.vhost);
  if (!vhost) return vhost.error();
  if (const auto at = (*vhost)->exchanges.find(def.name); at != (*vhost)->exchanges.end()) {
    if (auto text = find_inequivalence(at->second, def))
      return make_error(Errc::conflict, std::move(*text));
    return {};
  }
  if (auto ok = check_short_text("exchange name", def.name); !ok) return ok;
  if (auto ok = check_table("exchange", def.name, def.arguments); !ok) return ok;
  (*vhost)->exchanges.emplace(def.name, def);
  put_row(def);
  effect(ExchangePut{def});
  return {};
}

Result<void> Applier::operator()(const DeleteExchange& command) {
  auto vhost = require_vhost(command.vhost);
  if (!vhost) return vhost.error();
  if (command.name.empty()) return default_exchange();
  if ((*vhost)->exchanges.find(command.name) == (*vhost)->exchanges.end())
    return no_exchange(command.name, command.vhost);
  if (command.name.starts_with("amq."))
    return make_error(Errc::permission_denied,
                      fmt::format("deletion of system exchange '{}' in vhost '{}' not allowed",
                                  command.name, command.vhost));
  if (command.if_unused && has_bindings_from(**vhost, command.name))
    return make_error(Errc::conflict, fmt::format("exchange '{}' in vhost '{}' in use",
                                                  command.name, command.vhost));
  std::deque<std::string> sources;
  erase_exchange(**vhost, command.name, sources);
  sweep_auto_delete(**vhost, std::move(sources));
  return {};
}

Result<void> Applier::operator()(const DeclareQueue& command) {
  auto vhost = require_vhost(command.def.vhost);
  if (!vhost) return vhost.error();
  auto& queues = (*vhost)->map_of(command.def);
  const auto at = queues.find(command.def.name);
  if (at != queues.end() && at->second->uid == command.def.uid && command.def.uid >= kOwnUids) {
    NodeLocalQueues(c_).set(command.def.uid, false);
    put_row(at->second);
    return {};
  }
  if (at != queues.end() && at->second->own) {  // not all members have it, so it stands in nobody's way
    allowance_ = {};  // The new queue must not inherit any binding.
    std::deque<std::string> sources;
    erase_queue(**vhost, command.def.name, sources);
  } else if (at != queues.end()) {
    if (is_locked(at->second, command.def))
      return make_error(Errc::already_exists, locked_text(at->second));
    if (auto text = find_inequivalence(at->second, command.def, uncompared_arguments(c_.cluster_)))
      return make_error(Errc::conflict, std::move(*text));
    return {};
  }
  QueueDef def = command.def;
  if (def.name.empty()) return make_error(Errc::invalid_argument, "a queue needs a name");
  if (def.delays && !(*vhost)->exchanges.contains(def.name)) return no_exchange(def.name, def.vhost);
  if (auto ok = check_short_text("queue name", def.name); !ok) return ok;
  if (auto ok = check_table("queue", def.name, def.arguments); !ok) return ok;
  if (def.uid >= kUidMax || c_.queues_by_uid_.contains(def.uid))
    return make_error(Errc::invalid_argument, fmt::format("queue '{}' in vhost '{}': uid {} is {}",
                                                          def.name, def.vhost, def.uid,
                                                          def.uid >= kUidMax ? "out of range"
                                                                             : "in use"));
  if (def.home != 0 && !c_.members_.empty() && !c_.members_.contains(def.home))
    return make_error(Errc::unavailable, fmt::format("queue '{}' in vhost '{}': its node has left the cluster",
                                                     def.name, def.vhost));
  if (!c_.members_.empty())
    std::erase_if(def.replicas, [&](std::uint64_t member) { return !c_.members_.contains(member); });
  const auto& limits = (*vhost)->def.limits;
  if (const auto limit = limits.find("max-queues");
      !def.delays && def.uid < kOwnUids && limit != limits.end() && limit->second >= 0 &&
      agreed_queues(**vhost) >= static_cast<std::uint64_t>(limit->second))
    return make_error(
        Errc::exhausted,
        full_vhost_text(def, limit->second));
  def.uid = take_uid(def.uid);
  if (!def.exclusive) def.owner_connection = 0;
  add_queue(queues, std::move(def));
  return {};
}

void Applier::add_queue(Queues& queues, QueueDef def) {
  c_.queue_shares_.add(def);
  if (!def.own) put_row(def);
  const SharedQueueDef kept(std::move(def));
  c_.queues_by_uid_.emplace(kept->uid, kept);
  queues.emplace(kept->name, kept);
  effect(QueuePut{kept});
}

Result<void> Applier::operator()(const AlterQueue& command) {
  const QueueDef* known = c_.find_queue(command.uid);
  if (known == nullptr || known->own) return make_error(Errc::not_found, "no such queue");
  if (auto ok = check_alteration(*known, command); !ok) return ok;
  return change_queue(command.uid, [&command](QueueDef& queue) {
    std::vector<FormerArguments> former = command.former;
    // A use may have been recorded since the command was planned.
    for (const FormerArguments& one : queue.former)
      note_use(former, one.replaced_ms, one.last_used_ms);
    queue.former = std::move(former);
    replace_arguments(queue, command.type, command.arguments);
    if (command.copies != 0 && queue.moves()) queue.copies = command.copies;
    ++queue.revision;
  });
}

Result<void> Applier::operator()(const NoteFormerUse& command) {
  const QueueDef* known = c_.find_queue(command.uid);
  if (known == nullptr || known->former.empty()) return {};
  return change_queue(command.uid, [&command](QueueDef& queue) {
    note_use(queue.former.own(), command.replaced_ms, command.used_ms);
  });
}

Result<void> Applier::operator()(const DeleteQueue& command) {
  auto vhost = require_vhost(command.vhost);
  if (!vhost) return vhost.error();
  const auto at = (*vhost)->queues.find(command.name);
  const bool is_gone = at == (*vhost)->queues.end() || (command.uid != 0 && at->second->uid != command.uid);
  if (is_gone && !command.remainder.empty()) return {};  // as for DeleteQueues, whose place the command takes
  if (is_gone || at->second->own) return no_queue(command.name, command.vhost);
  return delete_queue(**vhost, command);
}

Result<void> Applier::delete_queue(Vhost& vhost, const DeleteQueue& command) {
  if (auto ok = check_table("queue", command.name, command.remainder); !ok) return ok;
  const SharedQueueDef deleted = vhost.queues.find(command.name)->second;
  std::deque<std::string> sources;
  erase_queue(vhost, command.name, sources);
  if (!command.remainder.empty()) add_queue(vhost.queues, remainder_of(vhost, *deleted, command.remainder));
  if (!deleted->own) sweep_auto_delete(vhost, std::move(sources));
  return {};
}

Result<void> Applier::operator()(const DeleteQueues& command) {
  for (const QueueUid uid : command.uids) {
    const auto at = c_.queues_by_uid_.find(uid);
    if (at == c_.queues_by_uid_.end()) continue;  // gone already: that is what was asked for
    const SharedQueueDef queue = at->second;
    const std::string& name = queue->name;
    if (queue->own || is_deleted(c_, queue)) continue;
    Vhost& vhost = *find_vhost(queue->vhost);
    if (queue->delays) {
      erase_messages(vhost.delays, name);
      continue;
    }
    std::deque<std::string> sources;
    erase_queue(vhost, name, sources);
    sweep_auto_delete(vhost, std::move(sources));
  }
  return {};
}

Result<void> Applier::operator()(const Bind& command) {
  if (is_own(c_, command.def)) return no_queue(command.def.destination, command.def.vhost);
  return bind(command);
}

Result<void> Applier::bind(const Bind& command) {
  auto vhost = require_vhost(command.def.vhost);
  if (!vhost) return vhost.error();
  const BindingDef& asked = command.def;
  if (asked.source.empty() || (!asked.to_queue && asked.destination.empty()))
    return default_exchange();
  if (!(*vhost)->exchanges.contains(asked.source)) return no_exchange(asked.source, asked.vhost);
  if (asked.to_queue) {
    if (!(*vhost)->queues.contains(asked.destination))
      return no_queue(asked.destination, asked.vhost);
  } else if (!(*vhost)->exchanges.contains(asked.destination)) {
    return no_exchange(asked.destination, asked.vhost);
  }
  if (auto ok = check_short_text("routing key", asked.routing_key); !ok) return ok;
  if (auto ok = check_table("the binding to", asked.destination, asked.arguments); !ok) return ok;
  BindingDef def = normalised(asked);
  BindingKey key = binding_key(def);
  if (const auto known = (*vhost)->bindings.find(key); known != (*vhost)->bindings.end()) {
    // It may have been one to a queue of a member's own.
    if (const auto* queue = c_.find_queue(def.vhost, def.destination); def.to_queue && queue->uid >= kOwnUids)
      put_row(known->second);
    return {};
  }
  def.rank = ranks_bindings((*vhost)->exchanges.at(def.source)) ? free_rank(c_, **vhost, def) : 0;
  if (!is_own(c_, def)) put_row(def);
  effect(BindingPut{def});
  index_binding(**vhost, std::move(key), std::move(def));
  return {};
}

Result<void> Applier::operator()(const Unbind& command) {
  return is_own(c_, command.def) ? Result<void>{} : unbind(command);
}

Result<void> Applier::unbind(const Unbind& command) {
  auto vhost = require_vhost(command.def.vhost);
  if (!vhost) return vhost.error();
  if (command.def.source.empty() || (!command.def.to_queue && command.def.destination.empty()))
    return default_exchange();
  const auto at = (*vhost)->bindings.find(binding_key(normalised(command.def)));
  if (at == (*vhost)->bindings.end()) return {};
  std::string source = at->first.source;
  erase_binding(**vhost, at);
  sweep_auto_delete(**vhost, {std::move(source)});
  return {};
}

}  // namespace warren::metadata

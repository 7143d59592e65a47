#include "node/offline/closed_store.h"

#include <fmt/format.h>

#include <cstdio>
#include <cstdlib>
#include <map>
#include <utility>

#include "base/bytes.h"
#include "cluster/replica/records.h"
#include "cluster/replica/transport.h"
#include "storage/disc/disc_store.h"

namespace warren::server {

Result<std::unique_ptr<ClosedStore>> ClosedStore::open(const std::string& path, bool rescue) {
  auto closed = std::make_unique<ClosedStore>();
  if (auto opened = closed->open_store(path, rescue); !opened) return opened.error();
  auto stored = read_stored_metadata(*closed->store_, closed->rescued_);
  if (!stored) return stored.error();
  closed->metadata_ = std::move(*stored);
  const Result<void>& whole = closed->metadata_.whole;
  if (!whole) {
    const std::string text = "the log of the definitions is damaged: " + whole.error().text;
    if (!rescue) return make_error(whole.error().code, text);
    closed->warnings_.push_back(text);
  }
  if (closed->rescued_ || !whole) closed->declare_nameless_queues();
  closed->find_affected_groups();
  if (whole &&
      (closed->damage_.unidentified || closed->affected_.contains(replica::kMetadataGroup)))
    closed->warnings_.emplace_back("changes of the definitions may be missing");
  return closed;
}

Result<void> ClosedStore::open_store(const std::string& path, bool rescue) {
  storage::DiscOptions options;
  options.path = path;
  options.reclaim_interval = {};  // A write in the background could fail, and end all reads.
  // The store notes such damage, so its next opening fails and leads to the rescue.
  options.on_broken = [rescue](const Error& why) {
    if (rescue && why.code == Errc::corruption)
      std::fputs("Warning: the store is damaged; run the command again to read past the damage\n",
                 stderr);
  };
  auto opened = storage::open_disc_store(std::move(options), log_);
  if (opened) {
    store_ = std::move(*opened);
    return {};
  }
  if (!rescue || opened.error().code != Errc::corruption) return opened.error();
  // NOLINTNEXTLINE(concurrency-mt-unsafe): no thread changes the environment.
  const char* scratch = std::getenv("TMPDIR");
  auto rescued =
      storage::open_for_rescue(path, scratch != nullptr && *scratch != 0 ? scratch : "/var/tmp");
  if (!rescued) return rescued.error();
  store_ = std::move(rescued->store);
  damage_ = std::move(rescued->damage);
  rescued_ = true;
  warnings_ = damage_.notes;
  if (warnings_.empty()) warnings_.push_back(opened.error().text);
  return {};
}

/// A key that belongs to no group may be damaged itself, so its row may have been of any group.
void ClosedStore::find_affected_groups() {
  if (damage_.keys.empty()) return;
  std::map<storage::GroupUid, storage::GroupUid> group_of_log;
  const auto [from, to] = replica::group_key_range();
  const auto rows = store_->scan(storage::Keyspace::hard_state, from, to);
  for (; rows && (*rows)->valid(); (*rows)->next())
    if (const auto record = replica::decode_record((*rows)->value()))
      group_of_log[record->log_uid] = replica::group_of_key((*rows)->key()).value_or(0);
  for (const auto& [space, key] : damage_.keys) {
    if (space == storage::Keyspace::hard_state) {
      if (const auto group = replica::group_of_key(key)) affected_.insert(*group);
      continue;
    }
    const auto log = key.size() < sizeof(storage::GroupUid)
                         ? ~storage::GroupUid{0}
                         : load_be<storage::GroupUid>(key.data());
    if (log == 0) continue;  // a shared body, whose entries fail when they are read
    if (const auto group = group_of_log.find(log); group != group_of_log.end())
      affected_.insert(group->second);
    else if (catalogue().find_queue(log) != nullptr)
      affected_.insert(log);
    else
      damage_.unidentified = true;
  }
}

void ClosedStore::declare_nameless_queues() {
  metadata::Catalogue& catalogue = metadata_.catalogue;
  for (const UndeclaredCopy& copy : undeclared_copies(*store_, catalogue)) {
    metadata::QueueDef def;
    def.vhost = "/";
    def.name = fmt::format("rescued.{}", copy.uid);
    def.uid = copy.uid;
    def.type = copy.stream ? metadata::QueueType::stream : metadata::QueueType::classic;
    def.home = catalogue.members().empty() ? 1 : catalogue.members().begin()->first;
    def.replicas = {def.home};
    if (catalogue.find_vhost(def.vhost) == nullptr) {
      metadata::PutVhost vhost;
      vhost.def.name = def.vhost;
      (void)catalogue.apply(vhost);  // a failure shows in the declaration
    }
    const auto declared = catalogue.apply(metadata::DeclareQueue{def});
    warnings_.push_back(
        fmt::format("queue number {} holds messages, but has no definition; {}", copy.uid,
                    declared ? fmt::format("it is saved as queue '{}' in vhost '/'", def.name)
                             : "it is left out: " + declared.error().text));
  }
}

Result<void> ClosedStore::check_writes(const metadata::QueueDef& queue) const {
  if (affected_.contains(queue.uid))
    return make_error(Errc::corruption, "a damaged part of the store held writes to it");
  if (damage_.unidentified && queue.durable)
    return make_error(Errc::corruption, "a damaged part of the store may have held writes to it");
  return {};
}

}  // namespace warren::server

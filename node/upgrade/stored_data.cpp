#include "node/upgrade/stored_data.h"

#include <fmt/ranges.h>

#include <string>
#include <utility>

#include "cluster/membership/feature_flags.h"
#include "node/upgrade/journal_adoption.h"

namespace warren::upgrade {

namespace {

/// A stream of the first release stays in the journal, because its log is that of a queue.
bool awaits_raft_group(const StoredData& data, const metadata::QueueDef& def) {
  return !data.is_ram_node && def.home == data.self.value && def.durable && !def.exclusive &&
         def.type != metadata::QueueType::stream && !def.moves();
}

/// A queue that fails this check is served from the journal as before.
bool is_convertible(const StoredData& data, const metadata::QueueDef& def) {
  const auto fits = fits_a_group(data.store, def.uid);
  if (fits && *fits) return true;
  data.log.warning(LogArea::queue, "queue '{}' in vhost '{}' keeps its one copy: {}", def.name,
                   def.vhost,
                   fits ? "an earlier release stored a message or a transaction of more than 47 "
                          "MiB in it. Restart this node when that is consumed, and the queue gets "
                          "copies"
                        : fits.error().text);
  return false;
}

}  // namespace

std::vector<metadata::Command> catalogue_commands(
    const StoredData& data,
    const std::function<std::uint32_t(const metadata::QueueDef&)>& wanted_copies) {
  std::vector<metadata::Command> commands;
  if (auto flags = membership::missing_retired_flags(data.catalogue.cluster().flags);
      !flags.empty()) {
    data.log.info(LogArea::cluster, "enables the feature flags of earlier releases: {}",
                  fmt::join(flags, ", "));
    commands.emplace_back(metadata::PutCluster{{"", "", std::move(flags)}});
  }
  std::size_t queues = 0;
  for (const auto& [name, vhost] : data.catalogue.vhosts())
    for (const auto& [queue_name, def] : vhost.queues) {
      if (!awaits_raft_group(data, *def) || !is_convertible(data, *def)) continue;
      commands.emplace_back(metadata::ChangeReplica{
          def->uid, def->home, metadata::ChangeReplica::What::begin, wanted_copies(*def)});
      ++queues;
    }
  if (queues != 0)
    data.log.info(LogArea::queue,
                  "{} durable queues of an earlier release get copies on other disc nodes", queues);
  return commands;
}

Result<void> adopt_logs(
    const StoredData& data, replica::ReplicaNode& replica,
    const std::function<std::unique_ptr<replica::StateMachine>(storage::GroupUid)>& make_machine) {
  for (const auto& [name, vhost] : data.catalogue.vhosts())
    for (const auto& [queue_name, def] : vhost.queues) {
      if (def->type == metadata::QueueType::stream || !def->has_copy(data.self.value) ||
          replica.core(def->uid) != nullptr)
        continue;
      const bool keeps_transients = def->type == metadata::QueueType::quorum;
      const auto adopted = adopt_log(data.store, def->uid, data.self, keeps_transients);
      if (!adopted) return adopted.error();
      if (!*adopted) continue;
      if (auto opened = replica.open(def->uid, make_machine(def->uid)); !opened) return opened;
    }
  return {};
}

}  // namespace warren::upgrade

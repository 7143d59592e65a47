#include "node/offline/store_backup.h"

#include <chrono>
#include <map>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "base/release.h"
#include "cluster/replica/records.h"
#include "node/backup/backup_file.h"
#include "node/backup/json_fields.h"
#include "node/broker/definitions/definitions.h"
#include "node/offline/stored_data.h"
#include "node/protocols/mqtt/state/saved_state.h"

namespace warren::server {

namespace {

constexpr std::size_t kStoreSliceBytes = std::size_t{1} << 20;

std::uint64_t unix_time_ms() {
  using namespace std::chrono;
  return static_cast<std::uint64_t>(
      duration_cast<milliseconds>(system_clock::now().time_since_epoch()).count());
}

bool lacks_copy(const storage::Store& store, const metadata::Catalogue& catalogue,
                const metadata::QueueDef& queue) {
  if (catalogue.members().size() <= 1) return false;
  const auto row = store.get(storage::Keyspace::hard_state, replica::group_key(queue.uid));
  return row && !*row;
}

Result<> write_stored_queue(const ClosedStore& closed, const metadata::QueueDef& queue,
                            backup::SavedQueue saved, backup::BackupWriter& writer) {
  const storage::Store& store = closed.store();
  const auto number = writer.add_queue(std::move(saved));
  if (!number) return number.error();
  Result<> written;
  broker::SliceTransfers received;
  auto read = each_stored_slice(
      store, queue, kStoreSliceBytes,
      [&](const std::string& bytes) -> Result<> {
        auto slice = broker::decode_slice(bytes);
        if (!slice) return slice.error();
        written = writer.add_messages(*number, *slice);
        received.receipts = std::move(slice->transfers.receipts);
        return written;
      },
      broker::targets_by_uid(closed.catalogue()));
  if (written) written = writer.add_transfers(*number, received);
  if (!written) return written;
  if (read) read = closed.check_writes(queue);
  if (!read)
    writer.mark_incomplete(*number, read.error().text);
  else if (writer.summary().queues[*number].messages == 0 &&
           lacks_copy(store, closed.catalogue(), queue))
    writer.mark_incomplete(*number, "this node has no copy of it");
  return {};
}

}  // namespace

Result<> write_store_backup(const ClosedStore& closed, const backup::Selection& selection,
                            backup::ByteSink sink) {
  const metadata::Catalogue& catalogue = closed.catalogue();
  boost::json::value definitions = backup::parse_object(broker::export_definitions(catalogue, {}));
  if (definitions.is_null()) return make_error(Errc::internal, "the definitions are not JSON");
  std::map<backup::QueueName, const metadata::QueueDef*> queues;
  std::set<backup::QueueName> exchange_stores;
  for (const auto& [name, vhost] : catalogue.vhosts())
    for (const auto* stores : {&vhost.queues, &vhost.delays})
      for (const auto& [key, queue] : *stores) {
        const backup::QueueName id{queue->vhost, queue->name, queue->delays};
        if (queue->delays) exchange_stores.insert(id);
        if (queue->outlasts_clients() && selection.takes(id)) queues[id] = &*queue;
      }
  if (auto found = selection.narrow_for_backup(definitions, exchange_stores); !found) return found;
  boost::json::array mqtt_state;
  for (const auto& [name, vhost] : catalogue.vhosts()) {
    if (selection.pattern() || !selection.takes_vhost(name)) continue;
    for (const auto& [key, entry] : vhost.client_state)
      if (auto saved = broker::mqtt_state::saved_entry(entry))
        mqtt_state.push_back(std::move(*saved));
  }
  if (!mqtt_state.empty()) definitions.as_object()["mqtt_state"] = std::move(mqtt_state);
  backup::BackupWriter writer(std::move(sink));
  const backup::BackupHeader header{.id = backup::new_backup_id(),
                                    .began_ms = unix_time_ms(),
                                    .cluster_name = catalogue.cluster().name,
                                    .product_version = std::string(release().version),
                                    .from_data_dir = true,
                                    .vhost = selection.vhost(),
                                    .queue_pattern = selection.pattern()};
  if (auto begun = writer.begin(header, definitions); !begun) return begun;
  const auto declared = backup::declared_objects(definitions);
  for (const auto& [name, queue] : queues) {
    const auto definition = declared.find(name);
    if (definition == declared.end())
      return make_error(Errc::internal, describe(name) + ": the exported definitions lack it");
    const char* type = name.delayed ? "delayed" : metadata::queue_type_name(queue->type);
    if (auto written = write_stored_queue(closed, *queue,
                                          {name, type, *definition->second, queue->uid}, writer);
        !written)
      return written;
  }
  return writer.finish(unix_time_ms());
}

}  // namespace warren::server

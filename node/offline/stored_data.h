#pragma once
// Reads the catalogue and the messages from a store that no node has open. Entries that were not
// yet committed count too, as they do when a node is forced to go on with its copy.

#include <cstddef>
#include <functional>
#include <string>

#include "base/result.h"
#include "cluster/membership/rules.h"
#include "cluster/metadata/catalogue.h"
#include "node/message/message.h"
#include "storage/api/store.h"

namespace warren::server {

struct StoredMetadata {
  metadata::Catalogue catalogue;
  membership::MetadataCopy copy;
};
/// Errors: not_found (the store has no metadata), corruption, unsupported, io.
Result<StoredMetadata> read_stored_metadata(const storage::Store& store);

using StoredMessage = std::function<void(const broker::MessageView&)>;
/// Visits the messages of the store's copy of a queue in their order; none when it has no copy.
/// Errors: corruption, unsupported, io. The messages that could be read have been visited then.
Result<void> each_stored_message(const storage::Store& store, const metadata::QueueDef& queue,
                                 const StoredMessage& visit);

using StoredSlice = std::function<Result<void>(std::string slice)>;
/// The same as a chain of encoded slices (node/message/contents_slice.h) of about `max_bytes`. An
/// error of `visit` ends it at once.
Result<void> each_stored_slice(const storage::Store& store, const metadata::QueueDef& queue,
                               std::size_t max_bytes, const StoredSlice& visit);

}  // namespace warren::server

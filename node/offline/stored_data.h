#pragma once
// Reads the catalogue and the messages from a store that no node has open. Entries that were not
// yet committed count too, as they do when a node is forced to go on with its copy.

#include <cstddef>
#include <functional>
#include <string>
#include <vector>

#include "base/result.h"
#include "cluster/membership/rules.h"
#include "cluster/metadata/catalogue.h"
#include "node/message/message.h"
#include "node/queues/contents/copied_routes.h"
#include "storage/api/store.h"

namespace warren::server {

struct StoredMetadata {
  metadata::Catalogue catalogue;
  membership::MetadataCopy copy;
  Result<void> whole;  ///< the error names the parts that could not be read
};
/// `lacks_rows` says that the store is known to have lost writes.
/// Errors: not_found (the store has no metadata), corruption, unsupported, io.
Result<StoredMetadata> read_stored_metadata(const storage::Store& store, bool lacks_rows);

struct UndeclaredCopy {
  metadata::QueueUid uid{0};
  bool stream{false};
};
/// The copies in the store that hold messages, although the catalogue has no such queue.
std::vector<UndeclaredCopy> undeclared_copies(const storage::Store& store,
                                              const metadata::Catalogue& catalogue);

using StoredMessage = std::function<void(const broker::MessageView&)>;
/// Visits the messages of the store's copy of a queue in their order; none when it has no copy.
/// Errors: corruption, unsupported, io. The messages that could be read have been visited then.
Result<void> each_stored_message(const storage::Store& store, const metadata::QueueDef& queue,
                                 const StoredMessage& visit);

using StoredSlice = std::function<Result<void>(std::string slice)>;
/// The same as a chain of encoded slices (node/message/contents_slice.h) of about `max_bytes`. An
/// error of `visit` ends it at once. `find_target` is that of a ReadRequest.
/// With it, the slices have the transfers too, and the last one may have no messages.
Result<void> each_stored_slice(const storage::Store& store, const metadata::QueueDef& queue,
                               std::size_t max_bytes, const StoredSlice& visit,
                               const broker::QueueByUid& find_target = {});

}  // namespace warren::server

#pragma once
// What a record with messages may say besides them. ../formats.md describes the bytes.

#include <cstdint>
#include <optional>
#include <vector>

#include "node/queues/queue/publishing/publish_terms.h"

namespace warren::broker::codec {

/// The transfers that the messages of a record complete.
struct TransferReceipt {
  metadata::QueueUid source{0};
  std::uint64_t tenure{0};
  std::uint64_t oldest_tenure{0};
  std::vector<NumberRange> numbers{};           ///< these, and those that the source has finished
  std::vector<metadata::QueueUid> forgotten{};  ///< deleted sources
};

struct RecordAnnex {
  std::optional<TransferReceipt> receipt{};

  bool empty() const { return !receipt; }
};

/// Whether the MessageSource of a record's messages goes into the window of Transfers. A receipt
/// makes that unnecessary.
inline bool lists_sources(const RecordAnnex* annex) { return annex == nullptr || !annex->receipt; }

}  // namespace warren::broker::codec

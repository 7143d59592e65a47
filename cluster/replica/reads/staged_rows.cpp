#include "cluster/replica/reads/staged_rows.h"

namespace warren::replica {

void StagedRows::add(const storage::WriteBatch& piece) {
  for (const storage::WriteBatch::Op& op : piece.ops())
    if (op.space == storage::Keyspace::queue_state)
      rows_[op.key.substr(sizeof uid_)].assign(op.head).append(op.tail);
}

Result<void> StagedRows::add_stored() {
  return stored_.each([this](std::string_view key, std::string_view value) -> Result<void> {
    rows_.emplace(key, value);
    return {};
  });
}

Result<void> StagedRows::each(const Visit& visit) const {
  for (const auto& [key, value] : rows_)
    if (auto visited = visit(key, value); !visited) return visited;
  return {};
}

}  // namespace warren::replica

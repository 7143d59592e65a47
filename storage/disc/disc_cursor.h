#pragma once
// The LogCursor of a store on disc. It keeps the database open for as long as it lives.

#include <memory>

#include "storage/api/log_cursor.h"
#include "storage/disc/open_database.h"
#include "storage/disc/runs/row_run.h"
#include "storage/disc/runs/table_buffers.h"

namespace warren::storage {

class DiscCursor final : public LogCursor {
 public:
  /// `rows` is as for Store::log_cursor.
  DiscCursor(std::shared_ptr<OpenDatabase> open, std::size_t rows);

  Result<SplitBytes> read(std::string_view key) override;

 private:
  std::optional<std::string_view> find_in(RowRun& run, std::string_view key);
  /// Reads a body that has one user and one piece, if possible without a copy.
  Result<SplitBytes> sole_body(std::string_view key, const BodyReference& reference);
  Result<SplitBytes> look_up_body(std::string_view key, const BodyReference& reference);

  const std::shared_ptr<OpenDatabase> open_;
  RowRun entries_, bodies_;
  TableBuffers buffers_;  ///< of the bodies
};

}  // namespace warren::storage

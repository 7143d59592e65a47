#pragma once
// Finds the damaged data blocks of one table file with the keys around them, and replaces them by
// empty blocks of the same size, so that RocksDB can read and compact the rest of the file.

#include <rocksdb/env.h>
#include <rocksdb/metadata.h>
#include <rocksdb/status.h>

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "base/result.h"
#include "storage/api/scrub.h"

namespace warren::storage {

struct DamagedBlock {
  std::string file;  ///< without the directory
  std::uint64_t offset{0};
  std::uint64_t size{0};  ///< without the five-byte trailer (type and checksum)
};

/// The block whose checksum RocksDB complains about; nothing when the status says anything else.
std::optional<DamagedBlock> damaged_block_of(const rocksdb::Status& status);

struct TableDamage {
  std::vector<DamagedBlock> blocks;
  std::vector<LostRows> rows;  ///< every key that those blocks may have held
};

/// Called with the number of bytes read since the last call. It may block, and returns false to
/// stop the reading.
using ReadPace = std::function<bool(std::uint64_t bytes)>;

/// Reads the whole file and changes nothing.
/// Errors: corruption when more than data blocks is damaged, or the file is gone; cancelled; io.
Result<TableDamage> find_damaged_blocks(rocksdb::Env& env, const rocksdb::LiveFileMetaData& table,
                                        Keyspace space, const ReadPace& pace);

/// Keeps the bytes of the blocks in files beside the table, and empties the blocks. Synced when it
/// returns. Requires: one block or more, of one file; their rows are durably known as lost.
/// Errors: io.
Result<void> empty_blocks(const std::string& directory, const std::vector<DamagedBlock>& blocks);

}  // namespace warren::storage

#include "tests/simulation/world/lookalike.h"

#include <rocksdb/write_batch.h>

#include <cstdint>

#include "base/crc32c.h"
#include "storage/disc/batch_stamp.h"

namespace warren::simulation {

namespace {

/// RocksDB's framing: masked checksum, length and type, all little-endian, then the payload.
std::string as_log_fragment(const std::string& payload) {
  constexpr char kFullFragment = 1;
  const std::string checked = kFullFragment + payload;
  const std::uint32_t crc = crc32c(0, checked);
  const std::uint64_t masked = static_cast<std::uint32_t>((crc >> 15 | crc << 17) + 0xa282ead8U);
  const std::uint64_t head = masked | std::uint64_t{payload.size()} << 32;
  std::string out;
  for (int byte = 0; byte < 6; ++byte) out += static_cast<char>(head >> (8 * byte));
  return out + checked;
}

}  // namespace

const std::string& batch_of_another_store() {
  static const std::string fragment = [] {
    constexpr std::uint64_t kNumber = 1'000'000'000;
    rocksdb::WriteBatch batch;
    batch.PutLogData(storage::BatchStamp{kNumber, kNumber - 1, 0}.encode());
    batch.Put("key", "value");
    batch.PutLogData(storage::seal_of(batch.Data()));
    return as_log_fragment(batch.Data());
  }();
  return fragment;
}

}  // namespace warren::simulation

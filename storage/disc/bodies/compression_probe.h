#pragma once
// Keeps RocksDB from compressing large table blocks that do not compress.

#include <cstddef>
#include <string_view>

namespace warren::storage {

/// Smaller blocks are always compressed, because the samples would be a large part of them.
constexpr std::size_t kProbedBlockBytesMin = 60U << 10;

constexpr std::size_t kCompressionSampleBytes = 2048;

/// Whether compression saves an eighth of the sample, which RocksDB too demands of a block.
/// Requires: it has at most kCompressionSampleBytes.
bool sample_shrinks(std::string_view sample);

/// Compresses a few samples of a large block, and returns false if none of them shrinks.
bool is_worth_compressing(std::string_view block);

/// Has the contract of LZ4_compress_fast_continue, but fails for a block that is not worth it.
int compress_if_worthwhile(void* stream, const char* from, char* to, int size, int capacity,
                           int acceleration);

}  // namespace warren::storage

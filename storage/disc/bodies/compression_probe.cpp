#include "storage/disc/bodies/compression_probe.h"

#include <dlfcn.h>

#include <algorithm>
#include <array>

namespace warren::storage {
namespace {

/// Finds a function of the LZ4 library that RocksDB has loaded.
template <class Function>
Function* lz4_function(const char* name) {
  return reinterpret_cast<Function*>(::dlsym(RTLD_NEXT, name));
}

}  // namespace

bool sample_shrinks(std::string_view sample) {
  static auto* const kCompress =
      lz4_function<int(const char*, char*, int, int)>("LZ4_compress_default");
  const int size = static_cast<int>(sample.size());
  std::array<char, kCompressionSampleBytes> shrunk{};
  return kCompress == nullptr || kCompress(sample.data(), shrunk.data(), size, size - size / 8) > 0;
}

bool is_worth_compressing(std::string_view block) {
  if (block.size() < kProbedBlockBytesMin) return true;
  const std::size_t samples = std::clamp<std::size_t>(block.size() >> 15, 4, 16);
  const std::size_t stride = block.size() / samples;
  for (std::size_t i = 0; i < samples; ++i)
    if (sample_shrinks(block.substr(i * stride + stride / 2, kCompressionSampleBytes))) return true;
  return false;
}

int compress_if_worthwhile(void* stream, const char* from, char* to, int size, int capacity,
                           int acceleration) {
  static auto* const kCompress =
      lz4_function<int(void*, const char*, char*, int, int, int)>("LZ4_compress_fast_continue");
  if (kCompress == nullptr || !is_worth_compressing({from, static_cast<std::size_t>(size)}))
    return 0;
  return kCompress(stream, from, to, size, capacity, acceleration);
}

}  // namespace warren::storage

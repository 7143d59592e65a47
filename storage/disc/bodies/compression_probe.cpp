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

bool is_worth_compressing(std::string_view block) {
  // RocksDB also keeps a block as it is unless compression saves an eighth.
  constexpr int kSampleBytes = 2048, kShrunkBytes = kSampleBytes - kSampleBytes / 8;
  static auto* const kCompress =
      lz4_function<int(const char*, char*, int, int)>("LZ4_compress_default");
  if (block.size() < kProbedBlockBytesMin || kCompress == nullptr) return true;
  const std::size_t samples = std::clamp<std::size_t>(block.size() >> 15, 4, 16);
  const std::size_t stride = block.size() / samples;
  std::array<char, kShrunkBytes> shrunk{};
  for (std::size_t i = 0; i < samples; ++i) {
    const char* sample = block.data() + i * stride + stride / 2;
    if (kCompress(sample, shrunk.data(), kSampleBytes, kShrunkBytes) > 0) return true;
  }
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

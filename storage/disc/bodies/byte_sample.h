#pragma once
// A small sample of the rows of a table file, in which a row's chance follows its size. It tells
// which part of the file's bytes is live, even if the rows differ widely in size. Pure.

#include <cstdint>
#include <random>
#include <string>
#include <string_view>
#include <vector>

#include "storage/disc/bodies/shared_body.h"

namespace warren::storage {

/// The property's name in a table file.
inline constexpr const char* kByteSampleProperty = "warren.byte_sample";

/// Each entry keeps an equal part of the file's bytes alive.
using ByteSample = std::vector<BodyUser>;

/// Picks one random byte from each of 64 to 128 equal parts of the file.
class ByteSampler {
 public:
  /// Adds the next row, which lives as long as the log entry `keeper`.
  void add(BodyUser keeper, std::uint64_t bytes);
  const ByteSample& sample() const { return sample_; }

 private:
  std::uint64_t pick_below(std::uint64_t end) { return random_() % end; }

  ByteSample sample_;
  std::uint64_t part_bytes_{1};
  std::uint64_t seen_bytes_{0};
  std::uint64_t next_pick_{0};
  // NOLINTNEXTLINE(cert-msc32-c,cert-msc51-cpp): equal files are to have equal samples.
  std::mt19937_64 random_;
};

std::string encode_byte_sample(const ByteSample& sample);
/// Returns an empty sample if the bytes are not one.
ByteSample decode_byte_sample(std::string_view bytes);

}  // namespace warren::storage

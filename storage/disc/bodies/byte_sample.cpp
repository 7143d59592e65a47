#include "storage/disc/bodies/byte_sample.h"

#include "base/bytes.h"

namespace warren::storage {

void ByteSampler::add(BodyUser keeper, std::uint64_t bytes) {
  constexpr std::size_t kMostPicks = 128;
  seen_bytes_ += bytes;
  while (next_pick_ < seen_bytes_) {
    sample_.push_back(keeper);
    if (sample_.size() == kMostPicks) {
      for (std::size_t n = 0; n < kMostPicks / 2; ++n) sample_[n] = sample_[2 * n + pick_below(2)];
      sample_.resize(kMostPicks / 2);
      part_bytes_ *= 2;
    }
    next_pick_ = sample_.size() * part_bytes_ + pick_below(part_bytes_);
  }
}

std::string encode_byte_sample(const ByteSample& sample) {
  std::string out;
  ByteWriter to(out);
  to.u8(1);
  for (const BodyUser& keeper : sample) {
    to.u64(keeper.uid);
    to.u64(keeper.index);
  }
  return out;
}

ByteSample decode_byte_sample(std::string_view bytes) {
  ByteReader from(bytes);
  if (from.u8() != 1) return {};
  ByteSample sample;
  while (from.ok() && !from.at_end()) sample.push_back({from.u64(), from.u64()});
  return from.ok() ? sample : ByteSample();
}

}  // namespace warren::storage

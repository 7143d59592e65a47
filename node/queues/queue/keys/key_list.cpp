#include "node/queues/queue/keys/key_list.h"

#include <algorithm>
#include <map>

#include "base/crc32c.h"
#include "base/varint.h"
#include "node/message/group_key.h"

namespace warren::broker {

namespace {

constexpr std::uint64_t kStretchHasCount = 1, kStretchHasTime = 2, kStretchFlagBits = 2;

std::uint32_t checksum_of_grouping(const GroupBy& by) { return crc32c(0, group_by_text(by)); }

/// Every copy keeps the list in memory and in its checkpoints. The key of a lone message always
/// fits.
std::size_t longest_key_list(const Block& block, std::span<const RecordRef> records) {
  constexpr std::size_t kLeastBytes = 2 * kGroupKeyBytesMax, kShare = 64;
  std::size_t bytes = 0;
  for (const RecordRef& ref : records)
    bytes += MessageView(block.data() + ref.offset).record_size();
  return std::max(kLeastBytes, bytes / kShare);
}

class KeyListWriter {
 public:
  explicit KeyListWriter(std::string& out) : out_(out) {}

  void add(std::string_view key, std::uint64_t time) {
    if (count_ != 0 && (key != key_ || time != time_)) end_stretch();
    if (count_++ == 0) key_ = key;
    time_ = time;
  }
  void end_stretch() {
    const auto [known, is_new] = numbers_.try_emplace(key_, numbers_.size());
    put_varint(out_, known->second << kStretchFlagBits | (count_ != 1 ? kStretchHasCount : 0) |
                         (time_ != written_time_ ? kStretchHasTime : 0));
    if (is_new) {
      put_varint(out_, key_.size());
      out_ += key_;
    }
    if (count_ != 1) put_varint(out_, count_);
    if (time_ != written_time_) put_varint(out_, time_ ^ written_time_);
    written_time_ = time_;
    count_ = 0;
  }

 private:
  std::string& out_;
  std::map<std::string, std::uint64_t> numbers_;
  std::string key_;
  std::uint64_t count_{0}, time_{0}, written_time_{0};
};

}  // namespace

std::string KeyList::encode(const GroupBy& by, const Block& block,
                            std::span<const RecordRef> records) {
  const std::size_t longest = longest_key_list(block, records);
  std::string out, scratch;
  ByteWriter(out).u32(checksum_of_grouping(by));
  KeyListWriter writer(out);
  for (const RecordRef& ref : records) {
    const MessageView message(block.data() + ref.offset);
    writer.add(group_key(message, by, scratch), message.timestamp_ms());
    if (out.size() > longest) return {};
  }
  writer.end_stretch();
  return out;
}

KeyList KeyList::decode(std::string_view bytes, const GroupBy& by, std::uint32_t count) {
  ByteReader in(bytes);
  if (in.u32() != checksum_of_grouping(by)) return {};
  KeyList list;
  for (Stretch stretch; stretch.end < count; list.stretches_.push_back(stretch)) {
    const std::uint64_t head = take_varint(in), key = head >> kStretchFlagBits;
    if (key == list.keys_.size()) list.keys_.emplace_back(in.bytes(take_varint(in)));
    const std::uint64_t size = (head & kStretchHasCount) != 0 ? take_varint(in) : 1;
    if ((head & kStretchHasTime) != 0) stretch.arrived_ms ^= take_varint(in);
    if (!in.ok() || key >= list.keys_.size() || size == 0 || size > count - stretch.end) return {};
    stretch.key = static_cast<std::uint32_t>(key);
    stretch.end += static_cast<std::uint32_t>(size);
  }
  if (!in.at_end()) return {};
  return list;
}

KeyList::Item KeyList::at(std::uint32_t ordinal) const {
  const Stretch& stretch = *std::ranges::upper_bound(stretches_, ordinal, {}, &Stretch::end);
  return {keys_[stretch.key], static_cast<Millis>(stretch.arrived_ms)};
}

std::size_t KeyList::memory_bytes() const {
  std::size_t bytes = stretches_.capacity() * sizeof(Stretch);
  for (const std::string& key : keys_) bytes += sizeof(std::string) + key.size();
  return bytes;
}

}  // namespace warren::broker

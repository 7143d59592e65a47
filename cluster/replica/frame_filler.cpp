#include "cluster/replica/frame_filler.h"

#include <cstdint>

namespace warren::replica {

namespace {

/// A frame accepts further shared bodies up to this size. A follower processes only complete
/// frames, and keeps a whole frame in memory as long as it holds one of the frame's entries.
constexpr std::size_t kFrameWithBodiesBytes = std::size_t{16} << 20;
/// Beyond kFrameWithBodiesBytes, a frame accepts only messages whose bodies it already contains.
/// Those messages are small.
constexpr std::size_t kFullFrameBytes = kMaxFrameBytes - (std::size_t{8} << 20);
constexpr std::size_t kMessageOverhead = 64;

std::span<const raft::Entry> entries_in(const GroupMessage& m) {
  const auto* append = std::get_if<raft::Append>(&m.message.payload);
  if (append == nullptr) return {};
  return append->entries;
}

}  // namespace

FrameFiller::Key FrameFiller::key_of(raft::NodeId to, const raft::Slice& slice) {
  return {to, reinterpret_cast<std::uintptr_t>(slice.tail.data()), slice.tail.size()};
}

void FrameFiller::find_shared(std::span<const GroupMessage> mail) {
  for (const GroupMessage& m : mail)
    for (const raft::Entry& entry : entries_in(m))
      if (!entry.body.tail.empty()) ++shared_[key_of(m.message.to, entry.body)].uses;
  std::erase_if(shared_, [](const auto& body) { return body.second.uses < 2; });
}

FrameFiller::Size FrameFiller::size_of(const GroupMessage& m) const {
  Size size{kMessageOverhead, 0};
  if (const auto* chunk = std::get_if<raft::SnapshotChunk>(&m.message.payload))
    size.plain += chunk->body.size();
  for (const raft::Entry& entry : entries_in(m)) {
    size.plain += entry.bytes();
    const auto found = shared_.find(key_of(m.message.to, entry.body));
    if (found == shared_.end()) continue;
    size.plain -= entry.body.tail.size();
    if (found->second.in_frame != number_) size.shared += entry.body.tail.size();
  }
  return size;
}

bool FrameFiller::fits(const GroupMessage& message) const {
  if (empty()) return true;
  const Size more = size_of(message);
  const std::size_t plain = size_.plain + more.plain;
  const std::size_t all = plain + size_.shared + more.shared;
  return frame_.messages.size() < kMaxFrameMessages && plain <= frame_bytes_ &&
         all <= (more.shared != 0 ? kFrameWithBodiesBytes : kFullFrameBytes);
}

void FrameFiller::add(GroupMessage message) {
  size_.plain += size_of(message).plain;
  for (const raft::Entry& entry : entries_in(message)) {
    const auto found = shared_.find(key_of(message.message.to, entry.body));
    if (found == shared_.end() || std::exchange(found->second.in_frame, number_) == number_)
      continue;
    frame_.bodies.push_back({entry.body.owner, entry.body.tail});
    size_.shared += entry.body.tail.size();
  }
  frame_.messages.push_back(std::move(message));
}

Frame FrameFiller::take() {
  ++number_;
  size_ = {};
  return std::exchange(frame_, Frame{});
}

}  // namespace warren::replica

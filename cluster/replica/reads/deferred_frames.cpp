#include "cluster/replica/reads/deferred_frames.h"

#include <algorithm>
#include <iterator>

namespace warren::replica {

bool DeferredFrames::may_hold() const {
  constexpr std::size_t kFramesMax = 4'096, kBytesMax = 32U << 20;
  constexpr std::int64_t kTooSlowMs = 2 * storage::kSlowReadMs;
  return !is_replaying_ && store_.reader() != nullptr && held_.size() < kFramesMax &&
         held_bytes_ < kBytesMax && store_.read_ms() < kTooSlowMs;
}

bool DeferredFrames::defer(raft::NodeId peer, const Bytes& frame, const BodyEnvelope& envelope) {
  if (envelope.bodies.empty() || !may_hold()) return false;
  std::vector<storage::BodyName> names;
  for (const BodyEnvelope::Body& body : envelope.bodies)
    if (body.value.bytes.empty()) names.push_back(body.name);
  const auto is_in_memory = [this](const auto& name) { return bodies_->find(name) != nullptr; };
  if (held_.empty() && std::ranges::all_of(names, is_in_memory)) return false;
  hold({peer, frame, std::move(names)});
  return true;
}

void DeferredFrames::defer_followers(raft::NodeId peer, Frame& frame) {
  if (held_.empty() || !may_hold()) return;
  const auto may_pass = [this](const GroupMessage& m) {
    if (!groups_.contains(m.group)) return true;
    if (const auto* append = std::get_if<raft::Append>(&m.message.payload))
      return append->entries.empty();
    return !std::holds_alternative<raft::SnapshotChunk>(m.message.payload);
  };
  const auto first = std::stable_partition(frame.messages.begin(), frame.messages.end(), may_pass);
  if (first == frame.messages.end()) return;
  Frame later;
  later.head = frame.head;
  later.bodies = frame.bodies;
  std::move(first, frame.messages.end(), std::back_inserter(later.messages));
  frame.messages.erase(first, frame.messages.end());
  hold({peer, std::make_shared<const std::string>(encode_frame(later).flat()), {}});
}

void DeferredFrames::hold(Held held) {
  held_bytes_ += held.frame->size();
  held_.push_back(std::move(held));
  if (!job_.is_started()) read_first();
}

void DeferredFrames::read_first() {
  auto work = [&store = store_, bodies = bodies_, names = held_.front().names] {
    std::vector<Bytes> found;
    for (const storage::BodyName& name : names) {
      const Bytes& body = found.emplace_back(bodies->read(name));
      store.row_done(body ? body->size() : 0);
    }
    return found;
  };
  job_.start(store_.reader(), std::move(work), [this] { replay_first(); });
}

void DeferredFrames::replay_first() {
  const std::vector<Bytes> kept_in_memory = job_.take();
  const Held first = std::move(held_.front());
  held_.pop_front();
  held_bytes_ -= first.frame->size();
  held_.empty() ? groups_.clear() : read_first();
  is_replaying_ = true;
  replay_(first.peer, first.frame);
  is_replaying_ = false;
}

}  // namespace warren::replica

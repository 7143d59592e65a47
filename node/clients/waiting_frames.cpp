#include "node/clients/waiting_frames.h"

#include <algorithm>
#include <utility>

#include "node/broker/broker.h"
#include "node/broker/memory/client_rooms.h"

namespace warren::broker {

namespace {

constexpr std::size_t kWaitingFrameOverhead = 64;
/// A request that has seen two ticks has taken at least the interval between them.
constexpr int kSlowRequestTicks = 2;

}  // namespace

std::size_t waiting_bytes_max(const Client& client) {
  constexpr std::size_t kWaitingReads = 4, kWaitingBytesMax = 1 << 20;
  return std::min(kWaitingBytesMax, kWaitingReads * client.broker().clients().rooms().read_limit());
}

void WaitingFrames::note_busy_tick() {
  if (busy_ticks_ == kSlowRequestTicks) return;
  ++busy_ticks_;
  client_.broker().clients().touch(client_);
}

bool WaitingFrames::allows_overtaking() const {
  return busy_ticks_ == kSlowRequestTicks ||
         client_.broker().clients().rooms().requests().has_request_of(client_.id());
}

bool WaitingFrames::is_full() const {
  return charge_.bytes() != 0 &&
         (client_.hold.stops_reading || charge_.bytes() >= waiting_bytes_max(client_));
}

std::vector<WaitingFrames::ChannelId> WaitingFrames::channels() const {
  std::vector<ChannelId> all;
  all.reserve(frames_.size());
  for (const auto& [channel, frames] : frames_) all.push_back(channel);
  return all;
}

void WaitingFrames::push(ChannelId channel, std::string_view bytes, Millis arrived_ms) {
  frames_[channel].push_back({std::string(bytes), arrived_ms});
  set_charge(charge_.bytes() + bytes.size() + kWaitingFrameOverhead);
}

const WaitingFrames::Frame* WaitingFrames::front(ChannelId channel) const {
  const auto found = frames_.find(channel);
  return found == frames_.end() ? nullptr : &found->second.front();
}

WaitingFrames::Frame WaitingFrames::pop(ChannelId channel) {
  std::list<Frame>& frames = frames_.at(channel);
  Frame frame = std::move(frames.front());
  frames.pop_front();
  if (frames.empty()) frames_.erase(channel);
  set_charge(charge_.bytes() - frame.bytes.size() - kWaitingFrameOverhead);
  return frame;
}

void WaitingFrames::set_charge(std::uint64_t bytes) {
  charge_.set(client_.broker().memory().account(MemoryUse::unread_input), bytes);
}

}  // namespace warren::broker

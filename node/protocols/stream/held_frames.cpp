#include "node/protocols/stream/held_frames.h"

#include <utility>

#include "base/bytes.h"
#include "node/broker/publish_holds.h"

namespace warren::stream_protocol {

namespace {

constexpr std::size_t kHeldFrameOverhead = 64;

bool passes_held_frames(std::string_view frame) {
  constexpr std::uint16_t kWithoutResponseBit = 0x7FFF;
  if (frame.size() < sizeof(std::uint16_t)) return false;
  const auto key = static_cast<Key>(load_be<std::uint16_t>(frame.data()) & kWithoutResponseBit);
  return key == Key::credit || key == Key::heartbeat || key == Key::consumer_update;
}

}  // namespace

bool HeldFrames::begins_to_wait(std::string_view frame) {
  constexpr std::size_t kPublisherAt = 4;  // behind the key and the version
  const broker::Alarms& alarms = context_.broker().alarms();
  if (frame.size() <= kPublisherAt || !stream_wire::is_publish(frame)) return false;
  const auto again = [this](broker::Attempt) {
    waits_ = false;
    if (!begins_to_wait(frames_.front().bytes)) context_.session.touch();
  };
  if (context_.doubts_streams() && context_.broker().env().freshness().is_worth_waiting) {
    waits_ = true;
    context_.caller.catch_up({.awaits_lease = true}, again);
    return true;
  }
  if (!alarms.has_holds()) return false;
  const metadata::QueueUid stream =
      publishers_.stream_of(static_cast<std::uint8_t>(frame[kPublisherAt]));
  if (!alarms.holds().is_held(stream)) return false;
  waits_ = true;
  broker::wait_for_hold(context_.caller, stream, again);
  return true;
}

bool HeldFrames::keep(std::string_view frame, Millis arrived_ms) {
  if (frames_.empty() ? !begins_to_wait(frame) : passes_held_frames(frame)) return false;
  frames_.push_back({std::string(frame), arrived_ms});
  bytes_ += frame.size() + kHeldFrameOverhead;
  return true;
}

std::optional<HeldFrames::Frame> HeldFrames::take() {
  if (frames_.empty() || waits_ || begins_to_wait(frames_.front().bytes)) return std::nullopt;
  Frame frame = std::move(frames_.front());
  frames_.pop_front();
  bytes_ -= frame.bytes.size() + kHeldFrameOverhead;
  return frame;
}

bool HeldFrames::stops_reading() const {
  constexpr std::size_t kBytesMax = 1 << 20;
  return !frames_.empty() &&
         (!waits_ || bytes_ >= kBytesMax || context_.session.hold.stops_reading);
}

}  // namespace warren::stream_protocol

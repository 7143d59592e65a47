#include "node/protocols/stream/held_frames.h"

#include <string>
#include <utility>

#include "base/bytes.h"
#include "base/crc32c.h"
#include "node/broker/publish_holds.h"
#include "node/protocols/stream/stream_admin.h"

namespace warren::stream_protocol {

namespace {

constexpr std::size_t kFrameGroupsMax = 256;
constexpr std::size_t kPublisherAt = 4;  // behind the key and the version
/// The bits of Subjects begin with the ids of subscriptions.
constexpr std::size_t kFirstPublisherBit = 256, kFirstStreamBit = 512;

void add_stream_subject(Subjects& subjects, std::string_view name) {
  subjects.set(kFirstStreamBit + crc32c(0, name) % (subjects.size() - kFirstStreamBit));
}

Subjects streams_among(const Subjects& subjects) {
  return subjects >> kFirstStreamBit << kFirstStreamBit;
}

bool frame_has_key(std::string_view frame, Key key) {
  constexpr std::uint16_t kWithoutResponseBit = 0x7FFF;
  return frame.size() >= sizeof(std::uint16_t) &&
         static_cast<Key>(load_be<std::uint16_t>(frame.data()) & kWithoutResponseBit) == key;
}

bool passes_held_frames(std::string_view frame) {
  return frame_has_key(frame, Key::credit) || frame_has_key(frame, Key::heartbeat) ||
         frame_has_key(frame, Key::consumer_update);
}

}  // namespace

bool HeldFrames::begins_to_wait(std::string_view frame) {
  const broker::Alarms& alarms = context_.broker().alarms();
  if (frame.size() <= kPublisherAt || !stream_wire::is_publish(frame)) return false;
  const auto again = [this,
                      head = std::string(frame.substr(0, kPublisherAt + 1))](broker::Attempt) {
    waits_ = false;
    if (!begins_to_wait(head)) context_.session.touch();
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

Subjects HeldFrames::subjects_of(std::string_view frame) const {
  Subjects subjects;
  const auto with_stream = [&](std::size_t bit, metadata::QueueUid uid) {
    if (const auto* def = context_.broker().catalogue().find_queue(uid))
      add_stream_subject(subjects, def->name);
    return subjects.set(bit);
  };
  if (frame.size() > kPublisherAt && stream_wire::is_publish(frame)) {
    const auto id = static_cast<std::uint8_t>(frame[kPublisherAt]);
    return with_stream(kFirstPublisherBit + id, publishers_.stream_of(id));
  }
  const auto command = stream_wire::decode_command(frame);
  switch (command ? command->key : Key::close) {
    case Key::close:
    case Key::sasl_authenticate: return subjects.set() << kFirstPublisherBit;  // credit may pass
    case Key::heartbeat: return subjects;
    case Key::consumer_update:  // The successor must find the offset that was stored before.
      if (const auto* def = context_.broker().catalogue().find_queue(
              consumers_.stream_given_up_by(command->correlation)))
        add_stream_subject(subjects, def->name);
      return subjects;
    case Key::credit: return subjects.set(command->id);
    case Key::unsubscribe: return with_stream(command->id, consumers_.stream_of(command->id));
    case Key::delete_publisher:
      return with_stream(kFirstPublisherBit + command->id, publishers_.stream_of(command->id));
    case Key::subscribe: subjects.set(command->id); break;
    case Key::declare_publisher: subjects.set(kFirstPublisherBit + command->id); break;
    case Key::delete_super_stream:
      for (const auto& binding : partitions_of(context_, command->name))
        add_stream_subject(subjects, binding.destination);
      break;
    default: break;
  }
  if (command->key != Key::metadata) add_stream_subject(subjects, command->name);
  for (const std::string_view name : command->streams) add_stream_subject(subjects, name);
  return subjects;
}

Subjects HeldFrames::subjects_of_open_commands() const {
  Subjects all;
  for (OpenCommand* open : context_.commands.all()) {
    if (!open->subjects) open->subjects = std::make_unique<Subjects>(subjects_of(open->frame));
    all |= *open->subjects;
  }
  return all;
}

/// Whether no frame at all may overtake the open commands.
bool HeldFrames::awaits_commands() const {
  return context_.commands.any() && (!frames_.allows_overtaking() || context_.commands.is_full());
}

bool HeldFrames::must_wait(std::string_view frame) {
  if (!context_.commands.any()) {
    frames_.note_idle();
    if (frames_.empty()) return begins_to_wait(frame);
  }
  Subjects busy = subjects_of_open_commands();
  for (const Group& group : groups_) busy |= group.subjects;
  if ((subjects_of(frame) & busy).any()) return true;
  return waits_ ? !passes_held_frames(frame) : begins_to_wait(frame);
}

/// Requires: subjects_of_open_commands() has been called since the last command began.
HeldFrames::Group& HeldFrames::group_for(Subjects subjects) {
  // The stream of a publisher that is still being declared is known only from that command.
  const Subjects ids = subjects ^ streams_among(subjects);
  const auto inherit_streams = [&](const Subjects& earlier) {
    if ((earlier & ids).any()) subjects |= streams_among(earlier);
  };
  for (const OpenCommand* open : context_.commands.all()) inherit_streams(*open->subjects);
  for (const Group& group : groups_) inherit_streams(group.subjects);
  Group* last = nullptr;
  for (Group& group : groups_)
    if ((group.subjects & subjects).any()) last = &group;
  if (last != nullptr && streams_among(last->subjects) == streams_among(subjects)) {
    last->subjects |= subjects;
    return *last;
  }
  frames_.add_bytes(sizeof(Group));
  return groups_.emplace_back(Group{next_channel_++, subjects});
}

bool HeldFrames::keep(std::string_view frame, Millis arrived_ms) {
  if (!must_wait(frame)) return false;
  frames_.push(group_for(subjects_of(frame)).channel, frame, arrived_ms);
  if (frame_has_key(frame, Key::consumer_update)) ++update_answers_;
  return true;
}

std::optional<HeldFrames::Frame> HeldFrames::take() {
  if (frames_.empty() || waits_ || awaits_commands()) return std::nullopt;
  Subjects busy = subjects_of_open_commands();
  auto group = groups_.begin();
  for (; group != groups_.end() && (group->subjects & busy).any(); ++group) busy |= group->subjects;
  if (group == groups_.end() || begins_to_wait(frames_.front(group->channel)->bytes))
    return std::nullopt;
  Frame frame = frames_.pop(group->channel);
  if (frame_has_key(frame.bytes, Key::consumer_update)) --update_answers_;
  if (frames_.front(group->channel) == nullptr) {
    groups_.erase(group);
    frames_.remove_bytes(sizeof(Group));
  }
  return frame;
}

bool HeldFrames::stops_reading() const {
  if (awaits_commands() || groups_.size() >= kFrameGroupsMax) return true;
  return !frames_.empty() && (frames_.is_full() || (!waits_ && !context_.commands.any()));
}

void HeldFrames::tick() {
  if (context_.commands.any()) frames_.note_busy_tick();
}

}  // namespace warren::stream_protocol

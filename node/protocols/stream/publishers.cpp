#include "node/protocols/stream/publishers.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "base/text.h"
#include "node/broker/definitions/admission.h"
#include "node/clients/batch_counts.h"

namespace warren::stream_protocol {
namespace {

/// An answer with this many ids fits into the smallest frames that clients ask for in practice.
constexpr std::size_t kIdsPerAnswer = 4096;

}  // namespace

Publishers::~Publishers() { context_.caller.protocol_counts().publishers -= publishers_.size(); }

void Publishers::declare() {
  if (const Command& command = context_.command(); !publishers_.contains(command.id))
    named_ids_[command.id] = !command.text.empty();
  context_.find_stream(access::Permission::write, [this](Code code, const Stream& stream, auto&) {
    stream ? add(stream) : context_.respond(code);
  });
}

void Publishers::add(const Stream& stream) {
  const Command& command = context_.command();
  if (const auto serves = broker::check_primary(context_.broker().catalogue()); !serves)
    return context_.refuse(serves.error());
  StreamHandle& handle = context_.handle_of(stream);
  const auto clashes = [&](const auto& other) {
    return other.first == command.id || (!command.text.empty() && other.second.handle == &handle &&
                                         other.second.reference == command.text);
  };
  if (command.text.size() > kReferenceBytesMax || std::ranges::any_of(publishers_, clashes))
    return context_.respond(Code::precondition_failed);
  handle.on_held([this] {
    resend_is_due_ = true;
    context_.session.touch();
  });
  // The last confirms and errors come before the notice.
  auto watch = context_.broker().clients().watch_queue(stream->def().uid, [this, &handle] {
    handle.after_writes([this] {
      lost_some_ = true;
      context_.session.touch();
    });
  });
  publishers_.emplace(command.id, Publisher{++declared_ << 8 | command.id, &handle,
                                            std::string(command.text), std::move(watch)});
  ++context_.caller.protocol_counts().publishers;
  context_.respond(Code::ok);
}

void Publishers::remove() {
  const auto found = publishers_.find(context_.command().id);
  if (found == publishers_.end()) return context_.respond(Code::publisher_does_not_exist);
  write_answers(found->second);
  forget(found->second);
  named_ids_.reset(found->first);  // The client has ended the sequence that an error could break.
  publishers_.erase(found);
  context_.respond(Code::ok);
}

void Publishers::forget(const Publisher& publisher) {
  unanswered_ -= publisher.ids.size();
  --context_.caller.protocol_counts().publishers;
}

// ---- messages -----------------------------------------------------------------------------------

metadata::QueueUid Publishers::stream_of(std::uint8_t publisher) const {
  const auto found = publishers_.find(publisher);
  return found == publishers_.end() ? 0 : found->second.handle->link().queue->def().uid;
}

Result<void> Publishers::publish(std::string_view frame, Millis arrived_ms) {
  if (auto decoded = stream_wire::decode_publish(frame, frame_); !decoded) return decoded;
  const auto found = publishers_.find(frame_.publisher);
  const bool known = found != publishers_.end();
  const bool named = named_ids_[frame_.publisher];
  const bool exists = known && context_.exists(*found->second.handle->link().queue);
  lost_some_ = lost_some_ || (known && !exists);
  // HeldFrames has let the frame wait for as long as that was of use.
  const bool open = exists && (!context_.doubts_streams() ||
                               context_.broker().env().freshness().is_worth_waiting);
  broker::SizeCounts& sizes = context_.caller.protocol_counts().sizes;
  std::vector<std::uint64_t> too_large, not_open;
  entries_.clear();
  for (const stream_wire::Entry& entry : frame_.entries) {
    const std::size_t size = entry.bytes.size() - sizeof(std::uint32_t);
    if (!open && named) {
      close_unanswered(
          exists ? "this node may lack the latest metadata, so it confirms no message"
                 : "a named publisher has sent a message, but it or its stream does not exist");
      break;
    }
    if (!open) {
      not_open.push_back(entry.publishing_id);
      continue;
    }
    if (context_.caller.is_too_large(size)) {
      if (named) {
        close_unanswered(
            fmt::format("message {} of publisher '{}' has {} bytes, more than max_message_size",
                        entry.publishing_id, printable(found->second.reference), size));
        break;
      }
      too_large.push_back(entry.publishing_id);
      continue;
    }
    sizes.add(size);
    entries_.push_back({entry.publishing_id, std::nullopt, entry.bytes, entry.records});
    if (!entry.filter_value.empty()) entries_.back().filter_value = entry.filter_value;
  }
  if (!entries_.empty()) join(found->second, arrived_ms);
  if (known) found->second.errored += static_cast<std::int64_t>(too_large.size() + not_open.size());
  refuse(frame_.publisher, Code::precondition_failed, too_large);
  refuse(frame_.publisher, exists ? Code::stream_not_available : Code::publisher_does_not_exist,
         not_open);
  if (frame_.entries.capacity() > kIdsPerAnswer) {
    frame_ = {};
    std::vector<PublishedEntry>().swap(entries_);
  }
  return {};
}

/// After an error, client libraries go on with the next publishing id. The stream would then take
/// the repetition of the refused message for a duplicate, and confirm it without storing it.
void Publishers::close_unanswered(std::string reason) {
  if (close_reason_.empty()) close_reason_ = std::move(reason);
  context_.session.touch();
}

void Publishers::resend_held() {
  resend_is_due_ = false;
  context_.resend_held();
  is_fenced_ = context_.is_fenced();
  if (is_fenced_)
    close_unanswered(
        "another connection has asked for the last publishing id of a named publisher whose "
        "messages were waiting, or its name is new and the stream has no room for further "
        "publisher references; those messages are not stored");
  if (std::exchange(held_bytes_, context_.held_bytes()) != 0) context_.session.touch();
}

void Publishers::join(const Publisher& publisher, Millis arrived_ms) {
  const JoinedFrames::Frame frame{frame_.publisher, publisher.handle->link().queue->def().uid,
                                  arrived_ms, entries_};
  if (!joined_.has_room_for(frame)) store_joined();
  joined_.add(frame);
  // The number of records is only a claim, so a sub-entry counts as at most one message a byte.
  if (context_.broker().flow().limits_rates())
    for (const PublishedEntry& entry : entries_)
      context_.caller.charge_rate(std::min<std::uint64_t>(entry.records, entry.bytes.size()),
                                  entry.bytes.size());
}

void Publishers::store_joined() {
  for (const JoinedFrames::Run& run : joined_.take()) store(publishers_.at(run.publisher), run);
}

void Publishers::store(Publisher& publisher, const JoinedFrames::Run& run) {
  const auto count = static_cast<std::uint32_t>(run.entries.size());
  const auto number = publisher.first_frame + static_cast<std::uint32_t>(publisher.frames.size());
  publisher.frames.push_back({count, SentFrame::State::waiting, context_.broker().steady_ms()});
  for (const PublishedEntry& entry : run.entries) publisher.ids.push_back(entry.id);
  publisher.published += count;
  unanswered_ += count;
  std::uint64_t stored_bytes = 0;
  for (const PublishedEntry& entry : run.entries)
    stored_bytes += sizeof entry.id + entry.bytes.size();
  auto charge =
      broker::charge_published(context_.caller, *publisher.handle->link().queue, stored_bytes);
  publisher.handle->publish(
      publisher.reference, run.entries,
      [this, serial = publisher.serial, number, charge = std::move(charge)](bool stored) mutable {
        charge.reset();
        answered(serial, number, stored);
      },
      context_.broker().steady_ms() - run.arrived_ms);
  if (publisher.handle->held_bytes() != 0) held_bytes_ = context_.held_bytes();
  broker::count_published(context_.caller, *publisher.handle->link().queue, count);
}

void Publishers::answered(std::uint32_t serial, std::uint32_t frame, bool stored) {
  const auto found = publishers_.find(static_cast<std::uint8_t>(serial));
  if (found == publishers_.end() || found->second.serial != serial) return;
  Publisher& publisher = found->second;
  publisher.frames[frame - publisher.first_frame].state =
      stored ? SentFrame::State::stored : SentFrame::State::refused;
  any_ready_ = true;
  context_.session.touch();
}

void Publishers::write_answers() {
  if (!std::exchange(any_ready_, false)) return;
  if (held_bytes_ != 0) held_bytes_ = context_.held_bytes();
  for (auto& [id, publisher] : publishers_) write_answers(publisher);
}

void Publishers::write_answers(Publisher& publisher) {
  const auto id = static_cast<std::uint8_t>(publisher.serial);
  auto& frames = publisher.frames;
  while (!frames.empty() && frames.front().state != SentFrame::State::waiting) {
    const SentFrame::State state = frames.front().state;
    std::size_t count = 0;
    for (; !frames.empty() && frames.front().state == state; frames.pop_front()) {
      count += frames.front().messages;
      ++publisher.first_frame;
      if (state == SentFrame::State::stored)
        confirms_.record_time(metadata::QueueType::stream, frames.front().begun_ms);
    }
    auto next = publisher.ids.begin();
    const auto end = next + static_cast<std::ptrdiff_t>(count);
    if (state == SentFrame::State::refused) {
      refuse(id, Code::stream_not_available, std::vector<std::uint64_t>(next, end));
      publisher.errored += static_cast<std::int64_t>(count);
    } else {
      for (std::size_t left = count, now = 0; left > 0; left -= now) {
        now = std::min(left, kIdsPerAnswer);
        char* to = context_.session.output().reserve(stream_wire::confirm_size(now));
        to = stream_wire::write_confirm_head(to, id, now);
        for (std::size_t at = 0; at < now; ++at) store_be(to + at * sizeof *next, *next), ++next;
      }
      confirms_.count(context_.caller.vhost().exchange_counts("").get(), count);
      publisher.confirmed += static_cast<std::int64_t>(count);
    }
    publisher.ids.erase(publisher.ids.begin(), end);
    unanswered_ -= count;
  }
}

void Publishers::refuse(std::uint8_t publisher, Code code, const std::vector<std::uint64_t>& ids) {
  for (std::size_t first = 0; first < ids.size(); first += kIdsPerAnswer) {
    const std::size_t count = std::min(kIdsPerAnswer, ids.size() - first);
    FrameWriter frame = FrameWriter::command(Key::publish_error);
    frame.u8(publisher).u32(count);
    for (std::size_t at = first; at < first + count; ++at) frame.u64(ids[at]).code(code);
    context_.send(frame);
  }
}

// ---- streams that are lost ----------------------------------------------------------------------

void Publishers::find_lost(bool check_permissions, StreamNames& lost) const {
  for (const auto& [id, publisher] : publishers_) {
    const broker::QueueEndpoint& stream = *publisher.handle->link().queue;
    if (!context_.exists(stream) ||
        (check_permissions && !context_.still_permits(access::Permission::write, stream)))
      lost.insert(stream.def().name);
  }
}

void Publishers::drop(const StreamNames& lost) {
  store_joined();
  lost_some_ = false;
  write_answers();
  std::erase_if(publishers_, [&](const auto& entry) {
    const bool gone = lost.contains(entry.second.handle->link().queue->def().name);
    if (gone && !entry.second.reference.empty() && !entry.second.frames.empty())
      close_unanswered("a named publisher has lost its stream while messages were unconfirmed");
    if (gone) forget(entry.second);
    return gone;
  });
}

FieldArray Publishers::describe() const {
  FieldArray rows;
  for (const auto& [id, publisher] : publishers_) {
    FieldTable row;
    row.set("publisher_id", FieldValue(std::int64_t{id}));
    row.set("stream", FieldValue(publisher.handle->link().queue->def().name));
    row.set("reference", FieldValue(publisher.reference));
    row.set("messages_published", FieldValue(publisher.published));
    row.set("messages_confirmed", FieldValue(publisher.confirmed));
    row.set("messages_errored", FieldValue(publisher.errored));
    rows.emplace_back(std::move(row));
  }
  return rows;
}

}  // namespace warren::stream_protocol

#include "node/protocols/stream/queries.h"

#include <string>
#include <utility>

#include "base/text.h"

namespace warren::stream_protocol {
namespace {

/// `facts` is null with any code but `ok`.
FrameWriter answer_to_query(Key key, std::uint32_t correlation, std::string_view reference,
                            Code code, const StreamFacts* facts) {
  if (key == Key::stream_stats) {
    FrameWriter frame = FrameWriter::response(key, correlation, code);
    frame.u32(facts == nullptr ? 0 : 3);
    if (facts == nullptr) return frame;
    // A stream shows only committed chunks, so its last chunk is the committed one.
    frame.text("committed_chunk_id").u64(static_cast<std::uint64_t>(facts->last_chunk_id));
    frame.text("first_chunk_id").u64(static_cast<std::uint64_t>(facts->first_chunk_id));
    frame.text("last_chunk_id").u64(static_cast<std::uint64_t>(facts->last_chunk_id));
    return frame;
  }
  std::uint64_t value = 0;
  if (facts != nullptr) {
    const auto& values = key == Key::query_offset ? facts->offsets : facts->sequences;
    if (const auto found = values.find(reference); found != values.end())
      value = found->second;
    else if (key == Key::query_offset)
      code = Code::no_offset;
  }
  FrameWriter frame = FrameWriter::response(key, correlation, code);
  frame.u64(value);
  return frame;
}

bool is_reference(std::string_view text) {
  return !text.empty() && text.size() <= kReferenceBytesMax;
}

}  // namespace

void Queries::store_offset() {
  context_.find_stream(access::Permission::read, [this](Code code, const Stream& stream) {
    const Command& command = context_.command();
    if (stream && is_reference(command.text)) {
      ++open_;
      context_.handle_of(stream).store_offset(command.text, command.offset.value,
                                              [this, name = std::string(command.name)](
                                                  bool stored) { on_offset_answer(name, stored); });
    } else {
      warn_of_lost_offset(command.name, stream ? "the reference must have 1 to 255 bytes"
                                        : code == Code::access_refused
                                            ? "the user has no read permission"
                                            : "the stream was not found");
    }
    context_.end_command();
  });
}

void Queries::on_offset_answer(std::string_view stream, bool stored) {
  --open_;
  if (!std::exchange(offsets_refused_, !stored) && !stored)
    warn_of_lost_offset(stream, "the stream is unavailable");
  context_.session.touch();
}

void Queries::warn_of_lost_offset(std::string_view stream, std::string_view reason) {
  context_.broker().log().warning(
      LogArea::connection, "stream connection {}: no offset was stored for stream '{}': {}",
      context_.session.name(), printable(stream.substr(0, broker::kMaxNameBytes)), reason);
}

void Queries::ask() {
  context_.find_stream(access::Permission::read, [this](Code code, const Stream& stream) {
    const Command& command = context_.command();
    if (!stream) {
      FrameWriter frame = answer_to_query(command.key, command.correlation, {}, code, nullptr);
      return context_.respond(frame);
    }
    const bool named = command.key != Key::stream_stats && is_reference(command.text);
    const auto answer =
        [this, key = command.key, correlation = command.correlation,
         reference = std::string(named ? command.text : "")](const Result<StreamFacts>& facts) {
          --open_;
          FrameWriter frame =
              answer_to_query(key, correlation, reference,
                              facts ? Code::ok : code_of(facts.error()), facts ? &*facts : nullptr);
          if (!context_.caller.closed()) context_.send(frame);
        };
    ++open_;
    StreamHandle& handle = context_.handle_of(stream);
    if (!named)
      handle.stats(answer);
    else if (command.key == Key::query_publisher_sequence)
      handle.query_and_fence(command.text, answer);
    else
      handle.query(command.text, answer);
    context_.end_command();
  });
}

}  // namespace warren::stream_protocol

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
    ++open_;
    ask_leader({command.key, command.correlation, stream, std::string(named ? command.text : "")},
               {});
    context_.end_command();
  });
}

void Queries::ask_leader(const Query& query, broker::Attempt attempt) {
  const auto answer = [this, query, attempt](const Result<StreamFacts>& facts) {
    answer_or_wait(query, facts, attempt);
  };
  StreamHandle& handle = context_.handle_of(query.stream);
  if (query.reference.empty())
    handle.stats(answer);
  else if (query.key == Key::query_publisher_sequence)
    handle.query_and_fence(query.reference, answer);
  else
    handle.query(query.reference, answer);
}

void Queries::repeat(const Query& query, broker::Attempt attempt) {
  Result<void> allowed = context_.caller.may_read(query.stream->def().name);
  if (allowed && !context_.exists(*query.stream))
    allowed = make_error(Errc::not_found, "the stream is deleted");
  allowed ? ask_leader(query, attempt) : answer_or_wait(query, allowed.error(), attempt);
}

void Queries::answer_or_wait(const Query& query, const Result<StreamFacts>& facts,
                             broker::Attempt attempt) {
  const broker::Caller& caller = context_.caller;
  if (!facts && !caller.closed() && facts.error().code != Errc::not_found &&
      caller.may_retry(facts.error(), attempt))
    return caller.retry(facts.error(), attempt,
                        [this, query](broker::Attempt next) { repeat(query, next); });
  --open_;
  FrameWriter frame =
      answer_to_query(query.key, query.correlation, query.reference,
                      facts ? Code::ok : code_of(facts.error()), facts ? &*facts : nullptr);
  if (!caller.closed()) context_.send(frame);
}

}  // namespace warren::stream_protocol

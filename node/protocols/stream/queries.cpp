#include "node/protocols/stream/queries.h"

#include <memory>
#include <string>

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

void Queries::store_offset(Millis arrived_ms) {
  context_.find_stream(
      access::Permission::read, [this, arrived_ms](Code code, const Stream& stream, auto&) {
        const Command& command = context_.command();
        if (stream && is_reference(command.text)) {
          offsets_.store(stream, command.text, command.offset.value, arrived_ms);
        } else {
          offsets_.warn_of_loss(command.name, stream ? "the reference must have 1 to 255 bytes"
                                              : code == Code::access_refused
                                                  ? "the user has no read permission"
                                                  : "the stream was not found");
        }
        context_.end_command();
      });
}

void Queries::ask() {
  context_.find_stream(access::Permission::read, [this](Code code, const Stream& stream, auto&) {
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
    ask_for_offset(query, attempt);
}

/// The leader's answer is outdated if an earlier offset is still waiting when the query leaves.
void Queries::ask_for_offset(const Query& query, broker::Attempt attempt) {
  StreamHandle& handle = context_.handle_of(query.stream);
  const auto stored = std::make_shared<Result<void>>();
  handle.after_writes(
      [this, query, stored] { *stored = offsets_.check_stored(query.stream, query.reference); });
  handle.query(query.reference, [this, query, attempt, stored](const Result<StreamFacts>& facts) {
    if (facts && !*stored) return answer_or_wait(query, stored->error(), attempt);
    answer_or_wait(query, facts, attempt);
  });
}

void Queries::repeat(const Query& query, broker::Attempt attempt) {
  const Result<void> allowed = check_still_readable(context_, *query.stream);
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

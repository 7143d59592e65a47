#include "node/queues/stream/follow_exchange.h"

#include <utility>

#include "base/bytes.h"

namespace warren::broker {

std::string encode_follow_request(const FollowRequest& request) {
  std::string bytes;
  ByteWriter out(bytes);
  out.u64(request.version);
  out.u8(request.wants_outgoing ? 1 : 0);
  out.u8(request.wants_offsets ? 1 : 0);
  for (const FollowChange& change : request.changes) {
    out.str32(encode_step(change.step));
    out.str32(change.records);
  }
  return bytes;
}

std::optional<FollowRequest> decode_follow_request(std::string_view bytes) {
  ByteReader in(bytes);
  FollowRequest request{in.u64(), in.u8() != 0, in.u8() != 0};
  while (!in.at_end()) {
    auto step = decode_step(in.str32());
    if (!step) return std::nullopt;
    request.changes.push_back({std::move(*step), std::string(in.str32())});
  }
  if (!in.ok()) return std::nullopt;
  return request;
}

std::string encode_follow_answer(const FollowAnswer& answer) {
  StreamFacts facts;
  facts.next_offset = answer.next - 1;
  facts.offsets = answer.offsets;
  std::string bytes;
  ByteWriter out(bytes);
  out.str32(encode_follow_state(answer.state));
  out.str32(encode_facts(facts));
  out.u64(answer.waiting);
  for (const FollowAnswer::Records& records : answer.outgoing) {
    out.u64(records.first);
    out.str32(records.bytes);
  }
  return bytes;
}

std::optional<FollowAnswer> decode_follow_answer(std::string_view bytes) {
  ByteReader in(bytes);
  auto state = decode_follow_state(in.str32());
  auto facts = decode_facts(in.str32());
  if (!state || !facts) return std::nullopt;
  FollowAnswer answer{
      std::move(*state), facts->next_offset + 1, in.u64(), std::move(facts->offsets), {}};
  while (!in.at_end()) answer.outgoing.push_back({in.u64(), std::string(in.str32())});
  if (!in.ok()) return std::nullopt;
  return answer;
}

}  // namespace warren::broker

// The frames of an old broker's stream protocol, and the steps and states that a stream stores.

#include "node/migration/streams/stream_client.h"
#include "node/migration/streams/stream_merge.h"
#include "tests/fuzz/fuzz.h"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace warren;
  const std::string_view bytes(reinterpret_cast<const char*>(data), size);
  migration::NamedNumbers spent_ids;
  migration::EchoNotes echoes;
  migration::StreamMerge merge("s", "r", migration::StreamDialect::current, spent_ids, echoes);
  migration::StreamClient client(
      {}, "s",
      {[](const auto&, const auto&) {},
       [&merge](std::uint8_t, const migration::OldChunk& chunk) { merge.add_chunk(chunk); },
       [](std::size_t) {}});
  client.on_bytes(bytes.substr(0, size / 2));
  client.on_bytes(bytes.substr(size / 2));

  broker::FollowState state = broker::decode_follow_state(bytes).value_or(merge.stream().state);
  if (const auto request = broker::decode_follow_request(bytes))
    for (const broker::FollowChange& change : request->changes) state.apply(change.step);
  const auto again = broker::decode_follow_state(broker::encode_follow_state(state));
  FUZZ_CHECK(again && again->offset_here(size) == state.offset_here(size) &&
             again->offset_on_old(size) == state.offset_on_old(size));
  (void)broker::decode_follow_answer(bytes);
  return 0;
}

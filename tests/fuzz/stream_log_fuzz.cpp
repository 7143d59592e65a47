// A stream's log on disc: its records, and the rows of a checkpoint.

#include "node/queues/stream/offset_origin.h"
#include "node/queues/stream/stream_index.h"
#include "tests/fuzz/fuzz.h"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace warren::broker;
  Input in(data, size);
  if (in.byte() % 2 == 0) {
    const std::string_view record = in.rest();
    if (const auto first = decode_cut(record)) {
      const auto again = decode_cut(encode_cut(*first));
      FUZZ_CHECK(again && *again == *first);
    }
    if (const auto through = decode_release(record)) {
      const auto again = decode_release(encode_release(*through));
      FUZZ_CHECK(again && *again == *through);
    }
    const auto sent = decode_offset_origin(record);
    if (const auto stored = decode_tracking(sent ? sent->record : record)) {
      const std::string plain = encode_tracking(*stored);
      const auto again = decode_tracking(plain);
      FUZZ_CHECK(again && again->reference == stored->reference && again->offset == stored->offset);
    }
    const auto chunk = decode_chunk(record);
    if (!chunk) return 0;
    const auto again = decode_chunk(encode_chunk(*chunk));
    FUZZ_CHECK(again && again->first == chunk->first && again->end() == chunk->end() &&
               again->ms == chunk->ms);
    return 0;
  }
  StreamIndex index;
  while (!in.empty()) {
    const std::string key(in.text());
    if (!index.restore(key, in.text())) return 0;
  }
  if (!index.restored()) return 0;
  index.check_invariants();
  FUZZ_CHECK(index.following(index.last_entry()) == 0);
  index.cut(index.next() / 2);
  index.check_invariants();
  for (const auto& [key, value] : index.changed_rows()) FUZZ_CHECK(!key.empty());
  return 0;
}

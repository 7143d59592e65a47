// A slice of a queue's messages, as a tool or a primary cluster sends it.

#include "node/message/contents_slice.h"
#include "node/queues/contents/slice_loader.h"
#include "tests/fuzz/fuzz.h"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace warren::broker;
  Input in(data, size);
  const auto slice = decode_slice(in.rest());
  if (!slice) return 0;
  const std::string bytes = encode_slice(*slice);
  const auto again = decode_slice(bytes);
  FUZZ_CHECK(again && *again == *slice);
  Position next = slice->from;
  std::size_t record_bytes = 0;
  for (SliceWalk walk(*slice); !walk.at_end(); walk.advance()) {
    FUZZ_CHECK(walk.position() >= next);
    next = walk.position() + 1;
    record_bytes += walk.message().record().size();
  }
  FUZZ_CHECK(next == slice->next && record_bytes == slice->records.size());
  return 0;
}

// A frame of a stream client: all that is decoded lies within the frame, a list has no more items
// than the frame has bytes, and the entries of a Publish frame account for all of its bytes.

#include <string_view>

#include "node/wire/stream/commands.h"
#include "tests/fuzz/fuzz.h"

namespace {

using namespace warren::stream_wire;

bool lies_in(std::string_view frame, std::string_view part) {
  return part.empty() ||
         (part.data() >= frame.data() && part.data() + part.size() <= frame.data() + frame.size());
}

void check_publish(std::string_view frame) {
  Publish publish;
  const bool valid = decode_publish(frame, publish).has_value();
  FUZZ_CHECK(publish.entries.size() <= frame.size());
  if (!valid) return;
  std::size_t bytes = 9;
  for (const Entry& entry : publish.entries) {
    FUZZ_CHECK(lies_in(frame, entry.bytes) && lies_in(frame, entry.filter_value));
    FUZZ_CHECK(entry.records > 0 && entry.bytes.size() >= 4);
    bytes += 8 + (frame[3] == 2 ? 2 + entry.filter_value.size() : 0) + entry.bytes.size();
  }
  FUZZ_CHECK(bytes == frame.size());
  FUZZ_CHECK(!decode_publish(frame.substr(0, frame.size() - 1), publish));
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  Input input(data, size);
  const std::string_view frame = input.rest();
  if (is_publish(frame)) check_publish(frame);
  const auto command = decode_command(frame);
  if (!command) return 0;
  FUZZ_CHECK(!is_publish(frame) && lies_in(frame, command->name) && lies_in(frame, command->text));
  FUZZ_CHECK(command->streams.size() + command->binding_keys.size() + command->properties.size() <=
             frame.size());
  for (const std::string_view name : command->streams) FUZZ_CHECK(lies_in(frame, name));
  for (const auto& [name, value] : command->properties)
    FUZZ_CHECK(lies_in(frame, name) && lies_in(frame, value));
  return 0;
}

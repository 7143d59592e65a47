// A WebSocket client's bytes: any cutting gives the same payload, answers and end.

#include <array>
#include <optional>
#include <string>
#include <tuple>

#include "node/wire/websocket/frames.h"
#include "node/wire/websocket/upgrade.h"
#include "tests/fuzz/fuzz.h"

namespace {

using namespace warren::websocket;

/// Returns the close code or 0, the pongs, and the payload unless a violation has cut it short.
std::tuple<int, std::string, std::string> read_frames(std::string_view all, std::size_t piece) {
  warren::OutputBuffer out;
  Frames frames(out, true, 1000);
  std::string plain, pongs;
  std::optional<Closure> closure;
  for (std::size_t at = 0; at < all.size() && !closure; at += piece)
    closure = frames.read(all.substr(at, piece), plain);
  FUZZ_CHECK(plain.size() <= all.size());
  for (std::array<std::string_view, 1> part; out.gather(part) != 0; out.consume(part[0].size()))
    pongs.append(part[0]);
  if (closure && !closure->violation.empty()) plain.clear();
  return {closure ? closure->code : 0, pongs, plain};
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  Input input(data, size);
  const std::size_t piece = 1 + input.below(16);
  const std::string_view bytes = input.rest();
  FUZZ_CHECK(read_frames(bytes, bytes.size()) == read_frames(bytes, piece));
  const Upgrade upgrade = parse_upgrade(bytes);
  FUZZ_CHECK(upgrade.refusal == 0 ? !upgrade.key.empty() : !upgrade.reason.empty());
  return 0;
}

// A STOMP client's bytes: any cutting gives the same frames, no frame exceeds the limit, and the
// headers of a frame read the same after the server has written them.

#include <string>
#include <utility>
#include <vector>

#include "node/wire/stomp/frame_reader.h"
#include "tests/fuzz/fuzz.h"

namespace {

using namespace warren::stomp;

constexpr std::size_t kLimit = 600;

/// The frames, and whether an error ended them.
std::pair<std::vector<Frame>, bool> read_all(std::string_view all, std::size_t piece,
                                             Version version) {
  FrameReader reader(kLimit);
  reader.set_version(version);
  std::vector<Frame> frames;
  Frame frame;
  for (std::size_t at = 0; at < all.size(); at += piece) {
    for (std::string_view bytes = all.substr(at, piece); !bytes.empty();) {
      const bool in_body = reader.in_body();
      const auto read = in_body ? reader.read_body(bytes, frame) : reader.read_head(bytes, frame);
      if (!read) return {frames, true};
      FUZZ_CHECK(*read || bytes.empty());
      if (*read && in_body) frames.emplace_back(frame).own_body();
    }
  }
  return {frames, false};
}

void check_written(const Frame& frame) {
  std::string text = "MESSAGE\n";
  for (const auto& [name, value] : frame.headers) append_header(text, Version::v1_2, name, value);
  text.append("\n").append(frame.body()).append(kFrameEnd);
  if (frame.find("content-length") != nullptr) FUZZ_CHECK(frame_size(text) == text.size());
  if (text.size() > kLimit) return;
  const auto again = read_all(text, text.size(), Version::v1_2).first;
  FUZZ_CHECK(again.size() == 1 && again[0].headers == frame.headers &&
             again[0].body() == frame.body());
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  Input input(data, size);
  const auto version = static_cast<Version>(input.below(3));
  const std::size_t piece = 1 + input.below(16);
  const std::string_view bytes = input.rest();
  const auto [whole, whole_failed] = read_all(bytes, bytes.size(), version);
  const auto [cut, cut_failed] = read_all(bytes, piece, version);
  FUZZ_CHECK(whole.size() == cut.size() && whole_failed == cut_failed);
  for (std::size_t i = 0; i < whole.size(); ++i) {
    FUZZ_CHECK(whole[i].command == cut[i].command && whole[i].headers == cut[i].headers);
    FUZZ_CHECK(whole[i].body() == cut[i].body() && whole[i].body().size() < kLimit);
    check_written(whole[i]);
  }
  FUZZ_CHECK(frame_size(bytes) <= bytes.size());
  return 0;
}

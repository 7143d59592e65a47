// Fuzzes the HTTP/2 frames that a tool receives from a node's port, split into pieces. Every call
// must end with an answer or an error, and a complete answer must be recognised.

#include "cluster/transport/sockets/grpc_wire.h"
#include "tests/fuzz/fuzz.h"

namespace {

using namespace warren;
using namespace warren::transport;

class Heard final : public SocketStream {
 public:
  explicit Heard(std::string_view bytes) : left_(bytes) {}
  Result<> read(std::string& into, Clock::time_point) override {
    if (left_.empty()) return make_error(Errc::unavailable, "Socket closed");
    const std::size_t size = std::min<std::size_t>(left_.size(), 1 + left_.size() % 61);
    into += left_.substr(0, size);
    left_.remove_prefix(size);
    return {};
  }
  Result<> write(std::string_view, Clock::time_point) override { return {}; }

 private:
  std::string_view left_;
};

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const std::string_view bytes(reinterpret_cast<const char*>(data), size);
  const auto deadline = SocketStream::Clock::now() + std::chrono::hours(1);
  GrpcWire wire(std::make_unique<Heard>(bytes), "host:1");
  for (int call = 0; call < 3 && !wire.over(); ++call) {
    const auto answer = wire.ask("/a/b", "question", deadline);
    if (!answer) FUZZ_CHECK(!answer.error().text.empty());
  }
  return 0;
}

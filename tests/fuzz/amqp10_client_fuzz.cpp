// Fuzzes the AMQP 1.0 client of shovels with a broker that may send any frame. Each outcome must
// belong to a message that was sent, and no callback may follow the last one.

#include <set>
#include <string>

#include "base/bytes.h"
#include "node/wire/amqp10/client/link_client.h"
#include "tests/fuzz/fuzz.h"

namespace {

using warren::amqp10::LinkClient;
using warren::amqp10::Writer;

struct CheckingHandler final : LinkClient::Handler {
  void on_session() override { client->attach(); }
  void on_attached() override { client->set_prefetch(prefetch); }
  void on_message(std::uint64_t number, std::string_view) override {
    FUZZ_CHECK(!ended && number > received);
    received = number;
  }
  void on_outcome(std::uint64_t number, bool) override {
    FUZZ_CHECK(!ended && number >= 1 && number <= client->transferred());
    FUZZ_CHECK(answered.insert(number).second);
  }
  void on_end(const std::string&) override {
    FUZZ_CHECK(!ended);
    ended = true;
  }

  LinkClient* client{nullptr};
  std::uint32_t prefetch{0};
  std::uint64_t received{0};
  std::set<std::uint64_t> answered;
  bool ended{false};
};

/// Each character of `fields` is one field: a digit, t or f, or a null.
std::string broker_frame(std::uint64_t code, std::string_view fields,
                         std::string_view payload = {}) {
  std::string out("\0\0\0\0\2\0\0\0", 8);
  Writer w(out);
  const auto list = w.described(code).begin_list();
  for (const char c : fields) {
    if (c >= '0' && c <= '9')
      w.uint(static_cast<std::uint32_t>(c - '0'));
    else if (c == 't' || c == 'f')
      w.boolean(c == 't');
    else
      w.null();
  }
  w.end_list(list);
  out += payload;
  warren::store_be(out.data(), static_cast<std::uint32_t>(out.size()));
  return out;
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  Input in(data, size);
  LinkClient::Options options;
  options.sends = in.below(2) == 1;
  options.settled = in.below(4) == 0;
  const bool from_the_start = in.below(8) == 0;
  if (!from_the_start) options.mechanism.clear();
  CheckingHandler handler;
  std::string out;
  warren::Millis now = 1;
  LinkClient client(handler, options, out, now);
  handler.client = &client;
  handler.prefetch = options.sends ? 0 : 4;
  if (!from_the_start) {
    client.on_bytes(std::string("AMQP\0\1\0\0", 8) + broker_frame(0x10, "") +
                        broker_frame(0x11, "009") + broker_frame(0x12, "-0---00--0"),
                    now);
    FUZZ_CHECK(client.attached());
  }
  while (!in.empty()) {
    const std::uint64_t choice = in.below(12);
    if (choice == 0) client.on_bytes(in.text(), now);
    if (choice == 1) client.on_tick(now += in.byte() * warren::Millis{100}, true);
    if (choice == 2 && options.sends)
      client.send(std::string(1 + in.byte() * std::size_t{600}, 'x'));
    if (choice == 3) client.accept_up_to(handler.received);
    if (choice == 4) client.release(handler.received);
    if (choice == 5) client.close();
    if (choice >= 6) client.on_bytes(broker_frame(0x13 + choice - 6, in.text(), "part"), now);
    out.clear();
  }
  return 0;
}

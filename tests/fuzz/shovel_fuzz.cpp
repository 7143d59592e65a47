// Fuzzes a shovel between two brokers that may send anything at any time. The shovel must
// acknowledge only confirmed messages, and must recover from every failure.

#include <boost/json/parse.hpp>
#include <optional>
#include <set>

#include "node/shovel/shovel.h"
#include "tests/fuzz/fuzz.h"
#include "tests/node/shovel/fake_server.h"

namespace {

using namespace warren;
using namespace warren::shovel;
using shovel::test::FakeServer;

constexpr const char* kValue =
    R"({"src-uri":"amqp://a","src-queue":"a","dest-uri":["amqp://b","amqp://c"],"dest-queue":"b",
        "reconnect-delay":1,"src-prefetch-count":8})";

class World : public ShovelHost {
 public:
  explicit World(bool ends) {
    auto value = boost::json::parse(kValue);
    if (ends) value.as_object()["src-delete-after"] = 5;
    shovel_.emplace(*this, *read_definition("/", "s", value), "cluster");
    servers_[0].emplace().queues["a"] = 3;
    servers_[1].emplace();
    shovel_->start(now_);
  }

  void connect(End end, const Uri&) override { wanted_[at(end)] = true; }
  void disconnect(End end) override {
    wanted_[at(end)] = false;
    servers_[at(end)].emplace().queues["a"] = 3;
    if (end == End::destination) confirmed_.clear();
    if (end == End::source) delivered_ = acked_ = 0;
  }
  void finished() override {}
  void status_changed() override {}
  std::int64_t wall_s() const override { return 1; }

  void act(Input& in) {
    const End end = in.below(2) == 0 ? End::source : End::destination;
    switch (in.below(8)) {
      case 0:
        if (shovel_->status().state != Status::State::running) return run();
        return say(End::source, servers_[0]->deliver(++delivered_, in.text()));
      case 1: return confirm(in.below(12), in.below(2) == 1);
      case 2: return say(End::destination, FakeServer::refuse(in.below(12)));
      case 3: invents_ = true; return say(end, in.text());
      case 4: return shovel_->failed(end, "broken", now_);
      case 5: now_ += in.byte() * Millis{20}; return shovel_->on_tick(now_);
      default: return run();
    }
  }

 private:
  static std::size_t at(End end) { return static_cast<std::size_t>(end); }

  void confirm(std::uint64_t number, bool multiple) {
    for (std::uint64_t one = multiple ? 1 : number; one <= number; ++one) confirmed_.insert(one);
    say(End::destination, FakeServer::confirm(number, multiple));
  }

  void say(End end, std::string_view bytes) {
    shovel_->on_bytes(end, bytes, now_);
    check();
  }

  void run() {
    for (const End end : {End::source, End::destination}) {
      if (std::exchange(wanted_[at(end)], false)) shovel_->connected(end, now_);
      amqp::Output* output = shovel_->output(end);
      if (output != nullptr) say(end, servers_[at(end)]->take(*output));
    }
  }

  /// Tags and publish numbers are the same here: each delivery is published once, in order.
  void check() {
    for (; acked_ < servers_[0]->acks.size(); ++acked_) {
      const std::string& ack = servers_[0]->acks[acked_];
      if (!invents_ && !ack.starts_with('-')) FUZZ_CHECK(confirmed_.contains(std::stoull(ack)));
    }
  }

  std::optional<FakeServer> servers_[2];
  std::optional<Shovel> shovel_;
  Millis now_{1'000};
  bool wanted_[2]{};
  std::uint64_t delivered_{0};
  std::size_t acked_{0};
  bool invents_{false};  ///< a broker said what may be deliveries and confirms of its own
  std::set<std::uint64_t> confirmed_;
};

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  Input in(data, size);
  if (in.below(4) == 0) {
    const std::string_view text = in.rest();
    if (const auto uri = parse_uri(text)) FUZZ_CHECK(uri->shown.find('@') == std::string::npos);
    return 0;
  }
  World world(in.below(2) == 1);
  while (!in.empty()) world.act(in);
  return 0;
}

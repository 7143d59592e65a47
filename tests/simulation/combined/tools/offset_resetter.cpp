// It follows reset_stream_offset in node/control/streams/admin_stream_clients.cpp.
#include "node/protocols/stream/access/stream_handle.h"
#include "node/protocols/stream/broker_link.h"
#include "tests/simulation/combined/tools/tools.h"

namespace warren::simulation::combined {
namespace {

class OffsetResetter final : public ApiUser {
 public:
  OffsetResetter(Scene& scene, const Queue& stream)
      : ApiUser(scene, stream.name + "-resetter"), stream_(stream) {}

 private:
  using Handle = std::shared_ptr<stream_protocol::StreamHandle>;

  void work() override {
    const Machine* machine = line_.choose_node();
    if (machine == nullptr || !scene_.is_operable) return;
    rest(4 * kSecond);
    line_.send(*machine, [this](const ApiCallRef& call) { query(call); });
  }

  void query(const ApiCallRef& call) {
    broker::Broker& broker = call->app.broker();
    const auto stream = broker.endpoint("/", stream_.name);
    if (!stream) return void(call->answer());
    const auto handle =
        std::make_shared<stream_protocol::StreamHandle>(stream_protocol::link_to(broker, stream));
    broker.clients().keep(handle);
    handle->query(reference_, [this, call, weak = std::weak_ptr(handle),
                               asked_at = world_.now()](const Result<broker::StreamFacts>& facts) {
      const Handle held = weak.lock();
      call->app.broker().clients().let_go(held);
      if (!facts || !call->is_open) return void(call->answer());
      ValueAccess read{ValueAccess::Kind::read,
                       reference_,
                       std::nullopt,
                       call->connection,
                       {asked_at, world_.now()}};
      if (facts->offsets.contains(reference_)) read.value = facts->offsets.at(reference_);
      history_.value_accesses.push_back(read);
      read.value&& world_.prng.chance(1, 2) ? reset(call, held) : void(call->answer());
    });
  }

  void reset(const ApiCallRef& call, const Handle& handle) {
    world_.trace("{} resets the offset", name());
    broker::Broker& broker = call->app.broker();
    const std::size_t write = history_.value_accesses.size();
    history_.value_accesses.push_back(
        {ValueAccess::Kind::write, reference_, std::nullopt, call->connection, {world_.now()}});
    broker.clients().keep(handle);
    const auto done = [this, call, write, weak = std::weak_ptr(handle)](bool is_stored) {
      const Handle held = weak.lock();
      call->app.broker().clients().let_go(held);
      if (call->answer() && is_stored) history_.value_accesses[write].span.end = world_.now();
    };
    handle->store_offset(reference_, std::nullopt, done,
                         static_cast<std::uint64_t>(broker.wall_ms()));
  }

  const Queue& stream_;
  const std::string reference_{stream_.name + "-reader"};
};

}  // namespace

std::unique_ptr<ApiUser> make_offset_resetter(Scene& scene, const Queue& stream) {
  return std::make_unique<OffsetResetter>(scene, stream);
}

}  // namespace warren::simulation::combined

#include "node/protocols/stream/access/group_member.h"

#include <string>
#include <utility>
#include <vector>

namespace warren::stream_protocol {

/// The member keeps the leader's notices for as long as its client may be consuming.
class GroupMember::State final : public broker::ConsumerSink,
                                 public std::enable_shared_from_this<State> {
 public:
  State(StreamLink link, Events events)
      : link_(std::move(link)), holder_(link_.next_holder()), events_(std::move(events)) {}

  void join(std::string_view name, std::int32_t partition) {
    broker::ConsumerSpec spec;
    spec.holder = holder_;
    spec.stream_protocol = true;
    spec.group = std::make_shared<const broker::GroupMembership>(
        broker::GroupMembership{std::string(name), partition, link_.clock->wall_ms()});
    link_.queue->subscribe(std::move(spec), *this,
                           [weak = weak_from_this()](broker::QueueError error) {
                             if (const auto self = weak.lock())
                               self->later([error](State& state) { state.events_.joined(error); });
                           });
  }

  void stepped_down() {
    if (role_ != Role::stepping_down) return;
    role_ = Role::inactive;
    give_up_notices();
  }

  void close() {
    closed_ = true;
    link_.queue->release(holder_);
  }

  bool can_take() const override { return true; }
  void deliver(const broker::Delivery&) override {}  // A ChunkReader gets the messages.
  void on_role(broker::RoleNotice notice) override {
    later([notice](State& state) { state.change_role(notice.number, notice.is_active); });
  }
  void cancelled() override {
    later([](State& state) { state.events_.ended(); });
  }

 private:
  enum class Role : std::uint8_t { inactive, active, stepping_down };

  void change_role(std::uint64_t notice, bool active) {
    notices_.push_back(notice);
    if (role_ == Role::inactive && !active) return give_up_notices();
    if (role_ != (active ? Role::inactive : Role::active)) return;
    role_ = active ? Role::active : Role::stepping_down;
    events_.changed(active);
  }
  void give_up_notices() {
    link_.queue->request(holder_, broker::StepDown{std::exchange(notices_, {})}, {});
  }
  /// The events keep their order, whatever order the link gives to its functions.
  void later(std::function<void(State&)> event) {
    due_.push_back(std::move(event));
    if (due_.size() > 1) return;
    link_.later([weak = weak_from_this()] {
      const auto self = weak.lock();
      if (!self) return;
      for (const auto& each : std::exchange(self->due_, {}))
        if (!self->closed_) each(*self);
    });
  }

  const StreamLink link_;
  const broker::HolderId holder_;
  const Events events_;
  std::vector<std::function<void(State&)>> due_;
  std::vector<std::uint64_t> notices_;
  Role role_{Role::inactive};
  bool closed_{false};
};

GroupMember::GroupMember(StreamLink link, std::string_view name, std::int32_t partition,
                         Events events)
    : state_(std::make_shared<State>(std::move(link), std::move(events))) {
  state_->join(name, partition);
}

GroupMember::~GroupMember() { state_->close(); }

void GroupMember::stepped_down() { state_->stepped_down(); }

}  // namespace warren::stream_protocol

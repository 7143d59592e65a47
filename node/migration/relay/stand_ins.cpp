#include "node/migration/relay/stand_ins.h"

#include <fmt/format.h>

#include <utility>

#include "node/message/message.h"

namespace warren::migration {

namespace {

/// Keeps the last message that a stand-in has dropped, as the sign of a loss.
constexpr const char* kOverflowQueue = "warren.migration.overflow";

/// The expiry removes a queue that a forced end has left. The last three arguments also keep a
/// policy from refusing publishers, or from filling a queue of dead letters.
std::string bounded_queue_arguments(std::int32_t length, const char* dropped_to) {
  FieldTable arguments;
  arguments.set("x-queue-type", "classic");
  arguments.set("x-expires", std::int32_t{600'000});
  arguments.set("x-max-length", length);
  arguments.set("x-max-length-bytes", std::int32_t{128 << 20});
  arguments.set("x-overflow", "drop-head");
  arguments.set("x-dead-letter-exchange", "");
  arguments.set("x-dead-letter-routing-key", dropped_to);
  return arguments.encode();
}

amqp::QueueDeclare passive_declaration(std::string_view queue) {
  amqp::QueueDeclare method;
  method.queue = queue;
  method.passive = true;
  return method;
}

}  // namespace

StandIns::StandIns(Context& context, Side home, std::string vhost, RelayAccount& account)
    : context_(context),
      home_(home),
      vhost_(std::move(vhost)),
      account_(account),
      forwarder_(context, home, vhost_, account),
      control_(context.env, context.old, opposite(home), vhost_, "relay",
               {.after_input = [this] { advance(); }}),
      used_at_(context.env.steady_ms()) {}

std::string StandIns::error() const {
  if (probe_ && probe_->has_ended()) return probe_->error();
  return control_.has_ended() ? control_.error() : forwarder_.error();
}

bool StandIns::is_unused() const {
  constexpr Millis kLingerMs = 10'000;
  return step_ == Step::done && tasks_.empty() && consumed_.empty() && forwarder_.is_idle() &&
         !has_overflow_queue_ &&
         (context_.stopping || context_.env.steady_ms() - used_at_ > kLingerMs);
}

void StandIns::add(StandInTask task) {
  const std::string name = task.address.name;
  const bool is_complete =
      task.is_listed && task.to_bind.empty() && task.to_unbind.empty() && consumed_.contains(name);
  if (is_complete)
    tasks_.erase(name);
  else if (tasks_.size() < 2 * kStandInsMax)
    tasks_.insert_or_assign(name, std::move(task));
}

std::optional<bool> StandIns::relays(const std::string& name, bool is_listed) {
  if (consumed_.contains(name)) return true;
  if (plain_.contains(name)) return false;
  if (requested_.size() < kStandInsMax && (step_ == Step::done || name != address()) &&
      tasks_.try_emplace(name, StandInTask{home_, {vhost_, name}, is_listed}).second)
    requested_.push_back(name);
  return std::nullopt;
}

void StandIns::tick() {
  constexpr Millis kPlainMs = 5000;
  for (;
       !plain_by_age_.empty() && context_.env.steady_ms() - plain_by_age_.front().first > kPlainMs;
       plain_by_age_.pop_front()) {
    plain_.erase(plain_by_age_.front().second);
    lasting_.erase(plain_by_age_.front().second);
  }
  forwarder_.tick();
  control_.tick();
  if (probe_) probe_->tick();
  // RabbitMQ can answer a malformed address of direct reply-to by closing the connection.
  if (probe_ && step_ == Step::probe && waits_ &&
      probe_->error().find("INTERNAL_ERROR") != std::string::npos) {
    probe_.reset();
    on_probed(false);
  }
  pauses_ = false;
  advance();
}

void StandIns::go_to(Step step) {
  step_ = step;
  waits_ = false;
}

void StandIns::advance() {
  constexpr int kStepsMax = 100;
  for (int n = 0;
       n < kStepsMax && !waits_ && !pauses_ && control_.can_call() && forwarder_.can_call(); ++n) {
    if (step_ == Step::done && !begin_task()) break;
    waits_ = true;
    run_step();
  }
  if (!waits_ && control_.can_call()) watch_overflow();
  control_.flush();
}

void StandIns::watch_overflow() {
  constexpr Millis kEveryMs = 5000;
  const bool is_needed = !consumed_.empty();
  if (is_needed ? context_.env.steady_ms() < watch_at_ : !has_overflow_queue_) return;
  watch_at_ = is_needed ? context_.env.steady_ms() + kEveryMs : 0;
  const auto judge = [this, is_needed](const auto& answer) {
    has_overflow_queue_ = is_needed;
    if (answer.message_count != 0)
      account_.note(
          fmt::format("temporary queues in vhost '{}' have missed messages that waited in too "
                      "great a number, or for too long",
                      vhost_));
  };
  const auto refused = [this](std::uint16_t, const std::string&) { has_overflow_queue_ = false; };
  if (!is_needed)
    return control_.client().call<amqp::QueueDeleteOk>(amqp::QueueDelete{0, kOverflowQueue}, judge,
                                                       refused);
  const std::string arguments = bounded_queue_arguments(1, "warren.migration.nowhere");
  amqp::QueueDeclare method;
  method.queue = kOverflowQueue;
  method.durable = true;
  method.arguments.pairs = arguments;
  control_.client().call<amqp::QueueDeclareOk>(method, judge, refused);
}

/// The tasks of a census take turns, because the next census may come before all are done.
bool StandIns::begin_task() {
  if (context_.stopping && tasks_.empty() && !consumed_.empty())
    add({home_, {vhost_, *consumed_.begin()}, false, true});
  auto next = tasks_.end();
  for (; next == tasks_.end() && !requested_.empty(); requested_.pop_front())
    next = tasks_.find(requested_.front());
  if (tasks_.empty()) return false;
  if (next == tasks_.end()) {
    next = tasks_.upper_bound(turn_);
    if (next == tasks_.end()) next = tasks_.begin();
    turn_ = next->first;
  }
  task_ = std::move(tasks_.extract(next).mapped());
  has_left_ = false;
  task_.has_stand_in |= consumed_.contains(address());
  used_at_ = context_.env.steady_ms();
  step_ = !context_.stopping              ? Step::probe
          : consumed_.contains(address()) ? Step::drain
          : task_.has_stand_in            ? Step::probe
                                          : Step::done;
  return true;
}

template <class Ok, class Method>
void StandIns::call(const Method& method, Step next) {
  control_.client().call<Ok>(
      method, [this, next](const Ok&) { go_to(next); },
      [this](std::uint16_t code, const std::string& text) {
        // A new exchange is copied within seconds, and the next census repeats the binding.
        if (step_ == Step::bind && code == static_cast<std::uint16_t>(amqp::ReplyCode::not_found))
          return go_to(Step::bind);
        give_up(text);
      });
}

void StandIns::run_step() {
  const std::string queue = stand_in_name(address());
  switch (step_) {
    case Step::probe: return task_.is_listed ? on_probed(true) : probe();
    case Step::declare: return declare(queue);
    case Step::consume:
      return forwarder_.consume(address(), [this] {
        consumed_.insert(address());
        go_to(Step::bind);
        advance();
      });
    case Step::bind: return bind(queue);
    case Step::drain:
      return control_.client().call<amqp::QueueDeclareOk>(
          passive_declaration(queue), [this](const amqp::QueueDeclareOk& answer) {
            pauses_ = answer.message_count != 0;
            go_to(pauses_ ? Step::done : Step::cancel);
          });
    case Step::cancel:
      if (consumed_.erase(address()) == 0) return go_to(Step::remove);
      return forwarder_.cancel(address(), [this] {
        go_to(Step::remove);
        advance();
      });
    case Step::remove: return remove(queue);
    case Step::done: return go_to(Step::done);
  }
}

/// A broker refuses a passive declaration of an exclusive queue with a code of its own.
void StandIns::probe() {
  if (!probe_)
    probe_ = std::make_unique<AmqpLink>(
        context_.env, context_.old, home_, vhost_, "relay",
        AmqpLink::Events{.open = [this] { probe(); }, .after_input = [this] { advance(); }});
  if (!probe_->can_call()) return;
  probe_->client().call<amqp::QueueDeclareOk>(
      passive_declaration(address()),
      [this](const amqp::QueueDeclareOk& queue) {
        on_probed(is_direct_reply(address()) ? queue.consumer_count != 0
                                             : address().starts_with("amq.gen"));
        if (!is_direct_reply(address()) && plain_.contains(address())) lasting_.insert(address());
      },
      [this](std::uint16_t code, const std::string&) {
        on_probed(code == static_cast<std::uint16_t>(amqp::ReplyCode::resource_locked));
      });
  probe_->flush();
}

void StandIns::on_probed(bool is_alive) {
  if (is_alive) return go_to(consumed_.contains(address()) ? Step::bind : Step::declare);
  has_left_ = true;
  if (!task_.has_stand_in) remember_plain();
  go_to(task_.has_stand_in ? Step::cancel : Step::done);
}

void StandIns::declare(const std::string& queue) {
  if (queue.size() > broker::kMaxNameBytes) return give_up("its name is too long");
  if (consumed_.size() >= kStandInsMax)
    return give_up(fmt::format("{} others are served already", kStandInsMax));
  const std::string arguments = bounded_queue_arguments(100'000, kOverflowQueue);
  amqp::QueueDeclare method;
  method.queue = queue;
  method.durable = true;
  method.arguments.pairs = arguments;
  call<amqp::QueueDeclareOk>(method, Step::consume);
}

/// Old bindings go first, because the old broker's list can show a wanted one in another form.
void StandIns::bind(const std::string& queue) {
  const bool unbinds = !task_.to_unbind.empty();
  std::vector<StandInBinding>& bindings = unbinds ? task_.to_unbind : task_.to_bind;
  if (bindings.empty()) return go_to(Step::done);
  const auto& [exchange, key, arguments] = bindings.back();
  if (unbinds)
    call<amqp::QueueUnbindOk>(amqp::QueueUnbind{0, queue, exchange, key, {arguments}}, Step::bind);
  else
    call<amqp::QueueBindOk>(amqp::QueueBind{0, queue, exchange, key, false, {arguments}},
                            Step::bind);
  bindings.pop_back();
}

void StandIns::remove(const std::string& queue) {
  control_.client().call<amqp::QueueDeleteOk>(
      amqp::QueueDelete{0, queue},
      [this](const amqp::QueueDeleteOk& answer) {
        if (answer.message_count != 0 && !has_left_)
          account_.note(fmt::format(
              "{} has missed {} messages that reached the other broker while the migration ended",
              describe("queue", task_.address), answer.message_count));
        go_to(Step::done);
      },
      [this](std::uint16_t, const std::string&) { go_to(Step::done); });
}

void StandIns::give_up(std::string_view reason) {
  account_.note(fmt::format("{} could not be given the messages of the other broker: {}",
                            describe("queue", task_.address), reason));
  remember_plain();
  go_to(Step::done);
}

void StandIns::remember_plain() {
  if (plain_.size() < 10 * kStandInsMax && plain_.insert(address()).second)
    plain_by_age_.emplace_back(context_.env.steady_ms(), address());
}

}  // namespace warren::migration

#include "tests/simulation/protocols/amqp10_roles.h"

namespace warren::simulation {

namespace {

constexpr std::uint64_t kHeaderSection = 0x70, kPropertiesSection = 0x73, kBodyDataSection = 0x75,
                        kValueSection = 0x77;

}  // namespace

std::string Amqp10Queue::missing(const std::set<std::string>& bodies) const {
  for (const std::string& body : accepted)
    if (!bodies.contains(body)) return fmt::format("{} of the queue {} has not come", body, name);
  return "";
}

// ---- declaring

Amqp10Declarer::Amqp10Declarer(Shared& shared, std::vector<const Amqp10Queue*> queues,
                               std::function<void()> done)
    : Amqp10Client(shared, "declarer", "/management", "/management"),
      queues_(std::move(queues)),
      done_(std::move(done)) {}

void Amqp10Declarer::work() {
  if (asks_ || queues_.empty() || !has_credit()) return;
  asks_ = true;
  grant(1);
  transfer([&queue = *queues_.back()](amqp10::Writer& w) {
    const auto properties = w.described(kPropertiesSection).begin_list();
    w.string(queue.name).null().string("/queues/" + queue.name).string("PUT").string("$me");
    w.end_fields(properties);
    const auto request = w.described(kValueSection).begin_map();
    const auto arguments = w.string("arguments").begin_map();
    for (const auto& [key, value] : queue.text_arguments) w.string(key).string(value);
    if (queue.delivery_limit) w.string("x-delivery-limit").long_(*queue.delivery_limit);
    w.end_map(arguments).end_map(request);
  });
}

void Amqp10Declarer::on_transfer(const Transfer& answer) {
  amqp10::Reader properties = answer.properties.items();
  properties.skip(3);
  const std::string_view status = properties.next().as_text().value_or("");
  say("gets the status {}: {}", status, answer.body.as_text().value_or(""));
  asks_ = false;
  if (!status.starts_with("20")) return hang_up();
  queues_.pop_back();
  if (!queues_.empty()) return;
  set_absent(true);
  done_();
}

// ---- sending

Amqp10Sender::Amqp10Sender(Shared& shared, std::string name, Amqp10Queue& queue, bool busy)
    : Amqp10Client(shared, std::move(name), "/queues/" + queue.name, ""),
      queue_(queue),
      busy_(busy) {}

void Amqp10Sender::order(std::size_t messages, std::uint8_t priority) {
  orders_.insert(orders_.end(), messages, priority);
}

std::string Amqp10Sender::pending() const {
  if (!unsettled_.empty())
    return fmt::format("{} waits for the outcome of {}", name(), unsettled_.begin()->second.body);
  return orders_.empty() ? "" : name() + " has more to send";
}

void Amqp10Sender::work() {
  constexpr std::size_t kWindow = 6;
  if (!has_credit() || unsettled_.size() >= kWindow) return;
  if (orders_.empty() && busy_ && restless() && world_.prng.chance(1, 2))
    order(1, static_cast<std::uint8_t>(world_.prng.below(10)));
  if (orders_.empty()) return;
  const std::uint8_t priority = orders_.front();
  // The check of priorities needs all messages of one order in the queue before those of the next.
  if (!busy_ && !unsettled_.empty() && unsettled_.begin()->second.priority != priority) return;
  orders_.pop_front();
  const std::string body = fmt::format("{}-{}-p{}", queue_.name, queue_.sent.size(), priority);
  queue_.sent.insert(body);
  say("sends {}", body);
  const std::uint32_t id = transfer([&](amqp10::Writer& w) {
    const auto header = w.described(kHeaderSection).begin_list();
    w.boolean(true).ubyte(priority).end_fields(header);
    w.described(kBodyDataSection).binary(body);
  });
  unsettled_.emplace(id, Message{body, priority});
}

void Amqp10Sender::connection_ended() {
  for (const auto& [id, message] : std::exchange(unsettled_, {}))
    orders_.push_front(message.priority);
}

void Amqp10Sender::on_outcome(std::uint32_t id, Outcome outcome) {
  const auto settled = unsettled_.extract(id);
  if (settled.empty()) broken("one-answer", fmt::format("gets an outcome for {} unasked", id));
  const Message& message = settled.mapped();
  say("gets the outcome {:x} for {}", static_cast<int>(outcome), message.body);
  count(outcome == Outcome::accepted ? "accepted messages" : "refused messages");
  if (outcome != Outcome::accepted) return orders_.push_front(message.priority);
  queue_.accepted.insert(message.body);
}

// ---- receiving

Amqp10Receiver::Amqp10Receiver(Shared& shared, std::string name, Amqp10Queue& queue,
                               const Amqp10Queue& origin, Judge judge)
    : Amqp10Client(shared, std::move(name), "", "/queues/" + queue.name),
      queue_(queue),
      origin_(origin),
      judge_(std::move(judge)) {}

void Amqp10Receiver::on_transfer(const Transfer& transfer) {
  const Delivery delivery{std::string(transfer.body.as_binary().value_or("")),
                          transfer.delivery_count,
                          transfer.annotations.find("x-opt-mark").as_integer(),
                          !transfer.annotations.find("x-opt-deaths").is_null()};
  say("gets {} with the count {} and the mark {}", delivery.body, delivery.delivery_count,
      delivery.mark.value_or(0));
  if (!origin_.sent.contains(delivery.body)) broken("delivered-was-published", delivery.body);
  count("transfers");
  held_.push_back({transfer.id, delivery, judge_(delivery)});
}

void Amqp10Receiver::work() {
  for (const auto& [id, delivery, verdict] : std::exchange(held_, {})) {
    if (verdict == Verdict::release) settle(id, Outcome::released);
    if (verdict == Verdict::fail) settle(id, Outcome::modified, delivery.delivery_count + 1);
    if (verdict != Verdict::accept) continue;
    settle(id, Outcome::accepted);
    queue_.consumed.insert(delivery.body);
  }
  grant(8);
}

}  // namespace warren::simulation

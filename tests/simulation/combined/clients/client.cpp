#include "tests/simulation/combined/clients/client.h"

#include <charconv>
#include <utility>

#include "node/queues/stream/pack_messages.h"

namespace warren::simulation::combined {

void hurry_all(const std::vector<std::unique_ptr<Client>>& clients) {
  for (const auto& client : clients)
    if (client->machine() != nullptr) client->hurry();
}

Delivery::Answer draw_answer(const Scene& scene, const Queue& queue,
                             std::uint64_t jobs_per_failure) {
  using enum Delivery::Answer;
  Prng& prng = scene.world.prng;
  if (scene.phase != Phase::traffic || !prng.chance(1, jobs_per_failure)) return acknowledged;
  return !queue.dead_letter_queue || prng.chance(1, 3) ? requeued : rejected;
}

std::string take_output(OutputBuffer& output) {
  std::string bytes;
  for (std::string_view piece; !output.empty(); output.consume(piece.size())) {
    output.gather({&piece, 1});
    bytes += piece;
  }
  return bytes;
}

std::string body_of(MessageId message, bool is_huge) {
  constexpr std::size_t kHugeBodyBytes = 1'700'000;
  const char letter = static_cast<char>('a' + message % 26);
  std::string body = std::to_string(message);
  if (message % kLargeBodyInterval == 0) body.resize(kLargeBodyBytes, letter);
  if (!is_huge) return body;
  // Each part differs from the others, so that none can take the place of another.
  for (body += letter; body.size() < kHugeBodyBytes; body.append(10'000, letter))
    body += std::to_string(body.size());
  return body;
}

std::string body_of(const History& history, MessageId id) {
  const Message& message = history.messages[id];
  std::string body = body_of(id, message.is_huge);
  if (message.body_bytes != 0) body.resize(message.body_bytes, '.');
  return body;
}

amqp::BasicProperties basic_properties_of(const Flow& flow, const Message& message) {
  amqp::BasicProperties properties;
  properties.delivery_mode = message.is_persistent ? 2 : 1;
  properties.priority = message.priority;
  if (!message.message_id.empty()) properties.message_id = message.message_id;
  properties.headers.emplace().set("key", FieldValue(flow.key_header(message.key)));
  return properties;
}

MessageId message_of(const History& history, std::string_view body) {
  MessageId message = 0;
  std::from_chars(body.data(), body.data() + body.size(), message);
  if (message >= history.messages.size() || body != body_of(history, message))
    throw Violation{"body-is-intact", fmt::format("a body begins with '{}'", body.substr(0, 40))};
  return message;
}

std::vector<MessageId> messages_of(const History& history, const broker::MessageView& record) {
  const auto pack = broker::is_pack(record) ? broker::read_pack(record) : std::nullopt;
  if (!pack) return {message_of(history, record.body())};
  std::vector<MessageId> ids;
  for (broker::PackMessages messages(*pack, 0, "", 0);
       const BlockRef block = messages.take().record;)
    ids.push_back(message_of(history, broker::MessageView(block->data()).body()));
  return ids;
}

Client::Client(Scene& scene, std::string name, ClientNetwork::MakeSession make_session)
    : scene_(scene),
      world_(scene.world),
      history_(scene.history),
      patience_(pick(world_.prng, {2, 6, 120, 120}) * kSecond),
      name_(std::move(name)),
      make_session_(std::move(make_session)),
      is_restless_(world_.prng.chance(1, 3)) {
  world_.after(0, [this] { tick(); });
}

void Client::tick() {
  world_.after(world_.prng.between(5'000, 200'000), [this] { tick(); });
  if (!wants_connection()) return hang_up("it has nothing to do");
  if (!socket_) return dial();
  on_tick();
  if (is_restless_ && scene_.phase == Phase::traffic && world_.prng.chance(1, 100))
    hang_up("it restarts");
}

void Client::dial() {
  socket_ = scene_.sockets.dial(make_session_, {[this](std::string_view bytes) { on_bytes(bytes); },
                                                [this] { hang_up("the socket is closed"); }});
  if (!socket_) return;
  connection_id_ = history_.connections.size();
  history_.connections.push_back({machine()->slot, {world_.now()}});
  world_.trace("{} opens c{} to h{}", name_, connection_id_, machine()->slot);
  on_connected();
}

void Client::hang_up(std::string_view why) {
  if (!socket_) return;
  const bool is_polite = world_.prng.chance(1, 2);
  world_.trace("{} {} c{}: {}", name_, is_polite ? "closes" : "drops", connection_id_, why);
  if (is_polite) say_goodbye();
  connection().open.end = world_.now();
  std::exchange(socket_, nullptr)->close();
}

void Client::send(std::string bytes) {
  if (socket_ && !bytes.empty()) socket_->send(std::move(bytes));
}

std::size_t Client::record_delivery(QueueId queue, std::string_view body, bool is_redelivered) {
  const MessageId message = message_of(history_, body);
  world_.trace("{} gets m{}{}", name_, message, is_redelivered ? " as redelivered" : "");
  history_.deliveries.push_back({message, queue, connection_id_, world_.now()});
  history_.deliveries.back().is_redelivered = is_redelivered;
  return history_.deliveries.size() - 1;
}

bool Client::is_working_on(std::size_t delivery, Micros longest_job) {
  if (Micros& began_at = history_.deliveries[delivery].work_began_at; began_at == kNever) {
    began_at = world_.now();
    busy_until_ = began_at + world_.prng.between(0, longest_job);
  }
  return scene_.phase == Phase::traffic && world_.now() < busy_until_;
}

void Client::record_answer(std::size_t delivery, Delivery::Answer answer) {
  history_.deliveries[delivery].answer = answer;
  history_.deliveries[delivery].answered_at = world_.now();
}

}  // namespace warren::simulation::combined

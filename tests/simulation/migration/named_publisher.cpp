#include "tests/simulation/migration/named_publisher.h"

#include <utility>

namespace warren::simulation::sites {

void NamedPublisher::begin_session() {
  using migration::StreamClient;
  StreamClient::Events events;
  events.open = [this](const auto&, const auto&) {
    const auto on_declared = [this](ByteReader&) { is_ready_ = true; };
    client_->send(client_->demand(stream_wire::Key::declare_publisher, "publishing", on_declared)
                      .u8(0)
                      .text(kName)
                      .text(kStream));
  };
  events.confirmed = [this](std::size_t count) {
    confirms_ += count;
    is_ready_ = confirms_ == in_flight_.size();
    if (is_ready_)
      for (const std::size_t message : in_flight_) history_.note_confirmed(message);
  };
  client_.emplace(StreamClient::Login{"guest", "guest", "/", kName}, kStream, std::move(events));
}

void NamedPublisher::work() {
  if (!client_->error().empty()) return fail();
  if (!std::exchange(is_ready_, false)) return;
  constexpr std::string_view kDataSection("\0\x53\x75\xA0", 4);
  in_flight_.clear();
  confirms_ = 0;
  std::vector<std::string> entries(1 + world_.prng.below(4));
  std::vector<migration::Publication> frame;
  for (std::string& entry : entries) {
    const std::size_t message = in_flight_.emplace_back(history_.note_published(kStream, site()));
    const std::string body = std::to_string(message);
    ByteWriter(entry).str32(std::string(kDataSection) + static_cast<char>(body.size()) + body);
    frame.push_back({kName, message + 1, entry, {}});
  }
  client_->publish(0, frame);
}

}  // namespace warren::simulation::sites

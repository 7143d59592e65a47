#include "tests/simulation/combined/clients/framed_client.h"

#include <utility>

namespace warren::simulation::combined {

void FramedClient::on_connected() {
  input_.clear();
  awaited_.clear();
  last_request_ = 0;
  heard_at_ = world_.now();
  log_in();
}

void FramedClient::on_bytes(std::string_view bytes) {
  heard_at_ = world_.now();
  input_ += bytes;
  for (std::size_t size = 1; machine() != nullptr && size != 0; input_.erase(0, size))
    size = take_frame(input_);
  work_if_ready();
}

void FramedClient::on_tick() {
  if (world_.now() - heard_at_ > patience_ + kSecond) return hang_up("its node is silent");
  if (!awaited_.empty() && world_.now() - asked_at_ > patience_)
    return hang_up("it gets no answer");
  work_if_ready();
}

void FramedClient::work_if_ready() {
  if (is_ready()) work();
}

std::uint32_t FramedClient::await_answer(OnAnswer then) {
  asked_at_ = world_.now();
  awaited_.emplace(++last_request_, std::move(then));
  return last_request_;
}

void FramedClient::take_answer(std::uint64_t request, std::string_view fields) {
  const auto entry = awaited_.extract(request);
  if (entry.empty())
    throw Violation{"one-answer", fmt::format("{} awaits no answer {}", name(), request)};
  entry.mapped()(fields);
}

}  // namespace warren::simulation::combined

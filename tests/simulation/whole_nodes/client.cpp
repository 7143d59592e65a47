#include "tests/simulation/whole_nodes/client.h"

#include <algorithm>
#include <cstring>

namespace warren::simulation::whole_nodes {

Client::~Client() {
  for (const auto& [number, message] : unconfirmed_) message.batch->abandon();
}

void Client::publish() {
  constexpr std::ptrdiff_t kWindow = 4;
  for (const std::string_view name : kQueues) {
    const auto owed = std::ranges::count(unconfirmed_, name,
                                         [](const auto& entry) { return entry.second.queue; });
    if (const auto queue = broker_.endpoint("/", name); queue && owed < kWindow)
      publish_to(name, *queue);
  }
}

void Client::publish_to(std::string_view name, broker::QueueEndpoint& queue) {
  constexpr std::string_view kNoProperties("\0\0", 2);
  constexpr std::uint32_t kBodyBytes = 4'000;  // more than one packet
  const std::uint64_t number = ++history_.published;
  const broker::PublishBatchRef batch(new broker::PublishBatch(this));
  batch->block = Block::make(broker::record_bytes(0, 1, kNoProperties.size(), kBodyBytes));
  broker::RecordHeader header{};
  header.body_size = kBodyBytes;
  header.flags = broker::kPersistent;
  header.expiration_ms = broker::kNoExpiration;
  char* body = broker::append_record(*batch->block, header, "", "q", kNoProperties);
  std::memset(body, 0, kBodyBytes);
  std::memcpy(body, &number, sizeof number);
  batch->count = 1;
  batch->first_seq = number;
  unconfirmed_.emplace(number, Unconfirmed{name, batch});
  const broker::RecordRef only{0, 0};
  batch->expect();
  queue.publish(*batch, {&only, 1});
  batch->answered();
}

void Client::on_settled(broker::PublishBatch& batch) {
  const auto entry = unconfirmed_.extract(batch.first_seq);
  if (!batch.rejected.empty() || batch.lost) return;
  history_.unread.emplace(entry.key(), entry.mapped().queue);
  last_confirmed_[entry.mapped().queue] = entry.key();
}

bool Client::has_confirm_after(std::string_view queue, std::uint64_t number) const {
  const auto found = last_confirmed_.find(queue);
  return found != last_confirmed_.end() && found->second > number;
}

void Client::read() {
  constexpr int kGetsAtOnce = 20;
  const auto note = [&history = history_](const broker::GetResult& got) {
    if (!got.delivery) return;
    std::uint64_t number = 0;
    std::memcpy(&number, got.delivery->message.body().data(), sizeof number);
    history.unread.erase(number);
  };
  for (const std::string_view name : kQueues)
    if (const auto queue = broker_.endpoint("/", name))
      for (int i = 0; i < kGetsAtOnce; ++i) queue->get(holder_, false, note);
}

}  // namespace warren::simulation::whole_nodes

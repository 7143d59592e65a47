#include "tests/simulation/queues/queue_truth.h"

#include "node/queues/queue/log_codec.h"

#include <algorithm>
#include <array>
#include <cstring>

namespace warren::simulation {

namespace codec = broker::codec;

MessageId MessageId::of(std::string_view body) {
  MessageId id;
  std::memcpy(&id, body.data(), sizeof id);
  return id;
}

namespace {

/// A message goes only when a client has acknowledged it, or purges.
bool keeps_all(const metadata::QueueDef& def) {
  constexpr std::array kLosing{"x-message-ttl", "x-max-length", "x-delivery-limit", "x-dead-letter-exchange"};
  return std::ranges::none_of(kLosing, [&def](const char* name) { return def.arguments.find(name) != nullptr; });
}

}  // namespace

QueueTruth::QueueTruth(World& world, const metadata::QueueDef& def, bool takes_dead_letters, QueueDeaths* deaths)
    : world_(world), uid_(def.uid), keeps_all_(keeps_all(def)), takes_dead_letters_(takes_dead_letters), deaths_(deaths) {}

void QueueTruth::fail(const char* invariant, std::string text) const {
  throw Violation{invariant, fmt::format("q{}: {}", uid_, text)};
}

void QueueTruth::applied(std::uint64_t index, std::string_view record) {
  const std::uint64_t own = hash(record);
  const auto [at, is_new] = records_.try_emplace(index, own);
  if (at->second != own) fail("state-machine-safety", fmt::format("two members apply different records at {}", index));
  if (!is_new) return;
  const auto kind = codec::kind_of(record);
  if (!kind) fail("readable", kind.error().text);
  if (*kind == codec::Kind::enqueue || *kind == codec::Kind::sequenced || *kind == codec::Kind::backlog) enqueue(index, record);
  if (*kind == codec::Kind::remove) remove(index, record);
  if (*kind == codec::Kind::returned) mark_dead(index, record);
}

/// A rejected message stays in the log while its node cannot tell whether a policy gives it a dead-letter exchange.
void QueueTruth::mark_dead(std::uint64_t index, std::string_view record) {
  const auto returned = codec::decode_returned(record);
  if (!returned) fail("readable", returned.error().text);
  for (const auto& run : returned->counts)
    for (auto at = positions_.lower_bound(run.first); at != positions_.end() && at->first < run.end(); ++at)
      if (run.returns.dead() && at->second.died_with == 0) at->second.died_with = index;
}

void QueueTruth::enqueue(std::uint64_t index, std::string_view record) {
  const auto head = codec::decode_enqueue(record);
  if (!head) fail("readable", head.error().text);
  broker::Position position = head->first;
  for (std::string_view rest = record.substr(head->head_bytes); !rest.empty(); ++position) {
    const broker::MessageView message(rest.data());
    rest.remove_prefix(message.record_size());
    const auto holds = [position](const broker::Range& range) { return range.first <= position && position < range.end; };
    if (!head->live.empty() && std::ranges::none_of(head->live, holds)) continue;
    const MessageId id = MessageId::of(message.body());
    const bool died = message.persistent() && (message.flags() & broker::kDeadLettered) != 0;
    if (deaths_ != nullptr && takes_dead_letters_ && died) deaths_->came(id.value(), message);
    if (deaths_ != nullptr && !takes_dead_letters_) deaths_->entered(id.value());
    if (!messages_.insert(id.value()).second && !takes_dead_letters_)
      fail("enqueued-once", fmt::format("message {}.{} is there twice, at {}", id.publisher, id.number, position));
    if (!positions_.emplace(position, Message{id.value(), message.persistent(), 0, index, 0, world_.now()}).second) fail("position-once", fmt::format("{} is taken", position));
    ++live_;
  }
}

void QueueTruth::remove(std::uint64_t index, std::string_view record) {
  const auto removed = codec::decode_remove(record);
  if (!removed) fail("readable", removed.error().text);
  for (const broker::Range& range : removed->ranges)
    for (auto at = positions_.lower_bound(range.first); at != positions_.end() && at->first < range.end; ++at) {
      const bool purged = removed->why == codec::Gone::purged;  // whatever is left between what stays
      if (purged && at->second.gone_at != 0) continue;
      if (at->second.gone_at != 0) fail("removed-once", fmt::format("{} is removed again", at->first));
      at->second.gone_at = world_.now();
      at->second.left_with = index;
      if (purged) purged_.insert(at->second.id);
      const bool died = !purged && !acknowledged_.contains(at->second.id);
      if (died && keeps_all_) fail("unsettled-stays", fmt::format("{} is removed, and no client acknowledged it", at->first));
      if (deaths_ != nullptr && !takes_dead_letters_ && at->second.persistent) deaths_->left(at->second.id, died);
      --live_;
    }
}

bool QueueTruth::recovered(std::uint64_t upto) {
  const auto behind = records_.upper_bound(upto);
  if (behind == records_.end()) return false;
  records_.erase(behind, records_.end());
  if (deaths_ != nullptr) deaths_->forget();
  lost_.insert(messages_.begin(), messages_.end());
  messages_.clear();
  live_ = 0;
  for (auto at = positions_.begin(); at != positions_.end();) {
    Message& message = at->second;
    if (message.came_with > upto) {
      at = positions_.erase(at);
      continue;
    }
    if (message.died_with > upto) message.died_with = 0;
    if (message.left_with > upto) {
      message.gone_at = 0;
      message.left_with = 0;
      purged_.erase(message.id);
    }
    live_ += message.gone_at == 0 ? 1 : 0;
    messages_.insert(message.id);
    ++at;
  }
  return true;
}

std::optional<QueueTruth::Arrival> QueueTruth::arrival(MessageId id) const {
  for (auto at = positions_.rbegin(); at != positions_.rend(); ++at)
    if (at->second.id == id.value()) return Arrival{at->second.came_with, at->second.came_at};
  return std::nullopt;
}

broker::Position QueueTruth::oldest() const {
  for (const auto& [position, message] : positions_)
    if (message.gone_at == 0) return position;
  return 0;
}

Micros QueueTruth::removed_at(broker::Position position) const {
  const auto found = positions_.find(position);
  return found == positions_.end() ? 0 : found->second.gone_at;
}

}  // namespace warren::simulation

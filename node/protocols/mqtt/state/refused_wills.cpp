#include "node/protocols/mqtt/state/refused_wills.h"

#include <utility>

#include "node/broker/broker.h"

namespace warren::broker::mqtt_state {

namespace {

constexpr std::size_t kKeptWillBytes = 512, kRepetitionBytes = 128;
constexpr std::size_t kRepeatedAtOnce = 256;
constexpr std::size_t kRepetitionsPerTick = 1'024;

}  // namespace

bool RefusedWills::keep(Will will, std::span<const metadata::QueueUid> queues) {
  const std::size_t bytes = kKeptWillBytes + will.record_bytes + queues.size() * kRepetitionBytes;
  if (bytes_ + bytes > kBytesMax) {
    if (warnings_.admits(broker_.steady_ms()))
      broker_.log().warning(LogArea::queue,
                            "a queue in vhost '{}' has refused an MQTT will, which is dropped: "
                            "too many wills are waiting for their queues",
                            will.vhost);
    return false;
  }
  bytes_ += bytes;
  const auto kept =
      std::make_shared<Kept>(Kept{std::move(will), broker_.steady_ms(), queues.size()});
  for (const metadata::QueueUid uid : queues) lines_[uid].repetitions.push_back({kept});
  return true;
}

void RefusedWills::send_first(metadata::QueueUid uid) {
  const auto line = lines_.find(uid);
  if (line == lines_.end() || !line->second.is_down) return;
  const auto queue = broker_.queues().endpoint(uid);
  if (!queue || !queue->reachable()) return;
  line->second.is_down = false;
  auto& all = line->second.repetitions;
  std::size_t visited = 0;
  for (auto at = all.begin(); at != all.end() && visited < kRepeatedAtOnce; ++at, ++visited) {
    const bool is_refused = !at->sent || (at->sent->settled() && !at->sent->rejected.empty());
    const Will& will = at->kept->will;
    if (is_refused && find_entry(broker_, will.vhost, will.key) != nullptr &&
        !try_send(*at, *queue))
      return;
  }
}

void RefusedWills::tick() {
  std::size_t work = 0;
  for (std::size_t left = lines_.size(); left > 0 && work < kRepetitionsPerTick; --left) {
    auto line = lines_.upper_bound(visited_);
    if (line == lines_.end()) line = lines_.begin();
    visited_ = line->first;
    work += advance(line->first, line->second);
    if (line->second.repetitions.empty()) lines_.erase(line);
  }
  for (const auto& done : std::exchange(finished_, {})) done();
}

std::size_t RefusedWills::advance(metadata::QueueUid uid, Line& line) {
  const auto queue = broker_.queues().endpoint(uid);
  line.is_down = !queue || !queue->reachable();
  std::size_t visited = 0, in_flight = 0;
  for (auto at = line.repetitions.begin(); at != line.repetitions.end() &&
                                           in_flight < kRepeatedAtOnce &&
                                           visited < kRepetitionsPerTick;) {
    ++visited;
    const bool is_answered = !at->sent || at->sent->settled();
    if (is_answered && is_finished(*at, queue.get())) {
      const std::shared_ptr<Kept> kept = std::move(at->kept);
      at = line.repetitions.erase(at);
      finish(*kept);
      continue;
    }
    if (line.is_down || (is_answered && !try_send(*at, *queue))) break;
    ++in_flight;
    ++at;
  }
  return visited;
}

bool RefusedWills::is_finished(const Repetition& repetition, const QueueEndpoint* queue) {
  const Will& will = repetition.kept->will;
  if (queue == nullptr || (repetition.sent && repetition.sent->rejected.empty()) ||
      find_entry(broker_, will.vhost, will.key) == nullptr)
    return true;
  const bool is_late = broker_.steady_ms() - repetition.kept->since >= kPatienceMs;
  if (!is_late && repetition.attempts < kAttemptsMax) return false;
  if (warnings_.admits(broker_.steady_ms()))
    broker_.log().warning(
        LogArea::queue, "queue '{}' in vhost '{}' has refused an MQTT will, which is dropped: {}",
        queue->def().name, will.vhost,
        is_late ? "the queue has been down for an hour" : "every attempt was refused");
  return true;
}

bool RefusedWills::try_send(Repetition& repetition, QueueEndpoint& queue) {
  PublishBatchRef batch = repetition.kept->will.send(queue);
  if (!batch) return false;
  repetition.sent = std::move(batch);
  ++repetition.attempts;
  return true;
}

void RefusedWills::finish(Kept& kept) {
  bytes_ -= kRepetitionBytes;
  if (--kept.queues_left != 0) return;
  bytes_ -= kKeptWillBytes + kept.will.record_bytes;
  finished_.push_back(std::move(kept.will.done));
}

}  // namespace warren::broker::mqtt_state

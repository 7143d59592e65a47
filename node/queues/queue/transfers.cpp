#include "node/queues/queue/transfers.h"

#include <algorithm>
#include <utility>

#include "base/varint.h"

namespace warren::broker {

namespace {

constexpr std::uint8_t kTransfersVersion = 1;

}  // namespace

bool Transfers::knows(const MessageSource& source) const {
  const auto queue = std::find_if(queues_.rbegin(), queues_.rend(),
                                  [&](const Queue& each) { return each.uid == source.queue; });
  const Came came{source.position, source.timestamp_ms};
  const auto has = [&](const All& all) { return std::binary_search(all.begin(), all.end(), came); };
  return queue != queues_.rend() && (has(queue->latest) || has(queue->former));
}

bool Transfers::has_position(std::uint64_t source, std::uint64_t position) const {
  const auto queue = std::ranges::find(queues_, source, &Queue::uid);
  const auto has = [&](const All& all) {
    return std::ranges::binary_search(all, position, {}, &Came::position);
  };
  return queue != queues_.end() && (has(queue->latest) || has(queue->former));
}

void Transfers::add(const MessageSource& source) {
  auto queue = std::find_if(queues_.begin(), queues_.end(),
                            [&](const Queue& each) { return each.uid == source.queue; });
  if (queue == queues_.end()) {
    if (queues_.size() == kQueues) queues_.erase(queues_.begin());
    queues_.push_back({source.queue, {}, {}});
  } else {
    std::rotate(queue, queue + 1, queues_.end());
  }
  Queue& its = queues_.back();
  if (its.latest.size() == kKept) its.former = std::exchange(its.latest, {});
  const Came came{source.position, source.timestamp_ms};
  its.latest.insert(std::upper_bound(its.latest.begin(), its.latest.end(), came), came);
  changed_ = true;
}

std::size_t Transfers::memory_bytes() const {
  std::size_t bytes = queues_.capacity() * sizeof(Queue);
  for (const Queue& queue : queues_)
    bytes += (queue.former.capacity() + queue.latest.capacity()) * sizeof(Came);
  return bytes;
}

std::string Transfers::encode() const {
  std::string out(1, static_cast<char>(kTransfersVersion));
  put_varint(out, queues_.size());
  for (const Queue& queue : queues_) {
    put_varint(out, queue.uid);
    for (const All* all : {&queue.former, &queue.latest}) {
      put_varint(out, all->size());
      std::uint64_t position = 0;
      for (const Came& came : *all) {
        put_varint(out, came.position - position);
        put_varint(out, came.timestamp_ms);
        position = came.position;
      }
    }
  }
  return out;
}

Result<void> Transfers::restore(std::string_view row) {
  ByteReader in(row);
  if (in.u8() != kTransfersVersion)
    return make_error(Errc::unsupported, "queue checkpoint: transfers' row of an unknown version");
  const std::uint64_t n = take_varint(in);
  for (std::uint64_t i = 0; i < n && in.ok(); ++i) {
    Queue queue{take_varint(in), {}, {}};
    for (All* all : {&queue.former, &queue.latest}) {
      const std::uint64_t count = take_varint(in);
      std::uint64_t position = 0;
      for (std::uint64_t k = 0; k < count && in.ok(); ++k) {
        position += take_varint(in);
        all->push_back({position, take_varint(in)});
      }
    }
    queues_.push_back(std::move(queue));
  }
  if (!in.ok() || !in.at_end() || n > kQueues)
    return make_error(Errc::corruption, "queue checkpoint: damaged transfers' row");
  return {};
}

}  // namespace warren::broker

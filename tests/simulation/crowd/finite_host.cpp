#include "tests/simulation/crowd/finite_host.h"

#include <algorithm>
#include <memory>

namespace warren::simulation {

void FiniteHost::post(Work work) {
  posted_.push_back(std::move(work));
  wake();
}

void FiniteHost::receive(std::uint64_t peer, std::size_t bytes, bool ahead, Work work) {
  Socket& socket = sockets_[peer];
  auto at = socket.frames.end();
  if (ahead && socket.bytes > kSocketBytes) {
    at = socket.frames.begin();
    for (std::size_t before = 0; before < kSocketBytes; ++at) before += at->first;
  }
  socket.frames.emplace(at, bytes, std::move(work));
  socket.bytes += bytes;
  wake();
}

std::size_t FiniteHost::unsent_from(std::uint64_t peer) const {
  const auto found = sockets_.find(peer);
  return found == sockets_.end() ? 0 : std::max(found->second.bytes, kSocketBytes) - kSocketBytes;
}

void FiniteHost::wake() {
  if (std::exchange(is_woken_, true)) return;
  world_.at(busy_until_, [this, life = life_] {
    if (life != life_) return;
    is_woken_ = false;
    world_.now() < busy_until_ ? wake() : run_round();
  });
}

void FiniteHost::run_round() {
  is_woken_ = true;  // The end of the round decides about the next one.
  for (const Work& work : std::exchange(posted_, {})) work();
  bool more = false;
  for (auto& [peer, socket] : sockets_) {
    for (std::size_t read = 0; read < kReadBytes && !socket.frames.empty();) {
      const auto [bytes, work] = std::move(socket.frames.front());
      socket.frames.pop_front();
      socket.bytes -= bytes;
      read += bytes;
      work();
    }
    more = more || !socket.frames.empty();
  }
  more = turn_() || more;
  work_ns_ += round_ns_;
  busy_until_ = world_.now() + (std::exchange(round_ns_, 0) + Costs::kTurn) * slowdown_ / 1'000;
  if (!effects_.empty())
    world_.at(busy_until_, [this, life = life_, effects = std::exchange(effects_, {})] {
      for (const Work& effect : effects)
        if (life == life_) effect();
    });
  is_woken_ = false;
  if (more || !posted_.empty()) wake();
}

void FiniteHost::crash() {
  ++life_;
  posted_.clear();
  effects_.clear();
  sockets_.clear();
  queued_.clear();
  syncing_.clear();
  is_woken_ = false;
  busy_until_ = round_ns_ = 0;
}

void FiniteHost::submit(storage::WriteBatch batch, storage::Durability, Done done) {
  charge(static_cast<std::int64_t>(batch.ops().size()) * Costs::kRow);
  emit([this, write = std::make_shared<Write>(Write{std::move(batch), std::move(done)})] {
    queued_.push_back(std::move(*write));
    start_sync();
  });
}

std::int64_t FiniteHost::stalled_ms() const {
  return syncing_.empty() ? 0 : (world_.now() - sync_since_) / 1'000;
}

/// A sync takes a millisecond, and the disc writes 200 MB or 300,000 rows in a second.
void FiniteHost::start_sync() {
  constexpr std::size_t kSyncUs = 1'000, kBytesPerUs = 200, kRowUs = 3;
  if (!syncing_.empty() || queued_.empty()) return;
  syncing_ = std::exchange(queued_, {});
  sync_since_ = world_.now();
  std::size_t length = kSyncUs;
  for (const Write& write : syncing_)
    length += write.batch.bytes() / kBytesPerUs + write.batch.ops().size() * kRowUs;
  world_.after(static_cast<Micros>(length), [this, life = life_] {
    if (life != life_) return;
    for (const Write& write : std::exchange(syncing_, {}))
      write.done(store.write(write.batch, storage::Durability::synced));
    start_sync();
  });
}

}  // namespace warren::simulation

#include "node/queues/references/replica_copies.h"

#include "base/bound.h"
#include "cluster/replica/replica_node.h"
#include "node/queues/references/entry_messages.h"

namespace warren::references {

namespace {

constexpr Bound<std::size_t> kRowsPerJob{"referenced rows of a read", 256, 1};
constexpr std::size_t kBytesPerJob = 1 << 20;
constexpr std::size_t kRowOverhead = 128;

LocalCopies::Found body_in(const raft::Slice& entry, std::size_t offset, std::size_t size) {
  const auto head = messages_offset(entry.bytes);
  if (!head) return {};
  offset += *head;
  std::string_view part = entry.bytes;
  if (offset >= part.size()) {
    offset -= part.size();
    part = entry.tail;
  }
  if (offset + size > part.size()) return {};
  return {LocalCopies::Found::State::found, {entry.owner, part.substr(offset, size)}};
}

}  // namespace

bool ReplicaCopies::was_sent(raft::NodeId peer, const LogPlace& place) const {
  const raft::Core* core = node_.core(place.queue);
  const raft::Progress* progress = core == nullptr ? nullptr : core->progress(peer);
  if (progress == nullptr) return false;
  const bool is_streaming = progress->state() == raft::Progress::State::replicate;
  return progress->match() >= place.entry || (is_streaming && progress->next() > place.entry);
}

LocalCopies::Found ReplicaCopies::find(const LogPlace& place, std::size_t size) {
  const auto entry = entries_.find(place.queue, place.entry);
  if (!entry)
    return {entry.error().code == Errc::unavailable ? Found::State::behind : Found::State::absent};
  if (const auto* cached = std::get_if<raft::Slice>(&*entry))
    return body_in(*cached, place.offset, size);
  const Row& row = std::get<Row>(*entry);
  const storage::Store& store = entries_.store();
  if (store.reader() == nullptr && !loaded_.contains(row)) remember({{row, row.read(store)}});
  if (const auto found = loaded_.find(row); found != loaded_.end())
    return body_in(found->second, place.offset, size);
  if (store.read_ms() >= storage::kSlowReadMs) return {};
  const bool is_noted = !missed_.empty() && missed_.back() == row;
  if (!job_.is_started() && !is_noted && missed_.size() < kRowsPerJob) missed_.push_back(row);
  return {Found::State::reading};
}

void ReplicaCopies::load(std::function<void()> wake) {
  if (missed_.empty()) return;
  const storage::Store& store = entries_.store();
  auto work = [&store, rows = std::exchange(missed_, {})] {
    Loaded loaded;
    std::size_t bytes = 0;
    for (const Row& row : rows) {
      const std::size_t size = loaded.emplace_back(row, row.read(store)).second.size();
      bytes += size;
      if (!store.row_done(size) || bytes >= kBytesPerJob) break;
    }
    return loaded;
  };
  job_.start(store.reader(), std::move(work), [this, wake = std::move(wake)] {
    remember(job_.take());
    wake();
  });
}

void ReplicaCopies::remember(Loaded loaded) {
  for (auto& one : loaded) {
    const std::size_t size = one.second.size() + kRowOverhead;
    if (!loaded_.emplace(one.first, std::move(one.second)).second) continue;
    load_order_.push_back(one.first);
    bytes_ += size;
  }
}

void ReplicaCopies::trim(std::size_t bytes) {
  for (; bytes_ > bytes; load_order_.pop_front())
    bytes_ -= loaded_.extract(load_order_.front()).mapped().size() + kRowOverhead;
}

}  // namespace warren::references

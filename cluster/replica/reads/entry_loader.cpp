#include "cluster/replica/reads/entry_loader.h"

#include <algorithm>
#include <deque>
#include <string>
#include <string_view>

#include "base/bound.h"
#include "base/error_cause.h"
#include "cluster/replica/reads/split_entries.h"
#include "cluster/replica/records.h"

namespace warren::replica {
namespace {

constexpr Bound<std::size_t> kEntriesPerJob{"entries of a read", 1'024, 4};

}  // namespace

bool is_being_read(const Error& error) { return error.cause == Cause::being_read; }

Result<raft::Entry> EntryLoader::get(const storage::Store& store, Request request) {
  const std::pair key(request.log_uid, request.index);
  auto found = entries_.find(key);
  if (found == entries_.end() && (store.reader() == nullptr || mode_ == Mode::blocking)) {
    auto entry = read_entry(store, key.first, key.second, request.bare_to, request.bodies.get());
    found = entries_.emplace(key, Loaded{std::move(entry)}).first;
  }
  if (found != entries_.end()) {
    found->second.is_used = true;
    return found->second.entry;
  }
  store_ = &store;
  if (!is_loading() && missed_.size() < kEntriesPerJob) missed_.push_back(std::move(request));
  return make_error(Errc::unavailable, "being read", Cause::being_read);
}

bool EntryLoader::load(std::function<void()> wake, std::size_t bytes) {
  has_news_ = false;
  if (missed_.empty()) return is_loading();
  std::erase_if(entries_, [](const auto& item) { return !item.second.is_used; });
  auto work = [store = store_, requests = std::exchange(missed_, {}), mode = mode_, bytes] {
    return read(*store, requests, mode, bytes);
  };
  job_.start(store_->reader(), std::move(work), [this, wake = std::move(wake)] {
    for (auto& [key, loaded] : entries_) loaded.is_used = false;
    entries_.merge(job_.take());
    has_news_ = true;
    wake();
  });
  return true;
}

/// An error is not kept for later, because the entry may be repaired.
void EntryLoader::release_used() {
  std::erase_if(entries_,
                [](const auto& item) { return item.second.is_used || !item.second.entry; });
}

/// Requests that read ahead come from different followers, so they take turns.
EntryLoader::Entries EntryLoader::read(const storage::Store& store,
                                       const std::vector<Request>& requests, Mode mode,
                                       std::size_t bytes) {
  const auto cursor = mode == Mode::runs ? store.log_cursor(requests.size()) : nullptr;
  Entries entries;
  std::size_t total = 0, turn = 0;
  bool has_room = true;
  for (std::deque line(requests.begin(), requests.end()); !line.empty(); line.pop_front(), ++turn) {
    Request& next = line.front();
    const bool is_requested = turn < requests.size();
    if (!has_room && (mode != Mode::ahead || !is_requested)) break;
    const std::pair key(next.log_uid, next.index);
    if (entries.contains(key)) continue;
    auto entry = cursor
                     ? read_split_entry(*cursor, next.log_uid, next.index, next.bare_to)
                     : read_entry(store, next.log_uid, next.index, next.bare_to, next.bodies.get());
    const std::size_t size = entry ? entry->bytes() : 0;
    total += size;
    has_room = store.row_done(size) && total < bytes && entries.size() < kEntriesPerJob;
    if (entry && mode == Mode::ahead && next.index++ < next.last) line.push_back(std::move(next));
    if (entry || is_requested) entries.emplace(key, Loaded{std::move(entry)});
  }
  if (cursor) {
    std::vector<raft::Slice*> run;
    run.reserve(entries.size());
    for (auto& [key, loaded] : entries)
      if (loaded.entry) run.push_back(&loaded.entry->body);
    leave_sparse_blocks(run);
  }
  return entries;
}

}  // namespace warren::replica

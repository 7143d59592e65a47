#include "node/queues/logs/log_reads.h"

#include <algorithm>
#include <utility>

#include "cluster/replica/reads/split_entries.h"

namespace warren::queue_logs {
namespace {

using ReadAnswers = std::vector<std::pair<broker::LogIndex, Result<SplitBytes>>>;

/// Any answer may end the life of its user.
template <class User>
void give_answers(const std::weak_ptr<User>& user, ReadAnswers& answers) {
  for (auto& [index, record] : answers) {
    const auto alive = user.lock();
    if (!alive) return;
    if (record)
      alive->on_read(index, std::move(*record), {});
    else
      alive->on_read(index, {}, record.error());
  }
}

}  // namespace

std::vector<metadata::QueueUid> ReadScheduler::run() {
  std::stable_sort(readers_.begin(), readers_.end(), [](const Reader& a, const Reader& b) {
    return a.reads->turns_waited > b.reads->turns_waited;
  });
  is_record_begun_ =
      std::ranges::any_of(readers_, [](const Reader& one) { return one.reads->is_within_record; });
  std::vector<metadata::QueueUid> unfinished;
  for (const Reader& reader : readers_) {
    LogReads& reads = *reader.reads;
    if (!reads.loader)
      reads.loader = std::make_unique<replica::EntryLoader>(replica::EntryLoader::Mode::runs);
    // Entries that have arrived are in memory already, so they do not wait for the budget.
    if (!reads.loader->is_loading() && (bytes_ < budget_ || reads.loader->has_news())) {
      serve(reader);
      reads.loader->release_used();
      if (reads.loader->load(std::bind_front(on_loaded_, reader.uid),
                             load_bytes(is_contested_, readers_.size(), reads.appended_bytes)))
        reads.appended_bytes = 0;
    } else if (!reads.loader->is_loading()) {
      ++reads.turns_waited;
      turns_.want();
    }
    if (reads.wanted.empty())
      reads.loader.reset();
    else if (!reads.loader->is_loading() || reads.is_within_record)
      unfinished.push_back(reader.uid);
  }
  return unfinished;
}

std::size_t ReadScheduler::load_bytes(bool is_contested, std::size_t queues,
                                      std::uint64_t appended_bytes) {
  constexpr std::uint64_t kMost = kBytesPerTurn / 8, kCatchUpFactor = 2;
  const std::uint64_t share = kContestedBytes / std::clamp<std::size_t>(queues, 2, 8);
  return is_contested ? std::min(share + kCatchUpFactor * appended_bytes, kMost) : kMost;
}

void ReadScheduler::serve(const Reader& reader) {
  LogReads& reads = *reader.reads;
  const std::uint32_t waited = std::exchange(reads.turns_waited, 0);
  if (std::exchange(reads.is_within_record, false)) is_record_begun_ = false;
  const bool is_behind_another = is_record_begun_;
  bool may_read_piece = !is_behind_another;
  ReadAnswers answers;
  if (reads.loader->has_news()) answers.reserve(reads.wanted.size());
  for (const broker::LogIndex index : std::exchange(reads.wanted, {})) {
    const bool large = reads.large.contains(index);
    if (large && is_behind_another) reads.turns_waited = waited;  // It keeps its place in the line.
    const bool may_read = large ? may_read_piece : bytes_ < budget_ || reads.loader->has_news();
    auto record = may_read ? read_some(reader, index) : Result<SplitBytes>(SplitBytes());
    const bool is_loading = !record && replica::is_being_read(record.error());
    if (large && (record || is_loading) && std::exchange(may_read_piece, false))
      reads.is_within_record = is_record_begun_ = is_loading || !record->block;
    // A record that waits for another one goes on in the turn after that one's last piece.
    if (may_read ? record && (large || !record->block) : !large) turns_.want();
    // An entry is unavailable until it is loaded, or another copy has sent it.
    if (record ? !record->block : record.error().code == Errc::unavailable)
      reads.wanted.push_back(index);
    else
      answers.emplace_back(index, std::move(record));
  }
  if (answers.empty()) return;
  turns_.post([user = reader.user, answers = std::move(answers)]() mutable {
    std::visit([&answers](const auto& weak) { give_answers(weak, answers); }, user);
  });
}

Result<SplitBytes> ReadScheduler::read_some(const Reader& reader, broker::LogIndex index) {
  const auto fetch = [this, &reader](raft::Index at) {
    auto entry = replica_.entry(reader.uid, at, *reader.reads->loader);
    if (entry) bytes_ += entry->size();
    return entry;
  };
  auto& large = reader.reads->large;
  const auto begun = large.find(index);
  if (begun == large.end()) {
    auto entry = fetch(index);
    if (!entry) return entry.error();
    if (!broker::is_piece(*entry)) return replica::split_bytes_of(*entry);
    large.try_emplace(index, index, std::move(*entry));
    return SplitBytes();
  }
  auto record = begun->second.step(fetch);
  if (record ? *record != nullptr : record.error().code != Errc::unavailable) large.erase(begun);
  if (!record) return record.error();
  return SplitBytes(std::move(*record));
}

}  // namespace warren::queue_logs

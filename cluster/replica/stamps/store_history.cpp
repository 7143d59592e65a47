#include "cluster/replica/stamps/store_history.h"

#include <algorithm>
#include <string>
#include <string_view>
#include <utility>

#include "base/bytes.h"

namespace warren::replica {
namespace {

// Keys of eight and nine bytes belong to the journal and to the groups.
constexpr std::string_view kLastStampKey = "stamp", kMarksKey = "marks", kRunsKey = "runs";
constexpr std::uint8_t kHistoryVersion = 1;

template <class Write>
void put_history_row(storage::WriteBatch& batch, std::string_view key, const Write& write) {
  constexpr std::size_t kUsualBytes = 64;
  std::string value;
  value.reserve(kUsualBytes);
  ByteWriter out(value);
  out.u8(kHistoryVersion);
  write(out);
  batch.put(storage::Keyspace::hard_state, std::string(key), std::move(value));
}

template <class Read>
Result<void> read_history_row(const storage::Store& store, std::string_view key, const Read& read) {
  const auto row = store.get(storage::Keyspace::hard_state, key);
  if (!row) return row.error();
  if (!*row) return {};
  ByteReader in(**row);
  if (in.u8() > kHistoryVersion)
    return make_error(Errc::unsupported, "store history: written by a newer release");
  read(in);
  if (!in.ok() || !in.at_end()) return make_error(Errc::corruption, "store history: malformed");
  return {};
}

}  // namespace

Result<StoreHistory> StoreHistory::load(const storage::Store& store) {
  StoreHistory history;
  const auto read_last = [&](ByteReader& in) { history.last = {in.u64(), in.u64()}; };
  const auto read_marks = [&](ByteReader& in) {
    while (!in.at_end()) {
      const raft::NodeId node(in.u64());
      history.marks[node] = {in.u64(), in.u64()};
    }
  };
  const auto read_runs = [&](ByteReader& in) {
    history.state = static_cast<State>(in.u8());
    if (history.state > State::abandoned) in.fail();
    for (std::uint64_t* number :
         {&history.floor, &history.served_in, &history.had_majority_in, &history.took_messages_in})
      *number = in.u64();
    while (!in.at_end()) history.runs.push_back({in.u64(), in.u64()});
  };
  Result<void> read = read_history_row(store, kLastStampKey, read_last);
  if (read) read = read_history_row(store, kMarksKey, read_marks);
  if (read) read = read_history_row(store, kRunsKey, read_runs);
  if (!read) return read.error();
  return history;
}

bool StoreHistory::contains(Stamp stamp) const {
  const auto reaches = [stamp](Stamp end) {
    return end.run == stamp.run && end.count >= stamp.count;
  };
  return stamp.count <= floor || reaches(last) || std::ranges::any_of(runs, reaches);
}

void StoreHistory::adopt(Stamp stamp) {
  if (stamp.count == 0) return;
  if (const auto known = std::ranges::find(runs, stamp.run, &Stamp::run); known != runs.end()) {
    known->count = std::max(known->count, stamp.count);
    return;
  }
  runs.push_back(stamp);
  if (runs.size() <= kRunsMax) return;
  floor = std::max(floor, runs.front().count);
  runs.erase(runs.begin());
}

void StoreHistory::put_last(storage::WriteBatch& batch) const {
  put_history_row(batch, kLastStampKey, [this](ByteWriter& out) {
    out.u64(last.run);
    out.u64(last.count);
  });
}

void StoreHistory::put_marks(storage::WriteBatch& batch) const {
  put_history_row(batch, kMarksKey, [this](ByteWriter& out) {
    for (const auto& [node, mark] : marks)
      for (const std::uint64_t number : {node.value, mark.run, mark.count}) out.u64(number);
  });
}

void StoreHistory::put_runs(storage::WriteBatch& batch) const {
  put_history_row(batch, kRunsKey, [this](ByteWriter& out) {
    out.u8(static_cast<std::uint8_t>(state));
    for (const std::uint64_t number : {floor, served_in, had_majority_in, took_messages_in})
      out.u64(number);
    for (const Stamp& end : runs) {
      out.u64(end.run);
      out.u64(end.count);
    }
  });
}

}  // namespace warren::replica

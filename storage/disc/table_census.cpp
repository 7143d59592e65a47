#include "storage/disc/table_census.h"

#include "base/bytes.h"

#include <algorithm>
#include <map>

namespace warren::storage {
namespace {

/// Of too many groups, the largest of each run of neighbours stands for the bytes of the whole run.
std::vector<GroupRows> sampled(const std::vector<GroupRows>& groups, std::size_t most) {
  const std::size_t run = groups.size() / most + 1;
  std::vector<GroupRows> sample;
  std::uint64_t largest = 0;
  for (std::size_t n = 0; n < groups.size(); ++n) {
    const GroupRows& rows = groups[n];
    if (n % run == 0 || sample.back().uid == kBodyGroup) {
      sample.push_back(rows);
      largest = rows.bytes;
      continue;
    }
    const std::uint64_t bytes = sample.back().bytes + rows.bytes;
    if (rows.bytes > largest) sample.back() = rows;
    sample.back().bytes = bytes;
    largest = std::max(largest, rows.bytes);
  }
  return sample;
}

class Census final : public rocksdb::TablePropertiesCollector {
 public:
  Census(const FloorTable& floors, const BodyUsers& users) : floors_(floors), users_(users) {}

  rocksdb::Status AddUserKey(const rocksdb::Slice& key, const rocksdb::Slice& value,
                             rocksdb::EntryType, rocksdb::SequenceNumber, std::uint64_t) override {
    if (key.size() != 16) return rocksdb::Status::OK();
    const auto uid = load_be<std::uint64_t>(key.data());
    const auto index = load_be<std::uint64_t>(key.data() + 8);
    if (const auto body = decode_body(key.ToStringView(), value.ToStringView()))
      count_body(*body, key.size() + value.size());
    else
      sampler_.add({uid, index}, key.size() + value.size());
    if (const auto reference = decode_reference(value.ToStringView())) has_references_ |= reference->body >= kFirstArrival;
    count_row(uid, index, key.size() + value.size());
    return rocksdb::Status::OK();
  }
  void add_body(const SharedBody& body, std::uint64_t bytes) {
    count_body(body, bytes);
    count_row(kBodyGroup, body.number, bytes);
  }
  rocksdb::Status Finish(rocksdb::UserCollectedProperties* properties) override {
    (*properties)[kCensusProperty] = encode_census(sampled(groups_, kCensusGroupsMax));
    (*properties)[kByteSampleProperty] = encode_byte_sample(sampler_.sample());
    if (has_references_) (*properties)[kReferencesProperty] = "1";
    std::vector<GroupRows> keepers;
    keepers.reserve(keepers_.size());
    for (const auto& [uid, rows] : keepers_) keepers.push_back(rows);
    if (!keepers.empty() || !large_.empty()) {
      auto sample = sampled(keepers, groups_.front().first >= kFirstArrival ? kArrivalKeepersMax : kCensusGroupsMax);
      if (has_sole_users_ && sample.size() == keepers.size()) (*properties)[kExactKeepersProperty] = "1";
      sample.insert(sample.end(), large_.begin(), large_.end());
      (*properties)[kKeepersProperty] = encode_census(sample);
    }
    groups_.clear();
    keepers_.clear();
    large_.clear();
    return rocksdb::Status::OK();
  }
  rocksdb::UserCollectedProperties GetReadableProperties() const override { return {}; }
  const char* Name() const override { return "warren.census"; }

 private:
  void count_row(GroupUid uid, std::uint64_t index, std::uint64_t bytes) {
    if (groups_.empty() || groups_.back().uid != uid) groups_.push_back({uid, index, index, 0, 0});
    auto& group = groups_.back();
    group.last = index;
    ++group.count;
    group.bytes += bytes;
  }
  void count_body(const SharedBody& body, std::uint64_t bytes) {
    BodyUser keeper = body.user(0);
    if (body.user_count() > 1 || users_.is_being_written(body.number)) {
      has_sole_users_ = false;
      if (!snapshot_) snapshot_ = floors_.snapshot();
      keeper = users_.keeper(body, *snapshot_).value_or(keeper);
    }
    sampler_.add(keeper, bytes);
    // Any live entry in a keeper's range passes for one of its bodies, so a large body has a range of its own.
    constexpr std::uint64_t kListedBytesMin = 128 << 10;
    if (body.number >= kFirstArrival && bytes >= kListedBytesMin)
      return large_.push_back({keeper.uid, keeper.index, keeper.index, 1, bytes});
    GroupRows& rows =
        keepers_.try_emplace(keeper.uid, GroupRows{keeper.uid, keeper.index, keeper.index, 1, 0}).first->second;
    // The pieces of a body count as one entry, because they live and die with one entry.
    if (keeper.index < rows.first || keeper.index > rows.last) ++rows.count;
    rows.first = std::min(rows.first, keeper.index);
    rows.last = std::max(rows.last, keeper.index);
    rows.bytes += bytes;
  }

  const FloorTable& floors_;
  const BodyUsers& users_;
  std::optional<FloorSnapshot> snapshot_;  // taken at the first shared body
  bool has_references_{false};
  bool has_sole_users_{true};
  std::map<GroupUid, GroupRows> keepers_;
  std::vector<GroupRows> large_;
  ByteSampler sampler_;
  std::vector<GroupRows> groups_;
};

}  // namespace

std::string encode_census(const std::vector<GroupRows>& groups) {
  std::string out;
  ByteWriter to(out);
  to.u8(1);
  for (const auto& group : groups) {
    to.u64(group.uid);
    to.u64(group.first);
    to.u64(group.last);
    to.u64(group.count);
    to.u64(group.bytes);
  }
  return out;
}

std::optional<std::vector<GroupRows>> decode_census(std::string_view bytes) {
  ByteReader from(bytes);
  if (from.u8() != 1) return {};
  std::vector<GroupRows> out;
  while (from.ok() && !from.at_end()) {
    GroupRows group;
    group.uid = from.u64();
    group.first = from.u64();
    group.last = from.u64();
    group.count = from.u64();
    group.bytes = from.u64();
    if (group.count == 0 || group.last < group.first) return {};
    out.push_back(group);
  }
  if (!from.ok()) return {};
  return out;
}

std::uint64_t dead_bytes(const std::vector<GroupRows>& groups, const FloorSnapshot& floors) {
  std::uint64_t sum = 0;
  for (const auto& rows : groups) {
    const auto* group = floors.find(rows.uid);
    if (group == nullptr) continue;
    if (group->retired) {
      sum += rows.bytes;
      continue;
    }
    const std::uint64_t last = std::min(rows.last, group->floor.checkpoint);
    if (last < rows.first) continue;
    if (group->floor.live_set) {  // The rows below the floor are sparse, so they are counted.
      sum += (rows.count - std::min(rows.count, group->floor.count_live(rows.first, rows.last))) * (rows.bytes / rows.count);
      continue;
    }
    const double share = static_cast<double>(last - rows.first + 1) /
                         static_cast<double>(rows.last - rows.first + 1);
    double dead = share * static_cast<double>(rows.count);
    if (const auto* live = group->floor.live.get()) {
      const auto begin = std::lower_bound(live->begin(), live->end(), rows.first);
      const auto end = std::upper_bound(begin, live->end(), last);
      dead -= static_cast<double>(end - begin);
    }
    if (dead <= 0) continue;
    sum += static_cast<std::uint64_t>(dead / static_cast<double>(rows.count) *
                                      static_cast<double>(rows.bytes));
  }
  return sum;
}

bool has_dead_rows(const GroupRows& rows, const FloorSnapshot& floors) {
  const auto* group = floors.find(rows.uid);
  return group != nullptr && (group->retired || group->floor.count_live(rows.first, rows.last) < rows.count);
}

bool may_have_dead_bodies(const GroupRows& keeper, const FloorSnapshot& floors) {
  const auto* group = floors.find(keeper.uid);
  if (group == nullptr) return false;
  if (has_dead_rows(keeper, floors)) return true;
  // The members of a set die oldest first, and its gaps are small entries.
  if (group->floor.live_set) return group->floor.is_dead(keeper.first);
  return group->floor.count_live(keeper.first, keeper.last) <= keeper.last - keeper.first;
}

std::uint64_t sampled_live_bytes(const ByteSample& sample, std::uint64_t bytes, const FloorSnapshot& floors) {
  if (sample.empty()) return bytes;
  const auto is_live = [&floors](BodyUser keeper) { return !judge(floors.find(keeper.uid), keeper.uid, keeper.index).dead; };
  const auto live = static_cast<std::uint64_t>(std::ranges::count_if(sample, is_live));
  const std::uint64_t margin = bytes / 16 + 1;
  return std::min(bytes, bytes * live / sample.size() + margin);
}

rocksdb::UserCollectedProperties census_of_bodies(const FloorTable& floors, const BodyUsers& users,
                                                  std::span<const std::pair<SharedBody, std::uint64_t>> bodies) {
  Census census(floors, users);
  for (const auto& [body, bytes] : bodies) census.add_body(body, bytes);
  rocksdb::UserCollectedProperties properties;
  (void)census.Finish(&properties);  // It cannot fail.
  return properties;
}

rocksdb::TablePropertiesCollector* CensusFactory::CreateTablePropertiesCollector(Context) {
  return new Census(*floors_, *users_);  // RocksDB takes ownership
}

}  // namespace warren::storage

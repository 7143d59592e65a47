#include "storage/disc/table_scrub.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>
#include <fstream>
#include <optional>
#include <utility>

#include "base/plumbing/durable_file.h"
#include "storage/disc/bodies/body_family.h"
#include "storage/disc/safety_copy.h"

namespace warren::storage {
namespace {

constexpr const char* kScrubTimesFile = "SCRUB";
constexpr std::uint64_t kScrubBytesPerSecond = 16U << 20;
constexpr std::uint64_t kHurriedBytesPerSecond = 256U << 20;
constexpr std::uint64_t kPacedBytes = 1U << 20;
constexpr std::size_t kUnconfinedShown = 10;

std::int64_t scrub_wall_ms() {
  using namespace std::chrono;
  return duration_cast<milliseconds>(system_clock::now().time_since_epoch()).count();
}

/// The keyspaces in which lost rows concern single groups. Terms and votes are in neither.
std::optional<Keyspace> confinable_space(const rocksdb::LiveFileMetaData& table) {
  if (BodyFamily::holds_log_rows(table.column_family_name)) return Keyspace::log;
  if (table.column_family_name == "qs") return Keyspace::queue_state;
  return std::nullopt;
}

std::string table_path(const rocksdb::LiveFileMetaData& table) {
  return table.directory + "/" + table.relative_filename;
}

/// Evicts the file from the page cache, so that the scrub reads the disc itself.
void drop_cached_pages(const std::string& path) {
  const int fd = ::open(path.c_str(), O_RDONLY | O_CLOEXEC);
  if (fd < 0) return;
  (void)::posix_fadvise(fd, 0, 0, POSIX_FADV_DONTNEED);
  ::close(fd);
}

}  // namespace

TableScrub::TableScrub(Links links, std::chrono::milliseconds interval)
    : links_(std::move(links)), interval_(interval) {}

TableScrub::~TableScrub() { stop(); }

void TableScrub::run(rocksdb::DB& db, std::function<void()> flush) {
  db_ = &db;
  flush_ = std::move(flush);
  const bool known = static_cast<bool>(std::ifstream(links_.directory + "/" + kScrubTimesFile) >>
                                       counted_from_ms_ >> state_.last_pass_ms);
  if (!known) counted_from_ms_ = scrub_wall_ms();
  state_.checked_ms = counted_from_ms_;
  thread_ = std::thread([this, known] {
    if (!known && interval_.count() > 0) save_times();
    for (const auto& table : tables()) {
      if (stopping_) break;
      links_.copies.restore_deferred(table_path(table));
      links_.copies.protect_table(table_path(table));  // an earlier release made no copies
    }
    work();
  });
}

void TableScrub::stop() {
  {
    const std::lock_guard lock(mutex_);
    stopping_ = true;
  }
  wake_.notify_all();
  if (thread_.joinable()) thread_.join();
}

std::uint64_t TableScrub::start() {
  const std::lock_guard lock(mutex_);
  asked_ = hurried_ = true;
  wake_.notify_all();
  // A running pass has already read some files, perhaps long ago, so the caller waits for the next
  // pass.
  return state_.passes + (state_.running ? 2 : 1);
}

ScrubState TableScrub::state() const {
  const std::lock_guard lock(mutex_);
  ScrubState state = state_;
  state.faults += links_.copies.restored();
  return state;
}

std::vector<LostRows> TableScrub::lost() const {
  std::vector<LostRows> ranges = links_.lost.all();
  users_.append_to(ranges);
  return ranges;
}

bool TableScrub::confine_later(const rocksdb::Status& status) {
  const auto block = damaged_block_of(status);
  if (!block) return false;
  const std::lock_guard lock(mutex_);
  suspects_.insert(block->file);
  wake_.notify_all();
  return true;
}

bool TableScrub::confine_now(const rocksdb::Status& status) {
  const auto block = damaged_block_of(status);
  return block && confine_file(block->file);
}

void TableScrub::save_times() {
  const std::string times = fmt::format("{} {}\n", counted_from_ms_, state().last_pass_ms);
  // After a failure, the next pass comes early.
  (void)replace_file(links_.directory + "/" + kScrubTimesFile, times, 0640);
}

void TableScrub::work() {
  // The wall clock may jump.
  constexpr std::chrono::milliseconds kLongestWait = std::chrono::hours(1);
  std::unique_lock lock(mutex_);
  while (!stopping_) {
    counted_from_ms_ = std::clamp<std::int64_t>(counted_from_ms_, 0, scrub_wall_ms());
    const std::chrono::milliseconds waited(scrub_wall_ms() - counted_from_ms_);
    const bool due = asked_ || (interval_.count() > 0 && waited >= interval_);
    if (!due && suspects_.empty() && !bodies_lost_) {
      wake_.wait_for(
          lock, interval_.count() > 0 ? std::min(interval_ - waited, kLongestWait) : kLongestWait);
      continue;
    }
    lock.unlock();
    due ? pass() : confine_suspects();
    lock.lock();
    if (!bodies_lost_) continue;
    lock.unlock();
    (void)lose_body_users();  // the next pass tries again, and reports a failure
    lock.lock();
  }
}

void TableScrub::pass() {
  {
    const std::lock_guard lock(mutex_);
    hurried_ = std::exchange(asked_, false);
    state_.running = true;
    state_.bytes_read = state_.bytes_total = 0;
  }
  flush_();
  const auto all = tables();
  std::uint64_t done = 0;
  std::vector<std::string> unconfined;
  for (const auto& table : all) {
    const std::lock_guard lock(mutex_);
    state_.bytes_total += table.size;
  }
  for (const auto& table : all) {
    confine_suspects();
    drop_cached_pages(table_path(table));
    drop_cached_pages(table_path(table) + std::string(kSafetyCopySuffix));
    const auto sound = examine(table, [this](std::uint64_t bytes) { return pace(bytes); });
    if (stopping_) return;
    if (sound) links_.copies.protect_table(table_path(table));
    // A file that was compacted meanwhile has been read, and checked, by that compaction.
    const bool faulty = !sound && is_live(table.relative_filename);
    if (faulty) {
      links_.log.error(LogArea::storage, "scrub found damage that cannot be repaired in place: {}",
                       sound.error().text);
      if (unconfined.size() < kUnconfinedShown) unconfined.push_back(sound.error().text);
    }
    const std::lock_guard lock(mutex_);
    state_.faults += faulty ? 1 : 0;
    state_.bytes_read = done += table.size;
  }
  if (const auto found = lose_body_users(); !found) unconfined.push_back(found.error().text);
  if (stopping_) return;
  counted_from_ms_ = scrub_wall_ms();
  {
    const std::lock_guard lock(mutex_);
    state_.running = false;
    state_.last_pass_ms = state_.checked_ms = counted_from_ms_;
    state_.unconfined = std::move(unconfined);
    ++state_.passes;
  }
  save_times();
  links_.log.info(LogArea::storage, "scrub finished files={} bytes={}", all.size(), done);
}

/// Counts uncompressed bytes, so the actual read rate from the disc is below the limit.
bool TableScrub::pace(std::uint64_t bytes) {
  unpaced_bytes_ += bytes;
  if (unpaced_bytes_ < kPacedBytes) return true;
  confine_suspects();
  std::unique_lock lock(mutex_);
  const std::uint64_t rate = hurried_ ? kHurriedBytesPerSecond : kScrubBytesPerSecond;
  const std::chrono::microseconds rest(std::exchange(unpaced_bytes_, 0) * 1'000'000 / rate);
  return !wake_.wait_for(lock, rest, [this] { return stopping_.load(); });
}

void TableScrub::confine_suspects() {
  std::set<std::string> names;
  {
    const std::lock_guard lock(mutex_);
    names.swap(suspects_);
  }
  for (const std::string& name : names) confine_file(name);
}

/// The list of a body's users is lost together with the body, so the log is searched for them. If
/// the search fails, the bodies stay marked as lost, and each user is found to be damaged when it
/// is read.
Result<void> TableScrub::lose_body_users() {
  for (;;) {
    {
      const std::lock_guard lock(mutex_);
      bodies_lost_ = false;
    }
    const std::uint64_t known = links_.lost.additions();
    std::vector<LostRows> bodies = links_.lost.all();
    std::erase_if(bodies, [](const LostRows& rows) { return !is_body_range(rows); });
    if (bodies.empty()) return {};
    std::vector<LostRows> users;
    const auto status = links_.body_users.find_users(
        bodies, [this] { return !stopping_; }, users);
    if (status.ok()) {
      if (users.size() <= LostRanges::kRangesMax / 2 && links_.lost.add(users)) {
        links_.lost.forget(bodies);
        users.clear();
      }
      users_.replace(users);
      return {};
    }
    // The search begins again if it has met damage that was not known before.
    if (!confine_now(status) || links_.lost.additions() == known)
      return make_error(Errc::corruption,
                        "message bodies are lost, and the search for their queues has failed: " +
                            status.ToString());
  }
}

/// A reader needs the file, so damage that cannot be confined breaks the store.
bool TableScrub::confine_file(const std::string& name) {
  for (const auto& table : tables()) {
    if (table.relative_filename != name) continue;
    const auto sound = examine(table, [this](std::uint64_t) { return !stopping_; });
    if (sound || !is_live(name)) return true;
    if (stopping_) return false;
    const Error& why = sound.error();
    links_.health.report("read", why.code == Errc::io ? rocksdb::Status::IOError(why.text)
                                                      : rocksdb::Status::Corruption(why.text));
    return false;
  }
  return true;
}

Result<void> TableScrub::examine(const rocksdb::LiveFileMetaData& table, const ReadPace& pace) {
  links_.copies.restore_table(table_path(table));
  const auto space = confinable_space(table);
  const auto find = [&](const ReadPace& how) {
    return find_damaged_blocks(links_.env, table, space.value_or(Keyspace::meta), how);
  };
  auto damage = find(pace);
  if (damage && damage->blocks.empty()) return {};
  if (!damage && damage.error().code != Errc::corruption) return damage.error();
  // The file is read again, because another thread may have been emptying a block during the first
  // read.
  const std::lock_guard confine(confine_mutex_);
  damage = find([this](std::uint64_t) { return !stopping_; });
  if (!damage) return damage.error();
  if (damage->blocks.empty()) return {};
  if (!space)
    return make_error(Errc::corruption,
                      fmt::format("the table file {}/{} is damaged at offset {}", table.directory,
                                  table.relative_filename, damage->blocks.front().offset));
  if (auto noted = links_.lost.add(damage->rows); !noted) return noted;
  if (auto emptied = empty_blocks(links_.directory, damage->blocks); !emptied) return emptied;
  note_confined(damage->blocks.size());
  links_.log.error(LogArea::storage,
                   "damaged blocks taken out of a table file={} blocks={} first_offset={}: check "
                   "the disc and the memory of this host",
                   table.relative_filename, damage->blocks.size(), damage->blocks.front().offset);
  return {};
}

Result<void> TableScrub::lose_bodies(const std::vector<std::uint64_t>& numbers) {
  if (numbers.empty()) return {};
  std::vector<LostRows> rows;
  for (const std::uint64_t number : numbers) {
    if (rows.empty() || rows.back().to != log_key(kBodyGroup, number))
      rows.push_back({Keyspace::log, log_key(kBodyGroup, number), {}});
    rows.back().to = log_key(kBodyGroup, number + 1);
  }
  if (auto noted = links_.lost.add(rows); !noted) return noted;
  note_confined(numbers.size());
  links_.log.error(LogArea::storage,
                   "damaged blocks found in a growing table blocks={}: check the disc and the "
                   "memory of this host",
                   numbers.size());
  return {};
}

void TableScrub::note_confined(std::size_t blocks) {
  const std::lock_guard lock(mutex_);
  state_.faults += blocks;
  bodies_lost_ = true;
  wake_.notify_all();
}

std::vector<rocksdb::LiveFileMetaData> TableScrub::tables() const {
  std::vector<rocksdb::LiveFileMetaData> all;
  db_->GetLiveFilesMetaData(&all);
  return all;
}

bool TableScrub::is_live(const std::string& name) const {
  return std::ranges::any_of(tables(),
                             [&](const auto& table) { return table.relative_filename == name; });
}

}  // namespace warren::storage

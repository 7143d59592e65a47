#include "storage/disc/growing/growing_tables.h"

#include <fmt/format.h>
#include <rocksdb/metadata.h>

#include <algorithm>
#include <charconv>
#include <utility>

#include "storage/disc/growing/table_format.h"

namespace warren::storage {
namespace {

constexpr std::string_view kGrowingFile = "bodies-";
constexpr std::string_view kMarkSuffix = ".mark";

/// The number in the name of a mark, or nullopt for any other name.
std::optional<std::uint64_t> marked_number(std::string_view name) {
  if (!name.starts_with(kGrowingFile) || !name.ends_with(kMarkSuffix)) return std::nullopt;
  std::uint64_t number = 0;
  std::from_chars(name.data() + kGrowingFile.size(), name.data() + name.size(), number);
  return kFirstGrown + number;
}

/// The number behind the last body that RocksDB has taken and still keeps.
std::uint64_t end_of_ingested(rocksdb::DB& db, rocksdb::ColumnFamilyHandle* bodies) {
  rocksdb::ColumnFamilyMetaData family;
  if (bodies != nullptr) db.GetColumnFamilyMetaData(bodies, &family);
  std::uint64_t end = 0;
  for (const auto& level : family.levels)
    for (const auto& file : level.files)
      if (const auto last = grown_number(file.largestkey)) end = std::max(end, *last + 1);
  return end;
}

}  // namespace

rocksdb::Status read_grown_body(const rocksdb::FSRandomAccessFile& file, const GrownBody& body,
                                SplitBytes& row) {
  BlockRef block = Block::make(body.size);
  rocksdb::Slice bytes;
  auto status = file.Read(body.offset, body.size, {}, &bytes, block->append(body.size), nullptr);
  if (!status.ok()) return status;
  const auto found = row_in_block(bytes.ToStringView(), body.number);
  if (!found) return rocksdb::Status::Corruption("a block of a growing table is damaged");
  row = SplitBytes({}, std::move(block), *found);
  return rocksdb::Status::OK();
}

Result<void> GrowingTables::load(rocksdb::DB& db, rocksdb::ColumnFamilyHandle& own,
                                 rocksdb::ColumnFamilyHandle* bodies) {
  std::vector<std::string> names;
  rocksdb::Status status = files_->GetChildren(directory_, {}, &names, nullptr);
  for (const std::string& name : names)
    if (const auto number = marked_number(name)) {
      first_listed_ = std::max(first_listed(), *number);
      has_mark_ = true;
    }
  const std::unique_ptr<rocksdb::Iterator> rows(db.NewIterator(rocksdb::ReadOptions(), &own));
  for (rows->Seek(place_key(first_listed())); status.ok() && rows->Valid(); rows->Next()) {
    const auto body = decode_place(rows->key().ToStringView(), rows->value().ToStringView());
    if (!body) break;
    status = add({&*body, 1});
  }
  if (status.ok()) status = rows->status();
  if (status.ok()) status = delete_unlisted(names);
  if (status.ok() && !tables_.empty()) status = create_mark();
  if (!status.ok())
    return make_error(
        status.IsPathNotFound() || status.IsCorruption() ? Errc::corruption : Errc::io,
        "cannot open the growing tables of bodies: " + status.ToString());
  for (const auto& table : tables_) table->is_finished = true;
  ingested_below_ = end_of_ingested(db, bodies);
  next_number_ = std::max({next_number(), first_listed(), ingested_below_});
  return {};
}

rocksdb::Status GrowingTables::delete_unlisted(const std::vector<std::string>& names) {
  for (const std::string& name : names) {
    const std::string path = directory_ + "/" + name;
    const auto is_listed = [&](const auto& table) { return path_of(*table) == path; };
    if (!name.starts_with(kGrowingFile) || path == mark_path(first_listed()) ||
        std::ranges::any_of(tables_, is_listed))
      continue;
    if (auto status = files_->DeleteFile(path, {}, nullptr); !status.ok()) return status;
  }
  return rocksdb::Status::OK();
}

/// The bodies in a spare died without being read, so the next ones bypass the page cache. Those in
/// a new file are probably a backlog, which consumers will read.
rocksdb::Status GrowingTables::create_file(std::unique_ptr<rocksdb::FSWritableFile>& file) {
  if (auto marked = create_mark(); !marked.ok()) return marked;
  std::string spare;
  if (const std::lock_guard lock(mutex_); !spares_.empty()) {
    spare = std::move(spares_.back());
    spares_.pop_back();
  }
  const std::string path = growing_table_path(directory_, next_number());
  const auto reuses_spare = [&](bool is_direct) {
    rocksdb::FileOptions options;
    options.use_direct_writes = is_direct;
    return !spare.empty() && files_->ReuseWritableFile(path, spare, options, &file, nullptr).ok();
  };
  // Not every file system has O_DIRECT, and an operator who needs space may have deleted the spare.
  if (!reuses_spare(true) && !reuses_spare(false))
    if (auto status = files_->NewWritableFile(path, {}, &file, nullptr); !status.ok())
      return status;
  return sync_names();
}

rocksdb::Status GrowingTables::add(std::span<const GrownBody> bodies) {
  std::unique_lock lock(mutex_);
  if (tables_.empty() || tables_.back()->first() != bodies.front().table) {
    lock.unlock();
    auto table = std::make_shared<Table>();
    const std::string path = growing_table_path(directory_, bodies.front().table);
    auto status = files_->NewRandomAccessFile(path, {}, &table->file, nullptr);
    if (!status.ok()) return status;
    lock.lock();
    tables_.push_back(std::move(table));
  }
  tables_.back()->bodies.insert(tables_.back()->bodies.end(), bodies.begin(), bodies.end());
  next_number_ = bodies.back().number + 1;
  return rocksdb::Status::OK();
}

void GrowingTables::finish() {
  const std::lock_guard lock(mutex_);
  if (!tables_.empty()) tables_.back()->is_finished = true;
}

rocksdb::Status GrowingTables::read(std::uint64_t number, SplitBytes& row) const {
  if (number < first_listed()) return rocksdb::Status::NotFound();
  std::unique_lock lock(mutex_);
  const auto holder = std::ranges::lower_bound(tables_, number, {}, &Table::last);
  if (holder == tables_.end()) return rocksdb::Status::NotFound();
  const std::shared_ptr<const Table> table = *holder;
  const GrownBody body = *std::ranges::lower_bound(table->bodies, number, {}, &GrownBody::number);
  lock.unlock();
  if (body.number != number) return rocksdb::Status::NotFound();
  const auto status = read_grown_body(*table->file, body, row);
  // The table may have died meanwhile, and its file may hold other bodies.
  return !status.ok() && number < first_listed() ? rocksdb::Status::NotFound() : status;
}

std::vector<std::shared_ptr<const GrowingTables::Table>> GrowingTables::finished() const {
  const std::lock_guard lock(mutex_);
  return {tables_.begin(), std::ranges::find(tables_, false, &Table::is_finished)};
}

/// Only a renaming moves the mark, because that needs no space on a full disc.
rocksdb::Status GrowingTables::remove_oldest(bool is_reused) {
  constexpr std::size_t kSparesMax = 2;
  const auto table = finished().front();
  const std::uint64_t behind = table->last() + 1;
  auto status = files_->RenameFile(mark_path(first_listed()), mark_path(behind), {}, nullptr);
  if (!status.ok()) return status;
  if (auto synced = sync_names(); !synced.ok()) return synced;
  first_listed_ = behind;
  std::unique_lock lock(mutex_);
  tables_.pop_front();
  const bool is_wanted = is_reused && spares_.size() < kSparesMax;
  lock.unlock();
  // Every opening deletes the files whose names begin like this.
  const std::string spare = fmt::format("{}/spare-bodies-{}", directory_, behind - kFirstGrown);
  if (is_wanted && files_->RenameFile(path_of(*table), spare, {}, nullptr).ok()) {
    lock.lock();
    spares_.push_back(spare);
  } else {
    (void)files_->DeleteFile(path_of(*table), {}, nullptr);  // The next opening tries again.
  }
  return rocksdb::Status::OK();
}

void GrowingTables::drop_spares() {
  std::unique_lock lock(mutex_);
  const std::vector<std::string> dropped = std::exchange(spares_, {});
  lock.unlock();
  for (const std::string& path : dropped) (void)files_->DeleteFile(path, {}, nullptr);
}

bool GrowingTables::has_files() const {
  const std::lock_guard lock(mutex_);
  return !tables_.empty() || !spares_.empty();
}

rocksdb::Status GrowingTables::create_mark() {
  if (std::exchange(has_mark_, true)) return rocksdb::Status::OK();
  std::unique_ptr<rocksdb::FSWritableFile> mark;
  return files_->NewWritableFile(mark_path(first_listed()), {}, &mark, nullptr);
}

std::string GrowingTables::mark_path(std::uint64_t number) const {
  return fmt::format("{}/{}{}{}", directory_, kGrowingFile, number - kFirstGrown, kMarkSuffix);
}

rocksdb::Status GrowingTables::sync_names() {
  std::unique_ptr<rocksdb::FSDirectory> directory;
  auto status = files_->NewDirectory(directory_, {}, &directory, nullptr);
  if (status.ok()) status = directory->Fsync({}, nullptr);
  // A failed sync is never repeated, even if its cause was a full disc.
  return status.ok() ? rocksdb::Status::OK() : rocksdb::Status::IOError(status.ToString());
}

}  // namespace warren::storage

#include "storage/disc/table_check.h"

#include "storage/disc/watch.h"

#include <rocksdb/sst_file_reader.h>
#include <rocksdb/version.h>

#include <chrono>
#include <string>
#include <vector>

namespace warren::storage {

Result<void> check_tables(rocksdb::DB& db, rocksdb::Env* env, Logger& log) {
  constexpr std::chrono::seconds kSay{5};
  using Clock = std::chrono::steady_clock;
  if (auto held = db.DisableFileDeletions(); !held.ok()) return make_error(Errc::io, held.ToString());
  std::vector<rocksdb::LiveFileMetaData> files;
  db.GetLiveFilesMetaData(&files);
  rocksdb::Options options;
  options.env = env;
  Result<void> out;
  auto said = Clock::now();
  for (std::size_t i = 0; i < files.size() && out; ++i) {
    if (Clock::now() - said > kSay) {
      said = Clock::now();
      log.info(LogArea::storage, "checked {} of {} table files", i, files.size());
    }
    const std::string path = files[i].directory + "/" + files[i].relative_filename;
    rocksdb::SstFileReader file(options);
    auto status = file.Open(path);
    if (status.ok()) status = file.VerifyChecksum();
    if (!status.ok())
      out = make_error(is_damage(status) ? Errc::corruption : Errc::io,
                       "the table file " + path + " is damaged: " + status.ToString());
  }
#if ROCKSDB_MAJOR >= 9
  (void)db.EnableFileDeletions();
#else
  (void)db.EnableFileDeletions(false);
#endif
  return out;
}

}  // namespace warren::storage

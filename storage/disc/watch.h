#pragma once
// What RocksDB tells us from its own threads: failures, flushed bytes, log lines.
// Owner: DiscStore, which outlives the database.

#include "base/log.h"
#include "base/result.h"

#include <rocksdb/env.h>
#include <rocksdb/listener.h>

#include <atomic>
#include <cstdint>
#include <functional>
#include <mutex>
#include <string>
#include <utility>

namespace warren::storage {

/// Do the files hold other bytes than were written, or is one gone? Anything else may pass with a restart.
bool is_damage(const rocksdb::Status& status);

/// Whether the store is broken, and why. Once broken it stays so.
class Health {
 public:
  Health(std::string directory, std::function<void(const Error&)> on_broken, Logger& log)
      : directory_(std::move(directory)), on_broken_(std::move(on_broken)), log_(log) {}

  bool broken() const { return broken_.load(std::memory_order_acquire); }
  /// Unlike broken(), this includes a failure while the store closes.
  bool has_failed() const { return has_failed_.load(std::memory_order_acquire); }
  /// Why it is broken; corruption when files are damaged, else io. Requires: broken().
  Error why() const;
  /// From now on failures are met by nobody who needs the store: they are not reported.
  void closing() { closing_.store(true, std::memory_order_release); }
  /// Only the first report counts, is logged and calls `on_broken`; damage is noted in the directory first.
  void report(const std::string& doing, const rocksdb::Status& status);

 private:
  const std::string directory_;
  std::function<void(const Error&)> on_broken_;
  Logger& log_;
  mutable std::mutex mutex_;
  Error why_{Errc::io, {}};
  std::atomic<bool> broken_{false};
  std::atomic<bool> closing_{false};
  std::atomic<bool> has_failed_{false};
};

class Watch final : public rocksdb::EventListener {
 public:
  /// `confine` answers whether the failure is damage that will be taken out of its table file.
  Watch(Health& health, std::function<bool(const rocksdb::Status&)> confine)
      : health_(health), confine_(std::move(confine)) {}

  void OnBackgroundError(rocksdb::BackgroundErrorReason reason, rocksdb::Status* status) override;
  void OnErrorRecoveryBegin(rocksdb::BackgroundErrorReason, rocksdb::Status, bool* auto_recovery) override {
    *auto_recovery = false;
  }
  void OnCompactionBegin(rocksdb::DB* db, const rocksdb::CompactionJobInfo& info) override;
  void OnTableFileCreationStarted(const rocksdb::TableFileCreationBriefInfo& info) override;
  void OnFlushCompleted(rocksdb::DB* db, const rocksdb::FlushJobInfo& info) override;
  void OnExternalFileIngested(rocksdb::DB* db, const rocksdb::ExternalFileIngestionInfo& info) override;

  /// The next compactions that are asked for are going to keep about so much of what they read.
  void expect(std::uint64_t bytes);
  std::uint64_t log_bytes_flushed() const { return log_bytes_flushed_.load(std::memory_order_relaxed); }

 private:
  Health& health_;
  const std::function<bool(const rocksdb::Status&)> confine_;
  std::atomic<std::uint64_t> log_bytes_flushed_{0}, expected_{0};
};

/// Passes RocksDB's warnings and errors on to our log.
class RocksLog final : public rocksdb::Logger {
 public:
  explicit RocksLog(warren::Logger& log)
      : rocksdb::Logger(rocksdb::InfoLogLevel::WARN_LEVEL), log_(log) {}
  using rocksdb::Logger::Logv;
  void Logv(const char* format, va_list arguments) override;

 private:
  warren::Logger& log_;
};

}  // namespace warren::storage

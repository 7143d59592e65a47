#pragma once
// Loads log entries beside the event loop, and holds them until their user has taken them.
// Owner: that user, on the loop's thread.

#include <functional>
#include <map>
#include <memory>
#include <utility>
#include <vector>

#include "cluster/raft/types.h"
#include "storage/api/reader.h"
#include "storage/api/store.h"

namespace warren::storage {
class BodyCache;
}

namespace warren::replica {

/// Whether EntryLoader::get has failed only because the entry has not been loaded yet.
bool is_being_read(const Error& error);

/// The user calls get() for what it needs, then load(), and repeats both when it is woken.
/// Requires: the rows do not change while the loader lives. Bounds: one job runs at a time.
class EntryLoader {
 public:
  static constexpr std::size_t kJobBytes = 512 << 10;
  enum class Mode : std::uint8_t {
    exact,     ///< reads only the requested entries
    runs,      ///< reads those with one cursor; bodies may have tails (see split_entries.h)
    ahead,     ///< also reads the entries that follow
    blocking,  ///< get() waits for the disc
  };
  struct Request {
    storage::GroupUid log_uid{0};
    raft::Index bare_to{0};  ///< as in GroupRecord
    raft::Index index{0};
    raft::Index last{0};                           ///< entries up to here may be read ahead
    std::shared_ptr<storage::BodyCache> bodies{};  ///< as for read_entry
  };

  explicit EntryLoader(Mode mode = Mode::exact) : mode_(mode) {}
  EntryLoader(const EntryLoader&) = delete;
  EntryLoader& operator=(const EntryLoader&) = delete;

  /// Errors: unavailable (see is_being_read), and those of read_entry.
  Result<raft::Entry> get(const storage::Store& store, Request request);
  /// Starts to read about `bytes` of the entries that get() has missed. It then frees those that
  /// get() has not returned since the last job. Returns is_loading(). `wake` is called when a job
  /// that starts here has ended, unless the loader has gone.
  bool load(std::function<void()> wake, std::size_t bytes = kJobBytes);
  /// Frees the entries that get() has returned since the last job.
  void release_used();

  Mode mode() const { return mode_; }
  bool is_loading() const { return job_.is_started(); }
  /// Whether a job has ended since the last call of load().
  bool has_news() const { return has_news_; }
  bool empty() const { return entries_.empty(); }

 private:
  struct Loaded {
    Result<raft::Entry> entry;
    bool is_used{false};
  };
  using Entries = std::map<std::pair<storage::GroupUid, raft::Index>, Loaded>;

  static Entries read(const storage::Store& store, const std::vector<Request>& requests, Mode mode,
                      std::size_t bytes);

  const Mode mode_;
  bool has_news_{false};
  const storage::Store* store_{nullptr};
  std::vector<Request> missed_;
  Entries entries_;
  storage::PendingRead<Entries> job_;
};

}  // namespace warren::replica

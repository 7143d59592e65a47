#pragma once
// The `cache` backend. It remembers the answers of another backend for all clients of this node.

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>

#include "base/clock.h"
#include "base/defaults.h"
#include "node/access/remote_backend.h"

namespace warren::access {

class CachingBackend final : public RemoteBackend {
 public:
  struct Options {
    Millis ttl_ms{defaults::kAuthCacheTtlMs};
    bool keeps_refusals{false};       ///< failures are never kept
    std::size_t entries_max{50'000};  ///< beyond this number the oldest answer is forgotten
  };

  CachingBackend(std::shared_ptr<RemoteBackend> backend, Options options,
                 std::function<Millis()> steady_ms);

  void authenticate(const LoginRequest& request, LoginDone done) override;
  void authorize(const RemoteUser& user, const PermissionQuestion& question,
                 AnswerDone done) override;
  void clear_cache() override { ++generation_; }
  void stop() override { backend_->stop(); }

 private:
  struct Entry {
    Millis until_ms{0};
    std::uint64_t generation{0};
    bool granted{false};
    std::shared_ptr<const RemoteUser> user{};  // for a login that was granted
  };
  using Entries = std::map<std::string, Entry>;  // by a digest, so that no password is kept

  std::optional<Entry> find(const std::string& key) const;
  bool is_valid(const Entry& entry) const;
  void keep(const std::string& key, Entry entry);

  const Options options_;
  const std::function<Millis()> steady_ms_;
  Entries entries_;
  std::deque<Entries::iterator> order_;  // the oldest first
  // Answers of an earlier generation do not count, even if they arrive after clear_cache().
  std::uint64_t generation_{0};
  const std::shared_ptr<RemoteBackend> backend_;
};

}  // namespace warren::access

#pragma once
// Sends the messages of a backup to their queues. Several slices travel in one call and share one
// sync. A queue skips the messages that it already has, so every call may be repeated.

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "node/backup/saved_queue.h"
#include "node/ctl/backup/cluster_catalogue.h"

namespace warren::ctl {

/// A queue of the cluster that is loaded from one queue of a backup.
struct LoadTarget {
  backup::QueueName name;
  std::uint64_t uid{0};        ///< 0 while the queue does not exist
  std::uint64_t source{1};     ///< under which the queue remembers this load
  std::uint64_t next{1};       ///< the backup's messages below this position are loaded
  std::uint64_t held{0};       ///< the messages that the queue held when it was asked
  std::uint64_t published{0};  ///< its count of publishes at that time
  std::uint64_t end{1};        ///< its own next position at that time
  /// Set if the queue held no live messages. A limit may then drop restored ones.
  std::optional<std::uint64_t> unused_at{};
  std::string restore{};  ///< the key of the restore, if the cluster can mark its messages
};

class MessageLoader {
 public:
  explicit MessageLoader(ClusterLink& link) : link_(link) {}

  /// Sets `next`, `held`, `published` and `end` of the targets that exist.
  Result<> ask(const std::vector<LoadTarget*>& targets);
  /// Takes an encoded slice. It may be sent only by a later call. `target` must outlive flush().
  Result<> add(LoadTarget& target, const std::string& slice);
  Result<> flush();

 private:
  struct Item {
    LoadTarget* target;
    std::size_t size;
  };
  Result<> load_in_parts(LoadTarget& target, std::string_view slice);
  /// Returns the first error of the call or of its items.
  Result<> send(const json::object& args, const std::vector<Item>& items);

  ClusterLink& link_;
  std::vector<Item> items_;
  json::string bytes_;
};

}  // namespace warren::ctl

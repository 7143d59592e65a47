#pragma once
// Gives some of the product's bounds tiny values, so that a small run reaches the code for large
// operations.

#include <cstdint>
#include <map>
#include <string>

#include "node/queues/queue/options.h"

namespace warren::simulation::combined {

/// Is in force while it exists, and must outlive the nodes. There is at most one at a time.
class SmallBounds {
 public:
  /// The seed 0 keeps all shipped values.
  explicit SmallBounds(std::uint64_t seed);
  ~SmallBounds();
  SmallBounds(const SmallBounds&) = delete;
  SmallBounds& operator=(const SmallBounds&) = delete;

  /// Treats the sizes among a node's options as bounds.
  static void shrink(broker::QueueOptions& options);
  /// The bounds that have been read and got a smaller value.
  std::map<std::string, std::int64_t> shrunk() const { return shrunk_; }

 private:
  static std::int64_t choose(const char* name, std::int64_t shipped, std::int64_t least);
  std::int64_t draw(const std::string& name, std::int64_t shipped, std::int64_t least);

  const std::uint64_t seed_;
  std::map<const char*, std::int64_t> known_;  ///< by address, which is quicker than by name
  std::map<std::string, std::int64_t> shrunk_;
};

}  // namespace warren::simulation::combined

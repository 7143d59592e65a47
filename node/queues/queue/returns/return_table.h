#pragma once
// The records of a queue's returned messages, by position. Owned by a Ledger.

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string_view>
#include <vector>

#include "base/memory/memory_account.h"
#include "node/queues/queue/log_codec.h"

namespace warren::broker {

/// Neighbours with equal returns share one stretch of 24 bytes, and all messages with equal routes
/// share those. An empty table takes one pointer.
class ReturnTable {
 public:
  bool empty() const { return !all_; }
  /// The number of messages.
  std::uint64_t size() const { return all_ ? all_->messages : 0; }
  std::optional<codec::Returns> find(Position p) const;
  /// Some neighbours with equal returns, beginning with the first message at or after `from`.
  std::optional<codec::ReturnedRun> next_from(Position from) const;
  /// The messages of the range, ascending.
  codec::ReturnedMessages runs_in(Range range) const;

  /// A route that is new to the table counts in `account` for as long as a message has it.
  void set(Range range, const codec::Returns& returns, MemoryAccount* account = nullptr);
  void erase(Range range);
  /// Erases the messages of the range that have exactly these returns.
  void erase_equal(Range range, const codec::Returns& returns);
  void clear() { all_.reset(); }
  std::size_t memory_bytes() const;

 private:
  /// Positions [first, end) of a page.
  struct Stretch {
    std::uint16_t first{0}, end{0};
    std::uint32_t count{0}, blame{0};
    std::unique_ptr<const codec::Returns> whole;  ///< null if there is nothing but these two

    Stretch(std::uint16_t from, std::uint16_t to, const codec::Returns& returns);
    bool has(const codec::Returns& returns) const;
    codec::Returns returns() const {
      return whole ? *whole : codec::Returns{.count = count, .blame = blame};
    }
  };
  using Page = std::vector<Stretch>;  ///< ascending, and never empty
  struct Route {
    SharedRoute shared;
    MemoryCharge charge{};
    std::size_t stretches{0};
  };
  struct All {
    std::map<Position, Page> pages;  ///< by their first position
    std::uint64_t messages{0};
    std::size_t stretches{0};
    std::map<std::string_view, Route> routes;  ///< by their bytes; each has a stretch
    std::size_t route_bytes{0};
  };

  void set_in_pages(Range range, const codec::Returns& returns);
  void count_added(const Stretch& stretch);
  void count_removed(const Stretch& stretch);
  void release(std::string_view route);
  Page::iterator cut_out(Page& page, std::uint16_t first, std::uint16_t end);
  void set_in_page(Page& page, std::uint16_t first, std::uint16_t end,
                   const codec::Returns& returns);

  std::unique_ptr<All> all_;
};

}  // namespace warren::broker

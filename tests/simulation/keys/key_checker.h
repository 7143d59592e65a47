#pragma once
// Checks the promises of message groups for one queue. It knows only what the workers have received
// and settled, and which messages the committed log still has.

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace warren::simulation {

class KeyChecker {
 public:
  using Position = std::uint64_t;
  /// A worker, and its consumer or its gets.
  using Holder = std::pair<std::uint32_t, std::uint64_t>;

  struct Receipt {
    Holder holder;
    std::string key;
    Position position{0};
    /// The earlier messages of the key whose removal is not committed.
    std::vector<Position> predecessors{};
    bool may_predate_policy{false};
    bool may_be_past_grace{false};
  };

  KeyChecker(std::string queue, std::uint32_t window) : queue_(std::move(queue)), window_(window) {}

  /// Throws a Violation if the delivery breaks a promise.
  void received(const Receipt& receipt);
  /// `removes` is true for an acknowledgement or a rejection, and false for a return.
  void settled(const Holder& holder, Position position, bool removes);
  /// The worker has ended, or the grace of its node may have.
  void forfeit(std::uint32_t worker);

 private:
  using Delivery = std::pair<Holder, Position>;

  void check_predecessors(const Receipt& receipt) const;
  void check_other_deliveries(const Receipt& receipt);
  [[noreturn]] void fail(const char* invariant, const Receipt& receipt,
                         const std::string& cause) const;

  const std::string queue_;
  const std::uint32_t window_;
  std::map<Delivery, std::string> held_;  ///< with their keys
  std::set<Delivery> seen_;
  std::set<Position> finished_;
  std::map<std::string, Position> newest_;
};

}  // namespace warren::simulation

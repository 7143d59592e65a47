#pragma once
// The interface between a running migration and the parts that each move one kind of data. Pure.

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "node/migration/core/estate.h"
#include "node/migration/core/moved_queues.h"

namespace warren::migration {

class ReplyAddresses;

/// Owner: the running migration. It outlives the parts.
struct Context {
  Env& env;
  Record record;  ///< its phase changes while the parts run
  OldBroker old{env, record.source};
  EstateRef estate{};  ///< renewed every few seconds; never null while a part exists
  /// The migration is about to end. Parts complete their work in flight, remove their own objects
  /// and begin nothing. It becomes false again if an obstacle appears.
  bool stopping{false};
  ReplyAddresses* replies{nullptr};  ///< set while the part that relays replies exists
  /// Takes the routing keys of moving messages that may be MQTT topics. It may be empty.
  std::function<void(const std::string& vhost, std::string_view key)> on_topic{};
  Millis commanded_at{0};      ///< the steady time at which this leader took the record
  bool has_taken_over{false};  ///< the migration was running before this node began to lead
  MovedQueues moved{env};
};

/// A list of sentences that keeps the first ones, and counts the others.
class Sentences {
 public:
  Sentences() = default;
  explicit Sentences(std::size_t limit) : limit_(limit) {}

  void add(std::string sentence);
  bool empty() const { return kept_.empty(); }
  std::vector<std::string> all() const;
  /// One indented line for each sentence, each after a line break.
  std::string lines() const;

 private:
  std::vector<std::string> kept_;
  std::size_t limit_{200}, omitted_{0};
};

/// The results of a plan, which `finish` repeats in part.
struct Findings {
  Sentences blockers;     ///< `start` needs --force
  Sentences left_behind;  ///< data that cannot move
  Sentences differences;  ///< behaviour that differs, during the migration or after it
};

struct Counts {
  std::uint64_t left{0};  ///< messages that still have to move, in the direction of the phase
  std::uint64_t moved{0}, returned{0}, duplicates{0};
  Counts& operator+=(const Counts& more);
};

/// One line of the status.
struct Row {
  const ObjectName& queue;
  std::string_view type, state, error;
  Counts counts;
};

/// The state of all parts.
class Report {
 public:
  /// Only observations that began at or after the steady time `from` prove that nothing is left.
  explicit Report(Millis from, const Estate* rows_of = nullptr) : since(from), estate_(rows_of) {}

  void add(const Row& row);
  /// The rows that need attention come first. Empty unless an estate was given.
  json::array take_rows();
  bool is_clear() const { return obstacles.empty() && unchecked == 0; }

  const Millis since;
  Counts totals;
  std::size_t row_count{0}, failed_rows{0};
  Sentences obstacles;  ///< each keeps the migration from ending
  Sentences warnings;
  Sentences left_behind;     ///< for the final account
  std::size_t unchecked{0};  ///< objects without an observation since `since`
  std::size_t busy{0};       ///< work that must complete before the parts are destroyed

 private:
  const Estate* const estate_;
  json::array open_rows_, settled_rows_;
};

/// A part runs on the metadata's leader, and may be destroyed at any moment between two callbacks.
class Part {
 public:
  virtual ~Part() = default;
  /// Called about 20 times a second.
  virtual void tick() = 0;
  virtual void report(Report& report) const = 0;
  /// The operator has repeated a command, so work that was given up is tried again.
  virtual void retry() {}
};

}  // namespace warren::migration

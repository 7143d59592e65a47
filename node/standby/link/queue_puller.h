#pragma once
// Keeps a standby's queues equal to the primary's: it reads the queues that have changed and loads
// what it gets. It stores nothing, because each queue knows how far it has got. Pure.

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "node/cluster_access/slice_loads.h"
#include "node/standby/link/conversation.h"
#include "node/standby/link/frontier.h"
#include "node/standby/link/read_ahead.h"
#include "node/standby/link/removals.h"

namespace warren::standby {

/// A queue of the primary that may have changed.
struct QueueChange {
  metadata::QueueUid uid{0};
  std::uint64_t version{0}, end{0}, messages{0};
};

/// Names the parts of a definition that decide the priority under which a message is stored. The
/// primary sends it with the messages of an altered queue, which wait until the copy has the same.
std::string priority_scheme(const metadata::QueueDef& queue);

/// Owner: the follower. Queues are named by the primary's uids, and times are steady times of this
/// node.
/// Invariants: 1. a queue is in at most one job; 2. a removal is applied only when all queues have
/// the messages that were published before it, or after kHoldMs. So a message that has moved from
/// one queue to another is in at least one of them.
class QueuePuller {
 public:
  static constexpr std::size_t kJobsMax = 8;
  static constexpr std::size_t kQueuesPerJob = 128;
  static constexpr Millis kHoldMs = 60'000;

  /// `diverged` is told of a local queue that cannot be continued and must be declared again.
  QueuePuller(SiteEnv& env, Conversation& primary,
              std::function<void(metadata::QueueUid copy, const std::string& why)> diverged)
      : env_(env), primary_(primary), diverged_(std::move(diverged)) {}

  void follow(metadata::QueueUid original, const metadata::QueueDef& copy);
  void forget(metadata::QueueUid original);
  /// Every queue that the primary had at this time has been given to follow().
  void defined_until(Millis time) { defined_until_ = time; }
  /// `whole`: no other queue has changed up to `asked`. Nothing is read before the first call.
  void changed(const std::vector<QueueChange>& changes, Millis asked, bool whole);
  /// Starts the work that is due.
  void pump();

  /// The primary has reported all queues and their changes up to this time.
  Millis known_until() const { return std::min(listed_until_, defined_until_); }
  /// Every queue has been read at or after this time, or has not changed since its last read.
  Millis current_until() const { return additions_.earliest(known_until()); }
  /// The same, and the removals up to this time have been applied.
  Millis equal_until() const {
    return std::min(current_until(), removals_.earliest(known_until()));
  }
  /// The standby has every message that was published before this time and not acknowledged. That
  /// is one round behind current_until(): a message may have left a queue before that was read, and
  /// entered another one after that was read.
  Millis complete_until() const { return current_until() == kNever ? kNever : complete_until_; }
  /// Messages that the primary's queues hold beyond their copies. It is exact when nothing changes.
  std::uint64_t surplus() const;

  struct Figures {
    std::uint64_t queues{0}, queues_behind{0}, lag_messages{0}, copied_messages{0}, copied_bytes{0};
    std::string problem;  ///< of one queue that cannot be copied
  };
  Figures figures() const;

 private:
  struct Mirror {
    metadata::QueueUid copy{0};
    std::uint64_t source{0};
    std::uint64_t next{0};                 ///< the position to read from; 0 = ask the copy
    std::optional<std::uint64_t> version;  ///< whose messages the copy has
    std::optional<std::uint64_t> settled;  ///< whose removals the copy has
    std::optional<std::uint64_t> noticed;  ///< reported since the last `read` request
    std::uint64_t live_from{1};            ///< where the next window of removals begins
    std::uint64_t cycle_version{0};
    Millis cycle_began{0};
    std::unique_ptr<Removals> held;
    std::uint64_t read_end{0}, lag{0}, their_messages{0}, our_messages{0};
    Millis not_before{0};
    bool busy{false}, queued{false}, backlog{false}, diverged{false};
    bool anew{false};  ///< it replaces a diverged copy, and no load has succeeded yet
    /// A queue has been copied anew since the last cycle of windows began, so the stored routes of
    /// this exchange may have the uid of its former copy.
    bool has_outdated_routes{false};
  };
  struct Item {
    metadata::QueueUid original{0}, copy{0};
    bool reads{false}, more{false};
    std::uint64_t version{0}, end{0}, count{0}, bytes{0};
    std::uint64_t live_from{1};  ///< as in the request
    std::unique_ptr<Removals> applied{};
  };
  struct Job {
    std::vector<Item> items;
    Millis began{0};
  };
  using JobRef = std::shared_ptr<Job>;

  Mirror* mirror_of(const Item& item);
  bool wants_read(metadata::QueueUid original, const Mirror& mirror) const;
  bool may_apply(const Removals& removals) const;
  void schedule(metadata::QueueUid original, Mirror& mirror);
  void set_lag(Mirror& mirror, std::uint64_t end, std::uint64_t messages);
  void renew_routes();
  void advance_completeness();
  bool start_job();
  void ask_positions(const JobRef& job);
  void read(const JobRef& job);
  void take_read_ahead(const JobRef& job);
  void load(const JobRef& job, const Result<Body>& answer);
  Result<std::string> prepare(Item& item, Mirror& mirror, const json::object& row,
                              std::string_view bytes, Millis began);
  void finish(const Item& item, Mirror& mirror, const Loaded& loaded, Millis began);
  void fail(Item& item, const Error& why, bool by_copy);
  void end_job();

  SiteEnv& env_;
  Conversation& primary_;
  const std::function<void(metadata::QueueUid, const std::string&)> diverged_;
  std::map<metadata::QueueUid, Mirror> mirrors_;
  std::set<metadata::QueueUid> exchange_stores_;  ///< the mirrors that may have stored routes
  bool has_replaced_copy_{false};                 ///< since the last call of pump()
  ReadAhead ahead_{env_, primary_};
  Frontier additions_, removals_;
  std::deque<metadata::QueueUid> ready_;
  std::set<std::pair<Millis, metadata::QueueUid>> holding_;  ///< by Removals::received
  std::set<std::pair<Millis, metadata::QueueUid>> retries_;  ///< by Mirror::not_before
  std::map<metadata::QueueUid, std::string> problems_;
  std::size_t jobs_{0};
  bool listed_{false};
  Millis listed_until_{kNever}, defined_until_{kNever};
  Millis complete_until_{kNever};
  /// Values of current_until(), each with the time at which it was reached.
  std::deque<std::pair<Millis, Millis>> rounds_;
  std::uint64_t lag_{0}, copied_messages_{0}, copied_bytes_{0};
  const std::shared_ptr<char> alive_{std::make_shared<char>()};
};

}  // namespace warren::standby

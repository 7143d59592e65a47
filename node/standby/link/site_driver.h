#pragma once
// The metadata's leader runs this class to deal with the other cluster: a standby follows its
// primary, a primary watches its standbys, and a promoted cluster fences its predecessor. The class
// also carries out the operator's commands. Pure.

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>

#include "node/standby/link/fitness_watch.h"
#include "node/standby/link/follower.h"
#include "node/standby/link/promotion_check.h"
#include "node/standby/link/standby_watch.h"
#include "node/standby/link/switchover.h"

namespace warren::standby {

/// Owner: the loop's thread. Every node has one; only the leader's is active.
class SiteDriver {
 public:
  using Answer = std::function<void(Result<json::object>)>;

  explicit SiteDriver(SiteEnv& env) : env_(env) {}

  /// Returns true while it should be called again within some ten milliseconds.
  bool tick(bool leads);

  /// The answers have `primary`, the former primary's name. This one adds `complete_until_ms`.
  void promote(bool force, Answer answer);
  /// The answer has `pause_ms`, for which no cluster served clients.
  void switchover(Switchover::Options options, Answer answer);
  void detach(Answer answer);

  /// The standby's fields of `standby status`, apart from the lag in seconds.
  json::object progress() const;
  /// The field `fitness` of the status. Requires: the cluster is a standby.
  json::object fitness() const;
  /// Takes the leader's progress() and its `fitness`, for this node's status and for a later
  /// promotion.
  void take_progress(const json::object& progress);

 private:
  struct Promotion {
    std::unique_ptr<PromotionCheck> check;
    Answer answer;
  };
  struct Swap {
    Switchover::Options options;
    Answer answer;
    json::array warnings;
    Millis paused_at{0};
    Millis unsure_since{0};  ///< the primary may have stepped down; the next greeting will tell
  };

  const metadata::SiteDef& site() const { return env_.catalogue().cluster().site; }
  void notice_change();
  void disconnect();
  void keep_connected();
  void search();
  void note_failure(const std::string& address, const Error& why);
  void watch_standbys();
  void greeted_as_standby(const Hello& other);
  void fence();
  void commit(metadata::SiteDef next, Done done = {});
  void record_progress();
  void become_incomplete();
  Result<void> check_idle_standby(const char* command) const;
  void advance_promotion();
  void promote_now(Answer answer);
  void advance_swap();
  void end_swap(const Result<void>& result);

  SiteEnv& env_;
  FitnessWatch fitness_{env_};
  std::optional<std::uint64_t> revision_;  ///< of the role that the members below belong to
  Millis revision_seen_at_{0};
  bool leads_{false}, committing_{false};
  std::unique_ptr<PeerSearch> search_;
  std::unique_ptr<PeerConnection> connection_;
  std::unique_ptr<Follower> follower_;
  std::unique_ptr<Switchover> switchover_;
  std::map<std::string, StandbyWatch> watches_;  ///< by the id of the standby
  std::string avoided_address_;  ///< its connection was brief, so the next search begins behind it
  Millis connected_at_{0}, record_at_{0}, leader_heard_at_{0};
  std::map<std::string, std::string> errors_;  ///< the last one of each address
  std::int64_t complete_until_ms_{0}, current_until_ms_{0}, equal_until_ms_{0};  ///< wall times
  json::object leaders_progress_;
  std::optional<Promotion> promotion_;
  std::optional<Swap> swap_;
};

}  // namespace warren::standby

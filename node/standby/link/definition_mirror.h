#pragma once
// The standby's side of copying definitions: it keeps the primary's definitions, and changes the
// catalogue until both are equal. Pure.

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>

#include "node/standby/link/definition_walk.h"
#include "node/standby/link/held_places.h"
#include "node/standby/link/site_env.h"

namespace warren::standby {

/// Owner: the follower. A pass compares everything and commits the differences. Passes repeat until
/// one finds none, because a deletion takes bindings and auto-delete exchanges with it.
class DefinitionMirror {
 public:
  struct Hooks {
    /// The local queue is the copy of that queue of the primary. Each pass says so again.
    std::function<void(metadata::QueueUid original, const metadata::QueueDef& copy)> queue_found;
    /// The primary does not have that queue any more.
    std::function<void(metadata::QueueUid original)> queue_gone;
  };

  /// Every change depends on the cluster's role still being `site`.
  DefinitionMirror(SiteEnv& env, metadata::SiteDef site, Hooks hooks)
      : env_(env), site_(std::move(site)), hooks_(std::move(hooks)) {}

  /// Takes a page of DefinitionFeed. Requires: apply() is not under way.
  /// Errors: corruption, unsupported.
  Result<void> take(std::string_view page);
  /// The next apply() deletes this local queue and declares it again.
  void copy_anew(metadata::QueueUid copy);
  /// The next apply() stores the places of shovels that the queues cover. The time is that of
  /// QueuePuller::complete_until(). Requires: apply() is not under way.
  void release_places(Millis complete_until);
  bool holds_places() const { return !places_.empty(); }
  bool in_step() const { return in_step_; }
  /// Requires: the last page of a comparison has been taken. Errors: those of the first command
  /// that failed; the other commands have been committed.
  void apply(Done done);

 private:
  struct Wanted {
    std::string command;  ///< encoded
    metadata::QueueUid queue{0};
    std::uint64_t revision{0};  ///< of an entry of client state
    std::uint64_t pass{0};      ///< the last one that found it in the catalogue
  };

  void begin_pass();
  void compare(const metadata::Command& local);
  bool compare_queue(const metadata::QueueDef& local, const Wanted& wanted);
  void plan_removal(const metadata::Command& local);
  void plan_creation(const Wanted& wanted);
  bool plan_some_creations();
  void commit();
  void committed(std::vector<metadata::Command> batch, const std::vector<Result<void>>& results);

  SiteEnv& env_;
  const metadata::SiteDef site_;
  const Hooks hooks_;
  std::map<std::string, Wanted> wanted_;
  HeldPlaces places_;
  std::set<metadata::QueueUid> outdated_;
  bool in_step_{false};
  Done done_;
  Result<void> outcome_;
  std::uint64_t pass_{0}, last_pass_{0};
  std::optional<DefinitionWalk> walk_;
  std::string create_from_;
  std::set<std::string> unlimited_;     ///< vhosts whose queue limit this pass has looked at
  std::deque<metadata::Command> plan_;  ///< removals in reverse order of keys, then the rest
  const std::shared_ptr<char> alive_{std::make_shared<char>()};
};

}  // namespace warren::standby

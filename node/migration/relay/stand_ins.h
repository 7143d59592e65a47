#pragma once
// Creates, binds and deletes the stand-ins for the addresses that one virtual host has on one
// broker. Pure.

#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>

#include "node/migration/relay/forwarder.h"

namespace warren::migration {

/// Works on one task at a time. A refusal closes a channel, so the calls that can be refused do not
/// share the connection of the consumers.
class StandIns {
 public:
  StandIns(Context& context, Side home, std::string vhost, RelayAccount& account);

  void tick();
  void add(StandInTask task);
  /// Whether replies to the address go through a stand-in; nothing while that is being arranged.
  std::optional<bool> relays(const std::string& name, bool is_listed);
  /// Whether the broker has recently shown the address to be a queue that is not temporary.
  bool is_lasting_queue(const std::string& name) const { return lasting_.contains(name); }

  /// The addresses whose stand-ins have their consumer.
  const std::set<std::string>& addresses() const { return consumed_; }
  bool is_unused() const;
  /// The object is of no further use once it has an error.
  std::string error() const;
  std::string delay() const { return forwarder_.delay(); }

 private:
  enum class Step : std::uint8_t { probe, declare, consume, bind, drain, cancel, remove, done };

  void advance();
  void go_to(Step step);
  bool begin_task();
  /// A step ends with go_to(), at once or after its answer.
  void run_step();
  void watch_overflow();
  void probe();
  void on_probed(bool is_alive);
  void declare(const std::string& queue);
  void bind(const std::string& queue);
  void remove(const std::string& queue);
  void give_up(std::string_view reason);
  void remember_plain();
  /// Goes on with `next` after the answer, and ends the task after a refusal.
  template <class Ok, class Method>
  void call(const Method& method, Step next);
  const std::string& address() const { return task_.address.name; }

  Context& context_;
  const Side home_;
  const std::string vhost_;
  RelayAccount& account_;
  Forwarder forwarder_;
  AmqpLink control_;
  std::unique_ptr<AmqpLink> probe_;

  std::map<std::string, StandInTask> tasks_;
  std::deque<std::string> requested_;  ///< the tasks for which requests wait, which come first
  std::string turn_;                   ///< the last of the other tasks
  StandInTask task_;
  Step step_{Step::done};
  bool waits_{false};     ///< for the answer to a step
  bool pauses_{false};    ///< until the next tick
  bool has_left_{false};  ///< the client of the task is known to be gone
  std::set<std::string> consumed_;
  std::set<std::string> plain_;    ///< addresses that were recently found to get no stand-in
  std::set<std::string> lasting_;  ///< those of them that exist
  std::deque<std::pair<Millis, std::string>> plain_by_age_;
  Millis used_at_, watch_at_{0};
  bool has_overflow_queue_{false};
};

}  // namespace warren::migration

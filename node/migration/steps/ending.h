#pragma once
// Brings a migration from the phase `finishing` or `returning` to its end. Pure.

#include <functional>
#include <string>
#include <vector>

#include "node/migration/steps/bridge_handover.h"

namespace warren::migration {

class Migration;

inline constexpr std::string_view kAccountNote = "account";

/// The connections of this cluster, except those of shovels, links and the migration.
void list_clients_here(Env& env, std::function<void(Result<std::vector<OldClient>>)> done);

/// The commands that end the record and remove its login. The account gets a warning that the old
/// broker still has the migration's objects.
std::vector<metadata::Command> closing_commands(Record record, json::object account);

/// It keeps no stored state, so a new leader begins again with the first step.
class Ending {
 public:
  explicit Ending(Migration& migration);
  ~Ending() { context_.stopping = false; }

  void tick();
  void report(Report& report) const;
  /// The final record is stored, and the migration's objects on the old broker are removed.
  bool has_ended() const { return step_ == Step::ended; }
  bool is_closing() const { return step_ >= Step::compare; }

 private:
  enum class Step : std::uint8_t { hand_over, drain, stop, compare, close, ended };

  bool returns() const { return context_.record.phase == Phase::returning; }
  void enter(Step step);
  Done goes_on_with(Step next);
  void look_here();
  void note_contents(const json::array& queues);
  void look_at_links();
  void drain();
  void stop();
  void compare();
  void close();
  std::set<ObjectName> kept_exchanges() const;
  void clean_old_broker(json::object account);

  Migration& migration_;
  Context& context_;
  BridgeHandover bridges_{context_};
  Step step_{Step::hand_over};
  Millis since_, due_at_{0}, looked_here_at_{0};
  unsigned clear_passes_{0};
  bool waits_{false}, looks_{false};
  bool federates_{false};
  std::string error_;
  std::vector<std::string> obstacles_here_;
  Sentences left_behind_, differences_;
  std::vector<metadata::Command> last_copied_;  ///< stored with the final record
  Sentences staying_here_;                      ///< in virtual hosts that the old broker lacks
  Lifetime lifetime_;
};

}  // namespace warren::migration

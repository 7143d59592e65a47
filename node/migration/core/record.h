#pragma once
// The stored state of a migration. Pure.

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "node/migration/core/env.h"
#include "node/migration/core/scope.h"

namespace warren::migration {

/// The exchanges, queues and connections that a migration makes for itself begin with this.
inline constexpr std::string_view kOwnPrefix = "warren.migration.";

enum class Phase : std::uint8_t {
  none,
  rehearsing,  ///< nothing is taken from the old broker
  moving,      ///< clients use both brokers
  finishing,   ///< the old broker has no clients, and its last messages move
  finished,
  returning,
  returned,
};
const char* phase_name(Phase phase);

/// The way to the old broker.
struct Source {
  /// The URLs of its nodes, by protocol: http, amqp, stream and mqtt. The scheme of a listener with
  /// TLS ends in "s".
  std::map<std::string, std::vector<std::string>, std::less<>> addresses;
  std::string user, password;
  bool own_user{false};  ///< the migration has created this user, and deletes it at its end
  std::string ca_file, cert_file, key_file;
};

struct Record {
  Phase phase{Phase::none};
  std::uint64_t id{0};
  Millis began_ms{0};
  bool imported{false};  ///< the definitions are complete, so messages may move
  bool forced{false};    ///< `finish --force` was given
  bool gradual{false};   ///< a queue stays on the old broker until it is among the MovedQueues
  Source source;
  std::string cluster_id, cluster_name;  ///< of the old broker
  metadata::QueueUid first_uid{0};       ///< queues below it existed before the migration
  json::object options;                  ///< those of the command that the parts read
  Scope scope;

  bool is_active() const {
    return phase != Phase::none && phase != Phase::finished && phase != Phase::returned;
  }
};

Record stored_record(const metadata::Catalogue& catalogue);
metadata::Command put_record(const Record& record);

/// A note is a small JSON object beside the record. It is empty if it was never stored.
json::object stored_note(const metadata::Catalogue& catalogue, std::string_view name);
metadata::Command put_note(std::string_view name, const json::object& note);
/// Deletes the notes whose names begin with `prefix`, or the record and all notes.
std::vector<metadata::Command> delete_notes(const metadata::Catalogue& catalogue,
                                            std::string_view prefix = {});

}  // namespace warren::migration

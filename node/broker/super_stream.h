#pragma once
// Creates and deletes a super stream as a whole, for the stream protocol, the HTTP API and the
// tools.

#include <cstddef>
#include <functional>
#include <string>
#include <vector>

#include "node/broker/broker.h"

namespace warren::broker {

inline constexpr std::size_t kSuperStreamPartitionsMax = 1000;

/// Returns the commands for create_super_stream(). The partition of each key is named `name-key`.
/// Errors: invalid_argument, already_exists.
Result<std::vector<metadata::Command>> super_stream_declarations(
    const metadata::Catalogue& catalogue, const std::string& vhost, const std::string& name,
    const std::vector<std::string>& keys, const FieldTable& arguments);

/// Returns the commands that delete the bound streams, and then the exchange. Errors: not_found.
Result<std::vector<metadata::Command>> super_stream_deletions(const metadata::Catalogue& catalogue,
                                                              const std::string& vhost,
                                                              const std::string& name);

/// Applies the commands, which declare a new exchange and then each new stream with its binding.
/// They are separate changes of the metadata, so another client may use up a limit in between. The
/// exchange and the streams are then deleted again before `done` is called, except for a stream
/// that a client has begun to use. Nothing is undone if another client has taken one of the names
/// in between, or if the outcome is unknown for lack of a majority.
/// Errors: invalid_argument, exhausted, and those of Broker::apply_all().
void create_super_stream(Broker& broker, std::vector<metadata::Command> commands,
                         const Actor& actor, std::function<void(Result<void>)> done);

}  // namespace warren::broker

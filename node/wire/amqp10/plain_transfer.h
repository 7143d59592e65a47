#pragma once
// Reads the transfer that clients usually send, without the general codec. Pure.

#include <optional>
#include <string_view>

#include "node/wire/amqp10/performatives.h"

namespace warren::amqp10 {

/// Reads the body of a frame if it is a transfer with a numeric descriptor, whose fields up to
/// `more` have their usual encodings, and whose later fields are null or false. Returns nothing for
/// any other body, valid or not; read_performative() then decides.
/// Ensures: a result equals that of read_performative().
std::optional<Transfer> read_plain_transfer(std::string_view body);

}  // namespace warren::amqp10

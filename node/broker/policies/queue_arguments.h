#pragma once
// Declares of queues and exchanges before they become commands: are the arguments acceptable, which
// type is meant, may what exists answer. Errors carry the texts that RabbitMQ's clients know.

#include "base/result.h"
#include "cluster/metadata/types.h"

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace warren::broker {

/// The type a declare means: its argument, else the vhost's default, else the node's.
/// Errors: invalid_argument (406), with the text.
Result<metadata::QueueType> queue_type_of(const metadata::QueueDef& def,
                                          std::string_view vhost_default,
                                          std::string_view node_default = "classic");

/// Checks the arguments and properties of a queue that does not exist yet; `def.type` is set.
/// Order: types and ranges first, then arguments of other queue types as the client sent them, then the
/// properties.
/// Errors: invalid_argument (406), with the text.
Result<void> validate_queue_arguments(const metadata::QueueDef& def);
/// Errors: invalid_argument (406), with the text. The exchange's type is not looked at.
Result<void> validate_exchange_arguments(const metadata::ExchangeDef& def);

/// Whether a declare may be answered by what exists; to be asked before `validate_queue_arguments`.
/// Errors: already_exists (405, exclusive elsewhere), conflict (406), with the text.
Result<void> check_equivalence(const metadata::QueueDef& existing,
                               const metadata::QueueDef& requested);
Result<void> check_equivalence(const metadata::ExchangeDef& existing,
                               const metadata::ExchangeDef& requested);
/// The declaration that is compared under `relaxed_checks_on_redeclaration`. If `requested` declares a quorum queue as
/// classic, only its limits, dead lettering and order of consumption count. Other declarations are returned unchanged.
metadata::QueueDef relaxed_declaration(const metadata::QueueDef& existing, const metadata::QueueDef& requested);

/// The integer of an argument of any integer type; nothing for others, timestamps too.
std::optional<std::int64_t> integer_argument(const FieldTable& arguments, std::string_view name);
std::optional<std::string_view> text_argument(const FieldTable& arguments, std::string_view name);

}  // namespace warren::broker

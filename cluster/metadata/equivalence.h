#pragma once
// May an existing queue or exchange answer for a declare? Shared by the catalogue, which decides,
// and the broker, which tells the client. And which bindings are one. Pure functions.

#include "cluster/metadata/argument_row.h"
#include "cluster/metadata/types.h"

#include <optional>
#include <span>
#include <string>
#include <string_view>

namespace warren::metadata {

/// Whether queues of this type must have the same value of the argument.
bool is_compared(const QueueArgument& row, QueueType type);

/// Nothing when `requested` describes what exists; else the text of the 406 refusal.
/// Exclusive queues count as not durable. Integer widths do not matter. Which arguments of a queue are
/// compared, and in which order, says the table of arguments. The former arguments of a queue are accepted too.
/// The arguments in `uncompared` may differ.
std::optional<std::string> find_inequivalence(const QueueDef& existing, const QueueDef& requested,
                                              std::span<const std::string_view> uncompared = {});
std::optional<std::string> find_inequivalence(const ExchangeDef& existing,
                                              const ExchangeDef& requested);

/// The most sets of former arguments that a queue keeps.
inline constexpr std::size_t kFormerArgumentsMax = 8;

/// An inert queue stays inert. A queue that has ignored its arguments for message groups obeys them
/// as soon as one of them changes.
void replace_arguments(QueueDef& queue, QueueType type, FieldTable arguments);

/// Whether a queue with only these former arguments would accept the declaration.
bool matches_former(const QueueDef& queue, const FormerArguments& former, const QueueDef& requested);

/// The former arguments without which the declaration would fail, or null.
const FormerArguments* find_used_former(const QueueDef& queue, const QueueDef& requested);

/// True when the declare must be refused with 405: the queue is another connection's, or the exclusive
/// bit differs.
bool is_locked(const QueueDef& existing, const QueueDef& requested);
/// The text of the 405 refusal.
std::string locked_text(const QueueDef& existing);

/// As the catalogue keeps it, for binding_key(): the order of arguments is no part of a binding's identity.
BindingDef normalised(BindingDef def);

/// One value as refusals print it: text and numbers bare, the rest in Erlang's notation.
std::string print_argument(const FieldValue& value);

}  // namespace warren::metadata

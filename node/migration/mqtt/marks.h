#pragma once
// A mark records the last state on which both brokers agreed, for one queue of a session or one
// retained topic. It tells which side has changed since. Marks are entries of the client state.
// Pure.

#include <string>
#include <string_view>

#include "node/migration/core/part.h"

namespace warren::migration {

enum class MarkKind : char { queue = 'q', topic = 't' };

std::string mark_key(const Record& record, MarkKind kind, std::string_view name);
/// Null if the virtual host has no entry with this key.
const metadata::ClientStateEntry* client_entry(const Context& context, std::string_view vhost,
                                               std::string_view key);
/// Empty if there is none.
json::object read_mark(const Context& context, MarkKind kind, const ObjectName& object);
/// False for a mark from before the last `back` that has ended.
bool is_of_this_attempt(const json::object& mark, const Record& record);
/// The change that stores the mark, or erases it if `mark` is empty. It is empty if the mark is
/// stored already.
metadata::ChangeClientState mark_change(const Context& context, MarkKind kind,
                                        const ObjectName& object, json::object mark);

}  // namespace warren::migration

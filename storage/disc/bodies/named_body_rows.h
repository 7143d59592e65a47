#pragma once
// The store's own rows about named bodies: one row leads from a name to its body, and one row for
// each user keeps the body alive. Pure.

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "storage/api/named_bodies.h"
#include "storage/disc/bodies/shared_body.h"

namespace warren::storage {

/// A table is rewritten whenever the keepers of its bodies (see BodyUsers::keeper) are dead. With
/// keepers in a scrambled order, emptying 100 queues one after the other causes about five rewrites
/// instead of 100.
std::uint64_t keeper_rank(GroupUid uid);

std::string body_name_key(const BodyName& name);
bool is_body_name_key(std::string_view key);
std::string encode_body_place(std::uint64_t body, std::uint32_t pieces);
/// The head of the result is empty.
std::optional<BodyReference> decode_body_place(std::string_view value);

/// The keys of all users of a body begin with these bytes, and ascend by keeper_rank().
std::string body_user_prefix(std::uint64_t body);
std::string body_user_key(std::uint64_t body, BodyUser user);
/// Returns nullopt for the key of any other row.
std::optional<BodyUser> decode_body_user_key(std::string_view key);

}  // namespace warren::storage

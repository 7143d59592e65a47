#pragma once
// The stored form of a body that is kept apart from its log entries. The body is a row in the log
// of group 0, and lists the entries that use it (its users). The row of each user holds its own
// head and the number of the body. A large body is cut into pieces, which are such rows with
// consecutive numbers. The list of a named body ends with the key of the body's own first row,
// which says that further users may be recorded in the rows of named_body_rows.h. Pure.

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "storage/api/store.h"

namespace warren::storage {

inline constexpr GroupUid kBodyGroup = 0;
/// The rows of the bodies from this number on are in the BodyFamily.
inline constexpr std::uint64_t kFirstArrival = std::uint64_t{1} << 62;

/// Whether a key of Keyspace::log belongs to the BodyFamily.
bool is_arrival_key(std::string_view key);

struct BodyUser {
  GroupUid uid{0};
  std::uint64_t index{0};
};

struct BodyReference {
  std::uint64_t body{0};  ///< 0 if there is no body and `head` is the whole value
  std::string_view head;
  std::uint32_t pieces{1};   ///< the number of rows, of which `body` is the first
  bool is_sole_user{false};  ///< true only if no other entry has the body
};

struct SharedBody {
  std::string_view users;  ///< the users' keys, concatenated
  std::string_view bytes;
  std::uint64_t number{0};

  std::size_t user_count() const;
  BodyUser user(std::size_t n) const;
};

/// The bytes that precede the head in the row of a user.
std::string reference_prefix(std::uint64_t body, std::uint32_t pieces = 1);
/// The same for the only user of a body in one piece.
std::string sole_reference_prefix(std::uint64_t body);
/// Returns nullopt if the row is a plain value.
std::optional<BodyReference> decode_reference(std::string_view row);
/// Whether the plain value `head` + `tail` has to be stored as a reference without a body, because
/// it begins with the tag of this format. No row that a release writes begins with that tag.
bool needs_escape(std::string_view head, std::string_view tail);

/// The bytes that precede the body in its row. `users` are log keys, back to back.
std::string body_prefix(std::string_view users);
/// Returns nullopt if the row is not a body.
std::optional<SharedBody> decode_body(std::string_view key, std::string_view row);

}  // namespace warren::storage

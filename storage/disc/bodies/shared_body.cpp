#include "storage/disc/bodies/shared_body.h"

#include <algorithm>

#include "base/bytes.h"

namespace warren::storage {
namespace {

constexpr std::string_view kSharedTag = "\xffshared";
constexpr char kReferenceKind = 'r', kPiecesKind = 'p', kSoleKind = 's', kBodyKind = 'b';
constexpr std::size_t kUserKeyBytes = 16;

std::string tag_of_kind(char kind) { return std::string(kSharedTag) + kind; }

/// Returns the bytes that follow the tag and the kind.
std::optional<std::string_view> behind_tag(std::string_view row, char kind) {
  if (row.size() <= kSharedTag.size() || !row.starts_with(kSharedTag) ||
      row[kSharedTag.size()] != kind)
    return std::nullopt;
  return row.substr(kSharedTag.size() + 1);
}

}  // namespace

bool is_arrival_key(std::string_view key) {
  return key.size() == kUserKeyBytes && load_be<GroupUid>(key.data()) == kBodyGroup &&
         load_be<std::uint64_t>(key.data() + sizeof(GroupUid)) >= kFirstArrival;
}

std::size_t SharedBody::user_count() const { return users.size() / kUserKeyBytes; }

BodyUser SharedBody::user(std::size_t n) const {
  const char* key = users.data() + n * kUserKeyBytes;
  return {load_be<GroupUid>(key), load_be<std::uint64_t>(key + sizeof(GroupUid))};
}

std::string reference_prefix(std::uint64_t body, std::uint32_t pieces) {
  std::string out = tag_of_kind(pieces == 1 ? kReferenceKind : kPiecesKind);
  ByteWriter(out).u64(body);
  if (pieces != 1) ByteWriter(out).u32(pieces);
  return out;
}

std::string sole_reference_prefix(std::uint64_t body) {
  std::string out = tag_of_kind(kSoleKind);
  ByteWriter(out).u64(body);
  return out;
}

std::optional<BodyReference> decode_reference(std::string_view row) {
  constexpr std::size_t kPiecesBytes = sizeof(std::uint64_t) + sizeof(std::uint32_t);
  if (const auto cut = behind_tag(row, kPiecesKind); cut && cut->size() >= kPiecesBytes)
    return BodyReference{load_be<std::uint64_t>(cut->data()), cut->substr(kPiecesBytes),
                         load_be<std::uint32_t>(cut->data() + sizeof(std::uint64_t))};
  const auto sole = behind_tag(row, kSoleKind);
  const auto rest = sole ? sole : behind_tag(row, kReferenceKind);
  if (!rest || rest->size() < sizeof(std::uint64_t)) return std::nullopt;
  return BodyReference{load_be<std::uint64_t>(rest->data()), rest->substr(sizeof(std::uint64_t)), 1,
                       sole.has_value()};
}

bool needs_escape(std::string_view head, std::string_view tail) {
  const std::size_t in_head = std::min(head.size(), kSharedTag.size());
  return head.starts_with(kSharedTag.substr(0, in_head)) &&
         tail.starts_with(kSharedTag.substr(in_head));
}

std::string body_prefix(std::string_view users) {
  std::string out = tag_of_kind(kBodyKind);
  ByteWriter(out).str32(users);
  return out;
}

std::optional<SharedBody> decode_body(std::string_view key, std::string_view row) {
  if (key.size() != kUserKeyBytes || load_be<GroupUid>(key.data()) != kBodyGroup)
    return std::nullopt;
  const auto rest = behind_tag(row, kBodyKind);
  if (!rest) return std::nullopt;
  ByteReader in(*rest);
  const std::string_view users = in.str32();
  if (!in.ok() || users.size() < kUserKeyBytes) return std::nullopt;
  return SharedBody{users, rest->substr(sizeof(std::uint32_t) + users.size()),
                    load_be<std::uint64_t>(key.data() + sizeof(GroupUid))};
}

}  // namespace warren::storage

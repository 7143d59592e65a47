#include "storage/disc/bodies/named_body_rows.h"

#include "base/bytes.h"

namespace warren::storage {
namespace {

constexpr std::string_view kBodyNameRow = "name.";
constexpr std::string_view kBodyUserRow = "user.";

}  // namespace

std::uint64_t keeper_rank(GroupUid uid) { return uid * 0x9e37'79b9'7f4a'7c15U; }

std::string body_name_key(const BodyName& name) {
  return std::string(kBodyNameRow).append(name.data(), name.size());
}

bool is_body_name_key(std::string_view key) { return key.starts_with(kBodyNameRow); }

std::string encode_body_place(std::uint64_t body, std::uint32_t pieces) {
  std::string value;
  ByteWriter out(value);
  out.u64(body);
  out.u32(pieces);
  return value;
}

std::optional<BodyReference> decode_body_place(std::string_view value) {
  ByteReader in(value);
  const BodyReference place{in.u64(), {}, in.u32()};
  if (!in.ok() || !in.at_end() || place.body == 0) return std::nullopt;
  return place;
}

std::string body_user_prefix(std::uint64_t body) {
  std::string key(kBodyUserRow);
  ByteWriter(key).u64(body);
  return key;
}

std::string body_user_key(std::uint64_t body, BodyUser user) {
  std::string key = body_user_prefix(body);
  ByteWriter(key).u64(keeper_rank(user.uid));
  return key + log_key(user.uid, user.index);
}

std::optional<BodyUser> decode_body_user_key(std::string_view key) {
  if (!key.starts_with(kBodyUserRow)) return std::nullopt;
  ByteReader in(key.substr(kBodyUserRow.size()));
  in.bytes(2 * sizeof(std::uint64_t));  // the body and the rank
  const BodyUser user{in.u64(), in.u64()};
  if (!in.ok() || !in.at_end()) return std::nullopt;
  return user;
}

}  // namespace warren::storage

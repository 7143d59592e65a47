#include "storage/disc/growing/grown_body.h"

#include <fmt/format.h>

#include "base/bytes.h"

namespace warren::storage {
namespace {

constexpr std::string_view kPlaceRow = "grown.";

}  // namespace

SharedBody GrownBody::users() const {
  return decode_body(log_key(kBodyGroup, number), prefix).value_or(SharedBody());
}

std::optional<std::uint64_t> grown_number(std::string_view key) {
  if (!is_arrival_key(key)) return std::nullopt;
  const auto number = load_be<std::uint64_t>(key.data() + sizeof(GroupUid));
  return number >= kFirstGrown ? std::optional(number) : std::nullopt;
}

std::string place_key(std::uint64_t number) {
  std::string key(kPlaceRow);
  ByteWriter(key).u64(number);
  return key;
}

std::optional<std::uint64_t> decode_place_key(std::string_view key) {
  if (key.size() != kPlaceRow.size() + sizeof(std::uint64_t) || !key.starts_with(kPlaceRow))
    return std::nullopt;
  return load_be<std::uint64_t>(key.data() + kPlaceRow.size());
}

std::string encode_place(const GrownBody& body) {
  std::string value;
  ByteWriter out(value);
  out.u64(body.table);
  out.u64(body.offset);
  out.u32(body.size);
  return value + body.prefix;
}

std::optional<GrownBody> decode_place(std::string_view key, std::string_view value) {
  const auto number = decode_place_key(key);
  if (!number) return std::nullopt;
  ByteReader in(value);
  GrownBody body{*number, in.u64(), in.u64(), in.u32(), std::string(in.bytes(in.remaining()))};
  if (!in.ok() || body.users().user_count() == 0) return std::nullopt;
  return body;
}

std::string growing_table_path(const std::string& directory, std::uint64_t table) {
  return fmt::format("{}/bodies-{}.open", directory, table - kFirstGrown);
}

}  // namespace warren::storage

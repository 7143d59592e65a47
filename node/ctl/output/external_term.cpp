#include "node/ctl/output/external_term.h"

#include "base/bytes.h"

#include <fmt/format.h>
#include <zlib.h>

#include <cstdint>
#include <limits>
#include <utility>

namespace warren::ctl {

namespace json = boost::json;

namespace {

constexpr std::uint8_t kVersion = 131;

// Tags, by the names of the guide.
enum Tag : std::uint8_t {
  NEW_FLOAT_EXT = 70,
  COMPRESSED = 80,
  SMALL_INTEGER_EXT = 97,
  INTEGER_EXT = 98,
  ATOM_EXT = 100,  // Latin-1, as the next but one
  SMALL_TUPLE_EXT = 104,
  LARGE_TUPLE_EXT = 105,
  NIL_EXT = 106,
  STRING_EXT = 107,
  LIST_EXT = 108,
  BINARY_EXT = 109,
  SMALL_BIG_EXT = 110,
  SMALL_ATOM_EXT = 115,
  MAP_EXT = 116,
  ATOM_UTF8_EXT = 118,
  SMALL_ATOM_UTF8_EXT = 119,
};

void put_tag(ByteWriter& out, Tag tag) { out.u8(tag); }

void put_atom(ByteWriter& out, std::string_view name) {
  put_tag(out, SMALL_ATOM_UTF8_EXT);
  out.str8(name);
}

void put_binary(ByteWriter& out, std::string_view bytes) {
  put_tag(out, BINARY_EXT);
  out.str32(bytes);
}

void put_integer(ByteWriter& out, std::uint64_t magnitude, bool negative) {
  if (magnitude <= std::numeric_limits<std::int32_t>::max()) {
    put_tag(out, INTEGER_EXT);
    const auto small = static_cast<std::int32_t>(magnitude);
    return out.i32(negative ? -small : small);
  }
  put_tag(out, SMALL_BIG_EXT);
  out.u8(sizeof magnitude);
  out.u8(negative ? 1 : 0);
  for (std::size_t i = 0; i < sizeof magnitude; ++i) out.u8(static_cast<std::uint8_t>(magnitude >> (8 * i)));
}

void put_value(ByteWriter& out, const json::value& value, bool outermost) {
  switch (value.kind()) {
    case json::kind::null:
      return put_atom(out, "null");
    case json::kind::bool_:
      return put_atom(out, value.get_bool() ? "true" : "false");
    case json::kind::int64: {
      const std::int64_t number = value.get_int64();
      const auto bits = static_cast<std::uint64_t>(number);
      return put_integer(out, number < 0 ? 0 - bits : bits, number < 0);
    }
    case json::kind::uint64:
      return put_integer(out, value.get_uint64(), false);
    case json::kind::double_:
      put_tag(out, NEW_FLOAT_EXT);
      return out.f64(value.get_double());
    case json::kind::string:
      return put_binary(out, std::string_view(value.get_string()));
    case json::kind::array:
      if (!value.get_array().empty()) {
        put_tag(out, LIST_EXT);
        out.u32(static_cast<std::uint32_t>(value.get_array().size()));
        for (const auto& item : value.get_array()) put_value(out, item, false);
      }
      return put_tag(out, NIL_EXT);
    case json::kind::object:
      put_tag(out, MAP_EXT);
      out.u32(static_cast<std::uint32_t>(value.get_object().size()));
      for (const auto& entry : value.get_object()) {
        const std::string_view key = entry.key();
        if (outermost && key.size() <= 255)
          put_atom(out, key);
        else
          put_binary(out, key);
        put_value(out, entry.value(), false);
      }
  }
}

std::string utf8_of_latin1(std::string_view text) {
  std::string out;
  for (const char c : text) {
    const auto byte = static_cast<std::uint8_t>(c);
    if (byte < 0x80) {
      out += c;
    } else {
      out += static_cast<char>(0xC0 | (byte >> 6));
      out += static_cast<char>(0x80 | (byte & 0x3F));
    }
  }
  return out;
}

class Reader {
 public:
  explicit Reader(std::string_view bytes) : in_(bytes) {}

  Result<json::value> whole() {
    json::value out = value(0);
    if (in_.ok() && !in_.at_end()) fail(fmt::format("{} bytes follow the end of the term", in_.remaining()));
    if (in_.ok()) return out;
    return make_error(Errc::invalid_argument, why_.empty() ? "the term ends too early" : why_);
  }

 private:
  void fail(std::string why) {
    if (in_.ok()) why_ = std::move(why);
    in_.fail();
  }

  static json::value of_atom(std::string name) {
    if (name == "true") return true;
    if (name == "false") return false;
    if (name == "null" || name == "undefined") return nullptr;
    return json::value(name);
  }
  json::value big() {
    const std::size_t size = in_.u8();
    const bool negative = in_.u8() != 0;
    std::uint64_t magnitude = 0;
    const auto bytes = in_.bytes(size);
    for (std::size_t i = 0; i < bytes.size(); ++i) {
      const auto byte = static_cast<std::uint8_t>(bytes[i]);
      if (i >= sizeof magnitude && byte != 0) fail("a number is too large");
      if (i < sizeof magnitude) magnitude |= std::uint64_t{byte} << (8 * i);
    }
    if (!negative) return magnitude;
    if (magnitude > std::uint64_t{1} << 63) fail("a number is too large");
    return static_cast<std::int64_t>(0 - magnitude);
  }
  json::array items(std::size_t size, int depth) {
    json::array out;
    for (std::size_t i = 0; i < size && in_.ok(); ++i) out.push_back(value(depth + 1));
    return out;
  }
  json::value list(int depth) {
    json::array out = items(in_.u32(), depth);
    if (in_.ok() && in_.u8() != NIL_EXT) fail("a list does not end in an empty list");
    return out;
  }
  json::value map(int depth) {
    json::object out;
    const std::size_t size = in_.u32();
    for (std::size_t i = 0; i < size && in_.ok(); ++i) {
      const json::value key = value(depth + 1);
      if (!key.is_string() && !key.is_bool() && !key.is_null()) fail("the key of a map is neither atom nor binary");
      const std::string name = key.is_string() ? std::string(key.get_string()) : json::serialize(key);
      if (in_.ok()) out[name] = value(depth + 1);
    }
    return out;
  }

  json::value value(int depth) {
    if (depth > kExternalDepthMax) fail("the term is nested too deeply");
    const auto tag = in_.u8();
    if (!in_.ok()) return nullptr;
    switch (tag) {
      case SMALL_INTEGER_EXT:
        return in_.u8();
      case INTEGER_EXT:
        return in_.i32();
      case SMALL_BIG_EXT:
        return big();
      case NEW_FLOAT_EXT:
        return in_.f64();
      case ATOM_EXT:
        return of_atom(utf8_of_latin1(in_.bytes(in_.u16())));
      case SMALL_ATOM_EXT:
        return of_atom(utf8_of_latin1(in_.str8()));
      case ATOM_UTF8_EXT:
        return of_atom(std::string(in_.bytes(in_.u16())));
      case SMALL_ATOM_UTF8_EXT:
        return of_atom(std::string(in_.str8()));
      case BINARY_EXT:
        return json::value(in_.str32());
      case STRING_EXT: {
        json::array out;
        for (const char c : in_.bytes(in_.u16())) out.push_back(static_cast<std::uint8_t>(c));
        return out;
      }
      case NIL_EXT:
        return json::array();
      case LIST_EXT:
        return list(depth);
      case SMALL_TUPLE_EXT:
        return items(in_.u8(), depth);
      case LARGE_TUPLE_EXT:
        return items(in_.u32(), depth);
      case MAP_EXT:
        return map(depth);
      default:
        fail(fmt::format("a term of kind {} has no counterpart", tag));
        return nullptr;
    }
  }

  ByteReader in_;
  std::string why_;
};

Result<std::string> unpack(std::string_view bytes) {
  const auto bad = [](std::string_view why) {
    return make_error(Errc::invalid_argument, fmt::format("the packed term {}", why));
  };
  if (bytes.size() < sizeof(std::uint32_t)) return bad("ends too early");
  uLongf size = load_be<std::uint32_t>(bytes.data());
  bytes.remove_prefix(sizeof(std::uint32_t));
  // zlib packs a thousand to one at best: what claims more costs no memory.
  if (size > kExternalBytesMax || size / 1'100 > bytes.size()) return bad("claims to be larger than it can be");
  std::string out(size, '\0');
  const int result = uncompress(reinterpret_cast<Bytef*>(out.data()), &size,
                                reinterpret_cast<const Bytef*>(bytes.data()), bytes.size());
  if (result != Z_OK || size != out.size()) return bad("is damaged");
  return out;
}

}  // namespace

std::string to_external_term(const json::value& value) {
  std::string out;
  ByteWriter writer(out);
  writer.u8(kVersion);
  put_value(writer, value, true);
  return out;
}

Result<json::value> from_external_term(std::string_view bytes) {
  if (bytes.size() > kExternalBytesMax) return make_error(Errc::invalid_argument, "the term is too long");
  if (bytes.empty() || static_cast<std::uint8_t>(bytes.front()) != kVersion)
    return make_error(Errc::invalid_argument, "not an external representation of a term");
  bytes.remove_prefix(1);
  if (bytes.empty() || static_cast<std::uint8_t>(bytes.front()) != COMPRESSED) return Reader(bytes).whole();
  const auto unpacked = unpack(bytes.substr(1));
  if (!unpacked) return unpacked.error();
  return Reader(*unpacked).whole();
}

}  // namespace warren::ctl

#include "node/broker/routing/rabbitmq_hash.h"

#include <algorithm>
#include <array>
#include <bit>

#include "base/bytes.h"
#include "node/broker/routing/header_fields.h"
#include "node/message/properties.h"

namespace warren::broker::routing::rabbitmq_hash {

namespace {

/// Erlang adds a multiple of this number for each type of term.
constexpr std::uint32_t kGoldenRatio = 0x9E3779B9;
constexpr std::uint32_t kListEndSalt = 2 * kGoldenRatio, kAtomSalt = 3 * kGoldenRatio,
                        kTupleSalt = 9 * kGoldenRatio, kLargeNegativeSalt = 10 * kGoldenRatio,
                        kLargeSalt = 11 * kGoldenRatio, kFloatSalt = 12 * kGoldenRatio,
                        kBinarySalt = 13 * kGoldenRatio;
constexpr std::uint32_t kPhashMask = (1U << 27) - 1;

/// The state of Bob Jenkins's hash function of 1996.
struct JenkinsState {
  std::uint32_t a, b, c;

  /// Returns the hash of what has been added so far.
  std::uint32_t mix() {
    for (const auto& [x, y, z] : {std::array{13, 8, 13}, {12, 16, 5}, {3, 10, 15}}) {
      a = (a - b - c) ^ (c >> x);
      b = (b - c - a) ^ (a << y);
      c = (c - a - b) ^ (b >> z);
    }
    return c;
  }
};

/// Removes up to four bytes, and returns them as a little-endian number.
std::uint32_t take_hashed_word(std::string_view& bytes) {
  const std::size_t size = std::min<std::size_t>(bytes.size(), 4);
  std::uint32_t word = 0;
  for (std::size_t i = 0; i < size; ++i)
    word |= std::uint32_t{static_cast<unsigned char>(bytes[i])} << (8 * i);
  bytes.remove_prefix(size);
  return word;
}

std::uint32_t add_binary(std::uint32_t hash, std::string_view bytes) {
  JenkinsState state{kGoldenRatio, kGoldenRatio, kBinarySalt + hash};
  if (bytes.empty()) return state.c;
  const auto size = static_cast<std::uint32_t>(bytes.size());
  for (;;) {
    const bool is_last = bytes.size() < 12;
    state.a += take_hashed_word(bytes);
    state.b += take_hashed_word(bytes);
    const std::uint32_t third = take_hashed_word(bytes);
    state.c += is_last ? size + (third << 8) : third;
    state.mix();
    if (is_last) return state.c;
  }
}

std::uint32_t add_words(std::uint32_t hash, std::uint32_t salt, std::uint32_t first,
                        std::uint32_t second = 0) {
  return JenkinsState{salt + first, salt + second, hash}.mix();
}

std::uint32_t add_list_end(std::uint32_t hash) { return add_words(hash, kListEndSalt, 2); }

std::uint32_t add_float(std::uint32_t hash, double value) {
  const auto bits = std::bit_cast<std::uint64_t>(value == 0 ? 0.0 : value);
  return add_words(hash, kFloatSalt, static_cast<std::uint32_t>(bits >> 32),
                   static_cast<std::uint32_t>(bits));
}

/// Erlang hashes an integer in another way if it needs more than 28 bits.
std::uint32_t add_integer(std::uint32_t hash, std::uint64_t number, bool is_negative = false) {
  constexpr std::uint64_t kSmallEnd = 1U << 27;
  const std::uint64_t size = is_negative ? 0 - number : number;
  const auto low = static_cast<std::uint32_t>(size);
  if (size >= kSmallEnd + (is_negative ? 1 : 0))
    return add_words(hash, is_negative ? kLargeNegativeSalt : kLargeSalt, low,
                     static_cast<std::uint32_t>(size >> 32));
  if (is_negative) hash = add_words(hash, kGoldenRatio, low);
  return add_words(hash, kGoldenRatio, static_cast<std::uint32_t>(number));
}

/// The table of atoms hashes their names with the function of P. J. Weinberger.
std::uint32_t add_atom(std::uint32_t hash, std::string_view name) {
  std::uint32_t own = 0;
  for (const char letter : name) {
    own = (own << 4) + static_cast<unsigned char>(letter);
    const std::uint32_t top = own & 0xF0000000;
    own ^= top ^ (top >> 24);
  }
  return hash == 0 ? own : add_words(hash, kAtomSalt, own);
}

/// Returns the atom by which RabbitMQ names the type of a field.
std::string_view erlang_type_of(char tag) {
  switch (tag) {
    case 't': return "bool";
    case 'b': return "byte";
    case 'B': return "unsignedbyte";
    case 's': return "short";
    case 'u': return "unsignedshort";
    case 'I': return "signedint";
    case 'i': return "unsignedint";
    case 'l':
    case 'L': return "long";
    case 'T': return "timestamp";
    case 'f': return "float";
    case 'd': return "double";
    case 'D': return "decimal";
    case 'S': return "longstr";
    case 'x': return "binary";
    case 'A': return "array";
    case 'F': return "table";
    default: return "void";
  }
}

/// Adds the last two elements of a tuple. An array is a list of `{Type, Value}`, and a table is a
/// list of `{Name, Type, Value}`.
std::uint32_t add_type_and_value(std::uint32_t hash, const amqp::RawValue& value) {
  hash = add_atom(hash, erlang_type_of(value.tag));
  ByteReader in(value.payload);
  if (value.tag == 'f') return add_float(hash, static_cast<double>(in.f32()));
  if (value.tag == 'd') return add_float(hash, in.f64());
  amqp::RawPair item;
  item.value = value;
  const HeaderField field = read_field(item);
  std::string_view rest = value.payload;
  switch (field.value_class) {
    using enum HeaderField::Class;
    case boolean: return add_atom(hash, field.number != 0 ? "true" : "false");
    case integer:
    case negative: return add_integer(hash, field.number, field.value_class == negative);
    case text: return add_binary(hash, field.data);
    case decimal:
      hash = add_integer(add_words(hash, kTupleSalt, 2), in.u8());
      return add_integer(hash, in.u32());
    case array:
      while (!rest.empty() && amqp::take_value(rest, item.value))
        hash = add_type_and_value(add_words(hash, kTupleSalt, 2), item.value);
      return add_list_end(hash);
    case table:
      while (amqp::take_pair(rest, item))
        hash =
            add_type_and_value(add_binary(add_words(hash, kTupleSalt, 3), item.name), item.value);
      return add_list_end(hash);
    default: return add_atom(hash, "undefined");
  }
}

/// Vigna's xorshift1024* generator, seeded as Erlang does it with three equal numbers.
class Exs1024 {
 public:
  explicit Exs1024(std::uint64_t seed) {
    constexpr std::uint64_t kMask = (1U << 21) - 1;
    const auto part = [seed](std::uint64_t factor) {
      return ((seed & kMask) + 1) * factor & kMask;
    };
    std::uint64_t word = part(2'097'131) << 43 | part(2'097'133) << 22 | part(2'097'143) << 1 | 1;
    for (std::size_t i = state_.size(); i-- > 0;) {
      word ^= word >> 12;
      word ^= word << 25;
      word ^= word >> 27;
      state_[i] = word * 2'685'821'657'736'338'717;
    }
  }

  /// Returns a number between 0 and 1.
  double next() {
    const std::uint64_t before = state_[at_];
    at_ = (at_ + 1) % state_.size();
    const std::uint64_t shifted = state_[at_] ^ (state_[at_] << 31);
    state_[at_] = before ^ (before >> 30) ^ shifted ^ (shifted >> 11);
    return static_cast<double>(state_[at_] * 1'181'783'497'276'652'981) * 0x1p-64;
  }

 private:
  std::array<std::uint64_t, 16> state_{};
  std::size_t at_{0};
};

}  // namespace

std::uint64_t of_text(std::string_view text) { return add_binary(0, text) & kPhashMask; }

std::uint64_t of_keys(std::string_view first, std::span<const std::string_view> others) {
  std::uint32_t hash = add_binary(0, first);
  for (const std::string_view key : others) hash = add_binary(hash, key);
  return add_list_end(hash) & kPhashMask;
}

/// An integer is its own hash, and RabbitMQ holds a timestamp as an integer of milliseconds.
std::uint64_t of_header(const amqp::RawPair& header) {
  constexpr std::uint64_t kOfTrue = 506'293, kOfFalse = 7'111'573;
  ByteReader in(header.value.payload);
  if (header.value.tag == 'f') return add_float(0, static_cast<double>(in.f32())) & kPhashMask;
  if (header.value.tag == 'd') return add_float(0, in.f64()) & kPhashMask;
  if (header.value.tag == 'T') return in.u64() * 1000;
  const HeaderField field = read_field(header);
  switch (field.value_class) {
    using enum HeaderField::Class;
    case none: return kOfAbsent;
    case boolean: return field.number != 0 ? kOfTrue : kOfFalse;
    case integer:
    case negative: return field.number;
    default: return of_text(field.data);
  }
}

std::uint64_t of_typed_header(const amqp::RawPair& header) {
  return add_type_and_value(add_words(0, kTupleSalt, 2), header.value) & kPhashMask;
}

/// RabbitMQ computes this in doubles. IEEE 754 fixes the result of each step, so all nodes agree.
std::uint64_t bucket_of(std::uint64_t hash, std::uint64_t buckets) {
  Exs1024 random(hash);
  for (std::uint64_t bucket = 0;;) {
    const double share = random.next();
    if (share == 0) return bucket;
    const double jump = static_cast<double>(bucket + 1) / share;
    if (jump >= static_cast<double>(buckets)) return bucket;
    bucket = static_cast<std::uint64_t>(jump);
  }
}

}  // namespace warren::broker::routing::rabbitmq_hash

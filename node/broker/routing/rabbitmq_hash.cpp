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
constexpr std::uint32_t kListEndSalt = 2 * kGoldenRatio, kFloatSalt = 12 * kGoldenRatio,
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

std::uint64_t of_float(double value) {
  const auto bits = std::bit_cast<std::uint64_t>(value == 0 ? 0.0 : value);
  JenkinsState state{kFloatSalt + static_cast<std::uint32_t>(bits >> 32),
                     kFloatSalt + static_cast<std::uint32_t>(bits), 0};
  return state.mix() & kPhashMask;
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
  return JenkinsState{kListEndSalt + 2, kListEndSalt, hash}.mix() & kPhashMask;
}

/// An integer is its own hash, and RabbitMQ holds a timestamp as an integer of milliseconds.
std::uint64_t of_header(const amqp::RawPair& header) {
  constexpr std::uint64_t kOfTrue = 506'293, kOfFalse = 7'111'573;
  ByteReader in(header.value.payload);
  if (header.value.tag == 'f') return of_float(static_cast<double>(in.f32()));
  if (header.value.tag == 'd') return of_float(in.f64());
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

#include "node/wire/amqp10/plain_transfer.h"

#include <cstddef>
#include <cstdint>

#include "base/bytes.h"

namespace warren::amqp10 {
namespace {

/// Takes fields off the contents of a list. Each function returns false for an unusual encoding,
/// and leaves its argument unchanged for a null or an omitted field.
class PlainFields {
 public:
  PlainFields(std::string_view bytes, std::size_t count) : rest_(bytes), left_(count) {}

  bool number(std::optional<std::uint32_t>& out) {
    const std::uint8_t code = take_code();
    if (code == kZero) {
      out = 0;
    } else if (code == kSmallUint && !rest_.empty()) {
      out = static_cast<std::uint8_t>(rest_[0]);
      rest_.remove_prefix(1);
    } else if (code == kUint && rest_.size() >= 4) {
      out = load_be<std::uint32_t>(rest_.data());
      rest_.remove_prefix(4);
    } else {
      return code == kNull;
    }
    return true;
  }

  bool skip_binary() {
    const std::uint8_t code = take_code();
    if (code != kShortBinary || rest_.empty()) return code == kNull;
    const std::size_t size = std::size_t{1} + static_cast<std::uint8_t>(rest_[0]);
    if (size > rest_.size()) return false;
    rest_.remove_prefix(size);
    return true;
  }

  bool flag(bool& out) {
    const std::uint8_t code = take_code();
    if (code == kTrue) out = true;
    return code == kTrue || code == kFalse || code == kNull;
  }

  bool others_are_unset() {
    while (left_ != 0)
      if (const std::uint8_t code = take_code(); code != kNull && code != kFalse) return false;
    return true;
  }

 private:
  static constexpr std::uint8_t kMissing = 0, kNull = 0x40, kTrue = 0x41, kFalse = 0x42,
                                kZero = 0x43, kSmallUint = 0x52, kUint = 0x70, kShortBinary = 0xa0;

  std::uint8_t take_code() {
    if (left_ == 0) return kNull;
    --left_;
    if (rest_.empty()) return kMissing;
    const auto code = static_cast<std::uint8_t>(rest_[0]);
    rest_.remove_prefix(1);
    return code;
  }

  std::string_view rest_;
  std::size_t left_;
};

}  // namespace

std::optional<Transfer> read_plain_transfer(std::string_view body) {
  constexpr std::string_view kDescriptor{"\x00\x53\x14", 3};
  constexpr std::size_t kSizeAt = 4;  // behind the descriptor and the constructor of the list
  if (body.size() < kSizeAt + 4 || !body.starts_with(kDescriptor)) return std::nullopt;
  const bool is_short = body[kSizeAt - 1] == '\xc0';
  if (!is_short && body[kSizeAt - 1] != '\xd0') return std::nullopt;
  const std::size_t width = is_short ? 1 : 4;
  const auto number_at = [&](std::size_t at) -> std::size_t {
    return is_short ? static_cast<std::uint8_t>(body[at]) : load_be<std::uint32_t>(&body[at]);
  };
  const std::size_t size = number_at(kSizeAt), count_at = kSizeAt + width;
  if (size < width || size > body.size() - count_at) return std::nullopt;

  PlainFields in(body.substr(count_at + width, size - width), number_at(count_at));
  Transfer transfer;
  std::optional<std::uint32_t> handle, format;
  if (!in.number(handle) || !handle || !in.number(transfer.delivery_id) || !in.skip_binary() ||
      !in.number(format) || !in.flag(transfer.settled) || !in.flag(transfer.more) ||
      !in.others_are_unset())
    return std::nullopt;
  transfer.handle = *handle;
  transfer.message_format = format.value_or(0);
  transfer.payload = body.substr(count_at + size);
  return transfer;
}

}  // namespace warren::amqp10

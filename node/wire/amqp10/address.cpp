#include "node/wire/amqp10/address.h"

#include <fmt/format.h>

#include <optional>
#include <utility>

#include "base/encoding.h"
#include "base/uri.h"

namespace warren::amqp10 {
namespace {

constexpr std::size_t kAddressPartMax = 255;

bool take_address_prefix(std::string_view& text, std::string_view prefix) {
  if (!text.starts_with(prefix)) return false;
  text.remove_prefix(prefix.size());
  return true;
}

/// Version 2 is percent-encoded. Version 1 has only the escape %2F.
std::optional<std::string> decode_address_part(std::string_view text, bool version_1) {
  std::string out;
  for (std::size_t at = 0; at < text.size(); ++at) {
    const char c = text[at];
    if (c == '/' || (!version_1 && static_cast<unsigned char>(c) <= ' ')) return std::nullopt;
    if (c != '%' || (version_1 && text.substr(at + 1, 2) != "2F")) {
      out += c;
      continue;
    }
    const auto byte = from_hex(text.substr(at + 1, 2));
    if (!byte || byte->size() != 1) return std::nullopt;
    out += *byte;
    at += 2;
  }
  return out;
}

std::optional<Address> address_of_queue(std::string_view text, bool version_1, bool declares) {
  auto name = decode_address_part(text, version_1);
  if (!name || name->empty()) return std::nullopt;
  return Address{"", std::move(*name), true, version_1, declares, false};
}

std::optional<Address> address_of_exchange(std::string_view text, bool version_1) {
  const std::size_t slash = text.find('/');
  const bool has_key = slash != std::string_view::npos;
  auto name = decode_address_part(text.substr(0, slash), version_1);
  auto key = decode_address_part(has_key ? text.substr(slash + 1) : "", version_1);
  if (!name || !key) return std::nullopt;
  if (!version_1 && (name->empty() || *name == "amq.default")) return std::nullopt;
  return Address{std::move(*name), std::move(*key), false, version_1, false, version_1 && !has_key};
}

std::optional<Address> address_of(std::string_view text) {
  if (take_address_prefix(text, "/queues/")) return address_of_queue(text, false, false);
  if (take_address_prefix(text, "/exchanges/")) return address_of_exchange(text, false);
  if (take_address_prefix(text, "/exchange/")) return address_of_exchange(text, true);
  if (take_address_prefix(text, "/topic/"))
    return address_of_exchange("amq.topic/" + std::string(text), true);
  if (take_address_prefix(text, "/amq/queue/")) return address_of_queue(text, true, false);
  if (take_address_prefix(text, "/queue/")) return address_of_queue(text, true, true);
  if (text == "/queue") return address_of_exchange("", true);
  if (text.empty() || text.front() == '/') return std::nullopt;
  return Address{"", std::string(text), true, true, true, false};
}

}  // namespace

Result<Address> parse_address(std::string_view text) {
  auto address = address_of(text);
  if (address && address->exchange.size() <= kAddressPartMax &&
      address->key.size() <= kAddressPartMax)
    return std::move(*address);
  return make_error(Errc::invalid_argument,
                    fmt::format("bad address '{}': expected /queues/QUEUE, /exchanges/EXCHANGE or "
                                "/exchanges/EXCHANGE/KEY, with percent-encoded names of at most "
                                "255 bytes",
                                text.substr(0, kAddressPartMax)));
}

std::string queue_address(std::string_view queue) {
  return "/queues/" + percent_encode(queue, is_unreserved);
}

}  // namespace warren::amqp10

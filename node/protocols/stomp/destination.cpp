#include "node/protocols/stomp/destination.h"

#include <fmt/format.h>

#include <vector>

#include "node/access/name_digest.h"
#include "node/message/message.h"

namespace warren::stomp {
namespace {

std::string with_slashes(std::string_view name) {
  std::string out;
  for (std::size_t at = name.find("%2F"); at != std::string_view::npos; at = name.find("%2F")) {
    out.append(name.substr(0, at)) += '/';
    name.remove_prefix(at + 3);
  }
  return out.append(name);
}

/// As in RabbitMQ, more is escaped here than with_slashes() decodes.
std::string without_slashes(std::string_view name) {
  std::string out;
  for (const char c : name) {
    const auto byte = static_cast<unsigned char>(c);
    if (c == '/' || c == '%' || byte < 0x20 || byte > 0x7F)
      out += fmt::format("%{:02X}", byte);
    else
      out += c;
  }
  return out;
}

Refusal invalid_destination(std::string_view text, std::string_view type) {
  return {"Invalid destination", fmt::format("'{}' is not a valid {} destination", text, type)};
}

OrRefusal<Destination> parse_destination(std::string_view text, std::string_view topic_exchange) {
  using Kind = Destination::Kind;
  const std::vector<std::string_view> parts = split(text, '/');
  if (parts.size() == 1) return Destination{Kind::queue, {}, with_slashes(text)};
  const std::string_view type = parts[0].empty() ? parts[1] : "";
  const auto named = [&](Kind kind, std::size_t count,
                         std::string_view exchange = {}) -> OrRefusal<Destination> {
    if (parts.size() != count || parts.back().empty()) return invalid_destination(text, type);
    return Destination{kind, std::string(exchange), with_slashes(parts.back())};
  };
  if (type == "queue") return named(Kind::queue, 3);
  if (type == "topic") return named(Kind::exchange, 3, topic_exchange);
  if (type == "temp-queue") return Destination{Kind::temp_queue, {}, {}};
  if (type == "amq" && parts.size() > 2 && parts[2] == "queue")
    return named(Kind::existing_queue, 4);
  if (type == "reply-queue" && parts.size() > 2)  // the name is taken as it is
    return Destination{Kind::reply_queue, {}, std::string(text.substr(type.size() + 2))};
  if (type != "exchange")
    return Refusal{"Unknown destination",
                   fmt::format("'{}' is not a valid destination.\nValid destination types are: "
                               "/temp-queue, /exchange, /topic, /queue, /amq/queue, /reply-queue/.",
                               text)};
  if (parts.size() < 3 || parts.size() > 4 || parts[2].empty())
    return invalid_destination(text, type);
  return Destination{Kind::exchange, with_slashes(parts[2]),
                     parts.size() == 4 ? with_slashes(parts[3]) : std::string()};
}

}  // namespace

OrRefusal<Destination> destination_of(const Frame& frame, std::string_view topic_exchange) {
  const std::string* text = frame.find("destination");
  if (text == nullptr)
    return Refusal{"Missing destination",
                   fmt::format("\"{}\" must include a 'destination' header", frame.command)};
  auto destination = parse_destination(*text, topic_exchange);
  if (!destination) return destination;
  if (destination->kind == Destination::Kind::temp_queue)
    return Refusal{"Invalid destination", "A temporary queue can only be named in 'reply-to'."};
  if (destination->key.size() > broker::kMaxNameBytes ||
      destination->exchange.size() > broker::kMaxNameBytes)
    return Refusal{"Invalid destination", "A name or routing key has at most 255 bytes."};
  const bool is_queue = destination->kind != Destination::Kind::exchange;
  if (is_queue && (destination->key.empty() || text->find_first_of("\r\n") != std::string::npos))
    return invalid_destination(*text, "queue");
  return destination;
}

std::string destination_name(std::string_view exchange, std::string_view key,
                             std::string_view topic_exchange) {
  if (exchange.empty()) return "/queue/" + without_slashes(key);
  if (exchange == topic_exchange) return "/topic/" + without_slashes(key);
  std::string name = "/exchange/" + without_slashes(exchange);
  if (!key.empty()) name.append("/").append(without_slashes(key));
  return name;
}

std::string reply_destination(std::string_view reply_to) {
  for (const char* prefix :
       {"/temp-queue", "/exchange", "/topic", "/queue", "/amq/queue", "/reply-queue/"})
    if (reply_to.starts_with(prefix)) return std::string(reply_to);
  return std::string("/reply-queue/").append(reply_to);
}

/// The name has the MD5 sum of the pair {key, id} in Erlang's external term format.
std::string durable_subscription_queue(std::string_view key, std::string_view id) {
  constexpr char kEmptyList = 106, kByteList = 107;
  std::string term = "\x83\x68\x02";
  for (const std::string_view text : {key, id}) {
    term += text.empty() ? kEmptyList : kByteList;
    if (text.empty()) continue;
    term += static_cast<char>(text.size() >> 8);
    term += static_cast<char>(text.size());
    term += text;
  }
  return "stomp-subscription-" + access::name_digest(term);
}

}  // namespace warren::stomp

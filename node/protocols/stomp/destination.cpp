#include "node/protocols/stomp/destination.h"

#include <fmt/format.h>

#include <vector>

#include "cluster/metadata/session_queues.h"
#include "node/access/name_digest.h"
#include "node/message/message.h"

namespace warren::stomp {
namespace {

constexpr std::string_view kReplyQueuePrefix = "/reply-queue/";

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

/// `rest` is the part of the destination behind its prefix.
Refusal invalid_destination(std::string_view rest, std::string_view type) {
  return {"Invalid destination", fmt::format("'{}' is not a valid {} destination\n", rest, type)};
}

/// Removes the prefix from `text` if a slash or the end follows it.
bool take_prefix(std::string_view& text, std::string_view prefix) {
  if (!text.starts_with(prefix) || (text.size() > prefix.size() && text[prefix.size()] != '/'))
    return false;
  text.remove_prefix(prefix.size());
  return true;
}

OrRefusal<Destination> parse_destination(std::string_view text, std::string_view topic_exchange) {
  using Kind = Destination::Kind;
  if (text.empty()) return Refusal{"Invalid destination", "Destination cannot be blank"};
  if (text.find('/') == std::string_view::npos)
    return Destination{Kind::queue, {}, with_slashes(text)};
  const auto named = [&](Kind kind, std::string_view type,
                         std::string_view exchange = {}) -> OrRefusal<Destination> {
    if (text.size() < 2 || text.rfind('/') != 0) return invalid_destination(text, type);
    return Destination{kind, std::string(exchange), with_slashes(text.substr(1))};
  };
  if (take_prefix(text, "/queue")) return named(Kind::queue, "queue");
  if (take_prefix(text, "/topic")) return named(Kind::exchange, "topic", topic_exchange);
  if (take_prefix(text, "/temp-queue")) return named(Kind::temp_queue, "temp_queue");
  if (take_prefix(text, "/amq/queue")) return named(Kind::existing_queue, "amqqueue");
  if (text == kReplyQueuePrefix) return invalid_destination("/", "reply_queue");
  if (text.starts_with(kReplyQueuePrefix))  // the name is taken as it is
    return Destination{Kind::reply_queue, {}, std::string(text.substr(kReplyQueuePrefix.size()))};
  if (!take_prefix(text, "/exchange"))
    return Refusal{
        "Unknown destination",
        fmt::format("'{}' is not a valid destination.\nValid destination types are: "
                    "/temp-queue, /exchange, /topic, /queue, /amq/queue, /reply-queue/.\n",
                    text)};
  const std::vector<std::string_view> parts = split(text, '/');
  if (parts.size() < 2 || parts.size() > 3 || parts[1].empty())
    return invalid_destination(text, "exchange");
  return Destination{Kind::exchange, with_slashes(parts[1]),
                     parts.size() == 3 ? with_slashes(parts[2]) : std::string()};
}

}  // namespace

OrRefusal<Destination> destination_of(const Frame& frame, std::string_view topic_exchange) {
  const std::string* text = frame.find("destination");
  if (text == nullptr)
    return Refusal{"Missing destination",
                   fmt::format("\"{}\" must include a 'destination' header\n", frame.command)};
  auto destination = parse_destination(*text, topic_exchange);
  if (!destination) return destination;
  if (destination->kind == Destination::Kind::temp_queue)
    return Refusal{"Invalid destination",
                   fmt::format("'{}' is not a valid destination for '{}'\n", *text, frame.command)};
  if (destination->key.size() > broker::kMaxNameBytes ||
      destination->exchange.size() > broker::kMaxNameBytes)
    return Refusal{"Invalid destination", "A name or routing key has at most 255 bytes.\n"};
  const bool is_queue = destination->kind != Destination::Kind::exchange;
  if (is_queue && text->find_first_of("\r\n") != std::string::npos)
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
  return std::string(kReplyQueuePrefix).append(reply_to);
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
  return std::string(metadata::kStompQueuePrefix) + access::name_digest(term);
}

}  // namespace warren::stomp
